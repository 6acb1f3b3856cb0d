"""Makes a request take as long as it would through a member of etcd whose disk is slow.

Our client sends each request to the leader. etcd's client sends it to the member, which forwards it and answers only
when it has the result itself. So a request waits here for both steps, which store/slow_disk/delays.py reckons.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

from cluster.apiserver.storage.coalesced_read import CoalescedRead
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.world.host import Address
from store.client.client import StoreClient
from store.engines import KeySpace
from store.mvcc.values import TxnResult
from store.slow_disk import APPLIED, FORWARD, READ_INDEX, UNLOCKED


class SlowMember:
    """Waits for the member that `member` names. Each step may take `longest` seconds, also without a caller."""

    def __init__(self, rpc: Rpc, store: KeySpace, member: Callable[[], Address], longest: float) -> None:
        self._rpc = rpc
        self._store = cast(StoreClient, store)  # only our own members report a slow disk
        self._member = member
        self._longest = longest
        self._read_index = CoalescedRead(self._confirm_read_index)
        self._writes: set[asyncio.Task[Any]] = set()

    async def read[T](self, request: Callable[..., Awaitable[T]], timeout: float) -> T:
        """A member has the leader confirm one round of reads at a time, and a read waits for the next round."""
        deadline = asyncio.get_running_loop().time() + timeout
        round = asyncio.create_task(self._await_readable())
        round.add_done_callback(_retrieve_error)
        try:
            answer = await request(timeout=timeout)
            await self._await_until(round, deadline)
        finally:
            round.cancel()
        return answer

    async def write[T](self, request: Callable[..., Awaitable[T]], timeout: float) -> T:
        """A member does not take a proposal back, so a write that has timed out may still be applied."""
        write = asyncio.create_task(self._write(request))
        self._writes.add(write)
        write.add_done_callback(self._writes.discard)
        write.add_done_callback(_retrieve_error)
        return await self._await_until(write, asyncio.get_running_loop().time() + timeout)

    async def _await_readable(self) -> None:
        await self._read_index.read(self._longest)
        await self._rpc.call(self._member(), UNLOCKED, [], timeout=self._longest)

    async def _confirm_read_index(self, timeout: float) -> None:
        """The round ends when the member has applied what was committed when the leader got the request."""
        loop = asyncio.get_running_loop()
        await self._rpc.call(self._member(), FORWARD, [], timeout=timeout)
        forwarded_at = loop.time()
        await self._store.revision(timeout=timeout)
        revision = await self._store.router.call_leader(READ_INDEX, [loop.time() - forwarded_at], timeout, write=False)
        await self._rpc.call(self._member(), APPLIED, [revision], timeout=timeout)

    async def _write[T](self, request: Callable[..., Awaitable[T]]) -> T:
        await self._rpc.call(self._member(), FORWARD, [], timeout=self._longest)
        answer = await request(timeout=self._longest)
        revision = answer.revision if isinstance(answer, TxnResult) else 0
        try:
            await self._rpc.call(self._member(), APPLIED, [revision], timeout=self._longest)
            if not (isinstance(answer, TxnResult) and answer.succeeded):  # it has no revision of its own to wait for
                await self._rpc.call(self._member(), UNLOCKED, [], timeout=self._longest)
        except StatusError as error:  # a refusal would say that the write was not applied
            raise StatusError("Timeout", error.message, definite=False) from None
        return answer

    async def _await_until[T](self, task: asyncio.Task[T], deadline: float) -> T:
        await asyncio.wait((task,), timeout=deadline - asyncio.get_running_loop().time())
        if not task.done():
            raise StatusError("Timeout", f"{self._member()} waits for its disk", definite=False)
        return task.result()


def _retrieve_error(task: asyncio.Task[Any]) -> None:
    """Marks the error of a task as seen. Its caller may have given up, and asyncio would then report it."""
    if not task.cancelled():
        task.exception()
