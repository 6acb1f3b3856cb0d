"""Starts and stops clusters. `boot` has the one sequence that all callers use, and the other modules its steps."""
