"""Evaluates a scenario's conditions on the observed cluster, and waits for them."""
