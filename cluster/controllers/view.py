"""What a reconciler may read: the cached objects, by name and by index."""

import builtins
from collections.abc import Hashable
from typing import Any, Protocol

from cluster.client.cache import IndexFunc
from cluster.controllers.plan import Object


class View(Protocol):
    """The cached objects that a reconciler reads. They are shared: never change one in place."""

    def get(self, kind: str, namespace: str, name: str) -> Object | None: ...

    def list(self, kind: str, namespace: str | None = None) -> builtins.list[Object]:
        """Sorted by key. `namespace` None: all namespaces."""
        ...

    def by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> builtins.list[Object]:
        """Objects for which `index` returns one of the values, sorted by key."""
        ...

    def count_by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> int: ...

    def count_by_value(self, kind: str, index: IndexFunc) -> dict[Any, int]:
        """Returns the number of objects for each value of an index."""
        ...

    def owned_by(self, uid: str, kind: str) -> builtins.list[Object]:
        """Objects with `uid` in metadata.ownerReferences, sorted by key."""
        ...

    def dependents(self, uid: str) -> builtins.list[Object]:
        """The same for all kinds, sorted by kind and key."""
        ...

    def last_sync_revision(self, kind: str) -> int:
        """The revision up to which the watch has delivered all changes of this kind."""
        ...
