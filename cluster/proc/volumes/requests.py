"""Reads the kernel's requests, lets faults meet them, has them carried out, and answers.

Several threads read, and one lock lets only one of them work at a time. A thread gives it up while the real disk syncs.
"""

import errno
import math
import os
import re
import signal
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cluster.proc.volumes import protocol
from cluster.proc.volumes.faults import DiskFaults, Effect
from cluster.proc.volumes.filesystem import FileSystem
from cluster.proc.volumes.inodes import Entry, Inode
from cluster.proc.volumes.protocol import BODY, REPLY, REQUEST

_CALLS = {
    **dict.fromkeys((protocol.OPEN, protocol.CREATE, protocol.OPENDIR), "open"),
    **dict.fromkeys((protocol.WRITE, protocol.FALLOCATE), "write"),
    **dict.fromkeys((protocol.FSYNC, protocol.FSYNCDIR), "sync"),
    **dict.fromkeys((protocol.UNLINK, protocol.RMDIR), "remove"),
    **dict.fromkeys((protocol.RENAME, protocol.RENAME2), "rename"),
    **{protocol.READ: "read", protocol.READDIR: "list", protocol.MKDIR: "mkdir"},
}
_NAME_AT = {protocol.CREATE: 16, protocol.MKDIR: 8, protocol.UNLINK: 0, protocol.RMDIR: 0}
_CHANGES = {
    *(protocol.WRITE, protocol.FALLOCATE, protocol.FSYNC, protocol.FSYNCDIR, protocol.SETATTR, protocol.CREATE),
    *(protocol.MKNOD, protocol.MKDIR, protocol.SYMLINK, protocol.LINK, protocol.UNLINK, protocol.RMDIR),
    *(protocol.RENAME, protocol.RENAME2, protocol.SETXATTR, protocol.REMOVEXATTR),
}
_PENDING_SIGNALS = re.compile(rb"^(?:Sig|Shd)Pnd:\s+(\w+)", re.MULTILINE)


@dataclass(slots=True)
class _Held:
    """This request waits until `due`. Without an `effect` it waits for the end of a stall, and has met no rule."""

    request: memoryview
    due: float
    effect: Effect | None


class Requests:
    """Answers the kernel. `wake` is called when a request has begun to wait, or a crash point was reached."""

    def __init__(self, files: FileSystem, faults: DiskFaults, wake: Callable[[], None]) -> None:
        self.lock = threading.Lock()
        self.device = -1
        self._files, self._faults, self._wake = files, faults, wake
        self._held: list[_Held] = []
        self._to_sync: dict[tuple[int, int], tuple[int, int]] = {}
        """Maps a thread and a node to the range of a synchronous write, whose FSYNC the kernel is about to send."""

    def serve(self) -> None:
        """Returns when the last mount has gone."""
        buffer = memoryview(bytearray(protocol.LARGEST_WRITE + 8192))
        buffers = [buffer]
        while True:
            try:
                size = os.readv(self.device, buffers)
            except FileNotFoundError:  # its caller was killed
                continue
            except OSError:
                return
            self._answer(buffer[:size])

    def next_look(self) -> float:
        """Returns when `release` has to be called. A caller that was killed cannot end before its answer."""
        return min([time.monotonic() + 0.1, *(each.due for each in self._held)]) if self._held else math.inf

    def release(self, *, everything: bool = False) -> None:
        """Carries out the requests that have waited long enough."""
        with self.lock:
            held, self._held, now = self._held, [], time.monotonic()
        for each in held:
            _, _, unique, _, thread = REQUEST.unpack_from(each.request)
            if not self._faults.is_stalled if each.effect is None else everything or each.due <= now:
                self._answer(each.request, each.effect)
            elif _is_killed(thread):
                self._reply(unique, b"", errno.EINTR)
            else:
                with self.lock:
                    self._held.append(each)

    def _answer(self, request: memoryview, effect: Effect | None = None) -> None:
        _, op, unique, node, thread = REQUEST.unpack_from(request)
        files = self._files
        try:
            with self.lock:
                if op not in files.handlers:
                    return self._answer_other(op, unique, node, request)
                inode = files.inodes.by_node[node]
                request = self._with_range(op, request, thread, node)
                if effect is None and self._faults.rules and (effect := self._meet(op, inode, request, thread)) is None:
                    return None
                if effect is not None and (effect.error or effect.lies):
                    if effect.drops and files.durability.is_dirty(inode):
                        files.drop(inode)
                    # After ENOSYS the kernel would never send such a request again, and later syncs would do nothing.
                    return self._reply(unique, b"", errno.EOPNOTSUPP if effect.error == errno.ENOSYS else effect.error)
                body = files.carry_out(op, inode, request)
            if op == protocol.FSYNC or op == protocol.FSYNCDIR:
                (os.fdatasync if request[BODY + 8] & 1 else os.fsync)(inode.fd)
        except OSError as error:
            return self._reply(unique, b"", error.errno or errno.EIO)
        except OverflowError:
            return self._reply(unique, b"", errno.EINVAL)
        except Exception:  # a mistake here must fail one call, and not leave it waiting for ever
            self._reply(unique, b"", errno.EIO)
            return traceback.print_exc()
        return self._answer_write(request, body) if op == protocol.WRITE else self._reply(unique, body)

    def _answer_write(self, request: memoryview, body: bytes) -> None:
        """A long synchronous write through the cache arrives in parts, and one FSYNC follows the last."""
        _, _, unique, node, thread = REQUEST.unpack_from(request)
        span = protocol.synced_range(request)
        if span and protocol.is_past_the_cache(request):
            return self._answer(protocol.sync_of_range(request, span, body))
        if span and thread:  # without a thread the next FSYNC could be another caller's, and counts for the whole file
            start, end = self._to_sync.get((thread, node), span)
            self._to_sync[thread, node] = min(start, span[0]), max(end, span[1])
        return self._reply(unique, body)

    def _with_range(self, op: int, request: memoryview, thread: int, node: int) -> memoryview:
        span = self._to_sync.pop((thread, node), None) if op == protocol.FSYNC else None
        return protocol.sync_of_range(request, span) if span else request

    def _answer_other(self, op: int, unique: int, node: int, request: memoryview) -> None:
        if op == protocol.FORGET:
            self._files.inodes.forget(node, protocol.NUMBER.unpack_from(request, BODY)[0])
        elif op == protocol.BATCH_FORGET:
            for each in protocol.TWO_NUMBERS.iter_unpack(request[BODY + 8 :]):
                self._files.inodes.forget(*each)
        elif op == protocol.INIT:
            self._reply(unique, protocol.greeting(request))
        else:  # the kernel then does without it, or does it by other requests
            self._reply(unique, b"", errno.ENOSYS)

    def _reply(self, unique: int, body: bytes, error: int = 0) -> None:
        try:
            os.writev(self.device, (REPLY.pack(16 + len(body), -error, unique), body))
        except OSError:  # the request or the mount has gone
            return

    def _meet(self, op: int, inode: Inode, request: memoryview, thread: int) -> Effect | None:
        """Returns what the rules do to a request, or None if it has to wait."""
        faults, effect, due = self._faults, None, math.inf
        if not (faults.is_stalled and op in _CHANGES):
            if op not in _CALLS or (op == protocol.OPEN and os.path.exists(f"/proc/self/task/{thread}")):
                return Effect()
            was_stalled, is_dirty = faults.is_stalled, self._files.durability.is_dirty(inode)
            effect = faults.meet(_CALLS[op], self._paths(op, inode, request), thread, is_dirty=is_dirty)
            if not effect.seconds:
                if faults.is_stalled != was_stalled:
                    self._wake()
                return effect
            due = time.monotonic() + effect.seconds
        self._held.append(_Held(memoryview(bytes(request)), due, effect))
        self._wake()
        return None

    def _paths(self, op: int, inode: Inode, request: memoryview) -> list[bytes]:
        if op in _NAME_AT:
            return [Entry(inode, protocol.names(request, _NAME_AT[op])[0]).path]
        if _CALLS[op] == "rename":
            return [each.path for each in self._files.renamed(inode, request, 8 if op == protocol.RENAME else 16)][::-1]
        with suppress(OSError):
            if inode.links:
                return [inode.path]
        return [self._files.space_of_open(inode).path + b"/(removed)"]


def _is_killed(thread: int) -> bool:
    with suppress(OSError):
        masks = _PENDING_SIGNALS.findall(Path(f"/proc/{thread}/status").read_bytes())
        return any(int(mask, 16) >> signal.SIGKILL - 1 & 1 for mask in masks)
    return False
