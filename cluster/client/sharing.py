"""Keeps the parts that many cached objects have in common only once.

The pods of one ReplicaSet differ in little more than their names and addresses. A part of a new object is therefore
replaced by the equal part of an earlier one. Each object still compares equal to what the apiserver sent, so an update
that is made from it loses nothing. As always in a cache, a reader copies an object before it changes it.
"""

from typing import Any

Object = dict[str, Any]

KINDS = ("Pod", "Node")
"""The kinds that have thousands of objects. Their schemas fix each field's type, so 1 never stands for true."""
MAX_EXAMPLES = 1024
"""The groups of objects whose newest member is remembered. A full table starts again empty."""


class PartSharer:
    """Shares parts between the objects of one or several caches."""

    def __init__(self) -> None:
        self._examples: dict[tuple[str, str, str], Object] = {}

    def share(self, old: Object | None, new: Object) -> None:
        """Replaces parts of `new` by equal ones of its previous version, and of the newest object that is like it."""
        status = new.get("status") or {}
        group = (new.get("kind", ""), new["metadata"].get("generateName", ""), status.get("phase", ""))
        if len(self._examples) >= MAX_EXAMPLES:
            self._examples.clear()
        example, self._examples[group] = self._examples.get(group), new
        if old is not None:
            # The previous version has the object's own names, but the status of an earlier phase.
            like = example if example is not None and old.get("status") != status else old
            share_parts(new, {**old, "status": like.get("status")})
        elif example is not None:
            share_parts(new, example)


def share_parts(value: Any, like: Any) -> None:
    """Replaces each part of a dict or list by the part at the same place in `like`, if the two are equal."""
    if type(value) is dict:
        find = like.get
        for key, mine in value.items():
            theirs = find(key)
            if (kind := type(mine)) is type(theirs):
                if mine == theirs:
                    value[key] = theirs
                elif kind is dict or kind is list:
                    share_parts(mine, theirs)
    else:
        for at, (mine, theirs) in enumerate(zip(value, like, strict=False)):
            if (kind := type(mine)) is type(theirs):
                if mine == theirs:
                    value[at] = theirs
                elif kind is dict or kind is list:
                    share_parts(mine, theirs)
