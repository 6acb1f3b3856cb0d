"""Finds the subject that a user means, as in `po/web-0`, `deploy/shop/web`, `web-0` or `leader:store`."""

import difflib
from collections.abc import Iterable, Sequence

from capstan.why.indexes.changes import kind_of, name_of
from cluster.api.kinds import KINDS, index_by_name
from cluster.base.errors import UsageError
from cluster.base.printable import printable

_KINDS = index_by_name(KINDS.values())
_ROLES = {"leader": "leader:store", "leader:etcd": "leader:store", "leader:manager": "leader:controller-manager"}
_COMPANIONS = ("Lease", "Endpoints", "CSINode")
"""These have the name of a node or a Service, which a bare name then means."""
_EXAMPLES = "name an object such as pod/web-0, a role such as leader:store, a host, or an operation such as op/17"
_MAX_NEAREST = 4


class Subjects:
    def __init__(self, known: Iterable[str]) -> None:
        self._by_name: dict[str, list[str]] = {}
        for subject in dict.fromkeys(known):
            self._by_name.setdefault(name_of(subject), []).append(subject)

    def find(self, text: str) -> str:
        """Raises UsageError, with the nearest names, unless the text means exactly one subject."""
        text = text.strip().replace("leader:kube-", "leader:")
        *qualifiers, name = _ROLES.get(text, text).split("/")
        found = [subject for subject in self._by_name.get(name, ()) if _fits(subject, qualifiers)]
        found = [subject for subject in found if kind_of(subject) not in _COMPANIONS] or found
        found = [subject for subject in found if _namespace(subject) in ("", "default")] or found
        if len(found) == 1:
            return found[0]
        if found:
            raise UsageError(f"{text!r} has several meanings", remedy=f"choose one of {_typed(found)}")
        nearest = self._nearest(name, qualifiers)
        noun = "name is" if len(nearest) == 1 else "names are"
        remedy = f"the nearest {noun} {_typed(nearest)}" if nearest else _EXAMPLES
        raise UsageError(f"nothing is recorded about {text!r}", remedy=remedy)

    def _nearest(self, name: str, qualifiers: Sequence[str]) -> list[str]:
        longer = [known for known in self._by_name if name and known.startswith(name)]
        names = dict.fromkeys([*difflib.get_close_matches(name, self._by_name, 4 * _MAX_NEAREST), *longer])
        near = [subject for known in names for subject in self._by_name[known]]
        near.sort(key=lambda subject: (not _fits(subject, qualifiers[:1]), kind_of(subject) in _COMPANIONS))
        near = [subject for subject in near if name_of(subject).startswith(name) or _fits(subject, qualifiers[:1])]
        if not near and qualifiers:
            near = [each for subjects in self._by_name.values() for each in subjects if _fits(each, qualifiers[:1])]
        return near[:_MAX_NEAREST]


def _namespace(subject: str) -> str:
    return subject.partition("/")[2].rpartition("/")[0]


def _fits(subject: str, qualifiers: Sequence[str]) -> bool:
    """The qualifiers are a kind, and perhaps a namespace. As for kubectl, a node is found in any namespace."""
    if not qualifiers:
        return True
    word, *namespace = qualifiers
    if namespace and _namespace(subject) not in ("", "/".join(namespace)):
        return False
    if word in ("host", "machine"):
        return "/" not in subject or kind_of(subject) == "Node"
    if word.lower() in _KINDS:
        return _KINDS[word.lower()].kind == kind_of(subject)
    custom = kind_of(subject).lower()
    return word.lower().partition(".")[0] in (custom, f"{custom}s", f"{custom}es", f"{custom[:-1]}ies")


def as_typed(subject: str, namespace: str = "default") -> str:
    """Returns "pod/web-0" for "Pod/default/web-0". Any other namespace than the given one stays in it."""
    kind, slash, key = subject.partition("/")
    return kind.lower() + slash + key.removeprefix(f"{namespace}/")


def _typed(subjects: Iterable[str]) -> str:
    return printable(", ".join(map(as_typed, subjects)))
