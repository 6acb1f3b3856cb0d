"""A write-ahead log. README.md has the rules."""


class Log:
    def __init__(self, disk):
        self.disk = disk

    def recover(self):
        """The records on the disk, as a list of bytes."""
        return []

    def append(self, records):
        """Return when they are durable."""
