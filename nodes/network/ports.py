"""The ports that this machine lets the programs of a node bind."""

from cluster.proc.network.ports import local_port

__all__ = ["local_port"]
