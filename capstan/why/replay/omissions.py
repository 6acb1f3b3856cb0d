"""Finds what a replay has to leave out or to take back, so that a root is gone and all else stays."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from capstan.scenario.actions import ACTIONS
from capstan.why.answer import YOU, Answer, Root
from capstan.why.evidence import Evidence, Fault
from capstan.why.indexes.changes import kind_of
from capstan.why.replay import edits
from capstan.why.replay.edits import ABSENT, Keys
from capstan.why.replay.inputs import Edit, Injected, Input, Object
from cluster.api.kinds import KINDS
from cluster.apiserver.registry import strategy
from cluster.base.errors import StatusError

_MOST_EARLIER_VALUES = 2
_WHOLE_PARTS = ("spec", "template", "jobTemplate", "metadata", "containers")
"""To remove one of these would remove much more than a field."""
_VOLUMES = ("spec.volumeClaimTemplates", "spec.template.spec.volumes", "spec.volumes")
_SAME_BEGINNING = 5.0
"""A run's log counts a fault from the time at which its targets were found, and the trace from its beginning."""


@dataclass(frozen=True, slots=True)
class FieldChange:
    """From the input with the number `first` on, the field has this value, or is absent."""

    subject: str
    first: int
    keys: Keys
    value: Any = field(compare=False)

    def undoes(self, each: Input) -> bool:
        """Returns whether an input has changed this field."""
        return isinstance(each, Edit) and each.subject == self.subject and _changes(each, edits.path_of(self.keys))

    def applied_to(self, obj: Object) -> Object:
        changed = edits.with_value(obj, self.keys, self.value)
        if self.value is not ABSENT:
            return changed
        if self.keys[-3:-1] == ("resources", "requests"):  # a limit would take the place of the request
            return edits.with_value(changed, (*self.keys[:-2], "limits", self.keys[-1]), ABSENT)
        return _without_loose_mounts(changed, self.keys)


def _without_loose_mounts(obj: Object, removed: Keys) -> Object:
    """A container cannot mount a volume that is gone. `obj` is a copy already."""
    if "volumeClaimTemplates" in removed:
        pod = edits.value_at(obj, ("spec", "template", "spec"))
    elif "volumes" in removed:
        pod = edits.value_at(obj, removed[: removed.index("volumes")])
    else:
        return obj
    claims = {claim["metadata"]["name"] for claim in obj["spec"].get("volumeClaimTemplates") or ()}
    volumes = claims | {volume["name"] for volume in pod.get("volumes") or ()}
    for container in (*pod["containers"], *pod.get("initContainers", ())):
        container["volumeMounts"] = [each for each in container.get("volumeMounts", ()) if each["name"] in volumes]
    return obj


@dataclass(frozen=True, slots=True)
class Omission:
    """The numbers of the inputs that a replay leaves out, and the fields that it takes back."""

    left_out: frozenset[int] = frozenset()
    fields: frozenset[FieldChange] = frozenset()

    def __or__(self, other: Omission) -> Omission:
        return Omission(self.left_out | other.left_out, self.fields | other.fields)

    @property
    def numbers(self) -> frozenset[int]:
        """The inputs at which a replay begins to differ."""
        return self.left_out | {change.first for change in self.fields}

    @property
    def first(self) -> int:
        return min(self.numbers)

    def applied_to(self, inputs: Sequence[Input]) -> list[Input]:
        faults = [each for number in self.left_out if isinstance(each := inputs[number], Injected)]
        kept: list[Input] = []
        for number, each in enumerate(inputs):
            if number in self.left_out or (isinstance(each, Injected) and _only_ends(each, faults)):
                continue
            kept.append(self._changed(each, number) if isinstance(each, Edit) else each)
        return kept

    def _changed(self, edit: Edit, number: int) -> Edit:
        for change in sorted(self.fields, key=lambda change: change.first):
            if change.subject == edit.subject and change.first <= number:
                before, after = (obj and change.applied_to(obj) for obj in (edit.before, edit.after))
                edit = edit._replace(before=before, after=after)
        return edit


def _only_ends(action: Injected, faults: Sequence[Injected]) -> bool:
    """A `restart` that has brought a killed host back would otherwise be a fault of its own."""
    arguments = (action.entry or {}).get(action.action)
    if not ACTIONS[action.action].ends or (isinstance(arguments, dict) and arguments.get("disk") == "wipe"):
        return False
    earlier = (fault for fault in faults if fault.time <= action.time and ACTIONS[fault.action].holds)
    in_force = (fault for fault in earlier if fault.until is None or fault.until >= action.time)
    return any(not set(fault.targets).isdisjoint(action.targets) for fault in in_force)


def without(*numbers: int) -> Omission:
    return Omission(frozenset(numbers))


# ── the omissions for a root ─────────────────────────────────────────────────────────────────────────────────


def omissions_for(root: Root, answer: Answer, evidence: Evidence, inputs: Sequence[Input]) -> list[Omission]:
    """Returns the ways to take the root away, the least change first. `inputs` end at the time of the answer."""
    if root.kind == "fault":
        found = [numbers_of(fault, inputs) for fault in evidence.faults if fault.id == root.fault]
        return [without(*numbers) for numbers in found if numbers]
    history = _history(root.subject, inputs)
    if root.kind == "request":
        return [without(*numbers) for numbers in _requests(root, answer, history) if numbers]
    if not history and kind_of(root.subject) == "PersistentVolume":  # it was provisioned for the workload's claim
        history = _history(root.other, inputs)
        changes = [change for path in _VOLUMES for change in _field_changes(path, history)][:1]
    else:
        changes = list(_field_changes(root.field, history)) if root.field else []
    return [Omission(fields=frozenset([change])) for change in changes]


def numbers_of(fault: Fault, inputs: Sequence[Input]) -> list[int]:
    """Returns the input that is this fault, or else the writes that it has made."""
    alike = {
        number: abs(each.time - fault.since)
        for number, each in enumerate(inputs)
        if isinstance(each, Injected) and (each.action, each.text) == (fault.action, fault.text)
    }
    if alike and min(alike.values()) <= _SAME_BEGINNING:
        return [min(alike, key=alike.__getitem__)]
    end = float("inf") if fault.until is None else fault.until
    writes = ((number, each) for number, each in enumerate(inputs) if isinstance(each, Edit))
    return [number for number, each in writes if each.subject in fault.subjects and fault.since <= each.time <= end]


def _history(subject: str, inputs: Sequence[Input]) -> dict[int, Edit]:
    """Returns the writes to the last object of this name, by their numbers."""
    found: dict[int, Edit] = {}
    for number, each in enumerate(inputs):
        if isinstance(each, Edit) and each.subject == subject:
            found = {number: each} if each.before is None else {**found, number: each}
    return found


def _requests(root: Root, answer: Answer, history: dict[int, Edit]) -> Iterator[list[int]]:
    """A root that names a field may be due to any of the writes to that field."""
    if root.field:
        changes = [number for number, edit in history.items() if _changes(edit, root.field)]
        yield from ([number] for number in changes[::-1][:_MOST_EARLIER_VALUES])
        yield changes if len(changes) > 1 else []
        return
    revisions = {step.revision for step in answer.steps if step.host == YOU and step.subject == root.subject}
    yield [number for number, edit in history.items() if edit.revision in revisions][-1:] or list(history)[-1:]


def _changes(edit: Edit, path: str) -> bool:
    keys = edits.keys_of(edit.after, path) or edits.keys_of(edit.before, path)
    return keys is not None and edits.value_at(edit.before, keys) != edits.value_at(edit.after, keys)


def _field_changes(path: str, history: dict[int, Edit]) -> Iterator[FieldChange]:
    """Yields the values that the field has had before, the latest first, and then its removal."""
    changes = [(number, edit) for number, edit in history.items() if _changes(edit, path)]
    updates = [(number, edit) for number, edit in changes if edit.before is not None]
    for number, edit in updates[::-1][:_MOST_EARLIER_VALUES]:
        keys = edits.keys_of(edit.after, path) or edits.keys_of(edit.before, path) or ()
        while edits.value_at(edit.before, keys[:-1]) is ABSENT or edits.value_at(edit.after, keys[:-1]) is ABSENT:
            keys = keys[:-1]
        yield FieldChange(edit.subject, number, keys, edits.value_at(edit.before, keys))
    if changes and changes[0][1].before is None:
        yield from _removal(path, *changes[0])


def _removal(path: str, number: int, creation: Edit) -> Iterator[FieldChange]:
    """Yields the removal of the field, or of the smallest part around it that the API can do without."""
    assert creation.after is not None
    keys = edits.keys_of(creation.after, path) or ()
    while keys and keys[-1] not in _WHOLE_PARTS:
        change = FieldChange(creation.subject, number, keys, ABSENT)
        stored = _as_stored(creation.kind, change.applied_to(edits.to_create(creation.after)))
        if stored is not None:
            if edits.value_at(stored, keys) != edits.value_at(creation.after, keys):  # else it was the default
                yield change
            return
        keys = keys[:-1]


def _as_stored(kind: str, manifest: Object) -> Object | None:
    """Returns the object with its defaults, or None if it is invalid. A custom resource is taken as it is."""
    if kind not in KINDS:
        return manifest
    try:
        created = strategy.prepare_create(KINDS[kind], dict(manifest), 0.0, Random(0))
        return strategy.default_and_validate(KINDS[kind], created)
    except StatusError:
        return None
