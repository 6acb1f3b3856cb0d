"""What the map needs of pods, nodes and timers. The report and the live page both take it from here."""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api import meta, views
from cluster.api.core.printers import pod_status
from cluster.journal.records import Record
from cluster.journal.timer_notes import TIMER

Object = Mapping[str, Any]
Shown = dict[str, Any]
_LONGEST_REASON = 25
"""Characters of a kubelet's message that fit on a card."""
_ENDS_PROCESS = ("boot", "crash", "exit", "exited", "remove")
TIMER_EVENTS = frozenset((TIMER, *_ENDS_PROCESS))


def pod_on_map(pod: Object) -> Shown:
    """Returns what the map shows of a pod. `workload` is "KIND/NAME" of what the user has created, or ""."""
    owner = meta.controller_of(pod) or {}
    kind, name = owner.get("kind", ""), owner.get("name", "")
    if kind == "ReplicaSet" and (template := meta.labels_of(pod).get("pod-template-hash")):
        kind, name = "Deployment", name.removesuffix(f"-{template}")
    return {
        "node": views.pod_node(pod),
        "word": pod_status(dict(pod)),
        "ready": views.pod_ready(pod),
        "leaving": meta.deleting(pod),
        "phase": views.pod_phase(pod),
        "workload": f"{kind}/{name}" if kind else "",
    }


def node_on_map(node: Object) -> Shown:
    ready = meta.condition(node, "Ready") or {}
    message = str(ready.get("message", "")).removeprefix("[")  # a kubelet lists several reasons in brackets
    own_word = {"why": message[:_LONGEST_REASON]} if ready.get("status") == "False" else {}
    return {
        **own_word,
        "ready": str(ready.get("status", "Unknown")),
        "off": views.node_unschedulable(node),
        "taints": [f"{taint.get('key', '')}:{taint.get('effect', '')}" for taint in views.taints(node)],
    }


class Timers:
    """The timers that run, by the notes of their hosts (`cluster/journal/timer_notes.py`)."""

    def __init__(self) -> None:
        self._keys: dict[str, set[str]] = {}

    def take(self, record: Record) -> dict[str, Shown | None]:
        """Returns the timers that a record of `TIMER_EVENTS` has changed, with None for each that has ended."""
        time, _, host, _, event, data = record
        if event != TIMER:
            return dict.fromkeys(sorted(self._keys.pop(host, ())))
        key = f"{host}/{data.get('name')}/{data.get('about')}"
        left, length = data.get("left"), data.get("all")
        if not (isinstance(left, float) and isinstance(length, float)):  # a user's host may note anything
            self._keys.get(host, set()).discard(key)
            return {key: None}
        self._keys.setdefault(host, set()).add(key)
        facts = {name: data[name] for name in ("name", "about", "all", "votes", "voters") if name in data}
        return {key: {**facts, "host": host, "due": time + left}}


def timer_spans(records: Iterable[Record]) -> list[list[Any]]:
    """Returns [since, until, timer] for each time that a timer was noted. `until` is None if it has not ended."""
    timers, spans = Timers(), []
    running: dict[str, list[Any]] = {}
    for record in sorted((each for each in records if each[4] in TIMER_EVENTS), key=lambda each: each[0]):
        for key, timer in timers.take(record).items():
            if key in running:
                running.pop(key)[1] = record[0]
            if timer is not None:
                running[key] = [record[0], None, timer]
                spans.append(running[key])
    return spans
