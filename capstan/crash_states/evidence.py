"""Says what a state has done to each of the last calls, as values and in words."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from capstan.crash_states.disk import Change, Disk
from capstan.crash_states.state import Range, State, damages_of, remains_of
from cluster.base.wording import counted
from cluster.proc.volumes.mounted import as_text

Fate = Literal["kept", "torn", "lost"]
_MOST_DAMAGED = 200
"""So many damaged calls are listed besides the last ones."""
_MOST_NAMED = 3
_NOUNS = {"create": "creation", "remove": "removal", "sync all": "sync of the whole volume", "chmod": "change of mode"}


@dataclass(frozen=True, slots=True)
class CallFate:
    """One call of a record. A resize has the new size as its `offset`. `lost` has the ranges of a torn write.
    `size_left` is what the cut has left of the file of a write that is not kept. `file_grew` says that the file has
    grown over some of the lost bytes all the same."""

    number: int
    call: str
    path: str
    offset: int
    length: int
    old_path: str
    fate: Fate
    lost: tuple[Range, ...] = ()
    size_left: int | None = None
    file_grew: bool = False

    @property
    def words(self) -> str:
        if self.call == "write":
            return f"the write of {counted(self.length, 'byte')} at offset {self.offset} of {self.path}"
        if self.call == "resize":
            return f"the resize of {self.path} to {counted(self.offset, 'byte')}"
        if self.call == "rename":
            return f"the rename of {self.old_path} to {self.path}"
        if self.call == "sync range":
            return f"the sync of {counted(self.length, 'byte')} at offset {self.offset} of {self.path}"
        return f"the {_NOUNS.get(self.call, self.call)} of {self.path}"


@dataclass(frozen=True, slots=True)
class Cut:
    """One power cut. `calls` has the last ones and the damaged ones, of which there are `damaged` in all."""

    calls: tuple[CallFate, ...]
    damaged: int


def cut_of(disk: Disk, state: State) -> Cut:
    lost: dict[int, tuple[Range, ...]] = {}
    changes = {each.number: each for each in disk.recent}
    for change, ranges in damages_of(disk, state):
        lost[change.number] = (*lost.get(change.number, ()), *ranges)
        if len(lost) <= _MOST_DAMAGED:
            changes.setdefault(change.number, change)
    return Cut(tuple(_fate(disk, state, changes[number], lost.get(number)) for number in sorted(changes)), len(lost))


def _fate(disk: Disk, state: State, change: Change, lost: tuple[Range, ...] | None) -> CallFate:
    call = change.call
    old_path = disk.shown_path(call._replace(path=as_text(call.text))) if call.kind == "rename" else ""
    facts = change.number, call.kind, disk.shown_path(call), call.offset, call.length, old_path
    if lost is None:
        return CallFate(*facts, "kept")
    is_whole = sum(end - start for start, end in lost) == call.length
    size = remains_of(disk.unsynced[call.file], state).size if call.kind == "write" else None
    file_grew = size is not None and any(max(start, call.size) < min(end, size) for start, end in lost)
    if is_whole:
        return CallFate(*facts, "lost", (), size, file_grew)
    return CallFate(*facts, "torn", lost, size, file_grew)


def cause_of(cuts: Sequence[Cut]) -> str:
    """Returns a clause such as "the power fails after the sync of /data/a and loses the rename of ..."."""
    first, *in_recovery = map(_when_and_what, cuts)
    return f"the power fails {first}" + "".join(f", and again in the recovery {each}" for each in in_recovery)


def _when_and_what(cut: Cut) -> str:
    last, damaged = cut.calls[-1], [each for each in cut.calls if each.fate != "kept"]
    if not damaged:
        return f"after {last.words} and no call is lost"
    # With a lost truncation beside it, those bytes could have their old contents instead.
    zeros = ", which leaves zeros in the file" if cut.damaged == 1 and damaged[0].file_grew else ""
    if damaged == [last]:
        return f"during {last.words} and loses {_part(last) if last.lost else 'all'} of it{zeros}"
    named = [f"{_part(each)} of {each.words}" if each.lost else each.words for each in damaged[:_MOST_NAMED]]
    if cut.damaged > len(named):
        named.append(counted(cut.damaged - len(named), "more call"))
    return f"after {last.words} and loses {' and '.join(named)}{zeros}"


def _part(call: CallFate) -> str:
    (start, end), *others = call.lost
    return f"the bytes {start} to {end - 1}" + (f" and {counted(len(others), 'other range')}" if others else "")
