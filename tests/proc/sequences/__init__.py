"""Seeded sequences of commands with undos between them, on a simulated cluster that is up.

    python -m tests.proc.sequences --seeds 0:200

Each sequence has to show two things. The cluster is exactly the one that never had the undone commands. And the
scenario of `time save` leads a new cluster to the same state, apart from what the file names as left out.

    recipes   how to call each command that changes a cluster, and why each other command does not
    states    reads the objects, hosts and faults of a cluster without sending it anything
    playing   draws a sequence, plays it twice, and runs its scenario
"""
