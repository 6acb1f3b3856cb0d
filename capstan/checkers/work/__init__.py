"""Says whether the faults of a run gave a mechanism anything to do.

mechanisms   what counts as work for each mechanism, and the ground that a run lacks without it
timers       whether the faults have outlasted the timer that a mechanism waits on
aftermath    the part of a run's record that belongs to its faults
store, cluster, scheduler, hub   the work that no single recorded decision shows
"""
