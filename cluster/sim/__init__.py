"""The simulated world: an event loop, a network and disks on virtual time, all from one seed. Start at `world.py`.

`loop.py` has the event loop, `host.py` the network that delivers, delays or drops each message, and `disk.py` the disks
that lose unsynced writes in a crash.
"""

from cluster.sim.world import SimWorld

__all__ = ["SimWorld"]
