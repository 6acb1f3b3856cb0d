"""The program of the images mysql and mariadb: the text protocol with mysql_native_password, on port 3306.

It reads MYSQL_ROOT_PASSWORD, MYSQL_USER, MYSQL_PASSWORD and MYSQL_DATABASE (each also with _FILE), and
MYSQL_ALLOW_EMPTY_PASSWORD and MYSQL_RANDOM_ROOT_PASSWORD; all also with MARIADB_ for MYSQL_. `sql_folder.py` has the
first start.
"""

import hmac
import os
import re
import secrets
import sqlite3
import struct
from contextlib import closing
from dataclasses import replace
from datetime import date, datetime
from decimal import Decimal
from hashlib import sha1
from socketserver import StreamRequestHandler

from nodes.runtime.programs.look_alike import (
    StartError,
    lacks,
    port_number,
    refuse_arguments,
    refuse_files,
    refuse_variables,
    reports_errors,
    variable_or_file,
)
from nodes.runtime.programs.serving import serve
from nodes.runtime.programs.sql import (
    Databases,
    Modes,
    Result,
    SqlSession,
    error_name,
    first_word,
    plain_statement,
    read_exactly,
    statements,
)
from nodes.runtime.programs.sql_folder import Product, Setup, open_folder
from nodes.runtime.programs.sql_statement import UnsupportedError

VERSION = "8.0.0-capstan"
PLUGIN = b"mysql_native_password\0"
LONG_PASSWORD, WITH_DB, PROTOCOL_41, TRANSACTIONS, SECURE, PLUGIN_AUTH = 0x1, 0x8, 0x200, 0x2000, 0x8000, 0x80000
CAPABILITIES = LONG_PASSWORD | WITH_DB | PROTOCOL_41 | TRANSACTIONS | SECURE | PLUGIN_AUTH
IN_TRANSACTION, AUTOCOMMIT, NO_BACKSLASH_ESCAPES = 0x1, 0x2, 0x200
QUIT, INIT_DB, QUERY, PING = b"\x01", b"\x02", b"\x03", b"\x0e"
UTF8, BINARY = 45, 63
LONGEST_PACKET = 0xFFFFFF
TYPES: dict[type, int] = {int: 8, float: 5, bytes: 252, str: 253, Decimal: 246, date: 10, datetime: 12}
_NOT_SQLITES = re.compile(
    r"""`[^`]*`|(?P<text>'(?:[^'\\]|\\.|'')*+'|"(?:[^"\\]|\\.|"")*+")|(?P<code>/\*M?!)"""
    r"|(?P<comment>/\*.*?\*/|#[^\n]*|--(?=\s|\Z)[^\n]*)|(?P<minus>-(?=-))|@@(?P<name>hostname|version)(?:_comment)?\b"
    r"|(?P<operator>\|\|)",
    re.DOTALL,
)
_ESCAPES = {"0": "\0", "b": "\b", "n": "\n", "r": "\r", "t": "\t", "Z": "\x1a", "%": "\\%", "_": "\\_"}
_SET = r"set (?:session |@@(?:session\.)?)?"
_AUTOCOMMIT = re.compile(rf"{_SET}autocommit ?= ?'?(?:(1|on|true)|0|off|false)'?")
_ALWAYS_SO = re.compile(
    rf"{_SET}(?:(?:names|character set) '?utf8\w*'?(?: collate '?utf8\w*'?)?"
    r"|character_set_\w+ ?= ?(?:'?utf8\w*'?|null)|time_zone ?= ?'(?:\+00:00|utc)')"
)
"""Settings that change nothing here."""
_HARMLESS_OPTION = re.compile(
    r"--(?:default-authentication-plugin=mysql-native-password|mysql-native-password=on|character-set-server=utf8\w*"
    r"|ignore-db-dir=lost\+found|bind-address=(?:0\.0\.0\.0|\*)|skip-name-resolve|datadir=/var/lib/mysql/?)"
)
_ERRORS = {
    "SQLITE_CONSTRAINT_PRIMARYKEY": (1062, "23000"),
    "SQLITE_CONSTRAINT_UNIQUE": (1062, "23000"),
    "SQLITE_CONSTRAINT_FOREIGNKEY": (1452, "23000"),
    "SQLITE_CONSTRAINT_NOTNULL": (1048, "23000"),
    "SQLITE_CONSTRAINT_CHECK": (3819, "HY000"),
    "SQLITE_READONLY": (1792, "25006"),
    "SQLITE_BUSY": (1205, "HY000"),
    "SQLITE_FULL": (1114, "HY000"),
    "ZERO": (1365, "22012"),
    "CONFLICT": (1213, "40001"),
    "UNSUPPORTED": (1235, "42000"),
}


def _for_sqlite(text: str) -> list[str]:
    """Returns the text's statements, with MySQL's strings, comments, operators and variables in SQLite's form."""

    def translate(match: re.Match[str]) -> str:
        if match["code"]:
            raise UnsupportedError("statements in /*! comments */")
        if match["text"]:
            return _literal(match["text"])
        if match["operator"]:  # SQLite would join texts
            return " OR "
        if match["name"]:
            return f"{match['name']}()"
        return " " if match["comment"] else "- " if match["minus"] else match[0]

    translated = _NOT_SQLITES.sub(translate, text)
    if re.search("[\ud800-\udfff]", translated):
        raise sqlite3.OperationalError("the statement is not UTF-8")
    return list(statements(translated))


def _literal(quoted: str) -> str:
    mark = quoted[0]
    text = re.sub(rf"(?s)\\(.)|{mark}{mark}", lambda m: _ESCAPES.get(m[1], m[1]) if m[1] else mark, quoted[1:-1])
    if re.search("[\0\ud800-\udfff]", text):  # bytes, which the text of a statement cannot hold
        blob = f"x'{text.encode(errors='surrogateescape').hex()}'"
        return blob if re.search("[\ud800-\udfff]", text) else f"CAST({blob} AS TEXT)"
    return "'" + text.replace("'", "''") + "'"


class _DeniedError(sqlite3.OperationalError):
    """The user has no rights on that database."""


class _Session(SqlSession):
    """A session with MySQL's rules: autocommit can be turned off, and BEGIN and changes of the schema commit what came
    before."""

    _default = Modes("repeatable read")
    _writes_leave_snapshot = True
    _mysql = True
    autocommit = True
    only_database: str | None = None
    """The database of a user other than root."""

    def use(self, name: str) -> None:
        if self.only_database not in (None, name):
            raise _DeniedError(f"Access denied to database '{name}'")
        super().use(name)

    def run(self, statement: str) -> Result:
        word, plain = first_word(statement), plain_statement(statement)
        if word == "USE":
            self.use(statement[3:].strip("` \t\n"))
            return Result()
        if plain == "show databases":
            names = (name for name in self._databases.names() if self.only_database in (None, name))
            return Result(("Database",), tuple((name,) for name in names))
        if plain.startswith("create database") and self.only_database not in (None, plain.split()[-1].strip("`")):
            raise _DeniedError("Access denied: only root may create databases")
        if match := _AUTOCOMMIT.fullmatch(plain):
            if match[1] and not self.autocommit:
                self._end(commit=True)
            self.autocommit = bool(match[1])
            return Result()
        if _ALWAYS_SO.fullmatch(plain):
            return Result()
        if plain == "show tables":
            own = "type = 'table' AND name != 'sqlite_sequence'"
            statement = f"SELECT name AS Tables FROM sqlite_master WHERE {own} ORDER BY name"
        elif word in ("BEGIN", "START", "CREATE", "DROP", "ALTER") and plain.split()[1:2] != ["temporary"]:
            if self._open:
                self._end(commit=True)
        elif not self.autocommit and word not in ("SET", "COMMIT", "ROLLBACK"):
            self._open = True
        try:
            result = super().run(statement)
        except sqlite3.Error as error:
            if error_name(error) == "CONFLICT":
                self._end(commit=False)
            raise
        # MySQL reports the first id of several rows, and SQLite the last.
        return replace(result, last_id=max(result.last_id - result.count + 1, 0)) if result.last_id else result


class Handler(StreamRequestHandler):
    disable_nagle_algorithm = True
    databases: Databases
    account_setup: Setup
    _sequence = 0
    _user = ""

    def handle(self) -> None:
        database = self._authenticate()
        if database is None:
            return
        only = None if self._user == "root" else self.account_setup.database
        if database and only not in (None, database):
            self._error(1044, "42000", f"Access denied for user '{self._user}' to database '{database}'")
            return
        try:
            self._session = _Session(self.databases, database or only or "mysql", VERSION)
        except sqlite3.Error:
            self._error(1049, "42000", f"Unknown database '{database}'")
            return
        self._session.only_database = only
        with closing(self._session):
            self._answer(Result())
            while (packet := self._receive())[:1] != QUIT:
                try:
                    self._answer(self._run(packet[:1], packet[1:].decode(errors="surrogateescape")))
                except _DeniedError as error:
                    self._error(1044, "42000", str(error))
                except sqlite3.Error as error:
                    number, state = _ERRORS.get(error_name(error), (1064, "42000"))
                    text = lacks("mysql", str(error)) if isinstance(error, UnsupportedError) else str(error)
                    hint = f" ({lacks('mysql', 'SQL that SQLite lacks')})" if number == 1064 else ""
                    self._error(number, state, text + hint)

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
        passwords = self.account_setup.passwords
        if user in passwords and hmac.compare_digest(proof, _scramble(passwords[user], salt)):
            self._user = user
            return database.decode(errors="replace")
        self._error(1045, "28000", f"Access denied for user '{user}'@'{self.client_address[0]}'")
        return None

    def _run(self, command: bytes, text: str) -> Result:
        if command == QUERY:
            found = _for_sqlite(text)
            if len(found) > 1:
                raise UnsupportedError("several statements in one query")
            return self._session.run(found[0]) if found else Result()
        if command == INIT_DB:
            self._session.use(text)
        elif command != PING:
            raise UnsupportedError("prepared statements, or other commands than queries as text")
        return Result()

    def _status(self) -> int:
        return AUTOCOMMIT * self._session.autocommit | IN_TRANSACTION * self._session.in_transaction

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
        self._send(struct.pack("<BH", 0xFF, number) + f"#{state}{text}".encode(errors="replace"))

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
    if isinstance(value, float):
        value = str(value).removesuffix(".0")
    data = value if isinstance(value, bytes) else str(value).encode()
    return _number(len(data)) + data


def _scramble(password: str, salt: bytes) -> bytes:
    hashed = sha1(os.fsencode(password)).digest()
    mask = sha1(salt + sha1(hashed).digest()).digest()
    return bytes(a ^ b for a, b in zip(hashed, mask, strict=True)) if password else b""


def _setting(name: str) -> str:
    return variable_or_file(f"MARIADB_{name}") or variable_or_file(f"MYSQL_{name}")


def _run_script(databases: Databases, database: str, text: str) -> None:
    with closing(_Session(databases, database, VERSION)) as session:
        for statement in _for_sqlite(text):
            session.run(statement)


def _setup() -> Setup:
    root, user, password = _setting("ROOT_PASSWORD"), _setting("USER"), _setting("PASSWORD")
    missing = ""
    if user == "root":
        missing = "MYSQL_USER is for another user than root; set MYSQL_ROOT_PASSWORD alone"
    elif _setting("RANDOM_ROOT_PASSWORD"):
        root = secrets.token_urlsafe(24)
    elif not (root or _setting("ALLOW_EMPTY_PASSWORD") or _setting("ALLOW_EMPTY_ROOT_PASSWORD")):
        missing = (
            "the database is new and has no password: "
            "set MYSQL_ROOT_PASSWORD, MYSQL_ALLOW_EMPTY_PASSWORD or MYSQL_RANDOM_ROOT_PASSWORD"
        )
    others = {user: password} if user and password else {}
    return Setup(_setting("DATABASE") or "mysql", {**others, "root": root}, missing)


@reports_errors
def main(argv: list[str]) -> int:
    port = os.environ.get("MYSQL_TCP_PORT") or "3306"
    for word in argv[1:]:
        if word.startswith("--port="):
            port = word.removeprefix("--port=")
        elif not _HARMLESS_OPTION.fullmatch(word.lower().replace("_", "-")):
            refuse_arguments("mysql", [word])
    others = ("ONETIME_PASSWORD", "ROOT_PASSWORD_HASH", "PASSWORD_HASH", "MASTER_HOST", "REPLICATION_USER")
    refuse_variables("mysql", (f"{prefix}_{name}" for prefix in ("MYSQL", "MARIADB") for name in others))
    if _setting("ROOT_HOST") not in ("", "%"):
        raise StartError(lacks("mysql", "the variable MYSQL_ROOT_HOST"))
    refuse_files("mysql", "/etc/mysql", "/etc/my.cnf", "/etc/my.cnf.d")
    wanted = _setup()
    product = Product("mysql", "mysql", ("ibdata1",), _run_script)
    Handler.databases, Handler.account_setup = open_folder(product, "/var/lib/mysql", wanted)
    if _setting("RANDOM_ROOT_PASSWORD") and Handler.account_setup.passwords == wanted.passwords:
        print(f"GENERATED ROOT PASSWORD: {wanted.passwords['root']}")
    return serve("mysql", port_number(port), Handler)
