"""A pack: one OS process for the hosts of many workers, its guests. Each keeps its name, clock, disk, journal and
faults; they share the process's sockets. `cluster/supervisor/packs.py` is the other side.

    component        carries out the supervisor's orders, and passes messages and faults on to the guests
    guest            one boot of one guest
    commons          what the guests share
    bus, disk, loop  a guest's own bus, disk and event loop
"""

REGISTERED = "registered"
"""An event of kubelets, which a pack reports as a step of their start."""
