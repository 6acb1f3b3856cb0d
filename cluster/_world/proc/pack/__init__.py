"""A pack: one OS process for the hosts of many workers, its guests. Each keeps its name, clock, disk, journal and
faults; they share the process's sockets. `supervisor/packs.py` is the other side."""

REGISTERED = "registered"
"""An event of kubelets, which a pack reports as a step of their start."""
