"""Reads the files of other chaos tools as scenarios: Chaos Mesh, Litmus, Chaos Toolkit and Krkn."""
