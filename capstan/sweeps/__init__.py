"""Sweeps: runs of a scenario for each value of some fields, with their tables and plots."""
