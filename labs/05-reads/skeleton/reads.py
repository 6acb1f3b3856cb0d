"""Linearizable reads on top of your raft. README.md has the rules; change raft.py too where that is simpler."""

import raft


class Node(raft.Node):
    def read_index(self, context, now):
        """Answer later, in Ready.read_states."""

    def lease_read(self, now):
        """The commit index, or None without a lease."""
        return None
