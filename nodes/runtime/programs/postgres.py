"""The program of the image postgres: protocol 3 with simple queries, as psql and psycopg2 send them, on port 5432.

It reads POSTGRES_USER, POSTGRES_PASSWORD (without one every client is let in), POSTGRES_DB and PGDATA.
"""

from __future__ import annotations

import hmac
import os
import sqlite3
import struct
from contextlib import closing
from socketserver import StreamRequestHandler

from nodes.runtime.programs.serving import serve
from nodes.runtime.programs.sql import Databases, Result, SqlSession, first_word, read_exactly, statements

ENCRYPTION_REQUESTS = (struct.pack(">HH", 1234, 5679), struct.pack(">HH", 1234, 5680))
TYPES: dict[type, int] = {int: 20, float: 701, bytes: 17, str: 25}
SETTINGS = {
    "server_version": "16.0 (capstan)",
    "client_encoding": "UTF8",
    "DateStyle": "ISO, MDY",
    "standard_conforming_strings": "on",
}


class Handler(StreamRequestHandler):
    disable_nagle_algorithm = True
    databases: Databases

    def handle(self) -> None:
        while (startup := self._body()) in ENCRYPTION_REQUESTS:
            self.wfile.write(b"N")
        words = startup[4:].decode(errors="replace").split("\0")
        given = dict(zip(words[::2], words[1::2], strict=False))
        user = given.get("user", "")
        if not self._authenticate(user):
            self._error("FATAL", "28P01", f'password authentication failed for user "{user}"')
            return
        try:
            version = f"PostgreSQL {SETTINGS['server_version']}"
            session = SqlSession(self.databases, given.get("database") or user, version)
        except sqlite3.Error as error:
            self._error("FATAL", "3D000", str(error))
            return
        with closing(session):
            self._send(b"R", bytes(4))
            for name, value in SETTINGS.items():
                self._send(b"S", f"{name}\0{value}\0".encode())
            self._converse(session)

    def _authenticate(self, user: str) -> bool:
        password = os.environ.get("POSTGRES_PASSWORD")
        if not password:
            return True
        self._send(b"R", struct.pack(">I", 3))
        return hmac.compare_digest(self._receive()[1], os.fsencode(password) + b"\0") and user == _user()

    def _converse(self, session: SqlSession) -> None:
        while True:
            self._send(b"Z", b"T" if session.in_transaction else b"I")
            kind, body = self._receive()
            if kind == b"X":
                return
            if kind == b"Q":
                self._query(session, body.rstrip(b"\0").decode(errors="replace"))
                continue
            self._error("ERROR", "0A000", "prepared statements are not supported: use the simple query protocol")
            while kind != b"S":
                kind, _ = self._receive()

    def _query(self, session: SqlSession, text: str) -> None:
        found = list(statements(text))
        if not found:
            self._send(b"I", b"")
        try:
            for statement in found:
                result = session.run(statement)
                if result.columns:
                    self._rows(result)
                self._send(b"C", f"{_tag(statement, result)}\0".encode())
        except sqlite3.Error as error:
            self._error("ERROR", "23000" if isinstance(error, sqlite3.IntegrityError) else "42000", str(error))

    def _rows(self, result: Result) -> None:
        count = struct.pack(">H", len(result.columns))
        fields = (
            name.encode() + struct.pack(">xIHIhiH", 0, 0, TYPES[result.type_of(i)], -1, -1, 0)
            for i, name in enumerate(result.columns)
        )
        self._send(b"T", count + b"".join(fields))
        for row in result.rows:
            self._send(b"D", count + b"".join(map(_value, row)))

    def _error(self, severity: str, state: str, text: str) -> None:
        print(f"{severity}:  {text}")
        self._send(b"E", f"S{severity}\0C{state}\0M{text}\0\0".encode())

    def _send(self, kind: bytes, body: bytes) -> None:
        self.wfile.write(kind + struct.pack(">I", len(body) + 4) + body)

    def _receive(self) -> tuple[bytes, bytes]:
        return read_exactly(self.rfile, 1), self._body()

    def _body(self) -> bytes:
        return read_exactly(self.rfile, int.from_bytes(read_exactly(self.rfile, 4)) - 4)


def _value(value: object) -> bytes:
    if value is None:
        return struct.pack(">i", -1)
    data = (f"\\x{value.hex()}" if isinstance(value, bytes) else str(value)).encode()
    return struct.pack(">i", len(data)) + data


def _tag(statement: str, result: Result) -> str:
    word = first_word(statement)
    if word in ("CREATE", "DROP", "ALTER"):
        return " ".join(statement.upper().split()[:2])
    counted = {"INSERT": "INSERT 0", "UPDATE": word, "DELETE": word}.get(word, "SELECT" if result.columns else "")
    return f"{counted} {result.count}" if counted else word


def _user() -> str:
    return os.environ.get("POSTGRES_USER") or "postgres"


def main(argv: list[str]) -> int:
    Handler.databases = Databases(os.environ.get("PGDATA") or "/var/lib/postgresql/data")
    for name in ("postgres", os.environ.get("POSTGRES_DB") or _user()):
        Handler.databases.file(name).touch()
    return serve("postgres", 5432, Handler)
