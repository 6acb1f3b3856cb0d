"""Starts and stops clusters. `boot` has the one sequence that all entrances use, and the other modules its steps."""
