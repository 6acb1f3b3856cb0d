"""The databases behind the images mysql and postgres: SQLite files in one folder, which may be a volume."""

from __future__ import annotations

import os
import re
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass
from io import BufferedIOBase
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

MAX_MESSAGE = 8 * 1024 * 1024
_NAME = r"[`\"]?([\w-]{1,63})[`\"]?"
_COMMENTS = re.compile(r"(?:\s+|--[^\n]*|/\*.*?\*/)*+", re.DOTALL)
_COUNTER = re.compile(
    r"('[^']*')|\b(?:\w*serial|\w*int\w*(?: not null)? auto_increment)(?= primary key)", re.IGNORECASE
)


@dataclass(frozen=True, slots=True)
class Result:
    """`columns`: none if the statement returns no rows. `count`: of rows returned or changed."""

    columns: tuple[str, ...] = ()
    rows: tuple[tuple[Any, ...], ...] = ()
    count: int = 0
    last_id: int = 0

    def type_of(self, column: int) -> type:
        """int, float, bytes or str. SQLite has types for values, not for columns."""
        found = {type(row[column]) for row in self.rows if row[column] is not None}
        return found.pop() if len(found) == 1 else str


class Databases:
    def __init__(self, folder: str) -> None:
        """`folder`: as the container knows it."""
        self._folder = Path(os.environ.get("HOME", ".")) / folder.lstrip("/")
        self._folder.mkdir(parents=True, exist_ok=True)

    def file(self, name: str) -> Path:
        return self._folder / f"{quote(name, safe='')}.db"

    def names(self) -> list[str]:
        return sorted(unquote(path.stem) for path in self._folder.glob("*.db"))


class SqlSession:
    """Of one client. sqlite3.Error for what fails."""

    def __init__(self, databases: Databases, name: str, version: str) -> None:
        self._databases = databases
        self._version = version
        self._connection = self._connect(name)

    @property
    def in_transaction(self) -> bool:
        return self._connection.in_transaction

    def use(self, name: str) -> None:
        old, self._connection = self._connection, self._connect(name)
        old.close()

    def close(self) -> None:
        self._connection.close()

    def run(self, statement: str) -> Result:
        word = first_word(statement)
        if word == "SET" or (word in ("COMMIT", "ROLLBACK") and not self.in_transaction):
            return Result()
        if match := re.fullmatch(rf"create\s+database\s+(if not exists )?{_NAME}", statement, re.IGNORECASE):
            if match[2] not in self._databases.names():
                self._databases.file(match[2]).touch()
            elif not match[1]:
                raise sqlite3.OperationalError(f'database "{match[2]}" already exists')
            return Result()
        if word == "CREATE":  # SQLite would take these types, and fill the key with NULL
            statement = _COUNTER.sub(lambda match: match[1] or "INTEGER", statement)
        cursor = self._connection.execute("BEGIN" if word == "START" else statement)
        rows = tuple(cursor)
        columns = tuple(column[0] for column in cursor.description or ())
        return Result(columns, rows, max(cursor.rowcount, len(rows)), max(cursor.lastrowid or 0, 0))

    def _connect(self, name: str) -> sqlite3.Connection:
        if name not in self._databases.names():
            raise sqlite3.OperationalError(f'database "{name}" does not exist')
        connection = sqlite3.connect(self._databases.file(name), isolation_level=None)
        connection.setlimit(sqlite3.SQLITE_LIMIT_ATTACHED, 0)  # or a client could write any file of the user
        connection.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, MAX_MESSAGE)
        connection.create_function("version", 0, lambda: self._version)
        connection.create_function("hostname", 0, lambda: os.environ.get("HOSTNAME", ""))
        for function in ("database", "current_database"):
            connection.create_function(function, 0, lambda: name)
        return connection


def first_word(statement: str) -> str:
    return "".join(statement.split(None, 1)[:1]).upper()


def statements(text: str) -> Iterator[str]:
    """Without their semicolons, and without comments before them."""
    start = 0
    for token in re.finditer(r"""'[^']*'|"[^"]*"|(;|\Z)""", text):
        part = text[start : token.start()]
        if token[1] == "" or (token[1] and sqlite3.complete_statement(part.replace("\0", "") + ";")):
            start = token.end()
            if statement := _COMMENTS.sub("", part, count=1).strip():
                yield statement


def read_exactly(stream: BufferedIOBase, size: int) -> bytes:
    """EOFError if the client has left, or does not speak the protocol."""
    data = stream.read(size) if 0 <= size <= MAX_MESSAGE else b""
    if len(data) != size:
        raise EOFError
    return data
