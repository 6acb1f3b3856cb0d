"""The table of failure modes: each single and double loss against each function of a cluster, on virtual time."""
