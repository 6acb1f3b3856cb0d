"""What a kubelet does for its node: the Node object, the heartbeat's Lease, and an orderly shutdown."""
