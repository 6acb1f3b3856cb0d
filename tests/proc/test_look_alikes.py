"""The built-in programs do a thing as the real ones do, or refuse it. Real Redis is the oracle, if installed."""

import os
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack

import pymysql
import pytest

from nodes.runtime.programs import postgres
from nodes.runtime.programs.sql import Databases, statements
from tests.subnets import free_ports

pytestmark = pytest.mark.proc
REAL_IMAGE = "capstan image load"


@pytest.fixture
def start(tmp_path):
    """Starts a program with tmp_path as its HOME. The process gets `port`, and `line`, the first of its output."""
    with ExitStack() as stack:

        def start(module, *args, files=None, **env):
            for path, text in (files or {}).items():
                (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / path).write_text(text)
            (port,) = free_ports(1)
            env |= {"HOME": str(tmp_path), "CAPSTAN_LISTEN_PORT": str(port), "PATH": os.defpath}
            code = f"import sys; from nodes.runtime.programs.{module} import main; sys.exit(main(sys.argv))"
            words = [sys.executable, "-u", "-c", code, *args]
            process = subprocess.Popen(words, env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            stack.enter_context(process)
            stack.callback(process.kill)
            process.port, process.line = port, process.stdout.readline()
            return process

        yield start


def redis(port, commands):
    with socket.create_connection(("127.0.0.1", port), 30) as sock, sock.makefile("rb") as replies:
        sock.sendall(commands.replace("; ", "\n").encode() + b"\nQUIT\n")
        return replies.read().decode().split("\r\n")[:-2]


@pytest.mark.parametrize(
    ("module", "args", "given", "words"),
    [
        ("nginx", [], {"files": {"etc/nginx/conf.d/a.conf": ""}}, ["/etc/nginx/conf.d/a.conf", REAL_IMAGE]),
        ("redis", ["--replicaof", "a", "1"], {}, ["replicaof", REAL_IMAGE]),
        ("postgres", [], {}, ["POSTGRES_PASSWORD"]),
        ("postgres", ["-c", "wal_level=logical"], {"POSTGRES_PASSWORD": "x"}, ["'-c'", REAL_IMAGE]),
        ("mysql", [], {}, ["MYSQL_ROOT_PASSWORD"]),
        ("mysql", [], {"MYSQL_ROOT_PASSWORD": "x", "files": {"docker-entrypoint-initdb.d/a.sh": ""}}, [REAL_IMAGE]),
    ],
)
def test_what_a_program_would_ignore_keeps_it_from_starting(start, module, args, given, words):
    process = start(module, *args, **given)
    assert [word for word in words if word not in process.line] == []
    assert process.wait(30) == 1


@pytest.mark.skipif(not shutil.which("redis-server"), reason="no redis-server")
def test_redis_answers_as_the_real_one(start, tmp_path):
    commands = (
        "GET k; AUTH no; AUTH sesame; SET k v BOGUS; SET k v EX; SET k v EX 0; SET k v NX XX; SETEX k 100 v; "
        "SET k w KEEPTTL GET; TTL k; MSET a 1 b; MSET a 1_0 b 9223372036854775807; INCR a; INCR b; MGET; "
        "MULTI; INCR n; INCR k; INCR n; EXEC; MULTI; INCR n; GET; EXEC; GET n; EXEC; MULTI; MULTI; DISCARD; "
        "KEYS [^abn]; APPEND k 'x y'; GETDEL k; EXPIRE n -1; DBSIZE"
    )
    (port,) = free_ports(1)
    words = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--requirepass", "sesame"]
    with subprocess.Popen(words, cwd=tmp_path, text=True, stdout=subprocess.PIPE) as real:
        try:
            assert any("Ready to accept" in line for line in real.stdout)
            expected = redis(port, commands)
        finally:
            real.kill()
    assert redis(start("redis", "--requirepass", "sesame").port, commands) == expected


@pytest.mark.parametrize(
    ("args", "end", "kept"), [(["--appendonly", "yes"], "kill", True), ([], "terminate", True), ([], "kill", False)]
)
def test_redis_keeps_what_the_real_one_keeps(start, args, end, kept):
    first = start("redis", *args)
    assert redis(first.port, "MSET k v gone v; DEL gone") == ["+OK", ":1"]
    getattr(first, end)()
    first.wait(30)
    assert redis(start("redis", *args).port, "EXISTS k; EXISTS gone") == [f":{kept:d}", ":0"]


def test_mysql(start):
    script = "# it's a comment\nCREATE TABLE t (id INT(11) UNSIGNED AUTO_INCREMENT, v TEXT, PRIMARY KEY (`id`));"
    files = {"docker-entrypoint-initdb.d/a.sql": script}
    port = start("mysql", files=files, MYSQL_ROOT_PASSWORD="pw", MYSQL_DATABASE="d").port
    values = ['{"a": 1}', "one\ntwo", "it's; \\ --", b"\xff\0"]
    given = {"host": "127.0.0.1", "port": port, "user": "root", "password": "pw", "database": "d"}
    for value in values:
        with pymysql.connect(**given, autocommit=True) as db:
            db.cursor().execute("INSERT INTO t (v) VALUES (%s)", (value,))
    with pymysql.connect(**given) as db, pymysql.connect(**given, autocommit=True) as other, db.cursor() as cursor:
        for number, value in enumerate(values, 1):
            cursor.execute("SELECT v FROM t WHERE id = %s", (number,))
            assert cursor.fetchall() == ((value,),)
        other.cursor().execute("DELETE FROM t WHERE id = 4")
        assert cursor.execute("SELECT id FROM t") == 4, "a repeatable read"
        cursor.execute("INSERT INTO t (v) VALUES ('a'), ('b')")
        assert cursor.lastrowid == 5
        cursor.execute("CREATE TABLE u (a INT)")
        db.rollback()
        assert cursor.execute("SELECT id FROM t") == 5, "CREATE has committed"
        cursor.execute("SELECT 5/2, 0 || 1, count(*) FROM t WHERE v = 'A'")
        assert cursor.fetchall() == ((2.5, 1, 1),)
        cursor.execute("INSERT INTO u VALUES (1)")
        assert cursor.lastrowid == 0
        with pytest.raises(pymysql.NotSupportedError, match=REAL_IMAGE):
            cursor.execute("SET sql_mode = 'ANSI'")


TRANSACTIONS = """
create table account (id int primary key, amount int check (amount >= 0)) => CREATE TABLE
insert into account values (1, 10), (2, 0) => INSERT 0 2
begin => BEGIN
update account set amount = amount + 50 where id = 2 => UPDATE 1
update account set amount = amount - 50 where id = 1 => error
select 1 => error
commit => ROLLBACK
delete from account; select nonsense => error
start transaction read only => START TRANSACTION
delete from account => error
rollback => ROLLBACK
begin; savepoint a; select nonsense => error
rollback to a => ROLLBACK
select sum(amount) from account => 10
end => COMMIT
create table note (id   serial, owner int references account (id), primary key (id)) => CREATE TABLE
insert into note (owner) values (7) => error
insert into note (id, owner) values (1, 1); delete from note => DELETE 1
insert into note (owner) values (1); select id from note => 2
create table pair (k text, n int, primary key (k, n)) => CREATE TABLE
insert into pair (n) values (1) => error
insert into pair values ('Abc', 'many') => error
insert into pair values ('Abc', '7') => INSERT 0 1
select count(*) from pair where "k" like 'a%' => 0
update pair set k = "nonsense" => error
alter table pair add column short varchar(3) => ALTER TABLE
update pair set short = 'long' => error
create unique index once on pair (short) => CREATE INDEX
with kept as (select 7) delete from pair where n in (select * from kept) => DELETE 1
"""


def test_postgres_transactions(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    databases = Databases("/data")
    databases.file("d").touch()
    session = postgres._Session(databases, "d", "")
    for line in TRANSACTIONS.strip().splitlines():
        query, expected = line.split(" => ")
        try:
            *_, (result, tag) = session.query(list(statements(query)))
            answer = str(result.rows[0][0]) if result.rows else tag
        except postgres.sqlite3.Error:
            session.fail()
            answer = "error"
        assert answer == expected, query
    dates = ("select cast('2024-01-05' as date)", "select current_date + 1")
    for refused in ("create table a (id serial, b int primary key)", "set search_path to other", *dates):
        with pytest.raises(postgres.sqlite3.NotSupportedError):
            list(session.query([refused]))
    session.close()
