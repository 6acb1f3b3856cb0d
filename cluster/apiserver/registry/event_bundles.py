"""Over the bus a create of Events may bring an EventList. Each Event is admitted alone and has a revision of its own,
but their writes share a message to the store and an entry of its log."""

import asyncio
from typing import Any

from cluster.api.kind import Kind
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call, VerbHandler
from cluster.apiserver.errors import bad_request
from cluster.base.errors import StatusError

MAX_EVENTS = 100


async def create_events(create: VerbHandler, kind: Kind, call: Call) -> Any:
    given = call.args.any("object")
    if call.request is None or type(given) is not dict or given.get("kind") != "EventList":
        return await create(kind, call)
    items = given.get("items")
    if type(items) is not list or not 0 < len(items) <= MAX_EVENTS:
        raise bad_request(f"items is a list of 1 to {MAX_EVENTS} Events")

    async def create_one(event: Any) -> StatusError | None:
        args = Arguments({**call.args.body, "object": event})
        try:
            await create(kind, Call(args, call.deadline, request=call.request, verb=call.verb, client=call.client))
        except StatusError as error:
            return error
        return None

    call.wrote = True
    errors = await asyncio.gather(*map(create_one, items))
    if errors[0] is not None and all(error is not None and error.definite and error.is_transient for error in errors):
        raise errors[0]  # nothing was written, and another apiserver may do better
    return {"reasons": ["" if error is None else error.reason for error in errors]}
