"""Lets the next process of an operator lead at once, as if the lock of the killed one had run out.

Otherwise it would stand by for some 15 s with its caches filled, and the fault would be over before it acts.
"""

from capstan.manifests.access import unless_missing
from capstan.testing.baseline import Place, place_of
from cluster.api.meta import Object, annotations_of
from cluster.client.client import Client

LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation that makes a ConfigMap or Endpoints the lock of an older client-go."""


def is_lock(obj: Object) -> bool:
    return obj["kind"] == "Lease" or LEADER in annotations_of(obj)


class Leadership:
    """The locks that the operator took before the first step. Later ones belong to its work."""

    def __init__(self) -> None:
        self.awaited = False
        """Whether the operator has led before, and its new process does not lead yet."""
        self._locks: set[Place] = set()

    def note(self, lock: Object, step: int) -> None:
        if not step and (lock["kind"] != "Lease" or lock.get("spec", {}).get("holderIdentity")):
            self._locks.add(place_of(lock))
        self.awaited = False

    async def release(self, client: Client) -> None:
        self.awaited = bool(self._locks)
        for kind, name, namespace in sorted(self._locks):
            lease = {"spec": {"holderIdentity": None, "leaseDurationSeconds": 1}}
            free = lease if kind == "Lease" else {"metadata": {"annotations": {LEADER: "{}"}}}
            await unless_missing(client.patch(kind, name, free, namespace=namespace))
