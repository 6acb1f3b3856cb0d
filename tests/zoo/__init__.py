"""Planted bugs in every component, and simulated scenarios in which a check has to find each of them.

`bugs` replaces functions of the product by faulty ones. A scenario (`scenarios`) runs `workloads` and `faults` on a
simulated cluster (`simulated_cluster`); `runner` runs it and evaluates its checks. `search` tries seeds until a bug is
found; `known_seeds` records the seeds. The command `launch.py zoo` uses this package; see docs/contributing/testing.md.
"""
