"""The inputs of a simulated cluster or run as values: each fault with its end, and each other write of a user."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

from capstan.history.run import InjectedFault
from capstan.nemesis.actions.taints import holders_of
from capstan.why.standing import noted_faults
from cluster.api import meta
from cluster.bus.wire import unpack
from cluster.journal.decisions.values import subject_of
from cluster.journal.reasons import STRUCK, UNDONE
from cluster.journal.records import Record
from cluster.sim.input_trace import Chance
from cluster.world.host import ApiWrite

Object = Mapping[str, Any]
_UNDOING = 5.0
"""The write that undoes a fault, such as the end of a cordon, lies within so many seconds of the fault's end."""


class Injected(NamedTuple):
    """A fault, which began at `time` and was in force at the time `noted`. `entry` does the same in a replay.

    One that `repeats` is kept going by the program that has injected it."""

    time: float
    noted: float
    until: float | None
    action: str
    text: str
    targets: Sequence[str]
    entry: Mapping[str, Any] | None
    repeats: bool = False


class Edit(NamedTuple):
    """A user's write to the object `subject`. `before` is None for a creation, and `after` for a removal."""

    time: float
    subject: str
    kind: str
    verb: str
    revision: int
    before: Object | None
    after: Object | None

    @property
    def is_deletion(self) -> bool:
        """An update may remove an object too, by removing its last finalizer."""
        return self.verb.startswith(("delete", "evict"))


Input = Injected | Edit


@dataclass(frozen=True, slots=True)
class Inputs:
    """These are all inputs of one cluster or run, with the chance that a replay has to keep.

    `all` is in the order of time. No input is known up to the time `forgotten`."""

    all: Sequence[Input]
    chances: Sequence[Chance]
    placements: Sequence[Sequence[Any]]
    forgotten: float


def inputs_in(trace: Mapping[str, Any], clients: Container[str] = ()) -> Inputs:
    """Reads the data of an `InputTrace`. The `clients` of workloads write by themselves, also in a replay.

    A fault's own writes, such as the evictions of a drain, are no inputs beside it. A fault that has no entry and
    has written something is known by those writes alone."""
    notes: list[Record] = sorted(map(tuple, trace["notes"]), key=itemgetter(0))
    edits = [_edit(time, packed) for time, writer, packed in trace["writes"] if writer not in clients]
    edits = [edit for edit in edits if edit.kind != "Lease" or edit.is_deletion]
    undone = {(note[5]["name"], note[5]["since"]): note[0] for note in notes if note[4] == UNDONE}
    faults = []
    for fault, note in zip(noted_faults(notes), (note for note in notes if note[4] == STRUCK), strict=True):
        entry = note[5].get("entry")
        if entry is None and fault.objects:
            continue
        text, repeats = fault.text or fault.name, note[5]["repeats"]
        until = fault.until if note[5]["lasts"] else None
        if note[5].get("spends_rules"):  # it goes on when its rule has struck, until it is undone
            until = undone.get((fault.name, fault.since))
        faults.append(Injected(fault.since, note[0], until, fault.action, text, fault.targets, entry, repeats))
        subjects = _subjects(fault)
        edits = [edit for edit in edits if edit.subject not in subjects or not _is_part(edit, faults[-1])]
    chances = [Chance(*row) for row in trace["chances"]]
    inputs: list[Input] = [*edits, *faults]
    return Inputs(sorted(inputs, key=attrgetter("time")), chances, trace["placements"], trace["forgotten"])


def _edit(time: float, packed: bytes) -> Edit:
    write = ApiWrite(*unpack(packed))
    obj = write.after or write.before or {}
    return Edit(time, subject_of(obj["kind"], obj), *write)


def _subjects(fault: InjectedFault) -> set[str]:
    written = {f"{kind}/{key}" for kind, key in fault.objects}
    evicted = {f"Pod/{each.pod}" for each in fault.evictions}
    nodes = (name for effect in fault.effects_of("cordoned", "tainted", "removed") for name in effect.targets)
    return {*written, *evicted, *(f"Node/{name}" for name in nodes)}


def _is_part(edit: Edit, fault: Injected) -> bool:
    if fault.time < edit.time <= fault.noted:
        return True
    is_near_end = fault.until is not None and abs(edit.time - fault.until) <= _UNDOING
    is_uncordoning = _is_cordoned(edit.before) and not _is_cordoned(edit.after)
    is_untainting = len(holders_of(edit.after or {})) < len(holders_of(edit.before or {}))
    return is_near_end and (is_uncordoning or is_untainting)


def _is_cordoned(node: Object | None) -> bool:
    return bool(node and (node.get("spec") or {}).get("unschedulable"))


def is_creation(each: Input) -> bool:
    return isinstance(each, Edit) and each.before is None


def as_row(each: Input) -> list[Any]:
    return [isinstance(each, Edit), *each]


def of_row(row: Sequence[Any]) -> Input:
    return Edit(*row[1:]) if row[0] else Injected(*row[1:])


def place_of(edit: Edit) -> tuple[str, str]:
    """Returns the name and the namespace of the object."""
    obj = edit.after or edit.before or {}
    return meta.name_of(obj), meta.namespace_of(obj)
