"""Lets the two worlds judge each other: every fault has to have the same effect in all four places.

The places are a run in each world, a cluster of `up`, and `Cluster.simulated`.

    python -m tests.conformance.worlds table              every action on every kind of target that it takes
    python -m tests.conformance.worlds pairs --seed 7     200 drawn pairs of overlapping faults

    cases       what is tried, which follows from the table of actions
    views       what a user sees of a cluster
    script      the steps of a case, and when the cluster is looked at
    places      carries a script out in each place
    comparison  finds the differences

`messages` has a table of its own, of what arrives under each fault of the network. `message_hosts` sends and counts it.
"""
