"""Observes the members of a simulated store from inside, which no run on real processes can do.

`member` is the component that reports each step of a member. `inspector` checks Raft's rules on these reports, keeps
the order of all revisions, and wakes the faults that wait for a moment. `answers` compares what clients were answered
with that order, and `recovery` demands that the healed store works again.

A run is inspected only if its scenario needs that (cluster/_experiments/scenario/inspection.py). The checks in
cluster/_experiments/checkers/inspection.py read the result.
"""
