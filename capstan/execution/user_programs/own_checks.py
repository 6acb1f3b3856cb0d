"""Asks the user's own checks about a finished run, and adds their answers to it."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from functools import cache, partial
from operator import itemgetter
from typing import Any

from capstan.checkers import clusters, own_check
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.message_counts import is_among
from capstan.checkers.options import resolve
from capstan.checkers.validity.observation import observation_of
from capstan.execution.recording import known_secrets
from capstan.execution.recording.observer import KINDS
from capstan.execution.user_programs.program_start import start_program
from capstan.execution.user_programs.user_program import ProgramError, absence
from capstan.history.absences import absences_by_host
from capstan.history.bodies import as_json_data, is_own_message
from capstan.history.host_states import as_json, states_at, value_changes
from capstan.history.members import of_cluster
from capstan.history.own_hosts import decisions_in
from capstan.history.record import FINAL_MODE, NEVER, Operation
from capstan.history.run import EVENT_SPOOLING, Run
from capstan.history.secrets.values import Secrets
from capstan.report.message_rows import message_rows
from capstan.scenario.model import CheckSpec, Scenario
from capstan.scenario.workloads.own_programs import checks_of, programs
from capstan.scenario.yaml_source import suggest
from capstan.workloads.own.protocol import describe_line, one_line, parse_line, request_for
from capstan.workloads.own.values import ProtocolError
from cluster.api import meta
from cluster.base.errors import UsageError
from cluster.base.files.spreadsheet import Row
from cluster.config.cluster_names import cluster_of
from cluster.journal.records import JOURNAL_SPOOLING, SEND

MAX_REASON = 1000
"""Characters that are kept of an answer's reason."""


def refuse_impossible(scenario: Scenario) -> None:
    """Raises UsageError if a check or a generator is absent, or a check asks for objects that no run records."""
    for place, program in programs(scenario):
        if why := absence(program, scenario.folder, scenario.inputs):
            raise UsageError(why, place=place, remedy="a path from the scenario's folder, such as ./check")
    for check in checks_of(scenario):
        for kind in (kind for kind in _options(check)["objects"] if kind not in KINDS):
            raise UsageError(f"a run records no objects of kind {kind}", place=check.place, remedy=suggest(kind, KINDS))


class _Tables:
    """Makes the tables that one check asks for. `counts` has the number of rows in each of them."""

    def __init__(self, masked_run: Callable[[], Run], scenario: Scenario) -> None:
        self._masked_run, self._scenario = masked_run, scenario
        self.counts: dict[str, int] = {}

    def rows(self, name: str) -> Iterator[Row]:
        from capstan.execution.recording.run_tables import masked_rows  # slow imports that most checks do without
        from capstan.report.rows import TABLES

        self.counts[name] = 0
        for row in masked_rows(self._masked_run(), TABLES[name], self._scenario):
            self.counts[name] += 1
            yield row


def with_answers(run: Run, scenario: Scenario, secrets: Secrets | None = None) -> Run:
    """Returns the run with the answers. `secrets` are those that will mask the run, by default the scenario's."""

    @cache
    def masked_run() -> Run:
        return (known_secrets.of_scenario(scenario) if secrets is None else secrets).in_run(run)

    rows = {}
    for check in checks_of(scenario):
        options = _options(check)
        given = _input(of_cluster(run, options["cluster"]) if options["cluster"] else run, options)
        parts = given["history"], given["decisions"], given["states"], given["final"]["objects"]
        row: dict[str, Any] = {"lookedAt": sum(map(len, parts))}
        tables = _Tables(masked_run, scenario)
        try:
            if options["tables"]:
                given["tables"] = {name: list(tables.rows(name)) for name in options["tables"]}
            if options["messages"]:
                given["messages"] = _messages(run, options)
                row["lookedAt"] += len(given["messages"])
            row["answer"] = _ask(options, scenario, given, tables)
        except ProgramError as error:
            row["problem"] = f"the check at {check.place} gave no verdict: {error}"
        if tables.counts:
            row["lookedAt"] += sum(tables.counts.values())
            row["tables"] = list(tables.counts)
        rows[own_check.question(options)] = row
    answers = {own_check.ANSWERS: rows}
    members = {name: replace(each, finals={**each.finals, **answers}) for name, each in run.members.items()}
    return replace(run, finals={**run.finals, **answers}, members=members)


def _options(check: CheckSpec) -> dict[str, Any]:
    return resolve({**own_check.OPTIONS, "cluster": clusters.OPTION}, check.options, check.place)


def _ask(options: Mapping[str, Any], scenario: Scenario, given: Mapping[str, Any], tables: _Tables) -> dict[str, Any]:
    makers = {name: partial(tables.rows, name) for name in own_check.TABLES}
    with closing(start_program(options["run"], scenario, given, makers)) as program:
        lines = program.all_lines(options["within"], 1)
    if not lines:
        raise ProgramError("it ended without writing an answer to its standard output")
    try:
        answer = parse_line(lines[0])
        if mistake := own_check.mistake_in(answer, len(given["history"]), len(given["decisions"])):
            raise ProtocolError(mistake)
    except ProtocolError as error:
        raise ProgramError(describe_line(1, lines[0], str(error))) from None
    return {**answer, "reason": one_line(answer["reason"], MAX_REASON)}


def _input(run: Run, options: Mapping[str, Any]) -> dict[str, Any]:
    numbers = own_check.shown(run, options["workload"])
    history = [_operation(index, run.operations[number]) for index, number in enumerate(numbers)]
    reads = [each for each in history if each["final"] and each["type"] == "ok"]
    final = {
        "reads": _without_repeated(reads, run),
        "keys": run.finals.get("keys"),
        "objects": _objects(run, options["objects"]),
        "states": as_json(states_at(run)),
    }
    faults = []
    for fault in run.strikes:
        row = {"action": fault.action, "targets": fault.targets, "start": fault.since, "end": fault.until}
        faults.append(row | {"effects": [effect.to_data() for effect in fault.effects]})
    about_run = {"seed": run.meta.seed, "seconds": run.meta.seconds, "faults": faults}
    return {**about_run, "history": history, "final": final, **_of_own_hosts(run)}


def _of_own_hosts(run: Run) -> dict[str, Any]:
    decisions = [{"index": index, **decision._asdict()} for index, decision in enumerate(decisions_in(run))]
    machines = run.meta.machines.items()
    hosts = {host: machine for host, machine in machines if host.rpartition("-")[0] in run.meta.added}
    absences = absences_by_host(run.records) if hosts else {}
    downtimes = [
        {"host": host, "crashed": absence.kind == "ended", "start": absence.since, "end": absence.until}
        for host in hosts
        for absence in absences.get(host, ())
    ]
    downtimes.sort(key=itemgetter("start"))
    states = [change._asdict() for change in value_changes(run)]
    return {"decisions": decisions, "states": states, "hosts": hosts, "downtimes": downtimes}


def _messages(run: Run, options: Mapping[str, Any]) -> list[dict[str, Any]]:
    """A message has the key `body` only if that is known, so that no check takes a missing body for None."""
    if not JOURNAL_SPOOLING.select(run.records, (SEND,)) and run.meta.world != "sim":
        raise ProgramError("the run has recorded no messages, as with `journal: events`")
    is_wanted = cache(partial(is_among, patterns=options["messages"]))
    own = (body for body in run.bodies or () if is_own_message(body[0][2], body[0][6], run.meta.added))
    bodies = {(sent[2], sent[7]): packed for sent, packed in own}
    messages = []
    for row in message_rows(run):
        if not is_wanted(row.kind) or options["cluster"] not in ("", cluster_of(row.sender)):
            continue
        messages.append(row._asdict())
        if packed := bodies.get((row.sender, row.id)):
            messages[-1]["body"] = as_json_data(packed)
    return messages


def _operation(index: int, o: Operation) -> dict[str, Any]:
    return {
        "index": index,
        "workload": workload_of(o),
        "client": o.client,
        "key": o.key,
        "value": None,
        **request_for(o.kind, o.key, o.value),
        "type": o.outcome,
        "result": json.loads(o.result) if o.kind == "own" and o.outcome == "ok" else o.result,
        "error": o.error,
        "start": o.start,
        "end": None if o.end == NEVER else o.end,
        "final": o.mode == FINAL_MODE,
    }


def _without_repeated(reads: Sequence[dict[str, Any]], run: Run) -> list[dict[str, Any]]:
    """Returns the last answer to each read. Dequeues and the user's own operations are never repetitions."""

    def identity(read: Mapping[str, Any]) -> Any:
        is_single = run.meta.own_clients.get(read["workload"]) in ("queue", "custom")
        return read["index"] if is_single else (read["client"], read["key"], read["value"])

    return list({identity(read): read for read in reads}.values())


def _objects(run: Run, kinds: Sequence[str]) -> list[Mapping[str, Any]]:
    events = EVENT_SPOOLING.select(observation_of(run).events, kinds) if kinds else ()
    last = {(event.kind, meta.key_of(event.object)): event for event in events}
    return [{"kind": event.kind, **event.object} for event in last.values() if event.type != "DELETED"]
