"""Makes a request take as long as it would through a member of etcd whose disk is slow.

Our client sends each request to the leader. etcd's client sends it to the member, which forwards it and answers only
when it has the result itself. So a request waits here for both steps, which store/slow_disk/delays.py reckons.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from cluster.apiserver.storage.coalesced_read import CoalescedRead
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.world.host import Address
from store.engines import KeySpace
from store.mvcc.values import TxnResult
from store.slow_disk import FORWARD, READABLE


class SlowMember:
    """Waits for the member that `member` names. Each step may take `longest` seconds, also without a caller."""

    def __init__(self, rpc: Rpc, store: KeySpace, member: Callable[[], Address], longest: float) -> None:
        self._rpc = rpc
        self._store = store
        self._member = member
        self._longest = longest
        self._read_index = CoalescedRead(self._confirm_read_index)
        self._writes: set[asyncio.Task[Any]] = set()

    async def read[T](self, request: Callable[..., Awaitable[T]], timeout: float) -> T:
        """A member has the leader confirm one round of reads at a time, and a read waits for the next round."""
        deadline = asyncio.get_running_loop().time() + timeout
        round = asyncio.create_task(self._read_index.read(self._longest))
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

    async def _confirm_read_index(self, timeout: float) -> None:
        await self._rpc.call(self._member(), FORWARD, [], timeout=timeout)
        revision = await self._store.revision(timeout=timeout)
        await self._rpc.call(self._member(), READABLE, [revision], timeout=timeout)

    async def _write[T](self, request: Callable[..., Awaitable[T]]) -> T:
        await self._rpc.call(self._member(), FORWARD, [], timeout=self._longest)
        answer = await request(timeout=self._longest)
        revision = answer.revision if isinstance(answer, TxnResult) else 0
        try:
            await self._rpc.call(self._member(), READABLE, [revision], timeout=self._longest)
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
