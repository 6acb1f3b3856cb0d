"""Holds an answer of `why` against replays of its simulated cluster or run, each without one of the named causes.

    inputs      the faults and the writes of the users, read from the world's trace
    edits       repeats a write on an object that has meanwhile become another
    omissions   what to leave out or to take back for a root
    repeater    carries inputs out in a simulated world, at their times
    oracle      asks its questions of replays, and keeps the results
    verifier    decides which roots hold, and looks for others
    words       words the results

A replay begins in one of three ways:

    of_run      with the scenario of a run
    of_cluster  with a copy of the process of `up --world sim`, or else with its log of inputs
                (`in_simulation` makes that replay)
    of_world    with the spec of `Cluster.simulated`
"""
