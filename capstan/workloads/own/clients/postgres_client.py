"""The ready client for PostgreSQL, on psycopg 3.

POSTGRES_URL is a connection string of libpq, and may name several hosts. POSTGRES_ISOLATION is the level of every
transaction.

Each operation is one transaction with a COMMIT of its own. An error before that COMMIT therefore means that the
operation had no effect, whatever became of the connection.
"""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict

from capstan.workloads.own.clients.protocol import ACCOUNTS, READS, TIMEOUT, Client, Failed, serve

Connection = psycopg.Connection[tuple[Any, ...]]

LEVELS = {
    "read committed": psycopg.IsolationLevel.READ_COMMITTED,
    "repeatable read": psycopg.IsolationLevel.REPEATABLE_READ,
    "serializable": psycopg.IsolationLevel.SERIALIZABLE,
}
DEFAULTS = {"target_session_attrs": "read-write", "connect_timeout": "2", "application_name": "capstan"}
"""The parameters of a connection unless POSTGRES_URL has others. libpq allows no shorter timeout."""
TABLES = {"capstan_registers": "value bigint", "capstan_lists": "elements bigint[]"}
WRITE = "INSERT INTO capstan_registers VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"
APPEND = """INSERT INTO capstan_lists AS old VALUES (%s, ARRAY[%s::bigint])
    ON CONFLICT (key) DO UPDATE SET elements = old.elements || excluded.elements"""
CREATE = "INSERT INTO capstan_registers VALUES (%s, %s) ON CONFLICT DO NOTHING"
ADD = """INSERT INTO capstan_registers AS old VALUES (%s, %s)
    ON CONFLICT (key) DO UPDATE SET value = old.value + excluded.value RETURNING value"""
ROLLED_BACK = ("40001", "40P01")
"""The SQLSTATEs of a serialization failure and a deadlock. After any other error, a COMMIT may have taken effect."""
WRONG_LOGIN = re.compile(r'authentication failed|no password supplied|(role|database) ".*" does not exist')
"""Errors of a new connection that waiting does not mend. libpq gives them no SQLSTATE."""


class PostgresClient(Client):
    def __init__(self, url: str, isolation: str) -> None:
        example = "such as postgresql://user:password@db/postgres"
        try:
            self._parameters: dict[str, Any] = {**DEFAULTS, **conninfo_to_dict(url)}
        except psycopg.Error:
            raise SystemExit(f"POSTGRES_URL is no connection string, {example}") from None
        if not self._parameters.get("host"):  # libpq would take the server of this machine
            raise SystemExit(f"the client's env needs POSTGRES_URL with a host, {example}")
        if (level := LEVELS.get(re.sub("[-_]", " ", isolation.lower()))) is None:
            raise SystemExit(f"POSTGRES_ISOLATION is {isolation!r}; write one of {', '.join(LEVELS)}")
        self._level = level
        self._connection: Connection | None = None

    def open(self) -> None:
        try:
            self._connected()
        except psycopg.Error as error:
            if WRONG_LOGIN.search(str(error)) or isinstance(error, psycopg.errors.InsufficientPrivilege):
                raise SystemExit(f"{_text(error)}; check POSTGRES_URL in the client's env") from None
            raise Failed(_text(error)) from None

    def read(self, key: str) -> int | None:
        with self._transaction() as db:
            return _register(db, key)

    def write(self, key: str, value: int) -> None:
        with self._transaction() as db:
            db.execute(WRITE, [key, value])

    def cas(self, key: str, expected: int | None, new: int) -> bool:
        with self._transaction() as db:
            if expected is None:
                done = db.execute(CREATE, [key, new])
            else:
                update = "UPDATE capstan_registers SET value = %s WHERE key = %s AND value = %s"
                done = db.execute(update, [new, key, expected])
        return done.rowcount == 1

    def txn(self, steps: list[list[Any]]) -> list[list[Any]]:
        seen = []
        with self._transaction() as db:
            for name, key, element in steps:
                if name == "append":
                    db.execute(APPEND, [key, element])
                    seen.append([name, key, element])
                else:
                    seen.append([name, key, _list(db, key)])
        return seen

    def perform(self, workload: str, name: str, key: str, value: Any) -> Any:
        with self._transaction() as db:
            match workload, name:
                case "set", "add":
                    db.execute(APPEND, [key, value])
                case "set", "read":
                    return _list(db, key)
                case ("counter", "add") | ("unique-ids", "generate"):
                    return db.execute(ADD, [key, 1 if value is None else value]).fetchall()[0][0]
                case "counter", "read":
                    return _register(db, key)
                case "bank", _:
                    return _in_bank(db, name, [f"{key}/{number}" for number in range(ACCOUNTS)], value)
                case "rw-register", "txn":
                    return [_on_register(db, *step) for step in value]
                case _:
                    super().perform(workload, name, key, value)
        return None

    @contextmanager
    def _transaction(self) -> Iterator[Connection]:
        """Commits after the block. Raises Failed if the transaction certainly had no effect."""
        try:
            db = self._connected()
            yield db
        except psycopg.Error as error:
            self._recover(error)
            raise Failed(_text(error)) from None
        try:
            db.commit()
        except psycopg.Error as error:
            self._recover(error)
            if error.sqlstate in ROLLED_BACK:
                raise Failed(_text(error)) from None
            raise

    def _recover(self, error: psycopg.Error) -> None:
        """Keeps the connection after a conflict. After any other error, the next operation looks for a server anew."""
        if (db := self._connection) is None:
            return
        if error.sqlstate in ROLLED_BACK or isinstance(error, psycopg.errors.LockNotAvailable):
            with suppress(psycopg.Error):
                return db.rollback()
        self._connection = None
        db.close()

    def _connected(self) -> Connection:
        if self._connection is None:
            db = psycopg.connect(**self._parameters)
            try:
                _prepare(db)
            except psycopg.Error:
                db.close()
                raise
            db.isolation_level = self._level
            self._connection = db
        return self._connection


def _register(db: Connection, key: str) -> int | None:
    row = db.execute("SELECT value FROM capstan_registers WHERE key = %s", [key]).fetchone()
    return row[0] if row else None


def _list(db: Connection, key: str) -> list[int]:
    row = db.execute("SELECT elements FROM capstan_lists WHERE key = %s", [key]).fetchone()
    return row[0] if row else []


def _on_register(db: Connection, name: str, key: str, value: int | None) -> list[Any]:
    if name == "w":
        db.execute(WRITE, [key, value])
    return [name, key, value if name == "w" else _register(db, key)]


def _in_bank(db: Connection, name: str, accounts: list[str], value: Any) -> Any:
    """Reads and writes each account by itself, so that only the isolation level keeps the total."""
    if name == "read":
        return [_register(db, account) for account in accounts]
    if name == "init":
        return db.cursor().executemany(CREATE, zip(accounts, value, strict=True))
    source, target, amount = accounts[value[0]], accounts[value[1]], value[2]
    balances = {source: (_register(db, source) or 0) - amount, target: (_register(db, target) or 0) + amount}
    if balances[source] >= 0:
        for row in sorted(balances.items()):  # one order for all, against deadlocks
            db.execute(WRITE, row)
    return balances[source] >= 0


def _prepare(db: Connection) -> None:
    # A wait for a lock has to end as a failure, before Capstan's timeout makes the outcome unknown. And a client that
    # is killed behind a partition must not keep its locks.
    for name, seconds in (("lock_timeout", TIMEOUT / 2), ("idle_in_transaction_session_timeout", TIMEOUT)):
        db.execute("SELECT set_config(%s, %s, false)", [name, f"{max(1, round(seconds * 1000))}ms"])
    for table, column in TABLES.items():
        # A standby refuses CREATE TABLE even if the table exists.
        if db.execute("SELECT to_regclass(%s)", [table]).fetchone() == (None,):
            db.execute(f"CREATE TABLE IF NOT EXISTS {table} (key text PRIMARY KEY, {column})")
    db.commit()


def _text(error: psycopg.Error) -> str:
    """Returns the error without its details, which differ each time and would keep equal errors from being counted."""
    return error.diag.message_primary or " ".join(str(error).split())


if __name__ == "__main__":
    if READS != "linearizable":
        raise SystemExit(f"the client for PostgreSQL has no `reads: {READS}`; set POSTGRES_ISOLATION instead")
    serve(PostgresClient(os.environ.get("POSTGRES_URL", ""), os.environ.get("POSTGRES_ISOLATION", "serializable")))
