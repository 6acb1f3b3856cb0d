"""Fourteen stores of a set, each with one bug that only a power cut shows, and with `mended` its twin.

`small_stores.py NAME [mended]` answers the requests of a client on its standard input. With PORT in its environment
it answers them on that port, and with HOST it is the client that passes them on. It needs only the standard library.
"""

import json
import os
import socket
import sys
import zlib

DATA = os.environ.get("DATA", "/data")
MENDED = "mended" in sys.argv
PAGE = 4096


def opened(name, flags=0):
    """Opens a file, and makes its name durable if it is new."""
    is_new = not os.path.exists(f"{DATA}/{name}")
    fd = os.open(f"{DATA}/{name}", os.O_RDWR | os.O_CREAT | flags)
    if is_new:
        sync_folder()
    return fd


def sync_folder():
    fd = os.open(DATA, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def contents(name):
    try:
        with open(f"{DATA}/{name}", "rb") as file:
            return file.read()
    except FileNotFoundError:
        return b""


def framed(value, size=1500):
    """Returns a line with a checksum, and padding that differs from value to value."""
    text = json.dumps(value).encode()
    body = text + b"|" + (b"%x" % zlib.crc32(text) * size)[: max(0, size - len(text))]
    return b"%08x%s\n" % (zlib.crc32(body), body)


def unframed(data):
    """Returns the values of the whole lines at the start, and the bytes that these take."""
    values, length = [], 0
    for line in data.split(b"\n")[:-1]:
        if b"%08x" % zlib.crc32(line[8:]) != line[:8]:
            break
        values.append(json.loads(line[8:].partition(b"|")[0]))
        length += len(line) + 1
    return values, length


def write_file(name, data, *, sync=True):
    with open(f"{DATA}/{name}", "wb") as file:
        file.write(data)
        file.flush()
        if sync:
            os.fsync(file.fileno())


def replace(name, data, *, sync_name=True):
    write_file("new", data)
    os.rename(f"{DATA}/new", f"{DATA}/{name}")
    if sync_name:
        sync_folder()


class Log:
    """A right log, from which most others differ in one step."""

    def __init__(self):
        self.fd = opened("log", os.O_APPEND)
        self.items, length = unframed(contents("log"))
        if length < os.fstat(self.fd).st_size:
            self.drop_tail(length)

    def drop_tail(self, length):
        os.ftruncate(self.fd, length)
        os.fsync(self.fd)

    def add(self, item):
        os.write(self.fd, framed(item))
        os.fsync(self.fd)


class NoSync(Log):
    """Durability: it never syncs."""

    def add(self, item):
        os.write(self.fd, framed(item))
        if MENDED:
            os.fsync(self.fd)


class LateSync(Log):
    """Durability: each write is synced only when the next one comes."""

    def add(self, item):
        os.fsync(self.fd)
        os.write(self.fd, framed(item))
        if MENDED:
            os.fsync(self.fd)


class HeaderFirst:
    """Order: one sync covers a record and the header that counts it, and the header may arrive first."""

    def __init__(self):
        self.fd, data = opened("db"), contents("db")
        self.end = int(data[:16].strip(b"\0") or PAGE)
        self.items, length = unframed(data[PAGE : self.end])
        if PAGE + length != self.end:
            sys.exit("error: the header counts a record that is not there")

    def add(self, item):
        self.end += os.pwrite(self.fd, framed(item), self.end)
        if MENDED:
            os.fdatasync(self.fd)
        self.commit(b"%016d" % self.end)

    def commit(self, header):
        os.pwrite(self.fd, header, 0)
        os.fdatasync(self.fd)


class RangeSync(HeaderFirst):
    """Durability: O_DSYNC on the header is taken to cover the record too."""

    def commit(self, header):
        fd = opened("db", os.O_DSYNC)
        os.pwrite(fd, header, 0)
        os.close(fd)


class CommitMark(Log):
    """Order: it trusts a record whose last byte is there, although its middle may be missing."""

    def drop_tail(self, length):
        tail = contents("log")[length:]
        if not MENDED and tail.endswith(b"\n"):
            sys.exit("error: a committed record is corrupt")
        super().drop_tail(length)

    def add(self, item):
        os.write(self.fd, framed(item, 3 * PAGE))
        os.fsync(self.fd)


class Checkpoint(Log):
    """Order: it empties its log before the copy of it is durable."""

    def __init__(self):
        super().__init__()
        self.table = opened("table", os.O_APPEND)
        saved, length = unframed(contents("table"))
        os.ftruncate(self.table, length)
        self.items = [*saved, *(each for each in self.items if each not in saved)]

    def add(self, item):
        super().add(item)
        if len(self.items) % 4 == 3:
            os.write(self.table, contents("log"))
            if MENDED:
                os.fsync(self.table)
            os.ftruncate(self.fd, 0)
            os.fsync(self.fd)
            os.fsync(self.table)


class InPlace:
    """Atomicity: it overwrites a block of several pages that has one checksum. The twin has two such blocks."""

    SIZE = 8 * PAGE

    def __init__(self):
        self.fd, data = opened("db"), contents("db")
        blocks = [unframed(data[at : at + self.SIZE])[0][:1] for at in (0, self.SIZE)]
        if data and not any(blocks):
            sys.exit("error: the checksum of the block is wrong")
        self.items = max((each[0] for each in blocks if each), key=len, default=[])

    def add(self, item):
        offset = self.SIZE * (len(self.items) % 2) if MENDED else 0
        os.pwrite(self.fd, framed([*self.items, item], self.SIZE - 10), offset)
        os.fsync(self.fd)


class Snapshot:
    def __init__(self):
        self.items = next(iter(unframed(contents("db"))[0]), [])

    def add(self, item):
        self.save(framed([*self.items, item]))


class Truncates(Snapshot):
    """Atomicity: it empties its file before it writes the new contents."""

    def save(self, data):
        replace("db", data) if MENDED else write_file("db", data)


class TwoRenames(Snapshot):
    """Atomicity: it moves the old file aside before the new one takes its name."""

    def save(self, data):
        if os.path.exists(f"{DATA}/db") and not MENDED:
            os.rename(f"{DATA}/db", f"{DATA}/old")
        replace("db", data)


class NoFolderSync(Snapshot):
    """Names: it does not sync the folder after a rename."""

    def save(self, data):
        replace("db", data, sync_name=MENDED)


class Segments:
    """Names: each item gets a synced file whose name is not synced, which ext4 forgives."""

    def __init__(self):
        self.items = [item for name in os.listdir(DATA) for item in unframed(contents(name))[0]]

    def add(self, item):
        write_file(f"segment-{item[1]}", framed(item))
        if MENDED:
            sync_folder()


class Rewrites(Log):
    """Recovery: it drops a torn record by writing all others anew, in place."""

    def drop_tail(self, length):
        if MENDED:
            super().drop_tail(length)
        else:
            write_file("log", contents("log")[:length])


class Leftover(Snapshot):
    """Going on: it refuses to write while the temporary file of an earlier write is there."""

    def save(self, data):
        if os.path.exists(f"{DATA}/new") and not MENDED:
            sys.exit("error: another write is under way")
        replace("db", data)


class KeepsTail(Log):
    """Going on: it appends behind a torn record, where no later start reads."""

    def drop_tail(self, length):
        if MENDED:
            super().drop_tail(length)


STORES = {
    "no-sync": NoSync,
    "late-sync": LateSync,
    "range-sync": RangeSync,
    "header-first": HeaderFirst,
    "commit-mark": CommitMark,
    "checkpoint": Checkpoint,
    "in-place": InPlace,
    "truncates": Truncates,
    "two-renames": TwoRenames,
    "no-folder-sync": NoFolderSync,
    "segments": Segments,
    "rewrites": Rewrites,
    "leftover": Leftover,
    "keeps-tail": KeepsTail,
}


def answer(store, line):
    request = json.loads(line)
    value = None
    if request["f"] == "add":
        store.add([request["key"], request["value"]])
        store.items.append([request["key"], request["value"]])
    elif request["f"] == "read":
        value = [element for key, element in store.items if key == request["key"]]
    return json.dumps({"id": request["id"], "type": "ok", "value": value})


def serve(store, port):
    with socket.create_server(("", port)) as listener:
        while True:
            with listener.accept()[0] as connection, connection.makefile() as lines:
                if line := lines.readline():
                    connection.sendall(answer(store, line).encode() + b"\n")


def pass_on(host, line):
    is_sent = False
    try:
        with socket.create_connection((host, 7000)) as server, server.makefile() as lines:
            is_sent = True
            server.sendall(line.encode())
            return json.dumps(json.loads(lines.readline()))
    except (OSError, ValueError) as error:
        return json.dumps({"id": json.loads(line)["id"], "type": "unknown" if is_sent else "fail", "error": str(error)})


def main():
    store = None if "HOST" in os.environ else STORES[sys.argv[1]]()
    if "PORT" in os.environ:
        serve(store, int(os.environ["PORT"]))
    for line in sys.stdin:
        print(answer(store, line) if store else pass_on(os.environ["HOST"], line), flush=True)


if __name__ == "__main__":
    main()
