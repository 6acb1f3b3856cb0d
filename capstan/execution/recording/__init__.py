"""Observes a run, and writes and loads its folder."""
