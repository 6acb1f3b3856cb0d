"""Asks a running cluster for names. A cluster that is missing, broken or slow gives none, and causes no message."""

import asyncio
import os
import threading
from collections.abc import Awaitable, Callable

from capstan.cli.typed_line import TypedLine
from capstan.connection.cluster_folder import hides_faults
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.kinds import DEFINITION, api_kind, resolve
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.bus.wire import WireError
from cluster.faults.held.listing import by_fault, faults_in

PATIENCE = 2.0
"""Seconds for which the shell may stand still. Clusters here are broken on purpose, so this limit is often reached."""


def hosts(line: TypedLine) -> dict[str, str]:
    """Returns each host with its machine."""

    async def question(running: RunningCluster) -> dict[str, str]:
        return {name: host["machine"] for name, host in (await running.world.call("hosts")).items()}

    return _ask(line, question) or {}


def fault_ids(line: TypedLine) -> list[str]:
    async def question(running: RunningCluster) -> list[str]:
        return [] if hides_faults(running.folder) else list(by_fault(faults_in(await running.world.status())))

    return _ask(line, question) or []


def objects(line: TypedLine, word: str) -> list[Object]:
    """Returns the objects of the kind that `word` names, in the namespace of the line."""

    async def question(running: RunningCluster) -> list[Object]:
        client = await running.client()
        kind = (await resolve(client, [word]))[0].kind
        namespace = (["default", *line.values("--namespace")][-1] or "default") if kind.namespaced else ""
        return list((await client.list(api_kind(kind), namespace))["items"])

    return _ask(line, question) or []


def custom_kinds(line: TypedLine) -> list[str]:
    return [each["spec"]["names"]["plural"] for each in objects(line, DEFINITION)]


def _ask[T](line: TypedLine, question: Callable[[RunningCluster], Awaitable[T]]) -> T | None:
    async def ask() -> T:
        async with (
            asyncio.timeout(PATIENCE),
            RunningCluster.named(["dev", *line.values("--cluster")][-1], observer=True, time="follows") as running,
        ):
            return await question(running)

    # Closing the connection to a supervisor that stands still can block too, where no timeout of asyncio reaches.
    last_resort = threading.Timer(2 * PATIENCE, os._exit, (0,))
    last_resort.start()
    try:
        return asyncio.run(ask())
    except UsageError, StatusError, OSError, WireError:
        return None
    finally:
        last_resort.cancel()
