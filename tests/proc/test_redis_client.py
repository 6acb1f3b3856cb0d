"""The ready client for Redis against Debian's server: its answers, and when it may say `fail`."""

import json
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from unittest.mock import ANY

import pytest
import redis

from capstan.workloads.own.clients import redis_client
from tests import debian_images
from tests.proc.harness import PATIENCE, until
from tests.subnets import free_ports

pytestmark = pytest.mark.proc

PROGRAM = [sys.executable, "-m", "capstan.workloads.own.clients.redis_client"]
WRITES = (("write", 1), ("cas", [None, 1]), ("txn", [["r", "l", None], ["append", "l", 1]]))


@contextmanager
def server(folder, port, configuration="", *options):
    """Yields the process of a server on 127.0.0.1, and a connection to it."""
    file = folder / f"{port}.conf"
    file.write_text(f'bind 127.0.0.1\nport {port}\nsave ""\n{configuration}\n')
    command = [debian_images.program("redis-server", "redis-server"), file, *options]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert any("Ready to accept" in line or "+monitor" in line for line in process.stdout)
            with redis.Redis("127.0.0.1", port, socket_timeout=PATIENCE) as connection:
                yield process, connection
        finally:
            process.kill()


@contextmanager
def client(timeout=PATIENCE, **env):
    """Yields a function that sends one request to a process of the client, and returns the answer without its id."""
    env = {"CAPSTAN_TIMEOUT": str(timeout), **env}
    with subprocess.Popen(PROGRAM, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env) as process:

        def ask(f, value=None, key="k"):
            print(json.dumps({"id": 7, "f": f, "key": key, "value": value}), file=process.stdin, flush=True)
            answer = json.loads(process.stdout.readline())
            assert answer.pop("id") == 7
            return tuple(answer.values())

        yield ask


def test_registers_and_lists(tmp_path):
    [port] = free_ports(1)
    with server(tmp_path, port), client(REDIS_URL=f"redis://127.0.0.1:{port}") as ask:
        assert ask("open") == ask("read") == ("ok", None)
        swaps = [ask("cas", pair) for pair in ([0, 1], [None, 0], [None, 2], [0, 3])]
        assert swaps == [("ok", False), ("ok", True), ("ok", False), ("ok", True)]
        assert (ask("read"), ask("write", 4), ask("read")) == (("ok", 3), ("ok", None), ("ok", 4))
        steps = [["r", "l", None], ["append", "l", 5], ["append", "l", 6], ["r", "l", None]]
        assert ask("txn", steps) == ("ok", [["r", "l", []], *steps[1:3], ["r", "l", [5, 6]]])
        # Redis does not roll back: the append to l stays although the one to the string k is an error.
        assert ask("txn", [["append", "l", 7], ["append", "k", 8]])[0] == "unknown"
        assert ask("txn", steps[:1]) == ("ok", [["r", "l", [5, 6, 7]]])


def test_a_refusal_is_a_failure_and_has_no_effect(tmp_path):
    port, unused = free_ports(2)
    refusals = {
        "NOREPLICAS": ("CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0"),
        "OOM": ("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0"),
        "READONLY": (f"REPLICAOF 127.0.0.1 {unused}", "REPLICAOF NO ONE"),
    }
    with client(REDIS_URL=f"redis://127.0.0.1:{port}") as ask:
        assert (ask("open")[0], ask("write", 1)[0]) == ("unknown", "fail")
        with server(tmp_path, port) as (_, direct):
            for code, (begin, end) in refusals.items():
                direct.execute_command(*begin.split())
                assert [ask(*write) for write in WRITES] == [("fail", code)] * len(WRITES)
                direct.execute_command(*end.split())
            assert direct.dbsize() == 0


def test_a_write_without_an_answer_is_unknown_and_is_not_sent_again(tmp_path):
    [port] = free_ports(1)
    with server(tmp_path, port) as (process, direct), client(0.5, REDIS_URL=f"redis://127.0.0.1:{port}") as ask:
        until(lambda: ask("read")[0] == "ok")
        process.send_signal(signal.SIGSTOP)
        assert ask("txn", [["append", "l", 1]])[0] == "unknown"
        assert ask("txn", [["append", "l", 2]])[0] == "fail"
        process.send_signal(signal.SIGCONT)
        assert until(lambda: direct.lrange("l", 0, -1)) == [b"1"]


def test_the_sentinels_are_asked_again_after_a_refusal(tmp_path):
    old, new, watcher, unused = free_ports(4)
    monitor = f"sentinel monitor shop 127.0.0.1 {old} 1\nsentinel down-after-milliseconds shop 3600000"
    with ExitStack() as stack:
        (_, first), (_, second) = (stack.enter_context(server(tmp_path, port)) for port in (old, new))
        _, sentinel = stack.enter_context(server(tmp_path, watcher, monitor, "--sentinel"))
        sentinels = f"127.0.0.1:{unused}, 127.0.0.1:{watcher}"
        ask = stack.enter_context(client(REDIS_SENTINELS=sentinels, REDIS_MASTER="shop"))
        assert ask("write", 1) == ("ok", None)
        sentinel.sentinel_remove("shop")
        first.replicaof("127.0.0.1", unused)
        assert [ask("write", 2), ask("write", 2)] == [("fail", "READONLY"), ("fail", "the sentinels name no master")]
        sentinel.sentinel_monitor("shop", "127.0.0.1", new, 1)
        assert ask("write", 3) == ("ok", None)
        assert (first.get("k"), second.get("k")) == (b"1", b"3")


def test_a_mistake_in_the_settings_ends_the_client_with_the_remedy(tmp_path):
    [port] = free_ports(1)
    mistakes = {
        "needs REDIS_URL": {},
        "no effect without REDIS_SENTINELS": {"REDIS_URL": f"redis://127.0.0.1:{port}", "REDIS_MASTER": "shop"},
        "is redis://HOST:PORT": {"REDIS_URL": f"127.0.0.1:{port}"},
        "takes the password": {"REDIS_URL": f"redis://127.0.0.1:{port}"},
        "no serializable reads": {"REDIS_URL": f"redis://127.0.0.1:{port}", "CAPSTAN_READS": "serializable"},
    }
    with server(tmp_path, port, "requirepass secret"):
        for remedy, env in mistakes.items():
            env["CAPSTAN_TIMEOUT"] = str(PATIENCE)
            done = subprocess.run(PROGRAM, input='{"id": 0, "f": "open"}\n', capture_output=True, text=True, env=env)
            assert (done.returncode, remedy in done.stderr) == (1, True), done


def test_the_other_workloads(tmp_path, monkeypatch):
    monkeypatch.setattr(redis_client, "ACCOUNTS", 2)
    steps = [["r", "r", None], ["w", "r", 1], ["r", "r", None]]
    transfers = [("init", [5, 5], ANY), ("transfer", [1, 0, 5], True), ("init", [5, 5], ANY)]
    held = [("acquire", ["a", 1000], 1), ("acquire", ["b", 1000], False), ("release", "b", False)]
    talks = {
        "set": [("read", None, []), ("add", 3, ANY), ("read", None, [3])],
        "counter": [("add", 3, ANY), ("add", 3, ANY), ("read", None, 6)],
        "bank": [("read", None, [None, None]), *transfers, ("transfer", [1, 0, 1], False), ("read", None, [10, 0])],
        "queue": [("dequeue", None, None), ("enqueue", 3, ANY), ("enqueue", 4, ANY), ("dequeue", None, 3)],
        "lock": [*held, ("release", "a", True), ("acquire", ["b", 1000], 2)],
        "unique-ids": [("generate", None, 1), ("generate", None, 2)],
        "rw-register": [("txn", steps, [*steps[:2], ["r", "r", 1]])],
        "log": [("send", 7, 0), ("send", 8, 1), ("poll", [["log", 1]], [["log", [(1, 8)]]])],
    }
    with server(tmp_path, *free_ports(1)) as (_, direct):
        for type, talk in talks.items():
            assert [(f, value, redis_client.OPERATIONS[type, f](direct, type, value)) for f, value, _ in talk] == talk
