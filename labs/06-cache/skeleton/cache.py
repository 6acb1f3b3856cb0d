"""The cache of a controller. README.md has the rules."""


class Cache:
    def on_change(self, kind, callback):
        """Called once, first."""
        self.callback = callback

    def replace(self, kind, objects, revision):
        """All objects that existed at that revision, a number."""

    def apply_event(self, kind, type, obj):
        """`type`: "ADDED", "MODIFIED" or "DELETED"."""

    def record_write(self, obj):
        """The response to our own create or update."""

    def record_delete(self, obj):
        """The response to our own delete."""

    def list(self, kind):
        return []

    def last_sync_revision(self, kind):
        return 0
