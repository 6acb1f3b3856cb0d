"""Why an operation of a run has failed, has no known outcome, or was answered wrongly."""

from dataclasses import replace

from capstan.history.record import Operation
from capstan.why.answer import Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, State, derived
from capstan.why.obstacles import BRIEF, Span, instant
from capstan.why.states.anomalies import lost_write_state, stale_read_state
from capstan.why.states.service_requests import OLD_RULES, UNREACHABLE, behind_request
from cluster.world.cpu.shortage import SHORT

_GUESSES = ("stale-endpoint", UNREACHABLE, OLD_RULES, SHORT)
"""These steps concern some of a Service's pods, and the request may have gone to another one."""


def operation_state(causes: Causes, number: int) -> State:
    operation, anomalies = causes.indexes.evidence.operations[number], causes.indexes.anomalies
    if operation.outcome != "ok":
        return replace(_failed(causes, number, operation), lasts_at=operation.start)
    if number in anomalies.stale_reads:
        return stale_read_state(causes, number)
    if number in anomalies.lost_writes:
        return lost_write_state(causes, number)
    return _answered(causes, number, operation)


def _what(operation: Operation) -> str:
    return f"{operation.function} {operation.key}".strip()


def _answered(causes: Causes, number: int, operation: Operation) -> State:
    what, span = _what(operation), Span(operation.start, operation.end)
    step = Step(operation.end, operation.client, f"got an answer to {what}", "operation", f"op/{number}")
    if span.seconds > BRIEF and (found := _obstacles(causes, operation, span)):
        return State(f"Operation {number} ({what}) hung for {span.seconds:.1f} s", [derived(step, found)])
    return State(f"Operation {number} was answered", consequences=[derived(step, origin="request")])


def _failed(causes: Causes, number: int, operation: Operation) -> State:
    subject, what = f"op/{number}", _what(operation)
    end = min(operation.failure.time if operation.failure else operation.end, causes.indexes.evidence.now)
    text = f"gave up {what} after {round(end - operation.start, 3):g} s: {operation.error or 'no answer'}"
    step = Step(end, operation.client, text, "operation", subject)
    found = _obstacles(causes, operation, Span(operation.start, instant(end).until))
    if not (found or operation.error or operation.failure):
        step = Step(operation.start, operation.client, f"sent {what}", "operation", subject)
        sent = derived(step, origin="request", clause="the run ended before its answer came")
        return State(f"Operation {number} ({what}) has no known outcome", [sent])
    if operation.asks_service and (not found or any(link.step.rule in _GUESSES for link in found)):
        step = replace(step, text=f"{text}; the record does not say which pod was asked")
    if operation.outcome == "fail" and not found and not operation.asks_service:
        step = replace(step, text=f"got the answer {operation.error} to {what}; no fault is recorded in its way")
        refusal = derived(step, origin="end of record", clause=f"it was refused with {operation.error}")
        return State(f"Operation {number} ({what}) failed", [refusal])
    outcome = "failed" if operation.outcome == "fail" else "has no known outcome"
    return State(f"Operation {number} ({what}) {outcome}", [derived(step, found, None if found else "end of record")])


def _obstacles(causes: Causes, operation: Operation, span: Span) -> list[Link]:
    obstacles = causes.indexes.obstacles
    if operation.asks_service:
        return behind_request(causes, operation, span)
    if operation.error == "NoSpace":  # whatever else has held the request up, it has not refused it
        return causes.obstructed(obstacles.full_store(Span(span.since, span.until + BRIEF)))
    return causes.obstructed(obstacles.of_request(operation.client, span))
