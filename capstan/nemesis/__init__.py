"""Fault injection. `injector` takes an entry of a timeline to its function in `actions`, and undoes it later.

`timeline` begins each entry in time, `targets` finds the hosts that it means, and `evidence` decides whether it hit
anything. `live` has the faults on a cluster that is up. The rules that then drop messages are in `cluster/faults`.
"""
