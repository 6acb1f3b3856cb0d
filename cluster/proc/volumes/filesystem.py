"""Carries out the calls of programs on the real folder, and notes what would undo them.

The kernel has checked permissions and followed links before a call arrives. Each method takes the inode and the whole
request, and returns the body of the answer or raises OSError.
"""

import errno
import itertools
import os
import stat
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from cluster.proc.syscalls import fallocate, rename
from cluster.proc.volumes import protocol
from cluster.proc.volumes.durability import Durability
from cluster.proc.volumes.inodes import Entry, Inode, Inodes, stamp_of
from cluster.proc.volumes.names import Displaced, NameChange
from cluster.proc.volumes.protocol import BODY, NUMBER, TRANSFER, TWO_WORDS, WORD
from cluster.proc.volumes.put_back import EXCHANGE
from cluster.proc.volumes.recorder import Recorders
from cluster.proc.volumes.space import Space, VolumeFull
from cluster.proc.volumes.undo_log import PAGE

Handler = Callable[[Inode, memoryview], bytes]
_PUNCH_HOLE, _ZERO_RANGE = 2, 16


class FileSystem:
    def __init__(self, scratch: bytes) -> None:
        self.inodes, self.durability = Inodes(), Durability(scratch)
        self.recorders = Recorders()
        self.spaces = {b".": Space(b".")}
        """By the path of each volume."""
        self.mappable: set[Inode] = set()
        """The files that are open for reading and writing, of which the kernel may hold pages that were changed."""
        self.keeps_cache = True
        self._may_pass_cache = protocol.keeps_cache_coherent(os.uname().release)
        self._space_of_open: dict[Inode, Space] = {}
        self._listings: dict[int, list[bytes]] = {}
        self._handles = itertools.count(1)
        self.handlers: dict[int, Handler] = {
            protocol.LOOKUP: self._lookup,
            protocol.GETATTR: lambda inode, _: protocol.attributes(inode.stat(), len(inode.hidden)),
            protocol.SETATTR: self._set_attributes,
            protocol.READLINK: lambda inode, _: os.readlink(inode.path),
            protocol.SYMLINK: self._symlink,
            protocol.MKNOD: self._mknod,
            protocol.MKDIR: self._mkdir,
            protocol.CREATE: self._create,
            protocol.LINK: self._link,
            protocol.UNLINK: self._remove,
            protocol.RMDIR: self._remove,
            protocol.RENAME: lambda inode, request: self._rename(*self.renamed(inode, request, 8), 0),
            protocol.RENAME2: self._rename_with_flags,
            protocol.OPEN: lambda inode, request: self._open(inode, WORD.unpack_from(request, BODY)[0]),
            protocol.READ: self._read,
            protocol.WRITE: self._write,
            protocol.FALLOCATE: self._allocate,
            protocol.LSEEK: self._seek,
            protocol.FSYNC: self._sync,
            protocol.RELEASE: self._release,
            protocol.OPENDIR: self._open_folder,
            protocol.READDIR: self._list,
            protocol.FSYNCDIR: self._sync,
            protocol.RELEASEDIR: self._release,
            protocol.STATFS: self._usage,
            protocol.GETXATTR: self._get_xattr,
            protocol.LISTXATTR: self._list_xattrs,
            protocol.SETXATTR: self._set_xattr,
            protocol.REMOVEXATTR: self._remove_xattr,
        }

    def carry_out(self, op: int, inode: Inode, request: memoryview) -> bytes:
        """Calls a handler. If the real disk is full, it first gets back the files that programs have removed, as ext4
        commits its journal and tries again before it reports ENOSPC."""
        try:
            return self.handlers[op](inode, request)
        except OSError as error:
            # For an extended attribute the same error only says that the file has too many.
            if not _is_real_disk_full(error) or op == protocol.SETXATTR or not self.durability.names.hidden_bytes:
                raise
            self.durability.give_up(error)
        return self.handlers[op](inode, request)

    def space_of(self, path: bytes) -> Space:
        while path and path not in self.spaces:
            path = path.rpartition(b"/")[0]
        return self.spaces[path or b"."]

    def space_of_open(self, inode: Inode) -> Space:
        return self._space_of_open.get(inode) or self.space_of(inode.path)

    def _count(self, space: Space, inode: Inode) -> None:
        """Tells a volume how much a file or folder takes after a change."""
        if not space.is_counted or (inode.is_folder and _is_at(inode, space.path)):
            return
        try:
            found = inode.stat()
        except OSError:  # it has gone
            space.note(inode.ino, 0)
        else:
            space.note(inode.ino, found.st_blocks if found.st_nlink > len(inode.hidden) else 0)

    def drop(self, inode: Inode) -> None:
        """Loses the unsynced writes of an open file now."""
        self.durability.drop(inode)
        self.recorders.spoil("a fault has dropped pages")
        self._count(self._space_of_open[inode], inode)

    def changed_outside(self, found: os.stat_result, *, is_removed: bool) -> list[bytes]:
        """Notes that a fault has changed a file for good. Returns the notices that make the kernel look again."""
        if (inode := self.inodes.known(found.st_ino)) is None:
            return []
        self.durability.forget(inode)
        gone = [each for each in inode.links if is_removed and not each.holds(inode)]
        for entry in gone:
            inode.move(entry, None)
        return [protocol.forget_contents(inode.node), *(protocol.forget_name(e.folder.node, e.name) for e in gone)]

    # ── names ────────────────────────────────────────────────────────────────────────────────────────────────

    def _entry(self, inode: Inode, found: os.stat_result) -> bytes:
        return protocol.entry(self.inodes.hand_out(inode), found, len(inode.hidden))

    def _lookup(self, folder: Inode, request: memoryview) -> bytes:
        entry = Entry(folder, protocol.names(request)[0])
        found = os.lstat(entry.path)
        return self._entry(self.inodes.at(entry, found), found)

    def _renamed(self, change: NameChange, made: os.stat_result | None = None) -> None:
        self.recorders.named(change, made)
        space = self.space_of(change.target.folder.path)
        origin = self.space_of(change.source.folder.path) if change.source else space
        self.durability.renamed(change)
        if origin is not space:  # only a mount that shows both volumes allows that
            origin.forget()
            space.forget()
        if change.source and any(each.is_folder for each in change.inodes):
            space.note_moved_folder()
        for inode in {*change.inodes, *change.folders}:
            self._count(space, inode)

    def _made(self, entry: Entry) -> tuple[Inode, bytes]:
        found = os.lstat(entry.path)
        inode = self.inodes.new(entry, found)
        self._renamed(NameChange(entry, inode), found)
        return inode, self._entry(inode, found)

    def _symlink(self, folder: Inode, request: memoryview) -> bytes:
        name, text, *_ = protocol.names(request)
        os.symlink(text, (entry := Entry(folder, name)).path)
        return self._made(entry)[1]

    def _mknod(self, folder: Inode, request: memoryview) -> bytes:
        entry = Entry(folder, protocol.names(request, 16)[0])
        os.mknod(entry.path, *TWO_WORDS.unpack_from(request, BODY))
        return self._made(entry)[1]

    def _mkdir(self, folder: Inode, request: memoryview) -> bytes:
        entry = Entry(folder, protocol.names(request, 8)[0])
        self.space_of(entry.path).check(PAGE, "mkdir")
        os.mkdir(entry.path, stat.S_IMODE(WORD.unpack_from(request, BODY)[0]))
        return self._made(entry)[1]

    def _create(self, folder: Inode, request: memoryview) -> bytes:
        flags, mode = TWO_WORDS.unpack_from(request, BODY)
        entry = Entry(folder, protocol.names(request, 16)[0])
        os.mknod(entry.path, stat.S_IFREG | stat.S_IMODE(mode))
        inode, answer = self._made(entry)
        return answer + self._open(inode, flags)

    def _link(self, folder: Inode, request: memoryview) -> bytes:
        inode = self.inodes.by_node[NUMBER.unpack_from(request, BODY)[0]]
        entry = Entry(folder, protocol.names(request, 8)[0])
        os.link(inode.path, entry.path, follow_symlinks=False)
        self._renamed(NameChange(entry, inode))
        return self._entry(inode, inode.stat())

    @contextmanager
    def _displacing(self, entry: Entry) -> Iterator[Displaced | None]:
        """Keeps what has this name, unless the change fails."""
        found, journal, kept = entry.look(), self.durability.names, None
        if found is not None:
            kept = journal.keep(entry, self.inodes.at(entry, found), found, self.durability.next_step())
        try:
            yield kept
        except OSError:
            journal.release(kept)
            raise

    def _remove(self, folder: Inode, request: memoryview) -> bytes:
        entry = Entry(folder, protocol.names(request)[0])
        with self._displacing(entry) as kept:
            (os.rmdir if kept and kept.inode.is_folder else os.unlink)(entry.path)
        self._renamed(NameChange(entry, displaced=kept))
        return b""

    def renamed(self, folder: Inode, request: memoryview, skipped: int) -> tuple[Entry, Entry]:
        """Returns the old and the new name of a rename."""
        old, new, *_ = protocol.names(request, skipped)
        return Entry(folder, old), Entry(self.inodes.by_node[NUMBER.unpack_from(request, BODY)[0]], new)

    def _rename_with_flags(self, folder: Inode, request: memoryview) -> bytes:
        return self._rename(*self.renamed(folder, request, 16), WORD.unpack_from(request, BODY + 8)[0])

    def _rename(self, source: Entry, target: Entry, flags: int) -> bytes:
        if flags > EXCHANGE:
            raise OSError(errno.EINVAL, "no whiteouts")
        change = NameChange(target, self.inodes.at(source, os.lstat(source.path)), source)
        if flags == EXCHANGE:
            change.exchanged = self.inodes.at(target, os.lstat(target.path))
            rename(source.path, target.path, flags)
        else:
            with self._displacing(target) as change.displaced:
                rename(source.path, target.path, flags)
        self._renamed(change)
        return b""

    # ── data ─────────────────────────────────────────────────────────────────────────────────────────────────

    def _acquire(self, inode: Inode) -> bool:
        """Opens the real file, once for all handles. Returns whether it is as it was left."""
        is_unchanged = True
        if inode.fd < 0:
            is_unchanged = stamp_of(inode.stat()) == inode.stamp
            inode.fd = os.open(inode.path, os.O_NOFOLLOW | (os.O_DIRECTORY if inode.is_folder else os.O_RDWR))
            self._space_of_open[inode] = self.space_of(inode.path)
            if not is_unchanged:
                self.durability.forget(inode)
        inode.handles += 1
        return is_unchanged

    def _let_go(self, inode: Inode) -> None:
        inode.handles -= 1
        if not inode.handles:
            inode.stamp = stamp_of(os.fstat(inode.fd))
            os.close(inode.fd)
            inode.fd = -1
            self.mappable.discard(inode)
            del self._space_of_open[inode]

    def _open(self, inode: Inode, flags: int) -> bytes:
        is_cached = self._acquire(inode) and self.keeps_cache
        if flags & os.O_RDWR:
            self.mappable.add(inode)
        if flags & os.O_WRONLY and self._may_pass_cache:  # a second copy of each page would halve the rate
            return protocol.OPENED.pack(protocol.PAST_THE_CACHE, protocol.DIRECT_IO | protocol.KEEP_CACHE * is_cached)
        return protocol.OPENED.pack(0, protocol.KEEP_CACHE * is_cached)

    def _release(self, inode: Inode, request: memoryview) -> bytes:
        self._listings.pop(NUMBER.unpack_from(request, BODY)[0], None)
        self._let_go(inode)
        return b""

    def _read(self, inode: Inode, request: memoryview) -> bytes:
        _, offset, size = TRANSFER.unpack_from(request, BODY)
        return os.pread(inode.fd, size, offset)

    def _make_room(self, inode: Inode, offset: int, length: int) -> int:
        """Raises ENOSPC if the volume lacks the blocks for this range. Returns the file's size."""
        space = self._space_of_open[inode]
        if not (space.capacity or space.on_refusal):
            return os.lseek(inode.fd, 0, os.SEEK_END)
        found = os.fstat(inode.fd)
        size, allocated = found.st_size, 512 * found.st_blocks
        end = offset + length
        if not size:
            space.check(max(length, PAGE))
        elif allocated < size and offset < size and os.lseek(inode.fd, offset, os.SEEK_HOLE) < min(size, end):
            space.check(length)
        elif end > size:
            paid_for = size + -size % PAGE  # the rest of its last page is counted already
            space.check(max(0, min(length, end - paid_for)))
        return size

    def _write(self, inode: Inode, request: memoryview) -> bytes:
        _, offset, length = TRANSFER.unpack_from(request, BODY)
        size = self._make_room(inode, offset, length)
        self.durability.before_change(inode, offset, length, size)
        written = os.pwrite(inode.fd, request[protocol.WRITTEN :], offset)
        self.recorders.wrote(inode, offset, request[protocol.WRITTEN : protocol.WRITTEN + written], size)
        self._count(self._space_of_open[inode], inode)
        return TWO_WORDS.pack(written, 0)

    def _allocate(self, inode: Inode, request: memoryview) -> bytes:
        offset, length, mode = protocol.ALLOCATION.unpack_from(request, BODY)
        size = os.fstat(inode.fd).st_size if mode & _PUNCH_HOLE else self._make_room(inode, offset, length)
        zeroed = max(0, min(length, size - offset)) if mode & (_PUNCH_HOLE | _ZERO_RANGE) else 0
        self.durability.before_change(inode, offset, zeroed, size)
        try:
            fallocate(inode.fd, mode, offset, length)
            self.recorders.zeroed(inode, offset, zeroed, size)
        finally:  # one that fails may keep a part
            self.recorders.resized(inode, size, os.fstat(inode.fd).st_size)
            self._count(self._space_of_open[inode], inode)
        return b""

    def _seek(self, inode: Inode, request: memoryview) -> bytes:
        _, offset, whence = TRANSFER.unpack_from(request, BODY)
        return NUMBER.pack(os.lseek(inode.fd, offset, whence))

    def _sync(self, inode: Inode, request: memoryview) -> bytes:
        """Lets a file or folder count as durable. The caller syncs the real one, while other requests go on."""
        if len(request) == protocol.SYNCED:
            self.durability.sync(inode)
            self.recorders.synced(inode)
            return b""
        start, end = protocol.TWO_NUMBERS.unpack_from(request, protocol.SYNCED)
        self.durability.sync_range(inode, start, end)
        self.recorders.synced_range(inode, start, end)
        return bytes(request[protocol.SYNCED + protocol.TWO_NUMBERS.size :])

    def _set_attributes(self, inode: Inode, request: memoryview) -> bytes:
        valid, size, read, written, read_ns, written_ns, mode = protocol.SETTINGS.unpack_from(request, BODY)
        is_file = inode.kind == stat.S_IFREG
        if is_file:
            self._acquire(inode)
        try:
            found, place = inode.stat(), inode.fd if inode.fd >= 0 else inode.path
            if valid & protocol.SET_MODE and inode.kind != stat.S_IFLNK:
                os.chmod(place, stat.S_IMODE(mode))
                self.recorders.changed_mode(inode, mode)
            if valid & protocol.SET_SIZE:
                self._resize(inode, found.st_size, size)
            if valid & (protocol.SET_ATIME | protocol.SET_MTIME):
                now = time.time_ns()
                read = now if valid & protocol.ATIME_NOW else read * 10**9 + read_ns
                written = now if valid & protocol.MTIME_NOW else written * 10**9 + written_ns
                read = read if valid & protocol.SET_ATIME else found.st_atime_ns
                written = written if valid & protocol.SET_MTIME else inode.stat().st_mtime_ns
                os.utime(place, ns=(read, written), follow_symlinks=inode.fd >= 0)
            return protocol.attributes(inode.stat(), len(inode.hidden))
        finally:
            if is_file:
                self._let_go(inode)

    def _resize(self, inode: Inode, old: int, new: int) -> None:
        if new != old:
            self.durability.before_change(inode, min(old, new), max(0, old - new), old, shrinks=new < old)
        os.ftruncate(inode.fd, new)
        self.recorders.resized(inode, old, new)
        self._count(self._space_of_open[inode], inode)

    # ── folders, and the rest ────────────────────────────────────────────────────────────────────────────────

    def _open_folder(self, folder: Inode, request: memoryview) -> bytes:
        self._acquire(folder)
        return protocol.OPENED.pack(next(self._handles), 0)

    def _list(self, folder: Inode, request: memoryview) -> bytes:
        handle, offset, size = TRANSFER.unpack_from(request, BODY)
        if not offset or handle not in self._listings:
            above = folder.links[0].folder if folder.links else folder
            found: list[tuple[int, bytes, int]] = [(folder.ino, b".", stat.S_IFDIR), (above.ino, b"..", stat.S_IFDIR)]
            with os.scandir(folder.fd) as entries:
                found += [(each.inode(), os.fsencode(each.name), _kind(each)) for each in entries]
            self._listings[handle] = [
                protocol.directory_entry(ino, at, name, kind) for at, (ino, name, kind) in enumerate(found, 1)
            ]
        answer, listing = bytearray(), self._listings[handle]
        while offset < len(listing) and len(answer) + len(listing[offset]) <= size:
            answer += listing[offset]
            offset += 1
        return bytes(answer)

    def _usage(self, inode: Inode, request: memoryview) -> bytes:
        real = os.statvfs(".")
        return protocol.usage(*self.space_of_open(inode).usage(real, self.durability.names.hidden_bytes), real)

    def _get_xattr(self, inode: Inode, request: memoryview) -> bytes:
        value = os.getxattr(_place(inode), protocol.names(request, 8)[0], follow_symlinks=inode.fd >= 0)
        return _if_it_fits(value, request)

    def _list_xattrs(self, inode: Inode, request: memoryview) -> bytes:
        names = os.listxattr(_place(inode), follow_symlinks=inode.fd >= 0)
        return _if_it_fits(b"".join(os.fsencode(each) + b"\0" for each in names), request)

    def _set_xattr(self, inode: Inode, request: memoryview) -> bytes:
        name, _, value = bytes(request[BODY + 8 :]).partition(b"\0")
        flags = TWO_WORDS.unpack_from(request, BODY)[1]
        os.setxattr(_place(inode), name, value, flags, follow_symlinks=inode.fd >= 0)
        self.recorders.got_attribute(inode)
        self._count(self.space_of_open(inode), inode)
        return b""

    def _remove_xattr(self, inode: Inode, request: memoryview) -> bytes:
        os.removexattr(_place(inode), protocol.names(request)[0], follow_symlinks=inode.fd >= 0)
        self._count(self.space_of_open(inode), inode)
        return b""


def _is_real_disk_full(error: OSError) -> bool:
    return error.errno in (errno.ENOSPC, errno.EDQUOT) and not isinstance(error, VolumeFull)


def _is_at(inode: Inode, path: bytes) -> bool:
    try:
        return inode.path == path
    except OSError:  # it was removed
        return False


def _place(inode: Inode) -> int | bytes:
    return inode.fd if inode.fd >= 0 else inode.path


def _kind(entry: os.DirEntry[str]) -> int:
    if entry.is_symlink():
        return stat.S_IFLNK
    return stat.S_IFDIR if entry.is_dir() else stat.S_IFREG if entry.is_file() else 0


def _if_it_fits(value: bytes, request: memoryview) -> bytes:
    """A request without room asks for the size."""
    if not (room := WORD.unpack_from(request, BODY)[0]):
        return TWO_WORDS.pack(len(value), 0)
    if len(value) > room:
        raise OSError(errno.ERANGE, "it is longer")
    return value
