"""The program of the image postgres: protocol 3 with simple queries, as psql and psycopg2 send them, on port 5432.

It reads POSTGRES_USER, POSTGRES_PASSWORD and POSTGRES_DB (each also with _FILE), POSTGRES_HOST_AUTH_METHOD=trust,
PGDATA and PGPORT. `sql_folder.py` has the first start.
"""

import hmac
import os
import re
import sqlite3
import struct
from collections.abc import Iterator
from contextlib import closing
from datetime import date, datetime
from socketserver import StreamRequestHandler

from nodes.runtime.programs.look_alike import (
    StartError,
    lacks,
    port_number,
    refuse_arguments,
    refuse_variables,
    reports_errors,
    variable_or_file,
)
from nodes.runtime.programs.serving import serve
from nodes.runtime.programs.sql import (
    Databases,
    Result,
    SqlSession,
    error_name,
    first_word,
    plain_statement,
    read_exactly,
    statements,
)
from nodes.runtime.programs.sql_counters import split
from nodes.runtime.programs.sql_folder import Product, Setup, open_folder
from nodes.runtime.programs.sql_statement import UnsupportedError

ENCRYPTION_REQUESTS = (struct.pack(">HH", 1234, 5679), struct.pack(">HH", 1234, 5680))
TYPES: dict[type, int] = {int: 20, float: 701, bytes: 17, str: 25, bool: 16, date: 1082, datetime: 1114}
SETTINGS = {
    "server_version": "16.0 (capstan)",
    "client_encoding": "UTF8",
    "DateStyle": "ISO, MDY",
    "standard_conforming_strings": "on",
}
_STATES = {
    "SQLITE_CONSTRAINT_PRIMARYKEY": "23505",
    "SQLITE_CONSTRAINT_UNIQUE": "23505",
    "SQLITE_CONSTRAINT_FOREIGNKEY": "23503",
    "SQLITE_CONSTRAINT_NOTNULL": "23502",
    "SQLITE_CONSTRAINT_CHECK": "23514",
    "SQLITE_READONLY": "25006",
    "SQLITE_BUSY": "55P03",
    "SQLITE_FULL": "53100",
    "ZERO": "22012",
    "CONFLICT": "40001",
    "UNSUPPORTED": "0A000",
}
_ALWAYS_SO = re.compile(
    r"set (?:session |local )?(?:(?:application_name|extra_float_digits|client_min_messages)\b.*"
    r"|(?:client_encoding|names) (?:utf-?8|unicode)|datestyle iso(?:, ?mdy)?|standard_conforming_strings on"
    r"|time ?zone utc|search_path public|\w+_timeout 0)"
)
"""Settings that change nothing here. `_is_so` removes the quotes and "TO" first."""


class _AbortedError(sqlite3.OperationalError):
    """A statement in a transaction that has failed."""


class _Session(SqlSession):
    """A session with PostgreSQL's rules: the statements of one query are a transaction, and an error fails the whole
    transaction."""

    failed = False
    _implicit = False
    """The open transaction ends with its query."""

    def query(self, found: list[str]) -> Iterator[tuple[Result, str]]:
        """Runs the statements, and yields the result and the tag of each. After an error the caller calls `fail`."""
        for number, statement in enumerate(found, 1):
            # What RETURNING gives may be refused, and the write has to be undone then.
            if (len(found) > 1 or re.search(r"(?i)\breturning\b", statement)) and not self._open and not self.failed:
                self._open = self._implicit = True
            answer = self._statement(statement)
            if number == len(found) and self._implicit:
                self._end(commit=True)
            yield answer

    def fail(self) -> None:
        if self._implicit:
            self._end(commit=False)
        self.failed = self.failed or self._open

    def _statement(self, statement: str) -> tuple[Result, str]:
        word, plain = first_word(statement), plain_statement(statement)
        if self.failed and word in ("COMMIT", "END"):
            statement = "ROLLBACK"
        elif self.failed and word not in ("ROLLBACK", "ABORT"):
            raise _AbortedError("current transaction is aborted, commands ignored until end of transaction block")
        if self._open and plain.startswith("create database"):
            raise sqlite3.OperationalError("CREATE DATABASE cannot run inside a transaction block")
        explicit = self._open and not self._implicit
        if _is_so(plain) or (plain.startswith("set transaction") and not self._open):
            return Result(), "SET"
        try:
            result = self.run(_with_strict_names(statement))
        except sqlite3.Error:
            self.failed = explicit and word not in ("COMMIT", "END")
            raise
        self.failed = False
        self._implicit = self._implicit and word not in ("BEGIN", "START")
        return result, _tag(statement, result)

    def _end(self, *, commit: bool) -> None:
        self._implicit = False
        super()._end(commit=commit)


def _with_strict_names(statement: str) -> str:
    """Returns the statement with each "name" written as `name`. SQLite would take an unknown name in double quotes for
    a string, instead of failing."""

    def requote(match: re.Match[str]) -> str:
        return match[0] if match[1] is None else "`" + match[1].replace('""', '"').replace("`", "``") + "`"

    return re.sub(r"""(?s)'[^']*'|--[^\n]*|/\*.*?\*/|"((?:[^"]|"")*+)\"""", requote, statement)


def _is_so(plain: str) -> bool:
    return bool(_ALWAYS_SO.fullmatch(" ".join(re.sub(r"""['"=]|\bto\b""", " ", plain).split())))


class Handler(StreamRequestHandler):
    disable_nagle_algorithm = True
    databases: Databases
    passwords: dict[str, str]
    """By user; an empty password lets the user in without one."""

    def handle(self) -> None:
        while (startup := self._body()) in ENCRYPTION_REQUESTS:
            self.wfile.write(b"N")
        words = startup[4:].decode(errors="replace").split("\0")
        given = dict(zip(words[::2], words[1::2], strict=False))
        user = given.get("user", "")
        if not self._authenticate(user):
            self._error("FATAL", "28P01", f'password authentication failed for user "{user}"')
            return
        if given.get("options") or given.get("replication", "false") not in ("false", "off", "no", "0"):
            self._error("FATAL", "0A000", lacks("postgres", "the connection parameters options and replication"))
            return
        try:
            version = f"PostgreSQL {SETTINGS['server_version']}"
            session = _Session(self.databases, given.get("database") or user, version)
        except sqlite3.Error as error:
            self._error("FATAL", "3D000", str(error))
            return
        with closing(session):
            self._send(b"R", bytes(4))
            for name, value in SETTINGS.items():
                self._send(b"S", f"{name}\0{value}\0".encode())
            self._converse(session)

    def _authenticate(self, user: str) -> bool:
        password = self.passwords.get(user)
        if password == "":
            return True
        self._send(b"R", struct.pack(">I", 3))
        given = self._receive()[1]
        return password is not None and hmac.compare_digest(given, os.fsencode(password) + b"\0")

    def _converse(self, session: _Session) -> None:
        while True:
            self._send(b"Z", b"E" if session.failed else b"T" if session.in_transaction else b"I")
            kind, body = self._receive()
            if kind == b"X":
                return
            if kind == b"Q":
                self._query(session, body.rstrip(b"\0"))
                continue
            self._error("ERROR", "0A000", lacks("postgres", "prepared statements (the extended query protocol)"))
            session.fail()
            while kind != b"S":
                kind, _ = self._receive()

    def _query(self, session: _Session, text: bytes) -> None:
        try:
            found = list(statements(text.decode()))
            if not found:
                self._send(b"I", b"")
            for result, tag in session.query(found):
                if result.columns:
                    self._rows(result)
                self._send(b"C", f"{tag}\0".encode())
        except UnicodeDecodeError:
            session.fail()
            self._error("ERROR", "22021", 'invalid byte sequence for encoding "UTF8"')
        except sqlite3.Error as error:
            session.fail()
            state = "25P02" if isinstance(error, _AbortedError) else _STATES.get(error_name(error), "42000")
            why = lacks("postgres", str(error)) if isinstance(error, UnsupportedError) else str(error)
            self._error("ERROR", state, why, lacks("postgres", "SQL that SQLite lacks") if state == "42000" else "")

    def _rows(self, result: Result) -> None:
        count = struct.pack(">H", len(result.columns))
        fields = (
            name.encode() + struct.pack(">xIHIhiH", 0, 0, TYPES[result.type_of(i)], -1, -1, 0)
            for i, name in enumerate(result.columns)
        )
        self._send(b"T", count + b"".join(fields))
        for row in result.rows:
            self._send(b"D", count + b"".join(map(_value, row)))

    def _error(self, severity: str, state: str, text: str, hint: str = "") -> None:
        print(f"{severity}:  {text}")
        fields = {"S": severity, "C": state, "M": text, "H": hint}
        self._send(b"E", "".join(f"{name}{value}\0" for name, value in fields.items() if value).encode() + b"\0")

    def _send(self, kind: bytes, body: bytes) -> None:
        self.wfile.write(kind + struct.pack(">I", len(body) + 4) + body)

    def _receive(self) -> tuple[bytes, bytes]:
        return read_exactly(self.rfile, 1), self._body()

    def _body(self) -> bytes:
        return read_exactly(self.rfile, int.from_bytes(read_exactly(self.rfile, 4)) - 4)


def _value(value: object) -> bytes:
    if value is None:
        return struct.pack(">i", -1)
    if isinstance(value, bool):
        value = "t" if value else "f"
    elif isinstance(value, float | datetime):
        value = re.sub(r"(\.\d*[1-9])0+$|\.0$", r"\1", str(value))
    data = (f"\\x{value.hex()}" if isinstance(value, bytes) else str(value)).encode()
    return struct.pack(">i", len(data)) + data


def _tag(statement: str, result: Result) -> str:
    word = first_word(statement)
    if word in ("CREATE", "DROP", "ALTER"):
        return " ".join([each for each in statement.upper().split() if each not in ("UNIQUE", "TEMP", "TEMPORARY")][:2])
    if word == "WITH":
        verbs = (token[0].upper() for token in split(statement)[1])
        word = next((verb for verb in verbs if verb in ("INSERT", "UPDATE", "DELETE")), word)
    counted = {"INSERT": "INSERT 0", "UPDATE": word, "DELETE": word}.get(word, "SELECT" if result.columns else "")
    synonyms = {"START": "START TRANSACTION", "END": "COMMIT", "ABORT": "ROLLBACK"}
    return f"{counted} {result.count}" if counted else synonyms.get(word, word)


def _run_script(databases: Databases, database: str, text: str) -> None:
    """Runs each statement as a query of its own, as psql does."""
    with closing(_Session(databases, database, "")) as session:
        for statement in statements(text):
            list(session.query([statement]))


def _setup() -> Setup:
    user, password = variable_or_file("POSTGRES_USER") or "postgres", variable_or_file("POSTGRES_PASSWORD")
    method = os.environ.get("POSTGRES_HOST_AUTH_METHOD") or "password"
    if method not in ("trust", "password", "md5", "scram-sha-256"):
        raise StartError(lacks("postgres", f"POSTGRES_HOST_AUTH_METHOD={method}"))
    missing = "the database is new and has no password: set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust"
    trusts = method == "trust"
    database = variable_or_file("POSTGRES_DB") or user
    return Setup(database, {user: "" if trusts else password}, "" if trusts or password else missing)


@reports_errors
def main(argv: list[str]) -> int:
    refuse_arguments("postgres", argv[1:])
    refuse_variables("postgres", ("POSTGRES_INITDB_ARGS", "POSTGRES_INITDB_ARGS_FILE", "POSTGRES_INITDB_WALDIR"))
    product = Product("postgres", "postgres", ("PG_VERSION", "postgresql.conf", "pg_hba.conf"), _run_script)
    Handler.databases, setup = open_folder(product, os.environ.get("PGDATA") or "/var/lib/postgresql/data", _setup())
    Handler.passwords = setup.passwords
    return serve("postgres", port_number(os.environ.get("PGPORT") or "5432"), Handler)
