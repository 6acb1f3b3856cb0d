"""Tracks the owners of fields in metadata.managedFields, and carries out server-side apply, which depends on them.

The rules are those of Kubernetes' "Server-Side Apply". A manager is the name of a client or controller.

    1. The manager that changes a field owns it. An Update takes the field from its other owners; an Apply conflicts
       with them unless it is forced.
    2. After an Apply its manager owns exactly the fields of that configuration, some of them together with others.
    3. An Apply removes a field that its manager applied before, leaves out now, and owned alone.
    4. An Update of an object without managedFields tracks nothing. At the first Apply all existing fields belong to the
       manager `before-first-apply`.
    5. The manager `kubectl` takes over the fields that a client-side `kubectl apply` has set, without a conflict.
    6. The fields of an entry are those of its version, so objects are compared in each version that has an entry. An
       entry of a version that the kind has lost is dropped.

Objects are compared as Go writes them. A struct that is no pointer is always there, so no update adds or owns it.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any

from cluster.api.meta import Object, annotations_of, dict_or_empty
from cluster.api.patching import field_sets
from cluster.api.patching.field_sets import Fields, compare, field_set, format_path, remove_fields, without_subtrees
from cluster.api.schemas.conversion import Versions
from cluster.api.schemas.scalars import ANNOTATIONS_LIMIT, utf8_size
from cluster.api.schemas.schema import Struct
from cluster.api.validation.field_errors import MAX_REPORTED
from cluster.api.wire.zero_values import with_zero_values
from cluster.base.errors import StatusError

APPLY, UPDATE = "Apply", "Update"
BEFORE = "before-first-apply"
ANCIENT = "ancient-changes"
MAX_UPDATE_MANAGERS = 10
"""Entries of updates that are kept; older ones are merged under one name (Kubernetes: defaultMaxUpdateManagers)."""
_SERVER_FIELDS = ("name", "namespace", "creationTimestamp", "deletionTimestamp",
                  "deletionGracePeriodSeconds", "selfLink", "uid", "generation", "managedFields",
                  "resourceVersion")  # fmt: skip
"""Fields of metadata that have no owner."""
_KUBECTL = "kubectl"
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


@dataclass(slots=True, unsafe_hash=True)  # not frozen, which would make each request pay a call for each field
class Manager:
    """The writer of a request. `version`: the object's apiVersion. `time`: the current time as RFC 3339."""

    name: str
    version: str
    time: str
    subresource: str = ""
    struct: Struct | None = None
    """The schema of the object, which defines what counts as one field."""
    versions: Versions | None = None
    """Converts objects for the entries of other versions. Without it, all versions have the same fields."""


@dataclass(frozen=True, slots=True)
class Entry:
    manager: str
    operation: str
    version: str
    time: str
    fields: Fields
    subresource: str = ""

    @property
    def key(self) -> tuple[str, str, str, str]:
        """Identifies the owner. Entries of Apply are the same owner in every version."""
        return (self.manager, self.operation, self.subresource, "" if self.operation == APPLY else self.version)

    def __str__(self) -> str:
        text = f'"{self.manager}"'
        if self.subresource:
            text += f' with subresource "{self.subresource}"'
        return f"{text} using {self.version}" if self.operation == UPDATE else text


# ── entries ──────────────────────────────────────────────────────────────────────────────────────────────────


def parse_entries(value: Any) -> list[Entry]:
    """The entries of metadata.managedFields. ValueError if one is malformed."""
    entries = []
    for item in value or ():
        if type(item) is not dict or item.get("operation") not in (APPLY, UPDATE):
            raise ValueError("operation of a managedFields entry is Apply or Update")
        words = [item.get(name) or "" for name in ("manager", "operation", "apiVersion", "time", "subresource")]
        if any(type(word) is not str for word in words) or item.get("fieldsType", "FieldsV1") != "FieldsV1":
            raise ValueError("fieldsType of a managedFields entry is FieldsV1")
        fields = field_sets.decode(item.get("fieldsV1") or {})
        entries.append(Entry(words[0], words[1], words[2], words[3], fields, words[4]))
    return entries


def serialize_entries(entries: Iterable[Entry]) -> list[Object]:
    """metadata.managedFields: entries of Apply first, then by time. Entries without fields are dropped, and the oldest
    of many updates are merged."""
    live = sorted((e for e in entries if e.fields), key=lambda e: (e.operation, e.time, e.manager, e.subresource))
    updaters = [index for index, e in enumerate(live) if e.operation == UPDATE and not e.subresource]
    old = set(updaters[: len(updaters) - MAX_UPDATE_MANAGERS + 1] if len(updaters) > MAX_UPDATE_MANAGERS else ())
    versions: dict[str, list[Entry]] = {}
    for index in sorted(old):
        versions.setdefault(live[index].version, []).append(live[index])
    ancient = [
        replace(group[-1], manager=ANCIENT, fields=frozenset(path for e in group for path in e.fields))
        for group in reversed(versions.values())
    ]
    live = [*ancient, *(entry for index, entry in enumerate(live) if index not in old)]
    return [_row(entry) for entry in sorted(live, key=lambda e: e.operation)]


def _row(entry: Entry, encoded: Object | None = None) -> Object:
    row: Object = {
        "manager": entry.manager,
        "operation": entry.operation,
        "apiVersion": entry.version,
        "time": entry.time,
    }
    row |= {"fieldsType": "FieldsV1", "fieldsV1": encoded or field_sets.encode(entry.fields)}
    if entry.subresource:
        row["subresource"] = entry.subresource
    return {name: value for name, value in row.items() if value != ""}


def with_entries(obj: Object, rows: Sequence[Object]) -> Object:
    meta = dict(obj["metadata"])
    meta.pop("managedFields", None)
    if rows:
        meta["managedFields"] = list(rows)
    return {**obj, "metadata": meta}


def ownable_fields(obj: Object) -> Object:
    """The object without the fields that nothing can own."""
    meta = {name: value for name, value in obj["metadata"].items() if name not in _SERVER_FIELDS and value is not None}
    rest = {name: value for name, value in obj.items() if name not in ("apiVersion", "kind", "metadata")}
    return {**rest, "metadata": meta} if meta else rest


def _compared(obj: Object) -> Object:
    return {"metadata": {}, **ownable_fields(with_zero_values(obj))}


def _blank(obj: Object) -> Object:
    """Returns the object of the same kind in which nothing is set."""
    return {"apiVersion": obj["apiVersion"], "kind": obj["kind"], "metadata": {}}


@lru_cache(maxsize=256)
def _blank_fields(version: str, kind: str) -> Object:
    return _compared(_blank({"apiVersion": version, "kind": kind}))


def _changes(struct: Struct | None, old: Object, new: Object) -> field_sets.Changes:
    return compare(struct, _compared(old), _compared(new))


def _in_version(manager: Manager, version: str, *objects: Object) -> tuple[Struct | None, Sequence[Object]]:
    if manager.versions is None:
        return manager.struct, objects
    return manager.versions.struct(version), manager.versions.convert(objects, version)


def _changes_by_version(
    manager: Manager, entries: Iterable[Entry], old: Object, new: Object
) -> dict[str, field_sets.Changes]:
    struct, pair = _in_version(manager, manager.version, old, new)
    own = _changes(struct, *pair)
    found = {manager.version: own}
    for entry in entries:
        if not own:
            found[entry.version] = own
        elif entry.version not in found:
            struct, pair = _in_version(manager, entry.version, old, new)
            found[entry.version] = _changes(struct, *pair)
    return found


def _of_known_versions(manager: Manager, entries: list[Entry]) -> list[Entry]:
    versions = manager.versions
    return entries if versions is None else [each for each in entries if versions.struct(each.version) is not None]


def _after(entry: Entry, changes: field_sets.Changes) -> Entry:
    """Returns an entry without the fields that another manager has changed or removed."""
    return replace(entry, fields=without_subtrees(entry.fields - changes.touched, changes.removed))


# ── create and update ────────────────────────────────────────────────────────────────────────────────────────


def track_create(obj: Object, manager: Manager) -> Object:
    """Returns a new object whose creator owns everything in which it differs from a blank one."""
    blank = _blank_fields(obj["apiVersion"], obj["kind"])
    tree = _without_blank(field_sets.encode_value(manager.struct, _compared(obj)), ownable_fields(obj), blank)
    row = _row(Entry(manager.name, UPDATE, manager.version, manager.time, frozenset(), manager.subresource), tree)
    return with_entries(obj, [row] if tree else [])


def _without_blank(tree: Object, sent: Object, blank: Object) -> Object:
    """Removes the fields that a blank object has as well from the FieldsV1 of `sent`, in place. In Go a blank
    list is null, so an empty one that was sent has an owner."""
    for name, zero in blank.items():
        step = f"f:{name}"
        if name not in sent or (sent[name] == zero and zero != []):
            tree.pop(step, None)
        elif below := tree.get(step):
            del below["."]
            if type(zero) is dict and not _without_blank(below, sent[name], zero):
                del tree[step]
    return tree


def track_update(old: Object, new: Object, manager: Manager) -> Object:
    """`new` with its owners. The request may carry managedFields of its own: valid ones apply, and [{}] removes all."""
    had = old["metadata"].get("managedFields") or []
    given = new["metadata"].get("managedFields")
    if given == [{}] or not (had or given):
        return with_entries(new, [])
    try:
        entries = parse_entries(given or had)
    except ValueError:
        entries, given = parse_entries(had), None
    entries = _of_known_versions(manager, entries)
    by_version = _changes_by_version(manager, entries, old, new)
    changes = by_version[manager.version]
    if not changes:
        return with_entries(new, serialize_entries(entries) if given and given != had else had)
    mine = Entry(manager.name, UPDATE, manager.version, manager.time, frozenset(), manager.subresource)
    result = []
    for entry in entries:
        if entry.key == mine.key:
            mine = replace(mine if changes.touched else entry, fields=without_subtrees(entry.fields, changes.removed))
        else:
            result.append(_after(entry, by_version[entry.version]))
    mine = replace(mine, fields=mine.fields | changes.touched)
    return with_entries(new, serialize_entries([*result, mine]))


# ── apply ────────────────────────────────────────────────────────────────────────────────────────────────────


def entries_for_apply(config: Object, manager: Manager) -> list[Object]:
    """managedFields of an object that was created by applying `config`."""
    fields = field_set(manager.struct, ownable_fields(config))
    return serialize_entries([Entry(manager.name, APPLY, manager.version, manager.time, fields, manager.subresource)])


def server_side_apply(live: Object, config: Object, manager: Manager, *, force: bool = False) -> Object:
    """`live` with `config` applied, and its new owners; `live` itself if nothing changes. StatusError Conflict, with a
    cause for each field that other managers own."""
    applied = ownable_fields(config)
    struct = manager.struct
    mine = Entry(manager.name, APPLY, manager.version, manager.time, field_set(struct, applied), manager.subresource)
    entries = _of_known_versions(manager, _entries_of(live, struct))
    last = next((entry for entry in entries if entry.key == mine.key), None)
    others = [entry for entry in entries if entry.key != mine.key]
    whole = _with_fields(live, field_sets.merge(struct, ownable_fields(live), applied))
    if last is not None:
        whole = _without_abandoned(whole, last, [mine, *others], manager)
    by_version = _changes_by_version(manager, others, live, whole)
    changes = by_version[manager.version]
    if not force:
        free = _applied_on_the_client(live, manager)
        refuse_conflicts(others, {version: each.touched - free for version, each in by_version.items()})
    if manager.name == _KUBECTL and dict_or_empty(whole["metadata"].get("annotations")).get(_LAST_APPLIED):
        whole = _with_last_applied(whole, config)
    if not changes:
        if (
            last is not None
            and (last.version, last.fields) == (mine.version, mine.fields)
            and annotations_of(whole) == annotations_of(live)
        ):
            return live
        mine = replace(mine, time=last.time if last else "")  # the time is that of the manager's last change
    return with_entries(whole, serialize_entries([*(_after(e, by_version[e.version]) for e in others), mine]))


def _with_fields(obj: Object, ownable: Object) -> Object:
    server = {name: value for name, value in obj["metadata"].items() if name in _SERVER_FIELDS}
    return {**_blank(obj), **ownable, "metadata": {**server, **ownable.get("metadata", {})}}


def _without_abandoned(merged: Object, last: Entry, owners: Sequence[Entry], manager: Manager) -> Object:
    """Removes the fields of the manager's `last` apply that none of `owners` has. They are removed in the version of
    that apply, and then each other version puts back what its own entries hold."""
    kept: dict[str, set[field_sets.Path]] = {}
    for entry in owners:
        kept.setdefault(entry.version if manager.versions else last.version, set()).update(entry.fields)
    gone = field_sets.orphaned_fields(last.fields, kept.pop(last.version, ()))
    if not gone:
        return merged
    struct, (whole,) = _in_version(manager, last.version, merged)
    pruned = _with_fields(whole, remove_fields(struct, ownable_fields(whole), gone))
    for version, owned in kept.items():
        struct, (whole, pruned) = _in_version(manager, version, merged, pruned)
        changes = compare(struct, ownable_fields(pruned), ownable_fields(whole))
        gone = changes.touched & field_sets.orphaned_fields(changes.touched, owned)
        pruned = _with_fields(whole, remove_fields(struct, ownable_fields(whole), gone))
    return _in_version(manager, manager.version, pruned)[1][0]


def _entries_of(live: Object, struct: Struct | None) -> list[Entry]:
    try:
        entries = parse_entries(live["metadata"].get("managedFields"))
    except ValueError:
        entries = []
    if entries or live["metadata"].get("managedFields") == []:
        return entries  # an empty list: the object is tracked, but has no owners
    time = str(live["metadata"].get("creationTimestamp") or "")
    fields = frozenset(_changes(struct, _blank(live), live).touched)
    return [Entry(BEFORE, UPDATE, str(live["apiVersion"]), time, fields)]


def _applied_on_the_client(live: Object, manager: Manager) -> Fields:
    """Returns the fields that kubectl may take over: those that are still as its last-applied annotation says."""
    try:
        last = json.loads(annotations_of(live).get(_LAST_APPLIED, "") if manager.name == _KUBECTL else "")
    except ValueError, RecursionError:
        return frozenset()
    if type(last) is not dict or last.get("apiVersion") != manager.version or type(last.get("metadata")) is not dict:
        return frozenset()
    applied = ownable_fields(last)
    since = compare(manager.struct, applied, _compared(live))
    try:
        return without_subtrees(field_set(manager.struct, applied) - since.touched, since.removed)
    except RecursionError:  # the limit on the depth of a request does not reach into an annotation
        return frozenset()


def _with_last_applied(obj: Object, config: Object) -> Object:
    """Keeps the annotation up to date, so that a later client-side `kubectl apply` deletes the right fields."""
    own = config["metadata"]
    if type(own.get("annotations")) is dict:
        own = {**own, "annotations": {k: v for k, v in own["annotations"].items() if k != _LAST_APPLIED}}
    text = json.dumps({**config, "metadata": own}, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    for letter in "<>&":  # as Go and kubectl write them
        text = text.replace(letter, f"\\u{ord(letter):04x}")
    annotations = {**annotations_of(obj), _LAST_APPLIED: f"{text}\n"}
    if sum(utf8_size(f"{key}{value}") for key, value in annotations.items()) > ANNOTATIONS_LIMIT:
        del annotations[_LAST_APPLIED]
    return {**obj, "metadata": {**obj["metadata"], "annotations": annotations}}


def refuse_conflicts(others: Sequence[Entry], touched: Mapping[str, set[field_sets.Path]]) -> None:
    """Raises Conflict if any of the entries owns one of the fields that are `touched` in its version."""
    lost = [(entry, path) for entry in others for path in sorted(entry.fields & touched[entry.version])]
    if not lost:
        return
    causes = [
        {"reason": "FieldManagerConflict", "message": f"conflict with {entry}", "field": format_path(path)}
        for entry, path in lost[:MAX_REPORTED]
    ]
    if len(lost) == 1:
        entry, path = lost[0]
        raise StatusError("Conflict", f"Apply failed with 1 conflict: conflict with {entry}: {format_path(path)}",
                          {"causes": causes})  # fmt: skip
    by_manager: dict[str, list[str]] = {}
    for entry, path in lost[:MAX_REPORTED]:
        by_manager.setdefault(str(entry), []).append(f"- {format_path(path)}")
    texts = ["\n".join((f"conflicts with {name}:", *by_manager[name])) for name in sorted(by_manager)]
    if len(lost) > MAX_REPORTED:
        texts.append(f"and {len(lost) - MAX_REPORTED} more")
    message = f"Apply failed with {len(lost)} conflicts: " + "\n".join(texts)
    raise StatusError("Conflict", message, {"causes": causes})
