"""The moves of a player in the gym, which the command line and the live page both offer.

`where` is the folder of the gym's cluster. Each move raises UsageError if there is no round.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from capstan.connection.running_cluster import RunningCluster
from capstan.gym import shop, state
from capstan.gym.health import SYMPTOMS, examine
from capstan.gym.round import ANSWERS, Answer, Round
from cluster.base.errors import UsageError
from cluster.base.program import command_line

TASK = (
    f"You are on call for 3 masters, 3 workers and the namespace {shop.NAMESPACE}: {', '.join(shop.APPS)}.",
    f"Each app needs {shop.REPLICAS} ready pods, and reaches the others' Services on port {shop.PORT}.",
    "Each node must be able to start one more pod there.",
)
WITHIN = 15.0
"""Seconds that a check gives symptoms to go, unless the player says otherwise."""


@dataclass(frozen=True, slots=True)
class Move:
    """What a move has brought: as `data` for programs, and as `lines` for people."""

    played: Round
    data: Mapping[str, Any]
    lines: Sequence[str]
    good: bool = True


@asynccontextmanager
async def _connected(where: Path) -> AsyncIterator[RunningCluster]:
    state.load(where)
    async with RunningCluster.at(where, observer=True) as running:
        await state.catch_up(running)
        yield running


async def check(where: Path, seconds: float) -> Move:
    """Examines the cluster, and gives its symptoms so many seconds to go."""
    async with _connected(where) as running:
        began = running.world.time()
        found = await examine(state.context_of(running, 0), seconds)
        async with state.locked(where) as played:
            symptoms = {name: SYMPTOMS[name] for name in found}
            if played.outcome == "open":
                played.examined(found, began, running.world.time())
                if played.rules and played.detected is not None and not found:
                    symptoms["latent"] = "all works for now, but a faulty part awaits its repair"
    return Move(played, {"symptoms": symptoms}, list(symptoms.values()) or ["No symptoms."], not symptoms)


async def answer(where: Path, given: Answer) -> Move:
    async with _connected(where) as running, state.locked(where) as played:
        _require_open(where, played)
        right = played.answer(given, await _machines(running), running.world.time())
    text = "Right." if right else f"Wrong cause or places. Attempts left: {ANSWERS - played.wrong_answers}."
    return Move(played, {"right": right}, [text], right)


async def repair(where: Path, part: str, machine: str) -> Move:
    async with _connected(where) as running, state.locked(where) as played:
        # After the round its remedy can still be tried, which leaves the result as it is.
        counted = played if played.outcome == "open" else replace(played)
        rules = counted.repair(part, machine, await _machines(running), running.world.time())
        for rule in rules:
            await running.world.heal(rule)
    text = f"The {part} of {machine} was {'faulty, and is repaired' if rules else 'sound'}."
    return Move(played, {"repaired": bool(rules)}, [text], bool(rules))


async def hint(where: Path) -> Move:
    async with _connected(where), state.locked(where) as played:
        _require_open(where, played)
        hints = _as_typed(where, played.hint())
    return Move(played, {"hints": hints}, hints)


async def give_up(where: Path) -> Move:
    async with state.locked(where) as played:
        if played.outcome == "open":
            played.ended = "given up"
    return Move(played, {}, [])


def report(where: Path, played: Round) -> dict[str, Any]:
    """Returns the round's report, with the remedy as this user has to type it."""
    found = played.report()
    if "remedy" in found:
        found["remedy"] = [_for_cluster(where, line) for line in found["remedy"]]
    return found


def standing(where: Path) -> dict[str, Any] | None:
    """Returns all that the player may know of the round, or None if the cluster has no round that can be read."""
    try:
        played = state.load(where) if (where / state.LOCK).exists() else None
    except UsageError:
        return None
    if played is None:
        return None
    hints = _as_typed(where, played.incident.hints[: played.hints]) if played.hints else []
    return report(where, played) | {"task": TASK, "hints": hints, "attempts": ANSWERS - played.wrong_answers}


async def _machines(running: RunningCluster) -> dict[str, str]:
    return {name: host.machine for name, host in (await running.world.host_statuses()).items()}


def _require_open(where: Path, played: Round) -> None:
    if played.outcome != "open":
        remedy = f"see `{state.gym_words(where, 'result')}`"
        raise UsageError(f"the round is over: {played.ended or played.outcome}", remedy=remedy)


def _as_typed(where: Path, hints: Sequence[str]) -> list[str]:
    return ["`".join(_for_cluster(where, part) for part in hint.split("`")) for hint in hints]


def _for_cluster(where: Path, line: str) -> str:
    """Returns a command of the catalogue as this user has to type it."""
    first, _, rest = line.partition(" ")
    return f"{command_line(folder=where.parent.parent)} {rest} --cluster {where.name}" if first == "capstan" else line
