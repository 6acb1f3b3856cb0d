"""The check `own`, which reports what a program or a function of the user has said about a run.

The program runs once, at the end of the run (`execution/user_programs/own_checks.py`), and the run keeps its answer.
So judging a run's folder executes nothing.
"""

import json
import shlex
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, PodChoice
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.options import Option, Options
from capstan.checkers.validity.grounds import OF_PODS
from capstan.history.own_hosts import decisions_in
from capstan.history.run import Run

NAME = "own"
ANSWERS = "ownChecks"
"""The entry of `Run.finals` that has a row for each question: its "answer" and "lookedAt", or else a "problem".
If the check has read any, the row names its "tables"."""
TABLES = (
    "operations",
    "events",
    "faults",
    "decisions",
    "messages",
    "states",
    "failover",
    "roles",
    "containers",
    "watches",
)
"""The names of the tables in `report/rows.py`, which is slow to import."""
_OF_CLUSTER = ("events", "failover", "containers")
MAX_MEASURES, MAX_NAME, MAX_NUMBER = 50, 60, 1e100
OPTIONS = {
    "run": Option("program", "a Python function as FILE.py:FUNCTION, or a command as a list; it is required"),
    "name": Option("text", "name in the verdict; default: what `run` says", ""),
    "workload": Option("text", "give it only the operations of this workload", ""),
    "objects": Option("words", "kinds of API objects whose final state it gets, such as Pod", ()),
    "messages": Option("words", "kinds of messages that it gets, which may be patterns; '*' gives all", ()),
    "tables": Option("words", "tables of `capstan export` that it gets; a function can also ask for them", (), TABLES),
    "within": Option("duration", "time limit of the program", 60.0),
}


def question(options: Mapping[str, Any]) -> str:
    """Returns the key under which a run keeps the answer to a check with these options."""
    asked = [options.get(name) or "" for name in ("run", "workload", "objects", "cluster", "within")]
    if options.get("messages"):  # the keys in the folders of earlier releases lack it
        asked.append(options["messages"])
    if options.get("tables"):
        asked.append({"tables": options["tables"]})
    return json.dumps(asked)


def shown(run: Run, workload: str) -> list[int]:
    """Returns the numbers of the operations that the program gets."""
    return [number for number, o in enumerate(run.operations) if workload in ("", workload_of(o))]


def mistake_in(answer: Any, operations: int, decisions: int = 0) -> str:
    """Returns what keeps a JSON value from being the answer about so many operations and decisions, or ""."""
    if not isinstance(answer, dict):
        return 'is not an object such as {"verdict": "ok", "reason": "all orders were paid"}'
    if answer.get("verdict") not in ("ok", "violated", "unknown"):
        return 'needs a "verdict" that is "ok", "violated" or "unknown"'
    if not isinstance(answer.get("reason"), str) or not answer["reason"].strip():
        return 'needs a text as its "reason"'
    if answer.keys() - {"verdict", "reason", "operations", "decisions", "measures", "units"}:
        return 'may have only the fields "verdict", "reason", "operations", "decisions", "measures" and "units"'
    for name, count in (("operations", operations), ("decisions", decisions)):
        indexes = answer.get(name, [])
        if not isinstance(indexes, list) or not all(type(each) is int and 0 <= each < count for each in indexes):
            return f'needs a list of indexes below {count} as its "{name}"'
    measures = answer.get("measures", {})
    return _mistake_in_measures(measures) or _mistake_in_units(answer.get("units", {}), measures)


def _mistake_in_units(units: Any, measures: Mapping[str, Any]) -> str:
    if not isinstance(units, dict) or units.keys() - measures.keys():
        return 'needs texts by the names of its measures as its "units", such as {"wait": "seconds"}'
    for name, unit in units.items():
        if not isinstance(unit, str) or not 0 < len(unit) <= MAX_NAME or not unit.isprintable():
            return f"needs 1 to {MAX_NAME} printable characters as the unit of its measure {name!r}"
    return ""


def _mistake_in_measures(measures: Any) -> str:
    if not isinstance(measures, dict) or len(measures) > MAX_MEASURES:
        return f'needs up to {MAX_MEASURES} numbers by name as its "measures", such as {{"seconds": 1.5}}'
    for name, value in measures.items():
        if not 0 < len(name) <= MAX_NAME or not name.isprintable():
            return f"needs a name of 1 to {MAX_NAME} printable characters for each measure"
        is_number = type(value) in (int, float) and abs(value) < MAX_NUMBER
        if value is not None and not is_number:
            return f"needs a finite number as its measure {name!r}, or null if nothing was measured"
    return ""


def masked_finals(run: Run) -> dict[str, Any]:
    """Returns the run's `finals` as its folder keeps them. A question has a command, and so perhaps a password."""
    rows = run.finals.get(ANSWERS)
    if run.secrets is None or not isinstance(rows, Mapping):
        return dict(run.finals)
    # Questions that differ only in a password are left out, because each could get the other's answer.
    uses = Counter(map(run.secrets.in_text, rows))
    distinct = {asked: row for asked, row in rows.items() if uses[run.secrets.in_text(asked)] == 1}
    return {**run.finals, ANSWERS: run.secrets.in_value(distinct)}


def _row_of(run: Run, asked: str) -> Any:
    rows = run.finals.get(ANSWERS)
    if not isinstance(rows, Mapping):
        return None
    if asked not in rows and run.secrets is not None:
        asked = run.secrets.in_text(asked)
    return rows.get(asked)


def with_tables_read(run: Run, options: Options) -> Options:
    """Returns the options with a note of whether the check has read the history of API objects from a table."""
    row = _row_of(run, question(options.values))
    read = row.get("tables", ()) if isinstance(row, Mapping) else ()
    has_read_history = bool(run.events) and not set(read).isdisjoint(_OF_CLUSTER)
    return replace(options, values={**options.values, "hasReadHistory": has_read_history})


def _judge(run: Run, options: Options) -> Finding:
    program, numbers = options["run"] or NAME, shown(run, options["workload"])
    name = options["name"] or (program if isinstance(program, str) else shlex.join(program))
    decisions = decisions_in(run)
    match _row_of(run, question(options.values)):
        case {"answer": answer, "lookedAt": int(looked_at)} if not mistake_in(answer, len(numbers), len(decisions)):
            named = [numbers[index] for index in answer.get("operations", ())[:MAX_SENTENCES]]
            summary = f"{name}: {answer['reason']}"
            decided = [decisions[index] for index in answer.get("decisions", ())[-MAX_SENTENCES:]]
            sentences = [run.operations[number].sentence() for number in named]
            sentences += [f"at {each.time:.3f} s {each.host} {each.text}" for each in decided]
            because = (summary, *sentences) if sentences else ()
            evidence: dict[str, Any] = {"operations": named} if named else {}
            if decided:
                evidence["decisions"] = [[f"{each.host}/{each.subject}", each.time] for each in decided]
            figures = {key: float(value) for key, value in answer.get("measures", {}).items() if value is not None}
            finding = Finding(NAME, answer["verdict"], summary, looked_at, because, evidence, figures, variant=name)
            return replace(finding, units=answer.get("units", {}))
        case {"problem": str(problem), "lookedAt": int(looked_at)}:
            return Finding(NAME, "unknown", f"{name}: {problem}", looked_at)
    if not run.meta.complete:
        why = f"it was not asked, because the run did not finish: {run.meta.problem or 'it was interrupted'}"
        return Finding(NAME, "unknown", f"{name}: {why}", missing="end")
    why = "this run has no answer of it; an own check is asked only by a run of a scenario that names it"
    return Finding(NAME, "unknown", f"{name}: {why}", missing="data")


def _with_objects(check: Check, options: Options) -> Check:
    kinds, has_read_history = options.values.get("objects") or (), options.values.get("hasReadHistory")
    if not kinds and not has_read_history:
        return check
    pods = PodChoice() if set(kinds) & set(OF_PODS) else None
    needs = replace(check.needs, kinds=() if has_read_history else kinds, pods=pods)
    return replace(check, looks_at=(*check.looks_at, "events"), about="cluster", needs=needs)


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A program or a Python function of yours accepts the history, the decisions and the final state.",
        _judge,
        ("operations", "finals"),
        OPTIONS,
        about="store",
        needs=Needs(time="end", any_workload=True),
        clusters="together",
        vary=_with_objects,
    )
}
