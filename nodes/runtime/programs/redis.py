"""The program of the images redis and valkey: RESP2 on port 6379 of the pod, for strings and counters with expiry.

The methods `_do_NAME` of `Space` are its commands, besides AUTH, MULTI, EXEC, DISCARD, SAVE and QUIT. Any other gets an
error that points to the real image. `redis_options.py` has the options, and `redis_file.py` the persistence.
"""

import asyncio
import functools
import hmac
import inspect
import os
import re
import shlex
import signal
import time
from collections.abc import Callable, Iterable
from contextlib import suppress

from nodes.network.ports import local_port
from nodes.runtime.programs.listen_address import listen_ip, pod_ip
from nodes.runtime.programs.look_alike import lacks, reports_errors
from nodes.runtime.programs.redis_file import Entry, KeyFile
from nodes.runtime.programs.redis_options import Options, parse_options

Value = bytes | int | None | list["Value"]
MAX_BULK = 16 * 1024 * 1024
_INTEGER = re.compile(rb"0|-?[1-9][0-9]{0,18}")
_MILLIS = {b"EX": 1000, b"PX": 1}
_GLOB_PART = re.compile(rb"\\(.)|\[(\^?)((?:\\.|[^\]])*)\]?|(\*+|.)", re.DOTALL)


class CommandError(Exception):
    """An error reply, with this text."""


def _unsupported(what: str) -> CommandError:
    return CommandError(f"ERR {lacks('redis', what)}")


def _wrong_count(name: str) -> CommandError:
    return CommandError(f"ERR wrong number of arguments for '{name}' command")


def _integer(text: bytes) -> int:
    if not _INTEGER.fullmatch(text) or not -(2**63) <= int(text) < 2**63:
        raise CommandError("ERR value is not an integer or out of range")
    return int(text)


def _lifetime(text: bytes, unit: bytes, command: str) -> float:
    """Returns the seconds for a number after EX or PX."""
    millis = _integer(text) * _MILLIS[unit]
    if not 0 < millis < 2**62:
        raise CommandError(f"ERR invalid expire time in '{command}' command")
    return millis / 1000


def _glob(pattern: bytes) -> re.Pattern[bytes]:
    """Compiles a pattern of KEYS. Redis's patterns differ from fnmatch's: they have [^a] and backslashes."""

    def translate(part: re.Match[bytes]) -> bytes:
        if part[3] is None:
            return {b"*": b".*", b"?": b"."}.get((part[4] or b"")[:1]) or re.escape(part[1] or part[4])
        ranges = re.findall(rb"\\(.)|(.)(?:-(.))?", part[3], re.DOTALL)
        bounds = (sorted((quoted or low, quoted or high or low)) for quoted, low, high in ranges)
        members = b"".join(b"%s-%s" % (re.escape(low), re.escape(high)) for low, high in bounds)
        return b"[%s%s]" % (part[2], members) if members else b"." if part[2] else b"(?!)"

    return re.compile(_GLOB_PART.sub(translate, pattern), re.DOTALL)


@functools.cache
def _argument_counts(name: str) -> range:
    """Returns how many arguments the command takes, by the signature of its method."""
    parameters = list(inspect.signature(getattr(Space, f"_do_{name}")).parameters.values())[1:]
    needed = sum(each.default is each.empty and each.kind is not each.VAR_POSITIONAL for each in parameters)
    return range(needed, 2**31 if any(each.kind is each.VAR_POSITIONAL for each in parameters) else len(parameters) + 1)


class Space:
    """Keys and values. `now` returns the time in seconds."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._values: dict[bytes, bytes] = {}
        self._expires: dict[bytes, float] = {}
        self._changed: set[bytes] = set()

    def run(self, words: list[bytes]) -> Value | str:
        """The reply to one command; a str is a status line. CommandError if it fails."""
        answer: Value | str = self.method(words)(*words[1:])
        return answer

    def method(self, words: list[bytes]) -> Callable[..., Value | str]:
        """Returns the method of a command. Raises CommandError for an unknown command or a wrong number of arguments,
        which also fail a MULTI."""
        name = words[0].lower().decode(errors="replace")
        method: Callable[..., Value | str] | None = getattr(self, f"_do_{name}", None)
        if method is None:
            raise CommandError(f"ERR unknown command {name[:128].upper()!r}: {lacks('redis', 'it')}")
        if len(words) - 1 not in _argument_counts(name):
            raise _wrong_count(name)
        return method

    def entries(self, keys: Iterable[bytes]) -> list[Entry]:
        return [(key, self._values.get(key), self._expires.get(key)) for key in keys]

    def take_changes(self) -> list[Entry]:
        keys, self._changed = self._changed, set()
        return self.entries(keys)

    def keys(self) -> list[bytes]:
        return [key for key in list(self._values) if self._get(key) is not None]

    def _get(self, key: bytes) -> bytes | None:
        if self._expires.get(key, float("inf")) <= self._now():
            self.put(key, None)
        return self._values.get(key)

    def put(self, key: bytes, value: bytes | None, expires: float | None = None) -> None:
        """Sets a key, or deletes it if the value is None."""
        self._changed.add(key)
        self._expires.pop(key, None)
        if value is None:
            self._values.pop(key, None)
            return
        self._values[key] = value
        if expires is not None:
            self._expires[key] = expires

    def _do_echo(self, text: bytes) -> Value:
        return text

    def _do_ping(self, text: bytes | None = None) -> Value | str:
        return "PONG" if text is None else text

    def _do_get(self, key: bytes) -> Value:
        return self._get(key)

    def _do_set(self, key: bytes, value: bytes, *options: bytes) -> Value | str:
        given: dict[bytes, bytes] = {}
        words = iter(options)
        for word in map(bytes.upper, words):
            if word in (b"EXAT", b"PXAT"):
                raise _unsupported(f"SET with {word.decode()}")
            argument = next(words, None) if word in _MILLIS else b""
            if argument is None or word not in (*_MILLIS, b"NX", b"XX", b"GET", b"KEEPTTL"):
                raise CommandError("ERR syntax error")
            given[word] = argument
        if given.keys() >= {b"NX", b"XX"} or len(given.keys() & {*_MILLIS, b"KEEPTTL"}) > 1:
            raise CommandError("ERR syntax error")
        before = self._get(key)
        expires = self._expires.get(key) if b"KEEPTTL" in given else None
        for unit in given.keys() & _MILLIS:
            expires = self._now() + _lifetime(given[unit], unit, "set")
        refused = (b"NX" if before is not None else b"XX") in given
        if not refused:
            self.put(key, value, expires)
        if b"GET" in given:
            return before
        return None if refused else "OK"

    def _do_setex(self, key: bytes, seconds: bytes, value: bytes) -> str:
        self.put(key, value, self._now() + _lifetime(seconds, b"EX", "setex"))
        return "OK"

    def _do_psetex(self, key: bytes, millis: bytes, value: bytes) -> str:
        self.put(key, value, self._now() + _lifetime(millis, b"PX", "psetex"))
        return "OK"

    def _do_setnx(self, key: bytes, value: bytes) -> Value:
        return int(self._do_set(key, value, b"NX") is not None)

    def _do_getset(self, key: bytes, value: bytes) -> Value | str:
        return self._do_set(key, value, b"GET")

    def _do_getdel(self, key: bytes) -> Value:
        if (value := self._get(key)) is not None:
            self.put(key, None)
        return value

    def _do_mset(self, key: bytes, value: bytes, *more: bytes) -> str:
        if len(more) % 2:
            raise _wrong_count("mset")
        for pair in ((key, value), *zip(more[::2], more[1::2], strict=True)):
            self.put(*pair)
        return "OK"

    def _do_mget(self, key: bytes, *more: bytes) -> Value:
        return [self._get(each) for each in (key, *more)]

    def _do_append(self, key: bytes, tail: bytes) -> Value:
        value = (self._get(key) or b"") + tail
        self.put(key, value, self._expires.get(key))
        return len(value)

    def _do_strlen(self, key: bytes) -> Value:
        return len(self._get(key) or b"")

    def _do_type(self, key: bytes) -> str:
        return "none" if self._get(key) is None else "string"

    def _do_del(self, key: bytes, *more: bytes) -> Value:
        return sum(self._do_getdel(each) is not None for each in (key, *more))

    def _do_exists(self, key: bytes, *more: bytes) -> Value:
        return sum(self._get(each) is not None for each in (key, *more))

    def _do_incrby(self, key: bytes, by: bytes) -> Value:
        return self._add(key, _integer(by))

    def _add(self, key: bytes, by: int) -> int:
        before = self._get(key)
        value = by + (0 if before is None else _integer(before))
        if not -(2**63) <= value < 2**63:
            raise CommandError("ERR increment or decrement would overflow")
        self.put(key, b"%d" % value, self._expires.get(key))
        return value

    def _do_incr(self, key: bytes) -> Value:
        return self._do_incrby(key, b"1")

    def _do_decr(self, key: bytes) -> Value:
        return self._do_incrby(key, b"-1")

    def _do_decrby(self, key: bytes, by: bytes) -> Value:
        return self._add(key, -_integer(by))

    def _do_expire(self, key: bytes, seconds: bytes, *options: bytes) -> Value:
        return self._expire(key, _integer(seconds) * 1000, options, "expire")

    def _do_pexpire(self, key: bytes, millis: bytes, *options: bytes) -> Value:
        return self._expire(key, _integer(millis), options, "pexpire")

    def _expire(self, key: bytes, millis: int, options: tuple[bytes, ...], command: str) -> int:
        if options:
            raise _unsupported(f"options of {command.upper()}")
        if abs(millis) >= 2**62:
            raise CommandError(f"ERR invalid expire time in '{command}' command")
        if (value := self._get(key)) is not None:
            self.put(key, value, self._now() + millis / 1000)
        return int(value is not None)

    def _do_persist(self, key: bytes) -> Value:
        value = self._get(key)
        if key not in self._expires:
            return 0
        self.put(key, value)
        return 1

    def _do_pttl(self, key: bytes) -> Value:
        if self._get(key) is None:
            return -2
        at = self._expires.get(key)
        return -1 if at is None else max(round((at - self._now()) * 1000), 0)

    def _do_ttl(self, key: bytes) -> Value:
        left = self._do_pttl(key)
        return left if not isinstance(left, int) or left < 0 else (left + 500) // 1000

    def _do_keys(self, pattern: bytes) -> Value:
        return [*filter(_glob(pattern).fullmatch, sorted(self.keys()))]

    def _do_dbsize(self) -> Value:
        return len(self.keys())

    def _do_flushall(self, *mode: bytes) -> str:
        if b" ".join(mode).upper() not in (b"", b"SYNC", b"ASYNC"):
            raise CommandError("ERR syntax error")
        for key in list(self._values):
            self.put(key, None)
        return "OK"

    _do_flushdb = _do_flushall

    def _do_select(self, number: bytes) -> str:
        if _integer(number) != 0:
            raise _unsupported("databases other than 0")
        return "OK"

    def _do_info(self, section: bytes = b"default") -> Value:
        keys = len(self.keys())
        sections = {
            "server": "redis_version:7.0.0-capstan\r\n",
            "persistence": "loading:0\r\n",
            "replication": "role:master\r\nconnected_slaves:0\r\n",
            "keyspace": f"db0:keys={keys},expires={len(self._expires)}\r\n" if keys else "",
        }
        name = section.lower().decode(errors="replace")
        if name not in (*sections, "default", "all", "everything"):
            raise _unsupported(f"the section {name[:128]!r} of INFO")
        shown = [name] if name in sections else sections
        return "\r\n".join(f"# {each.capitalize()}\r\n{sections[each]}" for each in shown).encode()


class _Connection:
    """What the server knows of one client: whether it has authenticated, and its open transaction."""

    def __init__(self, space: Space, password: bytes = b"", file: KeyFile | None = None) -> None:
        self._space = space
        self._password = password
        self._file = file
        self._admitted = not password
        self._queued: list[list[bytes]] | None = None
        self._doomed = False

    def reply(self, words: list[bytes]) -> bytes:
        try:
            answer = self._run(words[0].lower(), words)
        except CommandError as error:
            self._doomed = self._queued is not None
            return _encode_error(error)
        changes = self._space.take_changes()
        if self._file is not None:
            try:
                self._file.changed(changes)
            except OSError as error:  # the change is in memory, and no client may see what a restart would undo
                print(f"error: cannot write to the append-only file: {error}", flush=True)
                os._exit(1)
        return answer

    def _run(self, name: bytes, words: list[bytes]) -> bytes:
        if name == b"quit":
            return encode("OK")
        if name == b"auth" and self._queued is None:
            return encode(self._authenticate(words[1:]))
        if name in (b"multi", b"exec", b"discard", b"save") and len(words) > 1:
            raise _wrong_count(name.decode())
        if not self._admitted:
            raise CommandError("NOAUTH Authentication required.")
        if name == b"multi":
            if self._queued is not None:  # an error that does not fail the transaction
                return _encode_error(CommandError("ERR MULTI calls can not be nested"))
            self._queued, self._doomed = [], False
            return encode("OK")
        if name in (b"exec", b"discard"):
            return self._end_transaction(name.decode().upper())
        if self._queued is not None:
            self._space.method(words)
            self._queued.append(words)
            return encode("QUEUED")
        if name == b"save" and self._file is not None:
            if failure := _save(self._space, self._file):
                raise CommandError(f"ERR {failure}")
            return encode("OK")
        return encode(self._space.run(words))

    def _authenticate(self, words: list[bytes]) -> str:
        if len(words) not in (1, 2):
            raise _wrong_count("auth")
        if len(words) == 1 and not self._password:
            raise CommandError("ERR AUTH <password> called without any password configured for the default user")
        right = not self._password or hmac.compare_digest(words[-1], self._password)
        if not right or words[:-1] not in ([], [b"default"]):
            raise CommandError("WRONGPASS invalid username-password pair or user is disabled.")
        self._admitted = True
        return "OK"

    def _end_transaction(self, name: str) -> bytes:
        queued, self._queued = self._queued, None
        if queued is None:
            raise CommandError(f"ERR {name} without MULTI")
        if name == "DISCARD":
            return encode("OK")
        if self._doomed:
            raise CommandError("EXECABORT Transaction discarded because of previous errors.")
        replies = [b"*%d\r\n" % len(queued)]
        for words in queued:
            try:
                replies.append(encode(self._space.run(words)))
            except CommandError as error:  # Redis does not roll back
                replies.append(_encode_error(error))
        return b"".join(replies)


def _encode_error(error: CommandError) -> bytes:
    return f"-{error}\r\n".encode()


def encode(answer: Value | str) -> bytes:
    """RESP2."""
    if isinstance(answer, str):
        return f"+{answer}\r\n".encode()
    if answer is None:
        return b"$-1\r\n"
    if isinstance(answer, int):
        return b":%d\r\n" % answer
    if isinstance(answer, bytes):
        return b"$%d\r\n%s\r\n" % (len(answer), answer)
    return b"*%d\r\n" % len(answer) + b"".join(encode(item) for item in answer)


async def read_command(reader: asyncio.StreamReader) -> list[bytes]:
    """One command, as an array of bulk strings or as a plain line; [] for an empty line. ValueError for bad RESP."""
    line = (await reader.readuntil(b"\n")).strip()
    if not line.startswith(b"*"):
        return _inline_words(line)
    words = []
    for _ in range(min(int(line[1:]), 1 << 20)):
        head = (await reader.readuntil(b"\r\n")).strip()
        size = int(head[1:])
        if head[:1] != b"$" or not 0 <= size <= MAX_BULK:
            raise ValueError("expected a bulk string")
        words.append((await reader.readexactly(size + 2))[:-2])
    return words


def _inline_words(line: bytes) -> list[bytes]:
    if b'"' not in line and b"'" not in line:
        return line.split()
    if b"\\" in line:
        raise ValueError(lacks("redis", "backslashes in a quoted inline command"))
    return [word.encode("latin-1") for word in shlex.split(line.decode("latin-1"))]


async def serve(space: Space, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answers one client, without a password and without a file."""
    await _converse(_Connection(space), reader, writer)


async def _converse(connection: _Connection, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while True:
            try:
                words = await read_command(reader)
            except ValueError as error:
                writer.write(f"-ERR Protocol error: {error}\r\n".encode())
                return
            if not words:
                continue
            writer.write(connection.reply(words))
            await writer.drain()
            if words[0].upper() == b"QUIT":
                return
    except asyncio.IncompleteReadError, asyncio.LimitOverrunError, ConnectionError, asyncio.CancelledError:
        return
    finally:
        writer.close()


def _save(space: Space, file: KeyFile) -> str:
    """Writes a snapshot. Returns "", or the failure, which is in the log too."""
    try:
        file.save(space.entries(space.keys()))
    except OSError as error:
        print(failure := f"cannot save the keys: {error}", flush=True)
        return failure
    return ""


async def _run(options: Options) -> int:
    space, file, stop = Space(time.time), KeyFile(options), asyncio.Event()
    for entry in file.read():
        space.put(*entry)
    space.take_changes()
    if options.append_only and _save(space, file):  # begins the log, and drops a torn end
        return 1
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    port = local_port(options.port)
    server = await asyncio.start_server(
        lambda *streams: _converse(_Connection(space, options.password, file), *streams),
        listen_ip(),
        port,
        limit=1 << 20,
    )
    print(f"redis (capstan's own) ready to accept connections on {pod_ip()}:{port}", flush=True)
    while not stop.is_set():
        with suppress(TimeoutError):
            async with asyncio.timeout(1.0):
                await stop.wait()
        file.sync()
        if file.snapshot_is_due():
            _save(space, file)
    server.close()
    for client in asyncio.all_tasks() - {asyncio.current_task()}:  # no write is acknowledged after the last snapshot
        client.cancel()
    if file.has_unsaved_changes() and _save(space, file):
        return 1
    print("redis is now ready to exit, bye bye...", flush=True)
    return 0


@reports_errors
def main(argv: list[str]) -> int:
    """Serve until SIGTERM. `--port N` or CAPSTAN_LISTEN_PORT: another port than 6379."""
    return asyncio.run(_run(parse_options(argv[1:])))
