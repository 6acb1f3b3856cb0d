"""The databases behind the images mysql and postgres: SQLite files in one folder, which may be a volume.

One transaction writes at a time. At READ COMMITTED it takes SQLite's write lock with its first write, and reads before
that see the newest data. At higher levels it reads a snapshot, and a write fails if another has committed since.
"""

import os
import re
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from io import BufferedIOBase
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

from cluster.base.files.state_folder import make_subfolder
from nodes.runtime.programs.look_alike import image_path
from nodes.runtime.programs.sql_columns import OTHER_FORM, with_checks
from nodes.runtime.programs.sql_counters import with_counters
from nodes.runtime.programs.sql_statement import Statement, UnsupportedError

MAX_MESSAGE = 8 * 1024 * 1024
_NAME = r"[`\"]?([\w-]{1,63})[`\"]?"
_COMMENTS = re.compile(r"(?:\s+|--[^\n]*|/\*.*?\*/)*+", re.DOTALL)
_BEGIN = re.compile(r"(?:begin(?: work| transaction)?|start transaction)\b(.*)")
_END = re.compile(r"(commit|end|rollback|abort)(?: work| transaction)?")
_SET_MODES = re.compile(r"set (session (?:characteristics as )?)?transaction (.*)")
_MODE = re.compile(r" ?(?:isolation level (serializable|repeatable read|read (?:un)?committed)|read (only|write)) ?,?")
_TABLES = "(SELECT name, sql FROM sqlite_master UNION ALL SELECT name, sql FROM sqlite_temp_master)"
_DECLARED = (
    f"SELECT t.name, c.name, c.type FROM {_TABLES} t, pragma_table_info(t.name) c"
    " WHERE instr(?, ' ' || lower(t.name) || ' ')"
)


@dataclass(frozen=True, slots=True)
class Result:
    """`columns`: none if the statement returns no rows. `count`: of rows returned or changed."""

    columns: tuple[str, ...] = ()
    rows: tuple[tuple[Any, ...], ...] = ()
    count: int = 0
    last_id: int = 0

    def type_of(self, column: int) -> type:
        """Returns the type of the values, or str if they differ. SQLite has types for values, not for columns."""
        found = {type(row[column]) for row in self.rows if row[column] is not None}
        return found.pop() if len(found) == 1 else str


class Databases:
    def __init__(self, folder: str) -> None:
        """`folder`: as the container knows it."""
        self._folder = image_path(folder)
        make_subfolder(self._folder)

    def file(self, name: str) -> Path:
        return self._folder / f"{quote(name, safe='')}.db"

    def names(self) -> list[str]:
        return sorted(unquote(path.stem) for path in self._folder.glob("*.db"))


class _ZeroError(sqlite3.DataError):
    """A division by zero."""


class _ConflictError(sqlite3.OperationalError):
    """Another transaction has written since this one's snapshot."""


def error_name(error: sqlite3.Error) -> str:
    """Returns SQLite's name for an error, such as SQLITE_CONSTRAINT_UNIQUE, or else one of those below."""
    own: dict[type, str] = {_ConflictError: "CONFLICT", UnsupportedError: "UNSUPPORTED", _ZeroError: "ZERO"}
    return own.get(type(error)) or str(getattr(error, "sqlite_errorname", ""))


@dataclass(frozen=True, slots=True)
class Modes:
    """The characteristics of a transaction."""

    isolation: str = "read committed"
    read_only: bool = False

    def changed(self, text: str) -> Modes:
        """Returns these modes with the clauses of a BEGIN or SET TRANSACTION applied."""
        if rest := _MODE.sub("", text).strip():
            raise UnsupportedError(f"the transaction mode {rest.upper()}")
        modes = self
        for isolation, access in _MODE.findall(text):
            modes = replace(modes, isolation=isolation) if isolation else replace(modes, read_only=access == "only")
        return modes


class SqlSession:
    """Of one client. sqlite3.Error for what fails."""

    _default = Modes()
    _writes_leave_snapshot = False
    """At REPEATABLE READ a write acts on the newest data, as in MySQL, instead of failing."""
    _mysql = False
    """Whether statements have MySQL's meaning instead of PostgreSQL's."""

    def __init__(self, databases: Databases, name: str, version: str) -> None:
        self._databases = databases
        self._version = version
        self._name = name
        self._connection = self._connect(name)
        self._modes = self._default
        """Of the open transaction, or of the next one."""
        self._open = False
        self._only_read = True
        """The open transaction has nothing that a rollback would lose."""

    @property
    def in_transaction(self) -> bool:
        return self._open

    def use(self, name: str) -> None:
        if name == self._name:
            return
        if self._open and not self._only_read:
            raise UnsupportedError("a transaction in two databases")
        old, self._connection, self._name = self._connection, self._connect(name), name
        old.close()

    def close(self) -> None:
        self._connection.close()

    def run(self, statement: str) -> Result:
        plain = plain_statement(statement)
        if match := _BEGIN.fullmatch(plain):
            self._modes, self._open = self._modes.changed(match[1]), True
        elif match := _END.fullmatch(plain):
            self._end(commit=match[1] in ("commit", "end"))
        elif match := _SET_MODES.fullmatch(plain):
            if match[1]:
                self._default = self._default.changed(match[2])
            if not (match[1] and self._open):
                self._modes = self._modes.changed(match[2])
        elif first_word(statement) in ("SET", "BEGIN", "START", "COMMIT", "END", "ABORT"):
            raise UnsupportedError(" ".join(plain.split("=")[0].split()[:3]).upper())
        elif match := re.fullmatch(rf"create\s+database\s+(if not exists )?{_NAME}", statement, re.IGNORECASE):
            if match[2] not in self._databases.names():
                self._databases.file(match[2]).touch()
            elif not match[1]:
                raise sqlite3.OperationalError(f'database "{match[2]}" already exists')
        else:
            try:
                return self._execute(statement)
            finally:
                if not self._open:
                    self._modes = self._default
        return Result()

    def _end(self, *, commit: bool) -> None:
        """Commits or rolls back. The transaction is over afterwards, also if the commit fails."""
        self._open, self._only_read, self._modes = False, True, self._default
        try:
            if commit:
                self._connection.commit()
        finally:
            self._connection.rollback()

    def _execute(self, statement: str) -> Result:
        word, connection = first_word(statement), self._connection
        if not word:
            raise UnsupportedError("a statement that begins with no keyword")
        names = re.sub(r"[^\w-]", " ", f" {statement.lower()} ")
        # A view whose table is gone has no columns to look up, and must still be dropped.
        declared = [] if word == "DROP" else connection.execute(_DECLARED, (names,)).fetchall()
        parsed = Statement(statement, declared, mysql=self._mysql)
        statement = parsed.for_sqlite()
        if word in ("CREATE", "ALTER"):
            try:
                statement = with_counters(with_checks(statement, mysql=self._mysql))
            except ValueError:
                raise UnsupportedError("a counter that is not the whole primary key of a new table") from None
        if word == "SAVEPOINT" and not self._open:
            raise sqlite3.OperationalError("SAVEPOINT can only be used in transaction blocks")
        reads = word in ("SELECT", "VALUES")
        snapshot = self._modes.isolation in ("repeatable read", "serializable")
        connection.execute(f"PRAGMA query_only = {self._modes.read_only}")
        if self._open and not connection.in_transaction and (snapshot or not reads):
            connection.execute("BEGIN" if snapshot or self._modes.read_only else "BEGIN IMMEDIATE")
        began = connection.in_transaction
        try:
            cursor = self._past_conflict(statement) if began and snapshot else connection.execute(statement)
            rows = tuple(cursor)
        except sqlite3.Error as error:
            if str(error) == "user-defined function raised exception":  # only `_nonzero` raises
                raise _ZeroError("division by zero") from None
            if (rule := str(error).removeprefix("CHECK constraint failed: ")).startswith(OTHER_FORM):
                raise UnsupportedError(rule) from None
            raise
        finally:
            if began and not connection.in_transaction:  # SQLite has rolled back, as it does on a full disk
                self._end(commit=False)
        self._only_read = self._only_read and (reads or not self._open)
        described = () if word == "ALTER" else cursor.description or ()  # SQLite shows its check of the old rows
        kinds = list(parsed.columns([column[0] for column in described]))
        columns = tuple(name for name, _ in kinds)
        rows = tuple(tuple(map(parsed.convert, row, (kind for _, kind in kinds), strict=False)) for row in rows)
        last_id = max(cursor.lastrowid or 0, 0) if self._counts_into(statement) else 0
        count = cursor.rowcount
        if word == "WITH" and not columns:  # Python counts only for statements that begin with their verb
            count = connection.execute("SELECT changes()").fetchone()[0]
        return Result(columns, rows, max(count, len(rows)), last_id)

    def _counts_into(self, statement: str) -> bool:
        """Whether the statement inserts into a table that has a counter."""
        match = re.match(rf"(?:insert|replace)\b.*?\binto ?{_NAME}", plain_statement(statement))
        query = f"SELECT 1 FROM {_TABLES} WHERE lower(name) = ? AND instr(upper(sql), 'AUTOINCREMENT')"
        return match is not None and bool(self._connection.execute(query, (match[1],)).fetchall())

    def _past_conflict(self, statement: str) -> sqlite3.Cursor:
        try:
            return self._connection.execute(statement)
        except sqlite3.OperationalError as error:
            if not error_name(error).startswith("SQLITE_BUSY"):
                raise
        if not (self._writes_leave_snapshot and self._only_read and self._modes.isolation == "repeatable read"):
            raise _ConflictError("could not serialize access due to a concurrent write; restart the transaction")
        self._connection.rollback()
        self._connection.execute("BEGIN IMMEDIATE")
        return self._connection.execute(statement)

    def _connect(self, name: str) -> sqlite3.Connection:
        if name not in self._databases.names():
            raise sqlite3.OperationalError(f'database "{name}" does not exist')
        connection = sqlite3.connect(self._databases.file(name), isolation_level=None)
        connection.setlimit(sqlite3.SQLITE_LIMIT_ATTACHED, 0)  # or a client could write any file of the user
        connection.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, MAX_MESSAGE)
        connection.execute("PRAGMA foreign_keys = ON")
        connection.execute(f"PRAGMA case_sensitive_like = {not self._mysql}")
        with suppress(sqlite3.OperationalError):  # it stays on; a new file may be locked by another first client
            connection.execute("PRAGMA journal_mode = WAL")
        connection.create_function("version", 0, lambda: self._version)
        connection.create_function("hostname", 0, lambda: os.environ.get("HOSTNAME", ""))
        for function in ("database", "current_database"):
            connection.create_function(function, 0, lambda: name)
        for function, body in _FUNCTIONS.items():
            connection.create_function(function, 1, body, deterministic=True)
        return connection


def _nonzero(divisor: Any) -> Any:
    if divisor == 0:
        raise ZeroDivisionError
    return divisor


def _by_letter(change: Callable[[str], str], text: Any) -> Any:
    """Changes the case of all letters, not only of ASCII ones. As in the real databases, ß does not become SS."""
    return "".join(c if len(change(c)) > 1 else change(c) for c in text) if isinstance(text, str) else text


def _octet_length(value: Any) -> int | None:
    return None if value is None else len(value if isinstance(value, bytes) else str(value).encode())


_FUNCTIONS: dict[str, Callable[[Any], Any]] = {
    "nonzero": _nonzero,
    "upper": partial(_by_letter, str.upper),
    "lower": partial(_by_letter, str.lower),
    "octet_length": _octet_length,
}


def first_word(statement: str) -> str:
    return "".join(re.findall(r"^\s*(\w+)", statement)).upper()


def plain_statement(statement: str) -> str:
    """Returns the beginning of a statement in lower case, with single blanks and without comments."""
    return " ".join(re.sub(r"--[^\n]*|/\*.*?\*/", " ", statement[:4096], flags=re.DOTALL).lower().split())


def statements(text: str) -> Iterator[str]:
    """Without their semicolons, and without comments before them."""
    start = 0
    for token in re.finditer(r"""(?s)'[^']*'|"[^"]*"|`[^`]*`|--[^\n]*|/\*.*?\*/|(;|\Z)""", text):
        part = text[start : token.start()]
        if token[1] == "" or (token[1] and sqlite3.complete_statement(part.replace("\0", "") + "\n;")):
            start = token.end()
            if statement := _COMMENTS.sub("", part, count=1).strip():
                yield statement


def read_exactly(stream: BufferedIOBase, size: int) -> bytes:
    """EOFError if the client has left, or does not speak the protocol."""
    data = stream.read(size) if 0 <= size <= MAX_MESSAGE else b""
    if len(data) != size:
        raise EOFError
    return data
