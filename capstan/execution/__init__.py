"""Experiments on a cluster, in the sim or on real processes.

`runner` carries out a scenario with the faults of `nemesis` and the clients of `workloads`, which share a `context`.
`cluster_setup` prepares the run's cluster with the steps of `cluster_hosts` and `federation`. `cap` is an experiment
with a fixed plan. So is `register`, which no command runs: the simulator's benchmarks and the store's tests do.
"""
