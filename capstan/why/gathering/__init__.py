"""Gathers what a cluster or a run has recorded, and asks `why` about it."""
