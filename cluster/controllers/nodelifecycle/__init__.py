"""Failover of nodes: a silent node is marked and tainted, and its pods are evicted."""
