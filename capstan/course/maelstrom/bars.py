"""The bars of a run: messages for each operation, and the median and the maximum of latencies."""

from collections.abc import Iterator, Mapping, Sequence

from capstan.checkers.checker import Finding
from capstan.checkers.numbers import apart
from capstan.course.maelstrom.settings import Settings
from capstan.history.record import Operation

MESSAGES, MEDIAN, MAXIMUM = "msgs-per-op", "median-latency", "max-latency"
DELAYED = "machine-delay"
"""The figure of a finding that is unknown because of the machine."""
_SPREADING = ("broadcast", "g-set")
"""The workloads whose latency is the time until an element is in every read, and not the time of a request."""


def bars_of(settings: Settings) -> dict[str, float]:
    """Returns the bars that are set, by the names of their checks."""
    bars = {MESSAGES: settings.max_msgs_per_op, MEDIAN: settings.max_median_latency, MAXIMUM: settings.max_latency}
    return {name: bar for name, bar in bars.items() if bar}


def check_bars(
    settings: Settings, history: Sequence[Operation], figures: Mapping[str, float], delays: Sequence[float]
) -> Iterator[Finding]:
    """Yields a finding for each bar that is set. `figures` are those of the other checks.

    `delays` are the sorted waits that the machine has caused. A latency that misses its bar by less than the typical
    one (for the median) or the longest one (for the maximum) is not held against the nodes."""
    excuses = {MEDIAN: delays[len(delays) // 2], MAXIMUM: delays[-1]} if delays else {}
    measured = {MESSAGES: figures.get(MESSAGES), MEDIAN: figures.get("stable-median")}
    measured[MAXIMUM], what = figures.get("stable-max"), "until an element is in every read"
    if settings.workload not in _SPREADING:
        what = "until a request is answered"
        if times := sorted(o.end - o.start for o in history if o.outcome != "unknown"):
            # A request without an answer has no latency. It took longer than the others, so it counts as the longest.
            times += [float("inf")] * (len(history) - len(times))
            measured[MEDIAN], measured[MAXIMUM] = times[(len(times) - 1) // 2], times[-1]
    for name, bar in bars_of(settings).items():
        if (value := measured[name]) is None:
            yield Finding(name, "unknown", "it is not measured until the checks above hold")
        elif bar <= value < bar + (delay := excuses.get(name, 0.0)):
            summary = f"it is not judged, because the machine delayed the nodes by up to {delay * 1000:.0f} ms"
            yield Finding(name, "unknown", f"{summary}, and the bar was missed by less", figures={DELAYED: delay})
        elif value == float("inf"):
            yield Finding(name, "violated", f"requests got no answer; the bar is {bar * 1000:g} ms", len(history))
        else:
            scale, unit = (1, "") if name == MESSAGES else (1000, " ms")
            shown = apart(value * scale, bar * scale, digits=int(name == MESSAGES)) + unit
            subject = "messages between servers for each operation" if name == MESSAGES else what
            summary = f"{shown} {subject}, which is {'' if value < bar else 'not '}below {bar * scale:g}{unit}"
            yield Finding(name, "ok" if value < bar else "violated", summary, len(history), figures={name: value})
