"""What can be lost, and which instances are: those whose loss hurts most."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import combinations_with_replacement
from typing import Any

from capstan.execution.context import RunContext
from capstan.nemesis.injector import Injector
from cluster.base.errors import UsageError

ZONES, WORKERS = ("a", "b", "c"), 6
Case = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Loss:
    """`first`: the target. `second`: the target if the other loss of a pair is of the same `group`."""

    meaning: str
    action: str
    group: str
    first: str
    second: str
    fields: dict[str, str] = field(default_factory=dict)


LOSSES = {
    "member": Loss("The store's leader is killed.", "kill", "store", "leader:store", "follower:store"),
    "apiserver": Loss(
        "The apiserver that the leading manager and the client use is killed.",
        "kill",
        "apiserver",
        "apiserver-of:leader:controller-manager",
        "kind:apiserver except apiserver-of:leader:controller-manager",
    ),
    "manager": Loss(
        "The leading controller-manager is killed.",
        "kill",
        "manager",
        "leader:controller-manager",
        "kind:controller-manager except leader:controller-manager",
    ),
    "scheduler": Loss(
        "The leading scheduler is killed.",
        "kill",
        "scheduler",
        "leader:scheduler",
        "kind:scheduler except leader:scheduler",
    ),
    "node": Loss("A worker loses power.", "poweroff", "workers", "worker-0", "worker-1"),
    "zone": Loss("Both workers of a zone lose power; masters are in none.", "poweroff", "workers", "zone:a", "zone:b"),
    "link": Loss(
        "The master with the store's leader is cut off from all other machines, but not from the client.",
        "isolate",
        "store",
        "machine of leader:store",
        "machine of follower:store",
    ),
    "disk": Loss(
        "The store's leader ends with its disk; the repair brings an empty one.",
        "kill",
        "store",
        "leader:store",
        "follower:store",
        {"disk": "wipe"},
    ),
}


def _share_a_group(case: Case) -> bool:
    return len(case) == 2 and LOSSES[case[0]].group == LOSSES[case[1]].group


def cases(masters: int, words: Sequence[str] = ()) -> list[Case]:
    """Those that `words` name, such as member+disk; without words all, after the control in which nothing is lost."""
    every = [case for count in (0, 1, 2) for case in combinations_with_replacement(LOSSES, count)]
    possible = [c for c in every if masters > 1 or not _share_a_group(c) or LOSSES[c[0]].group == "workers"]
    chosen = []
    for word in words:
        case = next((c for c in every if sorted(word.split("+")) == sorted(c or ("nothing",))), None)
        if case is None:
            raise UsageError(f"unknown loss {word[:80]!r}", remedy=f"one of {', '.join(LOSSES)}, or two with a +")
        if case not in possible:
            raise UsageError("this takes two masters", place=word, remedy="--masters 3")
        chosen.append(case)
    return list(dict.fromkeys(chosen)) or possible


async def entries(context: RunContext, case: Case) -> list[dict[str, Any]]:
    """Entries of a timeline, with roles looked up before the first loss changes them."""
    found = []
    for number, name in enumerate(case):
        loss = LOSSES[name]
        target = loss.second if number and _share_a_group(case) else loss.first
        target = target if loss.group == "workers" else (await Injector(context).find(target))[0]
        found.append({loss.action: target, **loss.fields})
    return found
