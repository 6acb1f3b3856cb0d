"""Runs of scenarios as commands and the Python API ask for them, with their folders and their results."""
