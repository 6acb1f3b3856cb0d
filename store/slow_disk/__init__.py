"""What a slow disk costs a client of etcd beyond the syncs of the log. It applies under the option `blocking_sync`."""

FORWARD = "store.await-forwarding"
"""The member answers [] when a request that reaches it now would have left for the leader."""
READABLE = "store.await-readable"
"""The member answers [revision] when its clients could read that revision."""
