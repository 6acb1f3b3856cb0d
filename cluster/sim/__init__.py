"""The simulated world: an event loop, a network and disks on virtual time, all from one seed. Start at `world.py`."""

from cluster.sim.world import SimWorld

__all__ = ["SimWorld"]
