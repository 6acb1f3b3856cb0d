"""The ready client for PostgreSQL against Debian's server: what it answers, and when it is sure of a failure."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import psycopg
import pytest

from capstan.workloads.own.clients import postgres_client
from capstan.workloads.own.clients.postgres_client import PostgresClient
from capstan.workloads.own.clients.protocol import Failed
from tests.debian_images import _postgres_home
from tests.proc.harness import PATIENCE, until
from tests.subnets import free_ports

pytestmark = pytest.mark.proc

SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    "fsync": "off",
    # A session that turns synchronous_commit on commits, and then waits for this standby for ever.
    "synchronous_standby_names": "absent",
    "synchronous_commit": "local",
}


@pytest.fixture(scope="module")
def url():
    programs, (port,) = _postgres_home() / "bin", free_ports(1)
    user = {"user": 65534, "group": 65534} if os.getuid() == 0 else {}  # the server refuses to run as root
    url = f"host=127.0.0.1 port={port} user=postgres password=secret"

    def is_up():
        with suppress(psycopg.OperationalError), psycopg.connect(url):
            return True

    with tempfile.TemporaryDirectory() as folder:
        if user:
            shutil.chown(folder, **user)
        with open(f"{folder}/password", "w") as file:
            file.write("secret")
            os.fchmod(file.fileno(), 0o644)
        options = "-D data -U postgres --pwfile password --auth password --no-sync --no-locale -E UTF8".split()
        subprocess.run([programs / "initdb", *options], cwd=folder, check=True, stdout=subprocess.DEVNULL, **user)
        options = [f"--{name}={value}" for name, value in {**SETTINGS, "port": port}.items()]
        with subprocess.Popen([programs / "postgres", "-D", "data", *options], cwd=folder, **user) as server:
            try:
                until(is_up)
                yield url
            finally:
                server.send_signal(signal.SIGQUIT)


@pytest.fixture
def admin(url):
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute("DROP TABLE IF EXISTS capstan_registers, capstan_lists")
        yield connection


@pytest.fixture
def client(url, admin, monkeypatch):
    """Returns a function that opens a client. No timeout of the client ends before the test's own."""
    monkeypatch.setattr(postgres_client, "TIMEOUT", 2 * PATIENCE)
    opened = []

    def client(more="", isolation="serializable"):
        opened.append(PostgresClient(f"{url} connect_timeout={PATIENCE:g} {more}", isolation))
        opened[-1].open()
        return opened[-1]

    yield client
    for each in opened:
        if each._connection:
            each._connection.close()


def sessions(admin, condition):
    found = admin.execute(f"SELECT pid FROM pg_stat_activity WHERE application_name = 'capstan' AND {condition}")
    return [pid for (pid,) in found]


def end_session(admin, condition):
    for pid in until(lambda: sessions(admin, condition)):
        admin.execute("SELECT pg_terminate_backend(%s)", [pid])
    until(lambda: not sessions(admin, condition))


def test_the_program_answers_every_kind_of_operation(url, admin):
    key = "it's %s"
    script = [
        ({"f": "open"}, None),
        ({"f": "read"}, None),
        ({"f": "cas", "value": [1, 2]}, False),
        ({"f": "cas", "value": [None, 1]}, True),
        ({"f": "cas", "value": [None, 2]}, False),
        ({"f": "write", "value": 2**40}, None),
        ({"f": "cas", "value": [1, 3]}, False),
        ({"f": "cas", "value": [2**40, 4]}, True),
        ({"f": "read"}, 4),
        ({"f": "txn", "value": [["r", key, None], ["append", key, 7]]}, [["r", key, []], ["append", key, 7]]),
        ({"f": "txn", "value": [["append", key, 5], ["r", key, None]]}, [["append", key, 5], ["r", key, [7, 5]]]),
    ]
    lines = "".join(json.dumps({"id": id, "key": key, **request}) + "\n" for id, (request, _) in enumerate(script))
    environment = {"POSTGRES_URL": f"{url} connect_timeout={PATIENCE:g}", "CAPSTAN_TIMEOUT": str(PATIENCE)}
    words = [sys.executable, "-m", postgres_client.__name__]
    printed = subprocess.check_output(words, input=lines, text=True, env=environment)
    expected = [{"id": id, "type": "ok", "value": value} for id, (_, value) in enumerate(script)]
    assert list(map(json.loads, printed.splitlines())) == expected


def test_a_commit_without_an_answer_is_not_called_a_failure(client, admin):
    other, waiting = client(), client("options=--synchronous_commit=on")
    with ThreadPoolExecutor() as pool:
        write = pool.submit(waiting.write, "k", 1)
        end_session(admin, "wait_event = 'SyncRep'")
    assert isinstance(write.exception(), psycopg.OperationalError)
    assert other.read("k") == 1


def test_a_connection_that_ends_before_the_commit_is_a_failure_and_the_next_operation_has_a_new_one(client, admin):
    one = client()
    end_session(admin, "true")
    with pytest.raises(Failed):
        one.write("k", 1)
    assert one.read("k") is None


@pytest.mark.parametrize(("isolation", "refused"), [("Serializable", True), ("repeatable-read", False)])
def test_write_skew_fails_at_the_commit_only_at_serializable(client, isolation, refused):
    one, other = client(isolation=isolation), client(isolation=isolation)

    def steps():
        yield from (["r", "x", None], ["append", "y", 1])
        other.txn([["r", "y", None], ["append", "x", 2]])

    if refused:
        with pytest.raises(Failed, match="could not serialize access"):
            one.txn(steps())
    else:
        one.txn(steps())
    assert one.txn([["r", "y", None]]) == [["r", "y", [] if refused else [1]]]


def test_a_wait_for_a_lock_ends_as_a_failure(client, admin):
    one = client()
    assert one._connection.execute("SHOW lock_timeout").fetchone() == ("2min",)
    one._connection.execute("SET lock_timeout = 1")
    one._connection.commit()
    with admin.transaction(force_rollback=True):
        admin.execute("INSERT INTO capstan_registers VALUES ('k', 1)")
        with pytest.raises(Failed, match="lock timeout"):
            one.write("k", 2)
    assert one.read("k") is None


def test_it_takes_the_first_host_that_accepts_writes(client, url):
    (closed,), port = free_ports(1), psycopg.conninfo.conninfo_to_dict(url)["port"]
    client(f"host=127.0.0.1,127.0.0.1 port={closed},{port}").write("k", 1)
    read_only = "options=--default_transaction_read_only=on"
    with pytest.raises(Failed, match="read-only"):
        client(read_only)
    assert client(f"{read_only} target_session_attrs=any").read("k") == 1


@pytest.mark.parametrize(
    ("more", "isolation", "message"),
    [
        ("password=wrong", "serializable", "authentication failed.*check POSTGRES_URL"),
        ("dbname=shpo", "serializable", 'database "shpo" does not exist.*check POSTGRES_URL'),
        ("host=''", "serializable", "needs POSTGRES_URL with a host"),
        ("hots=db", "serializable", "is no connection string"),
        ("", "snapshot", "write one of read committed, repeatable read, serializable"),
    ],
)
def test_a_mistake_ends_the_client_with_the_remedy(client, more, isolation, message):
    with pytest.raises(SystemExit, match=message):
        client(more, isolation)


def test_the_other_workloads(client, monkeypatch):
    monkeypatch.setattr(postgres_client, "ACCOUNTS", 2)
    perform = client().perform
    for number in (3, 4):
        perform("set", "add", "s", number)
        perform("counter", "add", "n", number)
    assert (perform("set", "read", "s", None), perform("counter", "read", "n", None)) == ([3, 4], 7)
    assert [perform("unique-ids", "generate", "i", None) for _ in range(2)] == [1, 2]
    steps = [["r", "r", None], ["w", "r", 1], ["r", "r", None]]
    assert perform("rw-register", "txn", "", steps) == [*steps[:2], ["r", "r", 1]]
    assert perform("bank", "read", "b", None) == [None, None]
    for paid in (True, False):
        perform("bank", "init", "b", [5, 5])
        assert (perform("bank", "transfer", "b", [1, 0, 5]), perform("bank", "read", "b", None)) == (paid, [10, 0])
