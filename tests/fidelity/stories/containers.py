"""Observes what really runs on the nodes, and whether it answers, without asking the API."""

import asyncio
from collections import Counter
from contextlib import suppress
from typing import NamedTuple

from tests.fidelity.api import now

PORT = 80
_PERIOD = 1.0
"""Seconds between two looks, which is also how long a container has for its answer."""


class Container(NamedTuple):
    """One start of the only container of a pod. `pod` is the pod's uid, and `address` is "" if it has none."""

    id: str
    node: str
    pod: str
    address: str


class Look(NamedTuple):
    """`answers` has each container that ran at that time, and whether it answered a request from its own node."""

    time: float
    answers: dict


async def keep_looking(world, looks):
    """Appends a Look every second."""
    while True:
        began, running = now(), world.containers()
        answers = await asyncio.gather(*(_answers(world, container) for container in running))
        looks.append(Look(began, dict(zip(running, answers, strict=True))))
        await asyncio.sleep(max(0.0, began + _PERIOD - now()))


async def _answers(world, container):
    with suppress(OSError):
        async with asyncio.timeout(_PERIOD):
            return bool(container.address) and await world.request(container.node, (container.address, PORT))
    return False


def states(looks, zero):
    """Yields the time of each look, and the state of each pod that was ever seen to run, by its uid.

    `starts` counts the starts since `zero`."""
    seen, starts = set(), Counter()
    for look in looks:
        for container in look.answers:
            if container.id not in seen:
                seen.add(container.id)
                starts[container.pod] += int(look.time >= zero)
        running = {container.pod for container in look.answers}
        answering = {container.pod for container, answers in look.answers.items() if answers}
        yield (
            look.time,
            {
                pod: {"runs": pod in running, "answers": pod in answering, "starts": count}
                for pod, count in starts.items()
            },
        )
