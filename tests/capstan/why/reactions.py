"""Finds a run's replaced pods, marked nodes and new leaders in its history, without the explainer or its records."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from cluster.api import meta, views
from cluster.journal.records import JOURNAL_SPOOLING, Record

LEASES = {"": "store", "kube-scheduler": "scheduler", "kube-controller-manager": "controller-manager"}
ASKED_AFTER = 0.01
"""Seconds from a reaction to the moment that the question is about."""


class Reaction(NamedTuple):
    """`of` is the workload, the node or the role, which has the same name in another run."""

    kind: str
    of: str
    subject: str
    time: float
    revision: int = 0


def reactions_of(run: Run) -> list[Reaction]:
    """Returns those since the timeline began, each with the time about which to ask."""
    # The observer may be cut off, and see a change much later.
    written = {note[5]["revision"]: note[0] for note in JOURNAL_SPOOLING.select(run.records, ("write",))}
    events, roles = EVENT_SPOOLING.select(run.events, ("Pod", "Node")), JOURNAL_SPOOLING.select(run.records, ("role",))
    found = reactions_in(events, roles, run.meta.phases["timeline"][0])
    return [each._replace(time=written.get(each.revision, each.time) + ASKED_AFTER) for each in found]


def reactions_in(events: Iterable[ObjectEvent], roles: Iterable[Record], since: float) -> list[Reaction]:
    seen = [event for event in events if event.observer == "observer"]
    found = (*_replaced_pods(seen), *_marked_nodes(seen), *_new_leaders(roles))
    return [reaction for reaction in found if reaction.time >= since]


def leaders(roles: Iterable[Record]) -> Iterator[tuple[str, Record]]:
    for note in roles:
        if note[5]["role"] == "leader" and (role := LEASES.get(note[5].get("name", ""))):
            yield role, note


def _new_leaders(roles: Iterable[Record]) -> Iterator[Reaction]:
    led = set()
    for role, note in leaders(roles):
        if role in led:
            yield Reaction("new leader", role, f"leader:{role}", note[0])
        led.add(role)


def _replaced_pods(events: list[ObjectEvent]) -> Iterator[Reaction]:
    lost, missing = set(), Counter()
    for event in events:
        pod = event.object
        owners = [ref for ref in pod["metadata"].get("ownerReferences") or () if ref.get("controller")]
        if event.kind != "Pod" or not owners:
            continue
        owner = f"{owners[0]['kind']}/{owners[0]['name']}"
        if event.type == "ADDED" and missing[owner]:
            missing[owner] -= 1
            yield Reaction("replaced pod", owner, f"pod/{meta.key_of(pod)}", event.time, meta.revision_of(pod))
        is_lost = event.type == "DELETED" or meta.deleting(pod) or pod.get("status", {}).get("phase") == "Failed"
        if is_lost and meta.uid_of(pod) not in lost:
            lost.add(meta.uid_of(pod))
            missing[owner] += 1


def _marked_nodes(events: list[ObjectEvent]) -> Iterator[Reaction]:
    ready = set()
    for event in events:
        if event.kind != "Node":
            continue
        name = meta.name_of(event.object)
        if views.node_ready(event.object):
            ready.add(name)
        elif name in ready:
            ready.remove(name)
            yield Reaction("marked node", name, f"node/{name}", event.time, meta.revision_of(event.object))
