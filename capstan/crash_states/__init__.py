"""Builds the states that a power cut could have left of a recorded volume, and lets the pod recover from each.

    recording   the entry of the timeline that makes the record
    disk        what is durable and what is not, after each call of a record
    state       what one power cut has lost, and whether ext4 could lose that
    choices     the states that are worth a try after one call
    plan        the order in which calls get their turn
    entries     the files of a state
    digests     says whether two states have equal files
    folder      writes a state into a folder
    recovery    starts the pod on that folder, makes the final reads and a write, and restarts it
    next_write  that write, for each type of workload
    judge       lets the checks judge these reads
    trial       one state's recovery and judgment
    shrink      the smaller states of one that does harm
    search      tries the states of one record, and groups those that do harm
    sweeps      prepares that search when a run has ended
    evidence    what a state has done to each call, as values
    bundle      the folder of a finding, and the way back from it to its state
    set_up      the entries of the timeline that the replay of a bundle keeps

docs/reference/volumes.md has the model of a disk.
"""
