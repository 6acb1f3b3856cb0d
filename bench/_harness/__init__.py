"""What the benchmarks share and no earlier release offered: clients, images, Kubernetes as a peer, the table."""
