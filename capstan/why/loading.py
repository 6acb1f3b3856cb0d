"""Turns what a run or a cluster has recorded into `Evidence`."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from operator import itemgetter
from typing import Any

from capstan.history.restores import Restores
from capstan.history.run import InjectedFault, Run
from capstan.why.evidence import Evidence, Fault
from capstan.why.indexes.objects import of_events
from cluster.faults.rules import POD
from cluster.journal.decisions.values import CHANGE, Change
from cluster.journal.reasons import REASONS, UNANSWERED, WITNESSED
from cluster.journal.records import DELIVER, JOURNAL_SPOOLING, SEND, Record

_time = itemgetter(0)


def evidence_of_run(run: Run) -> Evidence:
    """For a federation, pass the run of one cluster (`history.members.of_cluster`)."""
    reasons = JOURNAL_SPOOLING.select(run.records, REASONS)
    notes = notes_of(reasons if run.secrets is None else map(run.secrets.in_record, reasons))
    now = max(run.meta.seconds, notes[-1][0] if notes else 0.0)
    meta, faults = run.meta, faults_of(run.strikes)
    evidence = Evidence(notes, faults, meta.machines, now, meta.programs, run.operations, engine=meta.engine)
    evidence = replace(evidence, secrets=lambda: run.secrets, added=meta.added, restores=Restores.among(run.strikes))
    evidence = replace(evidence, node_grace=meta.timing.get("node_monitor_grace", 0.0))
    evidence = replace(evidence, traffic=lambda: JOURNAL_SPOOLING.select(run.records, (SEND, DELIVER)))
    if meta.in_gym_round:
        return replace(evidence, run=run)  # the objects would show the mistake that the gym has planted
    return replace(evidence, objects=of_events(run.events), run=run)


def notes_of(reasons: Iterable[Record]) -> list[Record]:
    """Returns the records in the order of time, with one note for each change.

    A change has the time at which the first apiserver knew of it, so that it precedes its effects."""
    notes: list[Record] = []
    places: dict[tuple[str, int], int] = {}
    unanswered: dict[str, list[Mapping[str, Any]]] = {}
    for record in sorted(reasons, key=_time):
        event, data = record[4], record[5]
        if event == WITNESSED:
            for row in data["changes"]:
                if places.setdefault((row[1], row[2]), len(notes)) == len(notes):
                    notes.append((*record[:4], CHANGE, Change(*row)._asdict()))
        elif event == UNANSWERED:
            unanswered.setdefault(data["uid"], []).append(data)
        elif event == CHANGE:
            place = places.setdefault((data["uid"], data["revision"]), len(notes))
            if place == len(notes):
                notes.append(record)
            else:
                notes[place] = (notes[place][0], *record[1:])
        else:
            notes.append(record)
    for (uid, _), place in places.items():
        if uid in unanswered:
            notes[place] = _with_writer(notes[place], unanswered[uid])
    return notes


def _with_writer(note: Record, unanswered: list[Mapping[str, Any]]) -> Record:
    """Gives a witnessed change the writer of the unanswered write that has made it.

    A write is conditional on the revision before it, so the object's next change settles it either way."""
    change = note[5]
    settled = [write for write in unanswered if write["revision"] < change["revision"]]
    unanswered[:] = [write for write in unanswered if write["revision"] >= change["revision"]]
    fitting = [write for write in settled if write["aspects"] == change["aspects"]]
    if change["writer"] or len({write["writer"] for write in fitting}) != 1:
        return note
    return (*note[:5], {**fitting[0], "revision": change["revision"]})


def faults_of(injected: Iterable[InjectedFault]) -> list[Fault]:
    """A fault that has failed counts for the objects that it may have changed by then."""
    return [_fault(replace(fault, error="")) for fault in injected if fault.objects or not fault.error]


def _fault(fault: InjectedFault) -> Fault:
    text, subjects = fault.text or fault.name, tuple(dict.fromkeys(_subjects(fault)))
    rules = (*fault.rules, *fault.passing_rules)
    ending = fault.nature.ending
    holds = replace(fault, absences=None).effects if fault.nature.ended_by else ()
    containers = tuple(fault.args.get("containers") or ())
    return Fault(
        fault.id,
        fault.action,
        text,
        fault.since,
        fault.until,
        fault.effects,
        rules,
        subjects,
        ending,
        holds,
        containers,
    )


def _subjects(fault: InjectedFault) -> Iterator[str]:
    yield from (f"{kind}/{key}" for kind, key in fault.objects)
    for effect in fault.effects_of("evicted", "ended", "stopped"):
        yield from (f"Pod/{name.removeprefix(POD)}" for name in effect.targets if name.startswith(POD))
    if fault.nature.family == "machine":
        for effect in fault.effects_of("cordoned", "tainted", "joined", "removed"):
            yield from (f"Node/{name}" for name in effect.targets)
