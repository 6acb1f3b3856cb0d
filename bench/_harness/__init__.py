"""What the benchmarks share: clients, images, Kubernetes as a peer, the table."""
