"""Runs and sweeps of scenarios as the entrances ask for them, with their folders and their results."""
