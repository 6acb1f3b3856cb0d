"""Stands in for an apiserver in the trials of controllers. Objects have uids and revisions, and their past is kept."""

from typing import Any

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells import Object
from cluster.api.meta import name_of


def field[T](obj: Any, path: str, kind: type[T]) -> T:
    """Returns a field of an object that a solution has made. Raises SolutionError if it is not of this type."""
    for name in path.split("."):
        obj = obj.get(name) if isinstance(obj, dict) else None
    if not isinstance(obj, kind):
        raise SolutionError(f"answers nonsense: {path} of an object in its plan is {obj!r}, not {kind.__name__}")
    return obj


class Objects:
    """Holds the objects of one kind by name, and changes none in place.

    `changes[n - 1]` has the old and the new object of revision n.
    """

    def __init__(self, kind: str, namespace: str = "") -> None:
        self.kind = kind
        self.changes: list[tuple[Object | None, Object | None]] = []
        self._place = {"namespace": namespace} if namespace else {}
        # Each namespace counts its own revisions, and a solution may rely on uids being unique in the cluster.
        self._uid_prefix = kind.lower() if namespace in ("", "default") else f"{namespace}-{kind.lower()}"
        self._states: list[dict[str, Object]] = [{}]

    @property
    def revision(self) -> int:
        return len(self.changes)

    @property
    def now(self) -> dict[str, Object]:
        return self._states[-1]

    def at(self, revision: int) -> dict[str, Object]:
        return self._states[revision]

    def put(self, name: str, metadata: Object | None = None, **parts: Any) -> Object:
        """Creates the object, or replaces these parts and these fields of its metadata."""
        old, revision = self.now.get(name), self.revision + 1
        base: Object = old or {"kind": self.kind, "metadata": {"uid": f"{self._uid_prefix}-{revision}"}}
        fixed = {"name": name, **self._place, "uid": base["metadata"]["uid"], "resourceVersion": str(revision)}
        new = {**base, "metadata": {**base["metadata"], **(metadata or {}), **fixed}, **parts}
        self.changes.append((old, new))
        self._next_state()[name] = new
        return new

    def delete(self, name: str) -> None:
        self.changes.append((self.now[name], None))
        del self._next_state()[name]

    def _next_state(self) -> dict[str, Object]:
        self._states.append(dict(self.now))
        return self.now

    def event(self, revision: int) -> tuple[str, Object]:
        """Returns the change of this revision as a watch delivers it."""
        old, new = self.changes[revision - 1]
        if new is not None:
            return "MODIFIED" if old else "ADDED", new
        assert old is not None
        gone = {"resourceVersion": str(revision), "deletionTimestamp": "2030-01-01T00:00:00Z"}
        return "DELETED", {**old, "metadata": {**old["metadata"], **gone}}

    def last_change(self, name: str, revision: int) -> int:
        return next((n for n in range(revision, 0, -1) if name_of(self.event(n)[1]) == name), 0)


class PresentObjects(Objects):
    """These objects are too many for a copy at each revision. `now` changes in place, and `at` knows no past."""

    def at(self, revision: int) -> dict[str, Object]:
        return self.now

    def _next_state(self) -> dict[str, Object]:
        return self.now
