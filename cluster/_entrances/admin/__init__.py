"""The library under the command line: one object for a running cluster, and all that it needs.

`running_cluster.RunningCluster` is that object. `handle.AsyncCluster` is its public face, and `blocking.Cluster` the
blocking form of that. The package `capstan` exports those two, so whatever only Capstan needs goes into the first.
`faults` lists and ends the faults of all entrances through the supervisor, and `simulated_faults` does without one.
`fault_list` takes those off the list that were undone by hand.
"""
