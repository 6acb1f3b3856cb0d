"""The finite CPU of a simulated machine. docs/reference/resources.md states the model.

`scheduler.py` is the pure core, which divides the cores. `machine.py` runs it on the simulator's clock, for the
simulated runtime and data path. `shortage.py` has the decisions that `capstan why` reads.
"""
