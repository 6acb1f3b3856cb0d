"""Injected faults of requests (the scenario action `api`): slow, refused, or answered with an error.

Faults of the watch cache are in `storage/cacher.py`, those of single events in `storage/broadcaster.py`.
"""

import asyncio
from collections.abc import Awaitable, Callable

from cluster.apiserver.call import Call
from cluster.base import errors
from cluster.base.errors import StatusError
from cluster.world.host import NO_API_FAULT, ApiFaultEffect, Host

REASONS = {429: "TooManyRequests", 500: "InternalError", 503: "ServiceUnavailable", 504: "Timeout"}
STREAMS = ("watch", "log", "exec", "attach", "portforward")
"""Verbs that go on: a fault refuses them before they begin."""


async def inject_fault[Answer](host: Host, call: Call, kind: str, handler: Callable[[], Awaitable[Answer]]) -> Answer:
    """The handler's answer, or what the faults of `host` make of it. After an error that leaves the outcome open (500,
    504) the request has been carried out, or it has not."""
    effect = host.faults.request(call.client, call.verb, kind)
    return await (handler() if effect is NO_API_FAULT else with_effect(effect, call, handler))


async def with_effect[Answer](effect: ApiFaultEffect, call: Call, handler: Callable[[], Awaitable[Answer]]) -> Answer:
    if effect.seconds:
        await asyncio.sleep(effect.seconds)
    if not effect.code:
        return await handler()
    if effect.done and call.verb not in STREAMS:
        await handler()
    # The answer names neither the fault nor this apiserver: a real error would not, and in the gym they are the task.
    reason = errors.REASONS[REASONS[effect.code]]
    raise StatusError(reason.name, reason.doc, {"retryAfterSeconds": 1} if reason.retry else None)
