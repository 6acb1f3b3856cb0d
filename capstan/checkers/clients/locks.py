"""Locks and leases: mutual exclusion, and leases that last as long as granted.

A client holds a lock from the answer to its acquire until it sends the release, or until the granted time is over. Here
two holds are compared in time; the check "linearizable" searches for an order of the operations instead.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, nothing_to_check, summarize_proof
from capstan.checkers.fault_windows import explain_faults
from capstan.checkers.grouping import grouped
from capstan.checkers.linearizability.lock_models import parse_acquire, reports_expired
from capstan.checkers.numbers import end_time
from capstan.checkers.options import Option, Options
from capstan.history.record import Operation
from capstan.history.run import Run
from cluster.base.wording import counted


@dataclass(slots=True)
class LockHold:
    """`owner` could assume that it held `key` from `since` to `until`; `numbers`: the operations that show it."""

    key: str
    owner: Any
    client: str
    site: str
    since: float
    until: float
    numbers: list[int]


def lock_holds(history: Sequence[Operation]) -> list[LockHold]:
    """All lock holds in the order of their beginnings."""
    found: list[LockHold] = []
    open_: dict[tuple[str, Any], tuple[LockHold, float]] = {}
    for number in sorted(range(len(history)), key=lambda n: (history[n].start, n)):
        o = history[number]
        if o.kind == "acquire" and o.outcome == "ok" and o.result is not False:
            owner, duration = parse_acquire(o.value)
            hold = LockHold(o.key, owner, o.client, o.site, o.end, o.start + duration, [number])
            if hold.until > hold.since:
                found.append(hold)
            open_[o.key, owner] = (hold, duration)
        elif o.kind in ("release", "keepalive") and (o.key, o.value) in open_:
            hold, duration = open_[o.key, o.value]
            hold.numbers.append(number)
            if o.kind == "release":
                hold.until = max(hold.since, min(hold.until, o.start))
                del open_[o.key, o.value]
            elif o.outcome == "ok" and o.result is False:
                hold.until = max(hold.since, min(hold.until, o.end))
                del open_[o.key, o.value]
            elif o.outcome == "ok" and o.end <= hold.until:
                hold.until = max(hold.until, o.start + duration)
    return sorted(found, key=lambda t: t.since)


def _check_lock_exclusive(run: Run, options: Options) -> Finding:
    found = lock_holds(run.operations)
    if not found:
        return nothing_to_check("lock-exclusive", "acquired locks")
    sentences: list[str] = []
    numbers: list[int] = []
    sites: list[str] = []
    holding: dict[str, list[LockHold]] = {}
    for hold in found:
        others = [t for t in holding.get(hold.key, ()) if t.until > hold.since]
        for other in others:
            if other.owner != hold.owner:
                numbers += [*other.numbers, *hold.numbers]
                sites += [other.site, hold.site]
                sentences += _describe_overlap(run, other, hold)
        holding[hold.key] = [*others, hold]
        if len(sentences) >= MAX_SENTENCES:  # holds that never end all overlap each other
            break
    if not sentences and (clients := len({hold.client for hold in found})) < options["holders"]:
        summary = f"only {counted(clients, 'client')} held a lock, and at least {options['holders']} should have"
        return Finding("lock-exclusive", "unknown", summary, len(found))
    return summarize_proof("lock-exclusive", sentences, len(found), "lock holders", {"operations": numbers[:50]}, sites)


def _describe_overlap(run: Run, first: LockHold, second: LockHold) -> Iterator[str]:
    earlier, later = (f"from {hold.since:.3f} s to {end_time(hold.until)}" for hold in (first, second))
    yield f'{first.owner} held "{first.key}" {earlier}, and {second.owner} {later}'
    for site in dict.fromkeys((first.site, second.site)):
        yield from explain_faults(run, site, first.since, second.since)


def _check_lease_not_early(run: Run, options: Options) -> Finding:
    """A lease lives for its granted time, counted from the start of the grant or of the last keepalive."""
    promises: dict[str, list[tuple[int, float]]] = {}
    granted: dict[str, float] = {}
    revokes = grouped((o for o in run.operations if o.kind == "revoke" and o.outcome != "fail"), lambda o: o.key)
    looked_at = 0
    sentences: list[str] = []
    numbers: list[int] = []
    for number in sorted(range(len(run.operations)), key=lambda n: (run.operations[n].start, n)):
        o = run.operations[number]
        if o.kind == "grant" and o.outcome == "ok":
            promises[o.key], granted[o.key] = [(number, float(o.value))], o.start
        elif o.key in promises and o.outcome == "ok" and o.kind in ("keepalive", "read"):
            looked_at += 1
            if not reports_expired(o):
                if o.kind == "keepalive":
                    promises[o.key].append((number, promises[o.key][0][1]))
            elif not any(granted[o.key] <= r.end and r.start <= o.end for r in revokes.get(o.key, ())):
                broken = _broken_promise(run.operations, promises[o.key], o, options["clockRate"])
                if broken is not None:
                    sentences.append(_describe_early_expiry(run.operations[broken], o, promises[o.key][0][1]))
                    sentences += explain_faults(run, o.site, run.operations[broken].start, o.end)
                    numbers += [broken, number]
    if not looked_at:
        return nothing_to_check("lease-not-early", "answers about a granted lease")
    evidence, sites = {"operations": numbers[:50]}, [run.operations[number].site for number in numbers]
    return summarize_proof("lease-not-early", sentences, looked_at, "answers", evidence, sites)


def _broken_promise(
    history: Sequence[Operation], promises: Sequence[tuple[int, float]], gone: Operation, rate: float
) -> int | None:
    """The grant or keepalive that was answered before `gone` began, and whose time ends after it."""
    for number, duration in reversed(promises):
        promise = history[number]
        if promise.end < gone.start and gone.end < promise.start + duration / rate:
            return number
    return None


def _describe_early_expiry(promise: Operation, gone: Operation, duration: float) -> str:
    age = gone.end - promise.start
    text = f'the lease "{gone.key}" had expired {age:.3f} s after the start of the {promise.sentence()}, which is valid'
    return f"{text} for {duration:g} s: the {gone.sentence()}"


CHECKS: Mapping[str, Check] = {
    "lock-exclusive": Check(
        "No two clients hold the same lock at the same time.",
        _check_lock_exclusive,
        ("operations",),
        {"holders": Option("integer", "the fewest clients that must have held a lock; fewer is unknown", 1, above=0)},
        about="store",
        needs=Needs(clients=("lock",)),
    ),
    "lease-not-early": Check(
        "No lease expires before its time.",
        _check_lease_not_early,
        ("operations",),
        {
            "clockRate": Option(
                "number", "rate of the fastest clock that the store may have; 1 is true time", 1.0, above=0
            )
        },
        about="store",
    ),
}
