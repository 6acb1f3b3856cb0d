"""Observes the members of a simulated store from inside, which no run on real processes can do.

`member` opens a member to questions and orders, and `component` runs one that reports each of its steps. `inspector`
checks Raft's rules on these reports, keeps the order of all revisions, and wakes the faults that wait for a moment.
`answers` compares the `calls` of clients with that order, and `recovery` demands that the healed store works again.

A run is inspected only if its scenario needs that (capstan/scenario/cluster_options/inspection.py). The checks in
capstan/checkers/inspection.py read the result.
"""
