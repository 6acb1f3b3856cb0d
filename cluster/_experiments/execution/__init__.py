"""Experiments on a cluster, in the sim or on real processes. `runner` carries out a scenario with the faults of
`nemesis` and the clients of `workloads`; `cap` and `register` are experiments with a fixed plan."""
