"""Reads and builds the messages of FUSE, in version 7.33 of the kernel's protocol. See fuse(4).

The file server speaks FUSE itself, so that it needs no library or mount helper on the machine.
"""

import os
from struct import Struct

LOOKUP, FORGET, GETATTR, SETATTR, READLINK, SYMLINK = 1, 2, 3, 4, 5, 6
MKNOD, MKDIR, UNLINK, RMDIR, RENAME, LINK, OPEN, READ, WRITE, STATFS, RELEASE = range(8, 19)
FSYNC, SETXATTR, GETXATTR, LISTXATTR, REMOVEXATTR = range(20, 25)
INIT, OPENDIR, READDIR, RELEASEDIR, FSYNCDIR = range(26, 31)
CREATE, BATCH_FORGET, FALLOCATE, RENAME2, LSEEK = 35, 42, 43, 45, 46

ROOT = 1
LARGEST_WRITE = 1 << 20
DIRECT_IO, KEEP_CACHE = 1, 2
PAST_THE_CACHE = 1 << 63
"""The handle of every file that was opened with DIRECT_IO."""
SET_MODE, SET_SIZE, SET_ATIME, SET_MTIME, ATIME_NOW, MTIME_NOW = 1, 8, 16, 32, 128, 256
VALID = 1
"""Seconds for which the kernel may keep a name or attributes. What is changed in the folder itself shows that late."""

REQUEST = Struct("<IIQQ8xI4x")
"""Length, operation, number of the request, node and the caller's thread."""
BODY = REQUEST.size
REPLY = Struct("<IiQ")
TRANSFER = Struct("<QQI")
"""Handle, offset and size of a read or write. The data of a write begins at WRITTEN."""
WRITTEN, SYNCED = BODY + 40, BODY + 16
_WRITE_FLAGS = Struct("<Q24xI")
SETTINGS = Struct("<I12xQ8xqq8xII4xI")
"""Which are valid, size, times of access and change, their nanoseconds, and mode."""
ALLOCATION = Struct("<8xQQI")
NUMBER, TWO_NUMBERS, WORD, TWO_WORDS = Struct("<Q"), Struct("<QQ"), Struct("<I"), Struct("<II")
OPENED = Struct("<QI4x")
_ATTRIBUTES, _ENTRY, _DIRENT = Struct("<QQQqqq10I"), Struct("<QQQQ8x"), Struct("<QQII")
_ASYNC_READ, _BIG_WRITES, _PARALLEL_DIROPS, _MAX_PAGES, _KILLS_PRIVILEGES = 1, 1 << 5, 1 << 18, 1 << 22, 1 << 28
_INVALIDATE_INODE, _INVALIDATE_ENTRY = 2, 3


def greeting(request: memoryview) -> bytes:
    """Answers INIT. It asks for no cache of writes, so that each has arrived when its call returns. Locks are left to
    the kernel, which is enough because all containers share one mount."""
    _, minor, readahead, offered = Struct("<4I").unpack_from(request, BODY)
    flags = offered & (_ASYNC_READ | _BIG_WRITES | _PARALLEL_DIROPS | _MAX_PAGES | _KILLS_PRIVILEGES)
    pages = LARGEST_WRITE // os.sysconf("SC_PAGESIZE")
    return Struct("<4I2H2IH34x").pack(7, min(minor, 33), readahead, flags, 64, 48, LARGEST_WRITE, 1, pages)


def keeps_cache_coherent(release: str) -> bool:
    """Returns whether this kernel drops a file's cached pages after a write that has gone past them. Most of Linux 6
    does so only before it, and a reader could then keep old data."""
    return int(release.partition(".")[0]) >= 7


def synced_range(write: memoryview) -> tuple[int, int] | None:
    """Returns the range of a write that has to be durable when its call returns."""
    handle, flags = _WRITE_FLAGS.unpack_from(write, BODY)
    # With O_DIRECT through the cache it may be asynchronous, and then no FSYNC of its thread need follow.
    if not flags & os.O_DSYNC or (flags & os.O_DIRECT and handle != PAST_THE_CACHE):
        return None
    _, offset, length = TRANSFER.unpack_from(write, BODY)
    return offset, offset + length


def is_past_the_cache(write: memoryview) -> bool:
    """The kernel sends no FSYNC after such a write."""
    return bool(NUMBER.unpack_from(write, BODY)[0] == PAST_THE_CACHE)


def sync_of_range(request: memoryview, span: tuple[int, int], answer: bytes = b"") -> memoryview:
    """Returns an FSYNC with the number of a request. FUSE's own has no range, so that follows its body, and then the
    `answer` that it is to give."""
    head = bytes(request[:4]) + WORD.pack(FSYNC) + bytes(request[8:BODY])
    return memoryview(head + bytes(SYNCED - BODY) + TWO_NUMBERS.pack(*span) + answer)


def _attributes(found: os.stat_result, hidden_links: int) -> bytes:
    """Packs the attributes of a file. Every file belongs to the one user that the server's namespace has."""
    read, written, changed = (divmod(each, 10**9) for each in (found.st_atime_ns, found.st_mtime_ns, found.st_ctime_ns))
    return _ATTRIBUTES.pack(
        *(found.st_ino, found.st_size, found.st_blocks, read[0], written[0], changed[0]),
        *(read[1], written[1], changed[1], found.st_mode, max(0, found.st_nlink - hidden_links), 0, 0, 0, 4096, 0),
    )


def attributes(found: os.stat_result, hidden_links: int) -> bytes:
    return TWO_NUMBERS.pack(VALID, 0) + _attributes(found, hidden_links)


def entry(node: int, found: os.stat_result, hidden_links: int) -> bytes:
    return _ENTRY.pack(node, 0, VALID, VALID) + _attributes(found, hidden_links)


def directory_entry(ino: int, following: int, name: bytes, mode: int) -> bytes:
    return _DIRENT.pack(ino, following, len(name), mode >> 12) + name + bytes(-len(name) % 8)


def usage(total: int, free: int, real: os.statvfs_result) -> bytes:
    """Answers STATFS for a volume of so many bytes."""
    blocks = (total // 4096, free // 4096, free // 4096)
    return Struct("<5Q3I28x").pack(*blocks, real.f_files, real.f_ffree, 4096, real.f_namemax, 4096)


def names(request: memoryview, skipped: int = 0) -> list[bytes]:
    """Returns the texts that follow so many bytes of a request's body."""
    return bytes(request[BODY + skipped :]).split(b"\0")


def forget_contents(node: int) -> bytes:
    """Returns the notice that makes the kernel drop the attributes and the cached pages of a node."""
    return REPLY.pack(REPLY.size + 24, _INVALIDATE_INODE, 0) + NUMBER.pack(node) + bytes(16)


def forget_name(folder: int, name: bytes) -> bytes:
    body = NUMBER.pack(folder) + TWO_WORDS.pack(len(name), 0) + name + b"\0"
    return REPLY.pack(REPLY.size + len(body), _INVALIDATE_ENTRY, 0) + body
