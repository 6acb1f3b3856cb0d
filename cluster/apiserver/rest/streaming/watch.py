"""Streams a watch's events to an HTTPS client until the watch times out."""

import asyncio
from typing import Protocol

from cluster.api.kinds import Kind
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.registry.reads import CATCH_UP, ReadVerbs, WatchSink
from cluster.apiserver.rest import status
from cluster.apiserver.rest.http_messages import Write
from cluster.apiserver.rest.requests import ResourceOperation
from cluster.apiserver.rest.serialization import responses
from cluster.apiserver.rest.serialization.negotiation import MediaTypeOptions
from cluster.base.errors import StatusError
from cluster.world.host import Host

WATCH_TIMEOUT_RANGE = (1800.0, 3600.0)
"""Seconds; a watch without a timeout gets a random one, so that not all watches end at once."""


class WatchServer(Protocol):
    host: Host
    reads: ReadVerbs

    async def wait_until_ready(self) -> None: ...


async def serve_watch(
    server: WatchServer,
    kind: Kind,
    operation: ResourceOperation,
    how: tuple[MediaTypeOptions, str],
    user: str,
    write: Write,
) -> None:
    """Ends cleanly at its timeout, or when the cache is given up. An error is its last event, of type ERROR, since the
    response has begun with 200."""
    codec = responses.watch_codec(kind, *how, server.host.clock.now)
    seconds = operation.timeout or server.host.rng.uniform(*WATCH_TIMEOUT_RANGE)

    def send(events: list[bytes]) -> None:
        if not (operation.bookmarks or operation.send_initial_events):  # kubectl would print them as objects
            events = [event for event in events if not event.startswith(responses.BOOKMARK_PREFIX)]
        if events:
            write(b"".join(events))

    try:
        async with asyncio.timeout(seconds):
            await server.wait_until_ready()
            reader = WatchSink(send, codec, CATCH_UP, operation.send_initial_events, user, operation.changes_only)
            await server.reads.watch(kind, Arguments(operation.args), reader)
    except TimeoutError:
        return
    except StatusError as error:
        if error.reason != "StreamBroken":
            write(responses.json_event("ERROR", status.failure_status(error)))
