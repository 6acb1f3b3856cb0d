"""Records of volumes that a test writes by hand."""

import stat

import msgpack

from capstan.crash_states.disk import Disk
from cluster.proc.volumes.record import BEGIN, CALLS, DATA, Call, Record

TOP = 1


class Script:
    """Writes a record by hand. All before `begin` is durable, and files are known by their names."""

    def __init__(self, folder):
        self.folder, self.calls, self.data = folder, [Call(0.0, "volume", "data", "/data", TOP, mode=0o40755)], b""
        self.numbers, self.sizes, self.time = {"": TOP}, {}, 0.0

    def begin(self):
        self.time = 1.0
        return self

    def _add(self, kind, name, **fields):
        self.time += bool(self.time)
        self.calls.append(Call(self.time, kind, "data", name, self.numbers.get(name, 0), **fields))
        return self

    def _name(self, path, number):
        folder, _, name = path.rpartition("/")
        return self.numbers[folder], name.encode(), number

    def create(self, name, kind=stat.S_IFREG, text=b""):
        number = self.numbers[name] = len(self.calls) + 1
        self.sizes[number] = 0
        return self._add("create", name, mode=kind | 0o700, names=(self._name(name, number),), text=text)

    def rename(self, old, new):
        number = self.numbers[new] = self.numbers.pop(old)
        return self._add("rename", new, names=(self._name(new, number), self._name(old, 0)), text=old.encode())

    def write(self, name, offset, data):
        size = self.sizes[self.numbers[name]]
        self.sizes[self.numbers[name]] = max(size, offset + len(data))
        position, self.data = len(self.data), self.data + data
        return self._add("write", name, offset=offset, length=len(data), size=size, position=position)

    def resize(self, name, size):
        old, self.sizes[self.numbers[name]] = self.sizes[self.numbers[name]], size
        return self._add("resize", name, offset=size, size=old)

    def sync(self, name, start=None, end=None):
        return (
            self._add("sync", name) if end is None else self._add("sync range", name, offset=start, length=end - start)
        )

    def record(self):
        (self.folder / "record/0").mkdir(parents=True)
        rows = [*self.calls, Call(self.time + 1, "end")]
        (self.folder / "record/0" / CALLS).write_bytes(b"".join(msgpack.packb(tuple(row)) for row in rows))
        (self.folder / "record/0" / BEGIN).write_text("1.0")
        (self.folder / "record/0" / DATA).write_bytes(self.data)
        return Record(self.folder / "record")

    def disk(self, point=10**6):
        disk = Disk(self.record(), self.folder / "durable")
        disk.advance(point)
        return disk
