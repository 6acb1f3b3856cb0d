"""The ports that this machine lets the programs of a node bind."""

from cluster._world.proc.network.ports import USUAL_LIMIT, local_port, unprivileged_start

__all__ = ["USUAL_LIMIT", "local_port", "unprivileged_start"]
