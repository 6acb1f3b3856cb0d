"""The program of the images mysql and mariadb: the text protocol with mysql_native_password, on port 3306.

It reads MYSQL_ROOT_PASSWORD (without one root has none), MYSQL_USER, MYSQL_PASSWORD and MYSQL_DATABASE, also with
MARIADB_ for MYSQL_.
"""

from __future__ import annotations

import hmac
import os
import re
import secrets
import sqlite3
import struct
from contextlib import closing
from hashlib import sha1
from socketserver import StreamRequestHandler

from nodes.runtime.programs.serving import serve
from nodes.runtime.programs.sql import Databases, Result, SqlSession, first_word, read_exactly

VERSION = "8.0.0-capstan"
PLUGIN = b"mysql_native_password\0"
LONG_PASSWORD, WITH_DB, PROTOCOL_41, TRANSACTIONS, SECURE, PLUGIN_AUTH = 0x1, 0x8, 0x200, 0x2000, 0x8000, 0x80000
CAPABILITIES = LONG_PASSWORD | WITH_DB | PROTOCOL_41 | TRANSACTIONS | SECURE | PLUGIN_AUTH
IN_TRANSACTION, AUTOCOMMIT, NO_BACKSLASH_ESCAPES = 0x1, 0x2, 0x200
QUIT, INIT_DB, QUERY, PING = b"\x01", b"\x02", b"\x03", b"\x0e"
UTF8, BINARY = 45, 63
LONGEST_PACKET = 0xFFFFFF
TYPES: dict[type, int] = {int: 8, float: 5, bytes: 252, str: 253}
_VARIABLE = re.compile(r"('[^']*')|@@(hostname|version)(?:_comment)?\b")


class Handler(StreamRequestHandler):
    disable_nagle_algorithm = True
    databases: Databases
    _sequence = 0
    _autocommit = True

    def handle(self) -> None:
        database = self._authenticate()
        if database is None:
            return
        try:
            self._session = SqlSession(self.databases, database or "mysql", VERSION)
        except sqlite3.Error:
            self._error(1049, "42000", f"Unknown database '{database}'")
            return
        with closing(self._session):
            self._answer(Result())
            while (packet := self._receive())[:1] != QUIT:
                try:
                    self._answer(self._run(packet[:1], packet[1:].decode(errors="replace")))
                except sqlite3.IntegrityError as error:
                    self._error(1062, "23000", str(error))
                except sqlite3.Error as error:
                    self._error(1064, "42000", str(error))

    def _authenticate(self) -> str | None:
        """The database that the client names; None if it is refused."""
        salt = secrets.token_urlsafe(15).encode()
        low, high = CAPABILITIES & 0xFFFF, CAPABILITIES >> 16
        fields = struct.pack("<xI8sxHBHHB10x12sx", 1, salt[:8], low, UTF8, AUTOCOMMIT, high, 21, salt[8:])
        self._send(b"\x0a" + VERSION.encode() + fields + PLUGIN)
        packet = self._receive()
        name, _, rest = packet[32:].partition(b"\0")
        if not rest:
            return None
        user, proof, rest = name.decode(errors="replace"), rest[1 : 1 + rest[0]], rest[1 + rest[0] :]
        database, _, rest = rest.partition(b"\0") if packet[0] & WITH_DB else (b"", b"", rest)
        if rest and not rest.startswith(PLUGIN):
            self._send(b"\xfe" + PLUGIN + salt + b"\0")
            proof = self._receive()
        passwords = {_setting("USER") or "root": _setting("PASSWORD")} | {"root": _setting("ROOT_PASSWORD")}
        if user in passwords and hmac.compare_digest(proof, _scramble(passwords[user], salt)):
            return database.decode(errors="replace")
        self._error(1045, "28000", f"Access denied for user '{user}'@'{self.client_address[0]}'")
        return None

    def _run(self, command: bytes, text: str) -> Result:
        if command == QUERY:
            return self._query(text.strip().removesuffix(";").strip())
        if command == INIT_DB:
            self._session.use(text)
        elif command != PING:
            raise sqlite3.NotSupportedError("only queries as text are supported, no prepared statements")
        return Result()

    def _query(self, text: str) -> Result:
        word, plain = first_word(text), "".join(text.lower().split())
        if word == "USE":
            return self._run(INIT_DB, text[3:].strip("` "))
        if plain == "showdatabases":
            return Result(("Database",), tuple((name,) for name in self.databases.names()))
        if plain == "showtables":
            text = "SELECT name AS Tables FROM sqlite_master WHERE type = 'table' ORDER BY name"
        elif match := re.fullmatch(r"set(?:@@)?(?:session\.?)?autocommit=(\w+)", plain):
            self._autocommit = match[1] in ("1", "on", "true")
            text = "COMMIT" if self._autocommit else text
        elif word in ("INSERT", "UPDATE", "DELETE", "REPLACE") and not self._status() & (AUTOCOMMIT | IN_TRANSACTION):
            self._session.run("BEGIN")
        return self._session.run(_VARIABLE.sub(lambda match: match[1] or f"{match[2]}()", text))

    def _status(self) -> int:
        return NO_BACKSLASH_ESCAPES | AUTOCOMMIT * self._autocommit | IN_TRANSACTION * self._session.in_transaction

    def _answer(self, result: Result) -> None:
        if not result.columns:
            self._send(b"\0" + _number(result.count) + _number(result.last_id) + struct.pack("<HH", self._status(), 0))
            return
        end = struct.pack("<BHH", 0xFE, 0, self._status())
        self._send(_number(len(result.columns)))
        for i, name in enumerate(result.columns):
            kind = result.type_of(i)
            form = struct.pack("<BHIB5x", 12, UTF8 if kind is str else BINARY, 255, TYPES[kind])
            self._send(b"".join(map(_value, ("def", "", "", "", name, name))) + form)
        self._send(end)
        for row in result.rows:
            self._send(b"".join(map(_value, row)))
        self._send(end)

    def _error(self, number: int, state: str, text: str) -> None:
        self._send(struct.pack("<BH", 0xFF, number) + f"#{state}{text}".encode())

    def _send(self, body: bytes) -> None:
        for start in range(0, len(body) + 1, LONGEST_PACKET):
            part = body[start : start + LONGEST_PACKET]
            self.wfile.write(len(part).to_bytes(3, "little") + bytes([self._sequence % 256]) + part)
            self._sequence += 1

    def _receive(self) -> bytes:
        head = read_exactly(self.rfile, 4)
        self._sequence = head[3] + 1
        return read_exactly(self.rfile, int.from_bytes(head[:3], "little"))


def _number(number: int) -> bytes:
    return bytes([number]) if number < 251 else struct.pack("<BQ", 0xFE, number)


def _value(value: object) -> bytes:
    if value is None:
        return b"\xfb"
    data = value if isinstance(value, bytes) else str(value).encode()
    return _number(len(data)) + data


def _scramble(password: str, salt: bytes) -> bytes:
    hashed = sha1(os.fsencode(password)).digest()
    mask = sha1(salt + sha1(hashed).digest()).digest()
    return bytes(a ^ b for a, b in zip(hashed, mask, strict=True)) if password else b""


def _setting(name: str) -> str:
    return os.environ.get(f"MARIADB_{name}") or os.environ.get(f"MYSQL_{name}", "")


def main(argv: list[str]) -> int:
    Handler.databases = Databases("/var/lib/mysql")
    for name in ("mysql", _setting("DATABASE") or "mysql"):
        Handler.databases.file(name).touch()
    return serve("mysql", 3306, Handler)
