"""Says for how long the standbys of a component still have to leave the Lease to its last holder."""

from collections.abc import Sequence

from capstan.why.answer import Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, derived
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.index import Indexes
from capstan.why.indexes.processes import component_of


def standby_waits(causes: Causes, takeover: Noted, silence: Sequence[Link], at: float) -> list[Link]:
    """Returns the wait of each candidate that works. `silence` is why the holder does not renew its Lease."""
    is_released = any(link.step.rule == "lease-released" for link in silence)
    if takeover.decision.rule != "lease-acquired" or is_released:
        return []
    links = []
    for host in causes.indexes.processes.of_component(component_of(takeover.host)):
        if causes.blocked(host, at):
            continue
        lease = "its own former Lease" if host == takeover.host else f"the Lease of {takeover.host}"
        text = f"waits for {lease} to run out{_how_long(causes.indexes, host, silence, at)}"
        links.append(derived(Step(at, host, text, "awaits-lease", takeover.decision.subject, waits=True), silence))
    return links


def _how_long(indexes: Indexes, standby: str, silence: Sequence[Link], at: float) -> str:
    if (due := _takeover_due(indexes, standby, at)) is not None:
        return f", which it does in {due - at:.1f} s" if due > at else ", and may take it at its next try"
    estimate = _estimated_due(indexes, standby, silence, at)
    if estimate is None or estimate < at:
        return ""
    return f", which it does in about {estimate - at:.0f} s"


def _estimated_due(indexes: Indexes, standby: str, silence: Sequence[Link], at: float) -> float | None:
    """A standby notes its timer only once a renewal is overdue, so the first seconds rest on the Lease's duration.

    It counts from the last renewal, or from when it first saw this holder, which it notes with its role."""
    seconds = indexes.lease_seconds.get(f"kube-{component_of(standby)}")
    if not seconds:
        return None
    silent_since = min(link.step.time for link in silence)
    sightings = [time for time, _, host, *_ in indexes.roles if host == standby and time <= at]
    return float(max([silent_since, *sightings]) + seconds)


def _takeover_due(indexes: Indexes, standby: str, at: float) -> float | None:
    """Returns when the standby's timer lets it take the Lease, or None if no such timer runs."""
    noted = [note for note in indexes.takeover_timers.get(standby, ()) if note[0] <= at]
    if not noted:
        return None
    time, *_, timer = noted[-1]
    has_ended = "left" not in timer or indexes.processes.next_end(standby, time) <= at
    return None if has_ended else float(time + timer["left"])
