"""The check `messages`, which counts what was sent on the bus, in messages and in bytes, and limits it."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache
from typing import Any, NamedTuple

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.numbers import apart
from capstan.checkers.options import Option, Options, resolve
from capstan.history.bodies import body_size
from capstan.history.run import Run
from cluster.base.wording import first_few
from cluster.journal.records import JOURNAL_SPOOLING, SEND

NAME = "messages"
MEANINGS = {
    "count": "messages that were sent",
    "bytes": "bytes in the bodies that were sent",
    "perSecond": "messages a second",
    "bytesPerSecond": "bytes a second",
    "perOperation": "messages for each answered operation",
    "bytesPerOperation": "bytes for each answered operation",
}
_MOST_LISTED = 8
_CHOOSING = {"kinds": "of the kind", "from": "from", "to": "to"}


class _Unit(NamedTuple):
    """One value of the option `per`: the names of its two figures, and the words that follow a number."""

    messages: str
    bytes: str
    words: str


_UNITS = {
    "run": _Unit("count", "bytes", ""),
    "second": _Unit("perSecond", "bytesPerSecond", " a second"),
    "operation": _Unit("perOperation", "bytesPerOperation", " for each answered operation"),
}


class _Sent(NamedTuple):
    """The messages and the bytes of each kind that the chosen hosts have sent."""

    counts: Counter[str]
    sizes: Counter[str]


def is_among(kind: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(kind, pattern) for pattern in patterns)


def _chooser(names: Sequence[str]) -> Callable[[str], bool]:
    """Returns whether a host is named: by its name, by its kind with or without `kind:`, or by a pattern."""
    patterns = [name.removeprefix("kind:") for name in names] or ["*"]
    return cache(lambda host: is_among(host, patterns) or is_among(host.rpartition("-")[0], patterns))


def _count(run: Run, options: Options) -> _Sent:
    is_sender, is_receiver = _chooser(options["from"]), _chooser(options["to"])
    sent = _Sent(Counter(), Counter())
    for record in JOURNAL_SPOOLING.select(run.records, (SEND,)):
        if is_sender(record[2]) and is_receiver(record[6]):
            sent.counts[record[5]] += 1
            sent.sizes[record[5]] += body_size(record, run.meta.world)
    return sent


def _unknown_hosts(run: Run, options: Options) -> str:
    """A misspelt name beside a right one would silently lower the count."""
    for name in (*options["from"], *options["to"]):
        if not any(map(_chooser([name]), run.meta.machines)):
            kinds = sorted({host.rpartition("-")[0] or host for host in run.meta.machines})
            return f"this run has no host {name!r}; its kinds of hosts are {first_few(kinds, _MOST_LISTED)}"
    return ""


def _judge(run: Run, options: Options) -> Finding:
    if options.values.get("cluster"):
        return Finding(NAME, "unknown", "choose the hosts of a member with `from`, as in `from: east.*`")
    if problem := _unknown_hosts(run, options):
        return Finding(NAME, "unknown", problem, missing="data")
    sent = _count(run, options)
    if not sent.counts:
        remedy = "choose other hosts; real processes record none with `journal: events`"
        return nothing_to_check(NAME, "recorded messages of these hosts", remedy)
    by_count = [kind for kind, _ in sent.counts.most_common()]
    kinds = [kind for kind in by_count if is_among(kind, options["kinds"] or ["*"])]
    if not kinds and options["atMost"] != 0:
        others = first_few(by_count, _MOST_LISTED)
        return nothing_to_check(NAME, "messages of these kinds", f"these hosts have sent {others}")
    figures = _figures(run, sum(sent.counts[kind] for kind in kinds), sum(sent.sizes[kind] for kind in kinds))
    shares = [f"{kind}: {sent.counts[kind]:,} with {sent.sizes[kind]:,} bytes" for kind in kinds[:_MOST_LISTED]]
    finding = replace(_against_limits(figures, options), looked_at=sent.counts.total(), figures=figures)
    finding = replace(finding, because=(finding.summary, *shares))
    unsent = [pattern for pattern in options["kinds"] if not any(fnmatchcase(kind, pattern) for kind in kinds)]
    if not unsent:
        return finding
    return replace(finding, summary=f"{finding.summary}; no {first_few(unsent, _MOST_LISTED)} was sent")


def _figures(run: Run, count: int, size: int) -> dict[str, float]:
    answered = sum(operation.outcome == "ok" for operation in run.operations)
    figures = {}
    for per, divisor in (("run", 1), ("second", run.meta.seconds), ("operation", answered)):
        if divisor:
            figures[_UNITS[per].messages] = count / divisor
            figures[_UNITS[per].bytes] = size / divisor
    return figures


def _against_limits(figures: Mapping[str, float], options: Options) -> Finding:
    unit = _UNITS[options["per"]]
    if unit.messages not in figures:
        return nothing_to_check(
            NAME, f"answered operations to count {NAME} by", "add a workload, or choose another `per`"
        )
    count, size = figures[unit.messages], figures[unit.bytes]
    most, most_bytes = options["atMost"], options["bytes"]
    summary = f"{_number(count, most)} messages with {_number(size, most_bytes)} bytes were sent{unit.words}"
    limits = [(count, most, "messages"), (size, most_bytes, "bytes")]
    limits = [(value, limit, noun) for value, limit, noun in limits if limit is not None]
    if not limits:
        return Finding(NAME, "unknown", f"{summary}; no limit is set, so give `atMost` or `bytes`")
    exceeded = [(value, limit, noun) for value, limit, noun in limits if value > limit]
    allowed = " and ".join(f"{_number(limit, value)} {noun}" for value, limit, noun in exceeded or limits)
    if exceeded:
        return Finding(NAME, "violated", f"{summary}, but at most {allowed} are allowed")
    return Finding(NAME, "ok", f"{summary}; at most {allowed} are allowed")


def limits_in_words(stated: Mapping[str, Any]) -> str:
    """Returns what a check with these options demands, as a student reads it."""
    options = resolve(CHECKS[NAME].options, stated, NAME)
    pairs = ((options["atMost"], "messages"), (options["bytes"], "bytes"))
    limits = " and ".join(f"{_number(limit, None)} {noun}" for limit, noun in pairs if limit is not None)
    parts = [f"{word} {' or '.join(options[name])}" for name, word in _CHOOSING.items() if options[name]]
    return " ".join(
        [f"At most {limits or 'any number of messages'}", *parts, f"are sent{_UNITS[options['per']].words}"]
    )


def _number(value: float, other: float | None) -> str:
    """Returns the value so that it does not read like the other one, unless they are equal."""
    if value % 1 == 0:
        return f"{value:,.0f}"
    whole, _, decimals = apart(value, value if other is None else other).partition(".")
    return f"{int(whole):,}.{decimals}"


def _with_operations(check: Check, options: Options) -> Check:
    is_per_operation = options.values.get("per") == "operation"
    return replace(check, looks_at=(*check.looks_at, "operations")) if is_per_operation else check


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "The messages that hosts have sent on the bus, and their bytes, are within the limits.",
        _judge,
        ("records",),
        {
            "kinds": Option("words", "count only messages of these kinds, which may be patterns such as vote*", ()),
            "from": Option("words", "count only what these hosts, or hosts of these kinds, have sent", ()),
            "to": Option("words", "count only what was sent to these hosts, or to hosts of these kinds", ()),
            "per": Option(
                "word",
                "the limits hold for the run, for a second of it, or for an answered operation",
                "run",
                tuple(_UNITS),
            ),
            "atMost": Option("number", "the most messages", above=-1),
            "bytes": Option("bytes", "the most bytes in their bodies, such as 20KB"),
        },
        needs=Needs(time="end"),
        clusters="together",
        vary=_with_operations,
    )
}
