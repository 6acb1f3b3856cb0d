"""What is wrong with a cluster, what is lost, and what mends it: for `doctor`, and in part for `up` and `status`."""
