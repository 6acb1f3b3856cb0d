"""The state of the store in sentences: one for the cluster, and a few for each side of a cut."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from cluster.ui.network import Side

Members = Mapping[str, Mapping[str, Any]]
"""By name: `role` and `term`. The role of one that cannot say it is in ABSENT."""
ABSENT = ("down", "paused", "silent")


def leader_among(members: Members, names: Sequence[str]) -> str:
    """The one of the newest term, if several take themselves for the leader."""
    return max((n for n in names if members[n]["role"] == "leader"), key=lambda n: members[n]["term"], default="")


def describe_side(side: Side, members: Members, engine: str) -> dict[str, Any]:
    """`tone`: ok if it takes writes, fail if it cannot, unknown if it soon may."""
    running = [name for name in side.members if members[name]["role"] not in ABSENT]
    count, leader = f"{len(running)} of {len(members)} members", leader_among(members, running)
    if not side.members:
        tone, title = "fail", "Cut off from the store"
        text = "Its containers run on, but its kubelets cannot report: nodes turn NotReady, and pods are replaced."
    elif engine == "eventual" and running:
        tone, title = "ok", f"No leader needed: {count}"
        text = "Each member answers by itself. Reads may be stale, and of two conflicting writes one is lost."
    elif 2 * len(running) <= len(members):
        tone, title = "fail", f"Minority: {count}"
        text = f"{leader} still takes itself for the leader. " if leader else ""
        text += "Without a majority it can neither commit a write nor know that its data is current."
    elif leader:
        tone, title = "ok", f"Majority: {count}"
        text = f"They elected {leader} for term {members[leader]['term']}. A write counts once a majority has it."
    else:
        tone, title = "unknown", f"Majority: {count}"
        text = "They are enough to elect a leader. Requests wait until they have one."
    names = {"members": side.members, "machines": side.machines}
    return {"tone": tone, "title": title, "text": text, "leader": leader if tone == "ok" else "", **names}


def headline(sides: Sequence[Mapping[str, Any]], faults: int, not_ready: Sequence[str]) -> dict[str, str]:
    """`sides`: as `describe_side` gives them."""
    working = [side for side in sides if side["tone"] == "ok"]
    leader = working[0]["leader"] if working else ""
    if leader:
        store = f"{leader} leads the {'majority, which goes on' if len(sides) > 1 else 'store'}."
    elif working:
        store = "Every member of the store takes writes."
    elif any(side["tone"] == "unknown" for side in sides):
        store = "The store is electing a leader."
    else:
        store = "The store has no majority: nothing can be changed."
    first = ""
    if len(sides) > 1:
        first = f"{_subject(sides[0]['machines'] or sides[0]['members'])} cut off. "
    elif faults:
        first = f"{faults} {'fault is' if faults == 1 else 'faults are'} in force. "
    nodes = f" {_subject(not_ready)} not Ready." if not_ready else ""
    tone = "fail" if not working else "unknown" if first or nodes else "ok"
    return {"tone": tone, "text": first + store + nodes, "leader": leader}


def _subject(names: Sequence[str]) -> str:
    more = f" and {len(names) - 3} more" if len(names) > 3 else ""
    return f"{', '.join(names[:3])}{more} {'is' if len(names) == 1 else 'are'}"
