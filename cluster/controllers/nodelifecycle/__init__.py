"""Failover of nodes: a silent node is marked and tainted, and its pods are evicted.

`controller.py` marks and taints the node, at the rate that `zones.py` allows. `pods.py` marks the node's pods as not
ready, and `tainteviction.py` evicts them when their tolerations end.
"""
