"""The network of pods.

ipam        hands out the addresses of a node's pods
ports       knows the ports that can be bound on this machine
datapath    carries the pods' TCP and UDP, under faults and NetworkPolicies
"""
