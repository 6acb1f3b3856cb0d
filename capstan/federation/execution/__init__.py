"""Starts the members of a run's federation, and evaluates conditions across them."""
