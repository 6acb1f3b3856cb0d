"""Compares what an operator did under a fault with two runs without one.

After Sun and others (2022), "Automatic Reliability Testing for Cluster Management Controllers": names and fields in
which the two runs differ are chance, and are left out.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Any, Literal

from cluster.api.kinds import KINDS, kind_key
from cluster.api.meta import Object, key_of, namespace_of, revision_of, uid_of
from cluster.base.wording import counted

Fields = Mapping[str, str]
"""By path: the value as JSON."""
State = dict[tuple[str, str], list[str]]
"""By name of objects and path: the sorted values of all that have this name."""

TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?")
ASSIGNED = (
    "*.observedGeneration",
    "*.uid",
    "spec.nodeName",
    "spec.clusterIP*",
    "*.nodePort",
    "*.kubernetes.io/revision",
)
UNSET = "not set"
METADATA = ("labels", "annotations", "finalizers", "ownerReferences", "deletionTimestamp")


@dataclass(frozen=True, slots=True)
class Write:
    """A write of the operator that had an effect. `changes` has the fields to which it gave a value."""

    time: float
    step: int
    verb: Literal["created", "changed", "deleted"]
    object: Object
    changes: Fields = field(default_factory=dict)
    overwrote: Set[str] = frozenset()
    """The fields whose value it replaced or removed."""
    seen: int = 0
    """The newest revision that the operator's watches had delivered."""

    def values(self) -> Fields:
        """Returns `changes`, and UNSET for each field that it removed."""
        return {**dict.fromkeys(sorted(self.overwrote), UNSET), **self.changes}

    def what(self) -> str:
        fields = _shown(self.changes, self.overwrote) if self.verb == "changed" else ""
        return f"{self.verb} {full_name(self.object)}{fields}"

    def __str__(self) -> str:
        return f"{self.time:.2f} s, step {self.step}: {self.what()}"


@dataclass(frozen=True, slots=True)
class Change:
    """An event for one of the operator's watches, whether or not it was delivered."""

    time: float
    step: int
    resource: str
    type: str
    object: Object
    changes: Fields
    ended: Set[str]
    """The fields that have lost the value which they had at the revision `base`."""
    base: int

    def __str__(self) -> str:
        fields = _shown(self.changes, self.ended) if self.type == "MODIFIED" else ""
        return f"{self.time:.2f} s, step {self.step}: {full_name(self.object)} was {self.type.lower()}{fields}"


def _shown(changes: Fields, ended: Set[str]) -> str:
    removed = [f"no {path}" for path in sorted(ended - changes.keys())]
    fields = [*(f"{path}={value:.60}" for path, value in changes.items()), *removed]
    return f": {', '.join(fields[:3])}" if fields else ""


def difference(old: Fields, new: Fields) -> tuple[Fields, Set[str]]:
    """Returns the new values, and the fields that have lost their old one."""
    changes = {path: value for path, value in new.items() if old.get(path) != value}
    return changes, {path for path, value in old.items() if new.get(path) != value}


@dataclass(slots=True)
class Trace:
    """The record of one run."""

    writes: list[Write] = field(default_factory=list)
    states: list[list[Object]] = field(default_factory=list)
    """After each step, the objects that steps or operator have written."""
    eventful: list[set[str]] = field(default_factory=list)
    """Has the resources of which the operator had events in each step."""
    changes: list[Change] = field(default_factory=list)
    acted: list[Object] = field(default_factory=list)
    """The object of each step, as the API returned it."""
    present: dict[int, Mapping[str, str]] = field(default_factory=dict)
    """After each step that was waited for, the uids by name of all objects that are not being deleted."""
    replaced: set[tuple[str, int]] = field(default_factory=set)
    """The uid and revision of each version that the operator wrote over or deleted, whichever fields it touched."""
    _latest: dict[str, Object] = field(default_factory=dict)

    def note(self, time: float, step: int, resource: str, type: str, obj: Object) -> Change | None:
        """Records an event, unless another watch has had it already."""
        before = self._latest.get(uid_of(obj), {})
        if revision_of(obj) <= revision_of(before):
            return None
        self._latest[uid_of(obj)] = obj
        old, new = _with_status(before) if before else {}, {} if type == "DELETED" else _with_status(obj)
        self.changes.append(Change(time, step, resource, type, obj, *difference(old, new), revision_of(before)))
        return self.changes[-1]


def _with_status(obj: Object) -> Fields:
    return {**fields_of(obj), **dict(_leaves(obj.get("status"), "status"))}


def fields_of(obj: Object, ignored: Sequence[str] = ()) -> Fields:
    """Without what the cluster decides."""
    own = {**obj, "apiVersion": None, "metadata": {name: obj["metadata"].get(name) for name in METADATA}}
    if kind_key(obj) in KINDS:
        own["status"] = None
    patterns = (*ASSIGNED, *ignored)
    return {path: value for path, value in _leaves(own, "") if not any(fnmatchcase(path, p) for p in patterns)}


def _leaves(value: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, list):
        by_type = path.endswith("conditions") and all(isinstance(item, dict) and "type" in item for item in value)
        value = {item["type"]: item for item in value} if by_type else dict(enumerate(value))
    if isinstance(value, dict):
        for name, item in value.items():
            yield from _leaves(item, f"{path}.{name}" if path else name)
    elif value is not None:
        yield path, TIME.sub("TIME", json.dumps(value))


def full_name(obj: Object) -> str:
    return f"{obj['kind']} {key_of(obj)}"


class Reference:
    """Each violation is a sentence, followed by those that prove it."""

    def __init__(self, first: Trace, second: Trace, ignored: Sequence[str] = ()) -> None:
        self.runs, self._ignored = (first, second), ignored
        one, other = ({full_name(obj) for obj in _objects(run)} for run in self.runs)
        self._fixed_names = one & other
        self._expected = [self._state(objects) for objects in first.states]
        self._chance: set[tuple[str, str]] = set()
        self.disagreement = ""
        """Why the two runs are no measure."""
        for step, objects in enumerate(second.states, 1):
            a, b = self._expected[step - 1], self._state(objects)
            self._chance |= {key for key in a.keys() | b.keys() if a.get(key) != b.get(key)}
            for name in sorted(name for name, path in self._chance if path == "kind"):
                self.disagreement = self.disagreement or f"the number of {name} after step {step}"

    def writes_in(self, step: int) -> int:
        return max(sum(write.step == step for write in run.writes) for run in self.runs)

    def has_events_after_writes(self) -> bool:
        """Returns whether the operator gets an event, in some step, that it did not have at a write of that step."""
        first = self.runs[0]
        newest = {change.step: revision_of(change.object) for change in first.changes}
        return any(newest.get(write.step, 0) > write.seen for write in first.writes)

    def eventful_in(self, step: int) -> set[str]:
        return self.runs[0].eventful[step - 1] & self.runs[1].eventful[step - 1]

    def name(self, obj: Object) -> str:
        """Returns what the object is called in every run. A name of chance becomes a pattern."""
        if full_name(obj) in self._fixed_names:
            return full_name(obj)
        return f"{obj['kind']} " + f"{namespace_of(obj)}/{obj['metadata'].get('generateName', '')}*".lstrip("/")

    def _state(self, objects: Iterable[Object]) -> State:
        state = defaultdict(list)
        for obj in objects:
            for path, value in fields_of(obj, self._ignored).items():
                state[self.name(obj), path].append(value)
        return {key: sorted(values) for key, values in state.items()}

    def differences(self, step: int, objects: Iterable[Object]) -> list[str]:
        wanted, found = self._expected[step - 1], self._state(objects)
        keys = sorted(key for key in (wanted.keys() | found.keys()) - self._chance if wanted.get(key) != found.get(key))
        miscounted = {name for name, path in keys if path == "kind"}
        sentences = []
        for name, path in keys:
            there, due = found.get((name, path), []), wanted.get((name, path), [])
            if path == "kind":
                sentences.append(f"{name}: there are {len(there)}, and {len(due)} without the fault")
            elif name not in miscounted:
                now, then = (", ".join(values)[:100] or UNSET for values in (there, due))
                sentences.append(f"{name}: {path} is {now}, and {then} without the fault")
        return sentences

    def names_after(self, step: int) -> set[str]:
        return {name for name, _ in self._expected[step - 1]}

    def spared(self, present: Mapping[int, Mapping[str, str]], step: int) -> list[str]:
        """Names the objects that the operator deletes without the fault, and that are the very same as before.

        Fields do not show a pod that was not restarted, or a claim that a StatefulSet made and that was left behind."""
        since = max((number for number in present if number < step), default=None)
        if since is None:
            return []
        one, other = (
            {full_name(write.object) for write in run.writes if write.verb == "deleted" and since < write.step <= step}
            for run in self.runs
        )
        return [
            f"{name} was never deleted, and without the fault the operator deletes it"
            for name in sorted(one & other & present[step].keys())
            if present[step][name] == present[since].get(name)
            # An operator that has missed a step need not delete what the next one brings back.
            and (since == step - 1 or not any(name in run.present[step] for run in self.runs))
        ]

    def violation(self, writes: Sequence[Write], step: int) -> list[str]:
        """The first in the writes up to this step; empty if there is none."""
        return self._repeated(writes, step) or self._reverted(writes)

    def _repeated(self, writes: Sequence[Write], step: int) -> list[str]:
        usual = [self._counts(write for write in run.writes if write.step <= step) for run in self.runs]
        so_far: dict[tuple[str, str], set[str]] = defaultdict(set)
        # The first write too many is the cause. Later ones may only repair it.
        for write in (write for write in writes if write.verb != "changed"):
            name, verb = self.name(write.object), write.verb
            uids = so_far[name, verb]
            uids.add(uid_of(write.object))
            if len(uids) > (most := max(len(counts.get((name, verb), ())) for counts in usual)):
                proof = [w for w in writes if w.verb != "changed" and self.name(w.object) == name]
                undone = verb == "deleted" and any(w.verb == "created" for w in proof)
                how = f"it {verb} {name} {counted(len(uids), 'time')}, and {counted(most, 'time')} without the fault"
                return [f"{'reverted its own write' if undone else 'acted twice'}: {how}", *map(str, proof)]
        return []

    def _counts(self, writes: Iterable[Write]) -> dict[tuple[str, str], set[str]]:
        uids = defaultdict(set)
        for write in writes:
            if write.verb != "changed":
                uids[self.name(write.object), str(write.verb)].add(uid_of(write.object))
        return uids

    def _reverted(self, writes: Sequence[Write]) -> list[str]:
        """Finds a field that goes back to a value which, without the fault, belongs to earlier steps."""
        steps = defaultdict(list)
        for write in (write for run in self.runs for write in run.writes):
            for path, value in write.values().items():
                steps[self.name(write.object), path, value].append(write.step)
        latest: dict[tuple[str, str], tuple[Write, str]] = {}
        for write in writes:
            name = self.name(write.object)
            for path, value in write.values().items():
                before, had = latest.get((uid_of(write.object), path), (None, UNSET))
                latest[uid_of(write.object), path] = write, value
                old, new = steps[name, path, value], steps[name, path, had]
                if before and old and new and (name, path) not in self._chance:
                    only_earlier = UNSET not in (value, had) and max(old) < min(new)
                    if only_earlier or (write.step not in old and self._undoes(write.step, name, path, had, value)):
                        how = f"it set {path} of {name} from {had:.100} back to {value:.100}"
                        return [f"reverted its own write: {how}", str(before), str(write)]
        return []

    def _undoes(self, step: int, name: str, path: str, had: str, value: str) -> bool:
        """Returns whether the field had the step's result, and gets that of an earlier step.

        After the sizes 2, 1, 2, a moment at 1 costs a member, although the operator soon puts the 2 back."""
        results = [(name, "kind") in state and state.get((name, path), [UNSET]) for state in self._expected[:step]]
        return results[-1:] == [[had]] and [value] in results[:-1]


def _objects(run: Trace) -> list[Object]:
    events = (change.object for change in run.changes)
    return [*(write.object for write in run.writes), *events, *(obj for state in run.states for obj in state)]
