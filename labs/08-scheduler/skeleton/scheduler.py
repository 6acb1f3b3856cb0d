"""The scheduler. README.md has the rules."""


class Scheduler:
    def __init__(self, rng):
        self.rng = rng

    def node(self, old, new):
        """The watch reports a node. `old` is None for a new one."""

    def pod(self, old, new):
        """The watch reports a pod. `new` is None for a deleted one."""

    def schedule(self, pod):
        """The name of a node, or None."""

    def assume(self, pod, node):
        """The bind to the node that you chose is under way."""

    def forget(self, pod):
        """The bind has failed."""
