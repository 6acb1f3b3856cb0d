"""Fate of writes: acknowledged ones that are lost, values that were never written, and writes that took effect twice.

A refused write must never be seen; one of unknown outcome may be.
"""

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from typing import Any

from capstan.checkers.checker import Check, CheckOutcome, Finding, Needs, summarize
from capstan.checkers.clients.final_readers import FinalRead, FinalReaders, some_names
from capstan.checkers.clients.rollbacks import WITHOUT_ONE_REVISION, final_revision, rolled_back
from capstan.checkers.clients.sessions import came_before, written_value
from capstan.checkers.datatypes.tally import noting_left_out
from capstan.checkers.options import Option, Options
from capstan.checkers.validity.own_clients import values_read, values_written
from capstan.history.record import FINAL_MODE, NEVER, Operation, freeze
from capstan.history.run import Run
from cluster.base.wording import counted

WriteViolation = tuple[str, tuple[int, ...]]


@dataclass(slots=True)
class _Key:
    """The operations on one key, by their numbers. `writes`, `refused`: by value. `changed`: all that may have changed
    the key, deletes included."""

    writes: dict[Any, list[int]] = field(default_factory=dict)
    refused: dict[Any, list[int]] = field(default_factory=dict)
    changed: list[int] = field(default_factory=list)
    reads: list[int] = field(default_factory=list)


def _keys(history: Sequence[Operation]) -> dict[str, _Key]:
    keys: dict[str, _Key] = {}
    leases = {o.key for o in history if o.kind == "grant"}
    for number, o in enumerate(history):
        if o.kind not in ("read", "write", "cas", "delete") or o.key in leases or o.asks_service:
            continue
        key = keys.setdefault(o.key, _Key())
        if o.kind == "read":
            if o.outcome == "ok":
                key.reads.append(number)
        elif o.result is not False:
            (key.refused if o.outcome == "fail" else key.writes).setdefault(written_value(o), []).append(number)
            if o.outcome != "fail":
                key.changed.append(number)
    return keys


def _finding(check: str, violations: list[WriteViolation], looked_at: int, what: str) -> Finding:
    evidence = {"operations": list(dict.fromkeys(n for _, numbers in violations for n in numbers))[:100]}
    return summarize(check, [sentence for sentence, _ in violations], looked_at, what, evidence)


def _unless_silent(finding: Finding, readers: FinalReaders) -> Finding:
    """Makes an ok unknown if one of several readers has not answered, since its replica may hold anything."""
    if finding.outcome != "ok" or not (readers.are_several and readers.silent):
        return finding
    return Finding(finding.check, "unknown", readers.describe_silence(), finding.looked_at, (finding.summary,))


# ── lost ─────────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(slots=True)
class _Losses:
    """What became of acknowledged writes. `lost` has the operation of each lost one, and `dropped` counts those of
    which the store says so. `judged`, `overwritten` and `unread` are needed for own clients: the operations whose fate
    is known, the number of writes that cannot be judged, and the keys without a final read. `partly` has the
    readers that lack each of the writes that only some readers lack. `unjudged` counts the writes to Capstan's store
    whose key has no final value, and `replaced` those whose loss neither a value nor a revision would show."""

    violations: list[WriteViolation] = field(default_factory=list)
    lost: list[int] = field(default_factory=list)
    dropped: int = 0
    looked_at: int = 0
    judged: list[int] = field(default_factory=list)
    overwritten: int = 0
    unread: list[str] = field(default_factory=list)
    partly: list[Sequence[str]] = field(default_factory=list)
    unjudged: int = 0
    replaced: int = 0

    def missed_by(self, violation: WriteViolation, lacking: Sequence[str], readers: int) -> WriteViolation:
        """Notes which of the key's readers lack a write, and returns its violation with their names."""
        if len(lacking) == readers:
            return violation
        self.partly.append(lacking)
        text, numbers = violation
        return f"{text}; it is missing for {len(lacking)} of {readers} readers ({some_names(lacking)})", numbers

    def add(self, looked_at: int, found: Sequence[WriteViolation]) -> None:
        self.looked_at += looked_at
        self.violations += found
        self.lost += [numbers[0] for _, numbers in found]


def lost_writes(run: Run) -> dict[int, int | None]:
    """Returns the number of each acknowledged write that is lost, with that of an operation that shows it, if one does.

    It lacks those that the store has dropped in conflicts, which the run's finals only count."""
    violations = _losses(run, FinalReaders(run.operations)).violations
    return {numbers[0]: numbers[1] if len(numbers) > 1 else None for _, numbers in violations}


def _losses(run: Run, readers: FinalReaders) -> _Losses:
    losses = _Losses()
    _judge_registers(run, readers, losses)
    _judge_lists(run, readers, losses)
    undone = rolled_back(run)
    for number in sorted(undone.keys() - set(losses.lost)):
        losses.add(0, [(undone[number], (number,))])
    losses.looked_at = max(losses.looked_at, len(losses.lost))
    return losses


def _check_lost_writes(run: Run, options: Options) -> Finding:
    """The final value of a key is older than an acknowledged write, an appended element is missing from the final list,
    the store's revision has gone back, or the store itself reports conflicts that it resolved by dropping writes."""
    readers = FinalReaders(run.operations)
    losses = _losses(run, readers)
    for name, writes in _conflicts(run.finals.get("conflicts") or ()):
        losses.looked_at += writes
        losses.dropped += writes
        losses.violations.append((f'the store reports that it dropped {writes} writes to "{name}" in a conflict', ()))
    finding = _finding_of_losses(run, losses, options.values.get("atMost") or 0)
    left_out = {"writes whose key was not read afterwards": losses.unjudged, "overwritten writes": losses.replaced}
    return noting_left_out(_unless_silent(finding, readers), left_out)


def _finding_of_losses(run: Run, losses: _Losses, most: int) -> Finding:
    what = "acknowledged writes to keys with a known final value"
    finding = _finding("lost-writes", losses.violations, losses.looked_at, what)
    lost, ends = len(losses.lost) + losses.dropped, [run.operations[n].end for n in losses.lost]
    figures = {"lost": float(lost), "acknowledged": float(losses.looked_at)}
    figures |= {"lostFrom": min(ends), "lostUntil": max(ends), "lostSpan": max(ends) - min(ends)} if ends else {}
    if losses.unread and lost <= most:
        text = f'no final read was answered for {counted(len(losses.unread), "key")}, such as "{losses.unread[0]}"'
        errors = [o.error for o in run.operations if o.mode == FINAL_MODE and o.error]
        return Finding("lost-writes", "unknown", text + (f" ({errors[-1]})" if errors else ""))
    if not losses.looked_at:
        return finding
    if not run.meta.own_clients and not most:
        return replace(finding, figures=figures)
    summary = _describe_losses(losses, figures, most)
    outcome: CheckOutcome = "violated" if lost > most else "ok"
    judged = [run.operations[n] for n in losses.judged] if run.meta.own_clients else None
    return replace(finding, outcome=outcome, summary=summary, figures=figures, judged=judged)


def _describe_losses(losses: _Losses, figures: Mapping[str, float], most: int) -> str:
    lost = int(figures["lost"])
    verb = "was" if 1 in (lost, losses.looked_at) else "were"
    text = f"{lost} of {counted(losses.looked_at, 'acknowledged write')} {verb} lost"
    if losses.lost:
        text += f", acknowledged from {figures['lostFrom']:.1f} s to {figures['lostUntil']:.1f} s"
    if losses.partly:
        names = some_names(sorted({name for lacking in losses.partly for name in lacking}))
        text += f"; only some readers lack {len(losses.partly)} of them ({names})"
    text += f"; at most {most} may be lost" if most else ""
    text += f"; {losses.overwritten} more were overwritten, and cannot be judged" if losses.overwritten else ""
    return text + (f"; {counted(len(losses.unread), 'key')} had no final read" if losses.unread else "")


def _judge_registers(run: Run, readers: FinalReaders, losses: _Losses) -> None:
    history, finals = run.operations, run.finals.get("keys") or {}
    for name, key in sorted(_keys(history).items()):
        acknowledged = [n for n in key.changed if history[n].outcome == "ok"]
        if acknowledged and history[acknowledged[0]].workload in run.meta.own_clients:
            _judge_own_register(history, name, key, acknowledged, readers.answers.get(name, ()), losses)
        elif acknowledged and (last := _final_value(history, key, name, finals)) is not None:
            found = list(_find_lost_writes(history, name, key, last, acknowledged))
            judged = set(acknowledged)
            if run.meta.engine in WITHOUT_ONE_REVISION:
                judged &= _ancestors(history, key, last[0]) | {numbers[0] for _, numbers in found}
            losses.add(len(judged), found)
            losses.replaced += len(acknowledged) - len(judged)
        elif final_revision(run) < NEVER and all(history[n].revision for n in acknowledged):
            losses.looked_at += len(acknowledged)  # by their revisions
        else:
            losses.unjudged += len(acknowledged)


def _judge_own_register(
    history: Sequence[Operation],
    name: str,
    key: _Key,
    acknowledged: Sequence[int],
    finals: Sequence[FinalRead],
    losses: _Losses,
) -> None:
    """Counts only the writes whose fate is known: those that the final value stems from, and those that are lost."""
    if not finals:
        losses.unread.append(name)
    kept: set[int] = set()
    lacking: dict[int, tuple[WriteViolation, list[str]]] = {}
    for final in finals:
        kept |= _ancestors(history, key, final.value)
        for violation in _lost_for_reader(history, name, key, acknowledged, final):
            lacking.setdefault(violation[1][0], (violation, []))[1].append(final.reader)
    found = [losses.missed_by(violation, names, len(finals)) for violation, names in lacking.values()]
    lost = {numbers[0] for _, numbers in found}
    found += _lost_before_swaps(history, key, [n for n in acknowledged if n not in kept and n not in lost], lost)
    judged = {numbers[0] for _, numbers in found} | kept.intersection(acknowledged)
    losses.add(len(judged), sorted(found, key=lambda violation: violation[1]))
    losses.judged += judged
    losses.overwritten += len(acknowledged) - len(judged) if finals else 0


def _lost_for_reader(
    history: Sequence[Operation], name: str, key: _Key, acknowledged: Sequence[int], final: FinalRead
) -> Iterator[WriteViolation]:
    if final.value is None or final.value in key.writes:
        yield from _find_lost_writes(history, name, key, (final.value, history[final.number].start), acknowledged)
        return
    last = max(acknowledged, key=lambda n: history[n].start)
    text = f'the {history[last].sentence()} was acknowledged, but at the end "{name}" is {final.value!r}'
    yield f"{text}, whose write was refused or never made", (last,)


def _ancestors(history: Sequence[Operation], key: _Key, value: Any) -> set[int]:
    """Returns the write of the value, and the writes that it was derived from by a chain of compare-and-sets."""
    found: set[int] = set()
    while (writers := key.writes.get(value)) and found.isdisjoint(writers):
        found.update(writers)
        if history[writers[0]].kind == "cas":
            value = history[writers[0]].value[0]
    return found


def _lost_before_swaps(
    history: Sequence[Operation], key: _Key, undecided: Sequence[int], lost: Set[int]
) -> list[WriteViolation]:
    """Returns those of the `undecided` writes after which a compare-and-set succeeded on an older value.

    A read may come from a replica that is behind, but a swap is decided where writes are. A swap that is itself lost
    proves nothing, since a deposed leader may have made it while the write was safe with the new one."""
    read = {history[n].result for n in key.reads}
    swaps = [n for n in key.changed if history[n].kind == "cas" and (history[n].result or history[n].value[1] in read)]
    swaps.sort(key=lambda n: history[n].start)
    found: dict[int, WriteViolation] = {}
    oldest, witness = NEVER, 0  # of the swaps after the write, the one whose expected value was written first
    for number in sorted(undecided, key=lambda n: -history[n].end):
        o = history[number]
        while swaps and history[swaps[-1]].start > o.end:
            if (swap := swaps.pop()) not in lost and swap not in found:
                oldest, witness = min((oldest, witness), (_written_by(history, key, history[swap].value[0]), swap))
        if oldest < o.start:
            text = f"the {o.sentence()} was acknowledged, but the {history[witness].sentence()} found an older value"
            found[number] = (text, (number, witness))
    return list(found.values())


def _written_by(history: Sequence[Operation], key: _Key, value: Any) -> float:
    """Returns the time by which the value had certainly been written. A key is absent from the beginning."""
    return max((history[n].end for n in key.writes.get(value, ())), default=-NEVER if value is None else NEVER)


def _conflicts(rows: Sequence[Mapping[str, Any]]) -> list[tuple[str, int]]:
    """(key, number of dropped writes) of each conflict once: every replica that found it reports it."""
    found: dict[tuple[str, Any], int] = {}
    for number, row in enumerate(rows):
        name, writes = str(row.get("key")), int(row.get("writes", 1))
        stamp = freeze(row["stamp"]) if "stamp" in row else number
        found[name, stamp] = max(found.get((name, stamp), 0), writes)
    return [(name, writes) for (name, _), writes in found.items()]


def _final_value(
    history: Sequence[Operation], key: _Key, name: str, finals: Mapping[str, Any]
) -> tuple[Any, float] | None:
    """The key's final value and the time when it was read (`NEVER`: after all operations)."""
    if name in finals:
        return freeze(finals[name]), NEVER
    strong = [n for n in key.reads if history[n].mode != "serializable"]
    if not strong:
        return None
    number = max(strong, key=lambda n: history[n].start)
    return history[number].result, history[number].start


def _find_lost_writes(
    history: Sequence[Operation], name: str, key: _Key, last: tuple[Any, float], acknowledged: Sequence[int]
) -> Iterator[WriteViolation]:
    """Acknowledged writes that certainly came after the one whose value is left."""
    value, since = last
    writers = key.writes.get(value, [])
    if not writers and value is not None:
        return
    for number in acknowledged:
        o = history[number]
        if number in writers or o.end >= since:
            continue
        if not writers:
            if o.kind != "delete":
                yield f'the {o.sentence()} was acknowledged, but at the end "{name}" does not exist', (number,)
        elif all(came_before(history[writer], o) for writer in writers):
            survivor = history[writers[-1]]
            text = f"the {o.sentence()} was acknowledged after the {survivor.sentence()},"
            yield f'{text} but at the end "{name}" is {value!r}', (number, writers[-1])


def _judge_lists(run: Run, readers: FinalReaders, losses: _Losses) -> None:
    """Finds the appends that were acknowledged before the last read of their list but are not in it. Of an own client
    only a final read counts, since any other may have reached a replica that was behind."""
    history, own = run.operations, run.meta.own_clients
    reads = {
        key: finals for key, finals in readers.answers.items() if finals and history[finals[0].number].kind == "txn"
    }
    appends: list[tuple[Any, Any, int]] = []
    for number, o in enumerate(history):
        if o.kind != "txn" or o.outcome != "ok":
            continue
        for name, key, value in o.result:
            if name == "append":
                appends.append((key, value, number))
            elif o.workload not in own and (key not in reads or o.start > history[reads[key][0].number].start):
                reads[key] = [FinalRead(o.client, value or (), number)]
    losses.unread += dict.fromkeys(key for key, _, n in appends if key not in reads and history[n].workload in own)
    _judge_appends(run, appends, reads, losses)


def _judge_appends(
    run: Run, appends: Sequence[tuple[Any, Any, int]], reads: Mapping[str, Sequence[FinalRead]], losses: _Losses
) -> None:
    history, own = run.operations, run.meta.own_clients
    sets = {key: [read._replace(value=frozenset(read.value)) for read in each] for key, each in reads.items()}
    for key, element, number in appends:
        later = [read for read in sets.get(key, ()) if history[number].end < history[read.number].start]
        if not later:
            losses.unjudged += history[number].workload not in own
            continue
        losses.looked_at += 1
        losses.judged.append(number)
        if lacking := [read for read in later if element not in read.value]:
            text = f'the {history[number].sentence()} was acknowledged, but the last read of "{key}" has no {element!r}'
            violation = (text, (number, lacking[0].number))
            losses.add(0, [losses.missed_by(violation, [read.reader for read in lacking], len(later))])


# ── phantom ──────────────────────────────────────────────────────────────────────────────────────────────────


def _check_phantom_writes(run: Run, _: Options) -> Finding:
    """A read returns a value that was never written, was refused, or was written only after the read."""
    violations: list[WriteViolation] = []
    looked_at = 0
    finals: Mapping[str, Any] = run.finals.get("keys") or {}
    for name, key in sorted(_keys(run.operations).items()):
        for number in key.reads:
            o = run.operations[number]
            if o.result is not None:
                looked_at += 1
                violations += _explain_phantom_value(
                    run.operations, key, o.result, f"the {o.sentence()}", o.end, (number,)
                )
        if name in finals and finals[name] is not None:
            looked_at += 1
            value = freeze(finals[name])
            violations += _explain_phantom_value(run.operations, key, value, f'the final read of "{name}"', NEVER, ())
    elements, phantoms = _phantom_elements(run)
    finding = _finding("phantom-writes", violations + phantoms, looked_at + elements, "read values")
    return _unless_silent(finding, FinalReaders(run.operations))


def _phantom_elements(run: Run) -> tuple[int, list[WriteViolation]]:
    """Returns how many elements of lists the own clients have read, and those that no transaction can have appended."""
    own = [(n, o) for n, o in enumerate(run.operations) if o.kind == "txn" and o.workload in run.meta.own_clients]
    appended = {pair for _, o in own if o.outcome != "fail" for pair in values_written(o.kind, o.key, o.value)}
    read = {pair: n for n, o in reversed(own) if o.outcome == "ok" for pair in values_read(o.kind, o.key, o.result)}
    found: list[WriteViolation] = []
    for (key, element), number in read.items():
        if (key, element) not in appended:
            text = f'the {run.operations[number].sentence()} found {element!r} in "{key}"'
            found.append((f"{text}, whose append was refused or never made", (number,)))
    return len(read), found


def _explain_phantom_value(
    history: Sequence[Operation], key: _Key, value: Any, read: str, end: float, numbers: tuple[int, ...]
) -> Iterator[WriteViolation]:
    """`read`: how sentences name the read that returned `value` at `end`."""
    writers = key.writes.get(value, [])
    if any(history[n].start <= end for n in writers):
        return
    refused = key.refused.get(value, [])
    if writers:
        text = f"{read}: {value!r} was written only later, by the {history[writers[0]].sentence()}"
        yield text, (*numbers, writers[0])
    elif refused:
        o = history[refused[0]]
        text = f"{read}: {value!r} comes from the {o.sentence()}, which was refused ({o.error})"
        yield text, (*numbers, refused[0])
    else:
        yield f"{read}: {value!r} was never written", numbers


# ── duplicated ───────────────────────────────────────────────────────────────────────────────────────────────


def _check_duplicated_writes(run: Run, _: Options) -> Finding:
    """A value that was written once comes back after a later one had replaced it, appears at two revisions of a watch,
    or is twice in a list."""
    keys, readers = _keys(run.operations), FinalReaders(run.operations)
    violations: list[WriteViolation] = []
    looked_at = 0
    for name, key in sorted(keys.items()):
        once = {value: numbers[0] for value, numbers in key.writes.items() if len(numbers) == 1 and value is not None}
        stale = {n for n in key.reads if run.operations[n].mode == "serializable"}
        finals = readers.answers.get(name, ())
        if len({final.value for final in finals}) > 1:  # a replica that is behind has applied nothing twice
            stale |= {final.number for final in finals}
        reads = sorted((n for n in key.reads if n not in stale), key=lambda n: run.operations[n].start)
        looked_at += len(reads)
        violations += _find_reappeared_values(run.operations, name, once, reads)
    count, put_twice = _put_twice(run, keys)
    read, twice = _twice_in_lists(run.operations)
    finding = _finding(
        "duplicated-writes", violations + put_twice + twice, looked_at + count + read, "reads and watch events"
    )
    return _unless_silent(finding, readers)


def _find_reappeared_values(
    history: Sequence[Operation], name: str, once: Mapping[Any, int], reads: Sequence[int]
) -> Iterator[WriteViolation]:
    """Three reads in a row return a value, one that was written after it, and the first value again. If the third read
    is at an older revision it is only stale."""
    latest: int | None = None
    replaced: dict[Any, int] = {}
    """Value to the read that returned a later one."""
    for number in reads:
        o = history[number]
        gone = replaced.get(o.result)
        stale = gone is not None and 0 < o.revision < history[gone].revision
        if gone is not None and history[gone].end < o.start and o.result in once and not stale:
            other = history[gone].result
            yield (
                f'{o.result!r} was written to "{name}" once, but was read again after {other!r} had replaced it',
                (once[o.result], gone, number),
            )
            replaced.pop(o.result)
        if latest is not None and history[latest].result != o.result and history[latest].end < o.start:
            before = history[latest].result
            if before in once and o.result in once and came_before(history[once[before]], history[once[o.result]]):
                replaced.setdefault(before, number)
        latest = number


def _put_twice(run: Run, keys: Mapping[str, _Key]) -> tuple[int, list[WriteViolation]]:
    found: dict[tuple[str, Any], int] = {}
    violations: list[WriteViolation] = []
    count = 0
    for seen in run.watches:
        key = keys.get(seen.key)
        value = freeze(seen.value)
        if key is None or seen.type != "put" or seen.mode or len(key.writes.get(value, ())) != 1:
            continue
        count += 1
        first = found.setdefault((seen.key, value), seen.revision)
        if first != seen.revision:
            writer = run.operations[key.writes[value][0]]
            text = f"the {writer.sentence()} took effect at revision {first} and again at {seen.revision}"
            violations.append((text, (key.writes[value][0],)))
    return count, violations


def _twice_in_lists(history: Sequence[Operation]) -> tuple[int, list[WriteViolation]]:
    violations: list[WriteViolation] = []
    count = 0
    for number, o in enumerate(history):
        if o.kind != "txn" or o.outcome != "ok":
            continue
        for name, key, value in o.result:
            if name == "r":
                count += 1
                if len(set(value or ())) < len(value or ()):
                    violations.append((f'the {o.sentence()}: "{key}" has an element twice', (number,)))
    return count, violations


CHECKS: Mapping[str, Check] = {
    "lost-writes": Check(
        "No acknowledged write is lost.",
        _check_lost_writes,
        ("operations", "finals"),
        {"atMost": Option("integer", "the number of acknowledged writes that may be lost", 0, above=-1)},
        about="store",
        needs=Needs(clients=("register", "append"), stake="writes"),
    ),
    "phantom-writes": Check(
        "No read returns a value that was never written, or whose write was refused.",
        _check_phantom_writes,
        ("operations", "finals"),
        about="store",
        needs=Needs(clients=("register", "append"), sees_losses=False),
    ),
    "duplicated-writes": Check(
        "No write takes effect twice.",
        _check_duplicated_writes,
        ("operations", "watches"),
        about="store",
        needs=Needs(clients=("register", "append"), sees_losses=False),
    ),
}
