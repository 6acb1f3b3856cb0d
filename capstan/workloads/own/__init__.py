"""Workloads whose operations a client of the user's performs."""
