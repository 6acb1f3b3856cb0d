"""Lists the files that a state has, each with what the cut has left of it."""

from collections.abc import Hashable, Iterator
from typing import NamedTuple

from capstan.crash_states.disk import Disk, File
from capstan.crash_states.state import Remains, State, remains_of, tree_of


class Entry(NamedTuple):
    """A file of a state. If it has several names, `first` is the path of another one."""

    file: File
    remains: Remains
    first: bytes = b""

    @property
    def identity(self) -> Hashable:
        """Returns what is equal only for equal contents, within one record."""
        parts = tuple((each.number, each.start, each.end) for each in self.remains.arrived)
        return self.file.number, self.file.mode, self.file.version, parts, self.remains.size


def entries_of(disk: Disk, state: State, top: bytes = b"") -> Iterator[tuple[bytes, Entry]]:
    """Yields the paths of a state below `top`, each folder before its contents."""
    tree, first = tree_of(disk, state), dict[int, bytes]()
    waiting = [(b"%s/%s" % (top, name.encode()), volume.top) for name, volume in disk.volumes.items()]
    while waiting:
        path, number = waiting.pop()
        file = disk.files[number]
        remains = remains_of(file, state) if file.changes else Remains((), file.size)
        yield path, Entry(file, remains, first.get(number, b""))
        if first.setdefault(number, path) == path and number in tree:
            waiting += [(b"%s/%s" % (path, name), inner) for name, inner in sorted(tree[number].items())]
