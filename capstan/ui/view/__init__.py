"""What the live page shows, as values: the picture of a cluster, its past, and the sentences about it."""
