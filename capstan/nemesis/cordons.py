"""Remembers which faults have cordoned a node. The last of them to end uncordons it, and none lifts a user's cordon.

A fault is known by a word of its own, its *holder*. A cluster that other programs use too has the holders in an
annotation of the Node. A run's own cluster has them in memory, because a further request would change what each seed
does, and recorded runs would no longer replay.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable
from typing import Any

from cluster.api.meta import Object, annotations_of, name_of, revision_of
from cluster.api.views import node_unschedulable
from cluster.base.errors import StatusError
from cluster.client.client import Client

HOLDERS = "capstan.io/cordoned-by"
_ATTEMPTS, _RETRY_DELAY = 20, 0.05
"""A write is tried so often while others change the Node, with so many seconds in between."""


class SharedCordons:
    """Keeps the holders on the Nodes, where other programs see them and where they outlast this one.

    `cordon` and `uncordon` return the Node if they have written it."""

    async def cordon(self, client: Client, machine: str, holder: str, seen: Object | None) -> Object | None:
        def change(node: Object) -> dict[str, Any] | None:
            if not node_unschedulable(node):
                return _held_by([holder])  # any other holders are left over from a cordon that was lifted by hand
            holders = _holders(node)
            if not holders or holder in holders:
                return None
            return _held_by([*holders, holder])

        return await update_node(client, machine, change)

    async def uncordon(self, client: Client, machine: str, holder: str) -> Object | None:
        def change(node: Object) -> dict[str, Any] | None:
            holders = _holders(node)
            if holder not in holders:
                return None
            if not node_unschedulable(node):
                return _held_by([])  # the user has uncordoned it, which has ended the other holds too
            return _held_by([other for other in holders if other != holder])

        return await update_node(client, machine, change)


async def lift(client: Client, machine: str) -> None:
    """Uncordons a node, regardless of what has cordoned it."""
    await client.patch("Node", machine, _held_by([]))


def _holders(node: Object) -> list[str]:
    return str(annotations_of(node).get(HOLDERS, "")).split()


def _held_by(holders: list[str]) -> dict[str, Any]:
    """Returns the patch that leaves a Node cordoned by these holders, or schedulable if there are none."""
    if not holders:
        return {"metadata": {"annotations": {HOLDERS: None}}, "spec": {"unschedulable": None}}
    return {"metadata": {"annotations": {HOLDERS: " ".join(holders)}}, "spec": {"unschedulable": True}}


async def update_node(client: Client, machine: str, change: Callable[[Object], dict[str, Any] | None]) -> Object | None:
    """Applies the patch that `change` returns for a Node, and decides anew if another write has come in between."""
    attempts = 0
    while True:
        node = await client.get("Node", machine)
        patch = change(node)
        if patch is None:
            return None
        patch["metadata"]["resourceVersion"] = node["metadata"]["resourceVersion"]
        try:
            return await client.patch("Node", machine, patch)
        except StatusError as error:
            attempts += 1
            if error.reason != "Conflict" or attempts == _ATTEMPTS:
                raise
        await asyncio.sleep(_RETRY_DELAY)


class OwnCordons:
    """Keeps the holders of a run's own cluster, with the methods of `SharedCordons`."""

    def __init__(self) -> None:
        self._holders: dict[str, set[str]] = defaultdict(set)
        self._written: dict[str, Object] = {}
        # Without the lock, a cordon that begins while another one ends could be overtaken by that one's write.
        self._locks: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    def note_write(self, node: Object) -> None:
        """Keeps a Node that the run has written, since its observer sees that write only a moment later."""
        self._written[name_of(node)] = node

    async def cordon(self, client: Client, machine: str, holder: str, seen: Object | None) -> Object | None:
        """Cordons a node, unless something other than a fault has. `seen` is the Node as the observer has it."""
        async with self._locks[machine]:
            latest = max(seen or {}, self._written.get(machine, {}), key=revision_of)
            if node_unschedulable(latest) and not self._holders[machine]:
                return None
            self._holders[machine].add(holder)  # first, because a write without an answer may have gone through
            return await self._write(client, machine, True)

    async def uncordon(self, client: Client, machine: str, holder: str) -> Object | None:
        async with self._locks[machine]:
            node = None
            if self._holders[machine] == {holder}:
                node = await self._write(client, machine, None)
            self._holders[machine].discard(holder)  # last, so that a write that has failed can be tried again
            return node

    async def _write(self, client: Client, machine: str, unschedulable: bool | None) -> Object:
        node = await client.patch("Node", machine, {"spec": {"unschedulable": unschedulable}})
        self.note_write(node)
        return node
