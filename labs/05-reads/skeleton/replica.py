"""A replica that always answers. README.md has the rules."""


class Replica:
    def __init__(self, name):
        self.name = name

    def write(self, key, value, wall):
        """Key and value are texts."""

    def read(self, key):
        """The value, or None."""

    def state(self):
        """What another replica needs to learn of all writes that this one has seen."""
        return {}

    def merge(self, state):
        """The result of another replica's `state`."""
