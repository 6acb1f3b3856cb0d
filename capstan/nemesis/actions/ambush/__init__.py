"""The action `ambush`: a fault that waits for the worst moment in the store, and strikes before any time passes.

Each way aims at a combination of events that random faults rarely produce. A correct store only loses time. `scene`
has the steps from which the ways are made, and the other modules have the ways.
"""
