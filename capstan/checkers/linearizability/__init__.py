"""Linearizability, by search over a model of one object."""
