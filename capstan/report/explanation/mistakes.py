"""Suggests the usual mistakes of a tester, where a violation that own clients have seen shows their signs."""

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence

from capstan.checkers.application import Application, application_of, without_addons
from capstan.checkers.checker import Finding, Verdict
from capstan.checkers.registry import check_named
from capstan.checkers.validity.near_misses import answer_of_the_dead
from capstan.checkers.validity.subjects import scope_of
from capstan.history.record import Operation
from capstan.history.run import Run
from capstan.report.code_spans import ours
from capstan.report.diagrams.counterexample import valid_indexes
from capstan.report.explanation.section import Section, section
from capstan.report.templates import some_of

_UNCERTAIN = re.compile(r"time[d ]*out|deadline|reset|broken pipe|closed|\bEOF\b|expecting value", re.IGNORECASE)
"""Errors after which a request may have been carried out."""

TITLE = "The experiment may have a mistake"


def usual_mistakes(run: Run, verdict: Verdict) -> Iterator[Section]:
    sentences = []
    for result in verdict.results:
        finding = result.finding
        numbers = valid_indexes(finding.evidence.get("operations"), run.operations)
        shown = [run.operations[n] for n in numbers if run.operations[n].workload in run.meta.own_clients]
        if finding.outcome != "violated" or result.as_expected or not shown:
            continue
        if shown[0].workload not in run.meta.called_hosts:  # or else such a mistake is the algorithm's, and a finding
            application = without_addons(application_of(run, [shown[0].workload]))
            sentences += [*_wrong_mount(run, finding, application), *_failure_for_unknown(finding, shown)]
            sentences += [*_retries(run, finding, shown), *_answers_of_the_dead(run, application, shown)]
    if sentences:
        yield section(TITLE, run.meta.seconds, run.meta.seconds, sentences, ())


def _wrong_mount(run: Run, finding: Finding, application: Application) -> Iterator[str]:
    first_lost, pods = finding.figures.get("lostFrom", 0.0), scope_of(application)
    cuts = [fault for fault in run.strikes if fault.did("containers ended") and fault.since >= first_lost]
    losses = (loss for fault in cuts for loss in fault.losses or ())
    volumes = [loss for loss in losses if not pods or loss.pod in pods]
    has_other_cause = any(fault.did("wiped", "damaged", "disk failing", "deleted") for fault in run.strikes)
    has_lost_bytes = any(loss.bytes or loss.names or loss.spared for loss in volumes)
    if not finding.figures.get("lost") or not volumes or has_lost_bytes or has_other_cause:
        return
    mounts = some_of(sorted({f"{loss.mount} of {loss.pod}" for loss in volumes}))
    yield ours(
        "Writes were lost, although no power cut took anything from {}. The program may have held them in "
        "memory, or it may write to another folder, which a container loses at every restart. Compare the `mountPath` "
        "with the folder of its data.",
        mounts,
    )


def _failure_for_unknown(finding: Finding, shown: Sequence[Operation]) -> Iterator[str]:
    if check_named(finding.check).needs.requests:
        return  # It shows failed operations because they failed, and not because they took effect.
    refused = (each for each in shown if each.outcome == "fail" and each.kind != "read")
    if doubtful := next((each for each in refused if _UNCERTAIN.search(each.error)), None):
        yield ours(
            'The client answered `fail` after "{}", and yet the write took effect. `fail` promises that '
            "it never will. After a timeout or a lost connection, the client has to answer `unknown`.",
            doubtful.error,
        )


def _answers_of_the_dead(run: Run, application: Application, shown: Sequence[Operation]) -> Iterator[str]:
    for fault in run.strikes:
        if ghost := answer_of_the_dead(run, application, fault, shown):
            yield ours(
                "The client answered `ok` at {} s, while `{}` kept every pod down. It may turn "
                "an error into an answer, or answer from a cache of its own.",
                f"{ghost.end:.1f}",
                fault.name,
            )
            return


def _retries(run: Run, finding: Finding, shown: Sequence[Operation]) -> Iterator[str]:
    workload = shown[0].workload
    if run.meta.own_clients[workload] == "set" and finding.evidence.get("kind") != "duplicated":
        return  # A set may be allowed its duplicates.
    own = (each for each in run.operations if each.workload == workload and each.outcome == "ok")
    first = next(filter(_has_duplicate, own), None)
    if first is None or run.meta.own_clients[workload] not in ("set", "append"):
        return
    calm = first.end < min((fault.since for fault in run.strikes), default=math.inf)
    yield ours(
        "An element that was written once was read twice{}. The client or its "
        "library may repeat a request that got no answer. Switch retries off, and answer `unknown` instead.",
        ", before any fault" if calm else "",
    )


def _has_duplicate(operation: Operation) -> bool:
    if operation.kind == "txn":
        lists = [values for step, _, values in operation.result or () if step == "r"]
    else:
        lists = [operation.result] if operation.kind == "read" else []
    counts = (Counter(values) for values in lists if isinstance(values, tuple))
    return any(count > 1 for counter in counts for count in counter.values())
