"""Reads and checks the options of a scenario's workloads, and finds the user's programs among them."""
