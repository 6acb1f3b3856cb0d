"""A cache that knows, for each name, the revision of its newest news."""

NAMESPACE = "shop"


def revision_of(obj):
    return int(obj["metadata"]["resourceVersion"])


class Cache:
    def __init__(self):
        self.objects, self.ahead, self.revision = {}, {}, 0

    def on_change(self, kind, callback):
        self.callback = callback

    def set(self, name, new, revision):
        if revision <= max(self.revision, self.ahead.get(name, 0)):
            return
        self.ahead[name] = revision
        old = self.objects.pop(name, None)
        if new:
            self.objects[name] = new
        if old != new:
            self.callback(old, new)

    def take(self, obj, exists):
        if obj["metadata"]["namespace"] == NAMESPACE:
            self.set(obj["metadata"]["name"], obj if exists else None, revision_of(obj))

    def advance(self, revision):
        self.revision = revision
        self.ahead = {name: known for name, known in self.ahead.items() if known > revision}

    def replace(self, kind, objects, revision):
        listed = {obj["metadata"]["name"]: obj for obj in objects}
        for name in self.objects | listed:
            self.set(name, listed.get(name), revision)
        self.advance(revision)

    def apply_event(self, kind, type, obj):
        self.take(obj, type != "DELETED")
        self.advance(revision_of(obj))

    def record_write(self, obj):
        self.take(obj, True)

    def record_delete(self, obj):
        self.take(obj, False)

    def list(self, kind):
        return list(self.objects.values())

    def last_sync_revision(self, kind):
        return self.revision
