"""The ready client for Redis, on redis-py. A register is a string, and a transaction on lists is one MULTI and EXEC.

REDIS_URL names the server. With REDIS_SENTINELS (HOST:PORT,...), the sentinels are asked for the address of the master
named REDIS_MASTER instead, and the URL only gives the user, password and database.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from capstan.workloads.own.clients.protocol import ACCOUNTS, READS, TIMEOUT, Client, Failed, serve

WAIT = 0.8 * TIMEOUT
"""Seconds to wait for the server. A timeout that this process reports itself saves the start of a new one."""
CAS = """
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1
"""
INIT = "for i, balance in ipairs(ARGV) do redis.call('HSETNX', KEYS[1], i - 1, balance) end"
TRANSFER = """
if tonumber(redis.call('HGET', KEYS[1], ARGV[1]) or 0) < tonumber(ARGV[3]) then return 0 end
redis.call('HINCRBY', KEYS[1], ARGV[1], -ARGV[3])
redis.call('HINCRBY', KEYS[1], ARGV[2], ARGV[3])
return 1
"""
ACQUIRE = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'EX', ARGV[2]) and redis.call('INCR', KEYS[2])"
RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"
PER_POLL = 1000
REFUSALS = {redis.ReadOnlyError: "READONLY", redis.BusyLoadingError: "LOADING", redis.OutOfMemoryError: "OOM"}
"""Errors with which Redis rejects a command before it runs. redis-py takes their codes out of the message."""
OTHER_REFUSALS = ("NOREPLICAS", "MISCONF")
"""The codes of further such errors, which stay in the message."""


def _number(reply: bytes | None) -> int | None:
    return None if reply is None else int(reply)


def _poll(server: Any, _: str, positions: list[list[Any]]) -> list[Any]:
    return [[key, [*enumerate(map(int, server.lrange(key, at, at + PER_POLL - 1)), at)]] for key, at in positions]


def _on_registers(server: Any, _: str, steps: list[list[Any]]) -> list[Any]:
    with server.pipeline(transaction=True) as commands:
        for kind, key, value in steps:
            commands.execute_command(*(("GET", key) if kind == "r" else ("SET", key, value)))
        replies = zip(steps, commands.execute(), strict=True)
    return [[kind, key, _number(reply) if kind == "r" else value] for (kind, key, value), reply in replies]


OPERATIONS: dict[tuple[str, str], Callable[[Any, str, Any], Any]] = {
    ("set", "add"): lambda server, key, element: server.sadd(key, element),
    ("set", "read"): lambda server, key, _: sorted(map(int, server.smembers(key))),
    ("counter", "add"): lambda server, key, delta: server.incrby(key, delta),
    ("counter", "read"): lambda server, key, _: _number(server.get(key)),
    ("bank", "init"): lambda server, key, balances: server.eval(INIT, 1, key, *balances),
    ("bank", "transfer"): lambda server, key, transfer: bool(server.eval(TRANSFER, 1, key, *transfer)),
    ("bank", "read"): lambda server, key, _: list(map(_number, server.hmget(key, range(ACCOUNTS)))),
    ("queue", "enqueue"): lambda server, key, element: server.rpush(key, element),
    ("queue", "dequeue"): lambda server, key, _: _number(server.lpop(key)),
    ("lock", "acquire"): lambda server, key, claim: server.eval(ACQUIRE, 2, key, f"{key}:token", *claim) or False,
    ("lock", "release"): lambda server, key, owner: bool(server.eval(RELEASE, 1, key, owner)),
    ("unique-ids", "generate"): lambda server, key, _: server.incr(key),
    ("rw-register", "txn"): _on_registers,
    ("log", "send"): lambda server, key, message: server.rpush(key, message) - 1,
    ("log", "poll"): _poll,
}


class RedisClient(Client):
    """A client that keeps its connection until an operation fails, and then looks for the master again."""

    def __init__(self, url: str, sentinels: list[tuple[str, int]], master: str) -> None:
        parse_url: Any = redis.connection.parse_url  # it has no annotations
        self._options = {**parse_url(url), **_one_attempt(WAIT)}
        share = WAIT / (len(sentinels) + 1)  # sentinels that are cut off must leave time for the others
        self._sentinels = redis.Sentinel(sentinels, sentinel_kwargs=_one_attempt(share)) if sentinels else None
        self._master = master
        self._pool: redis.ConnectionPool | None = None

    def open(self) -> None:
        try:
            self._connect()
        except redis.AuthenticationError as error:
            raise SystemExit(f"{error} REDIS_URL takes the password as redis://:PASSWORD@HOST") from None

    def read(self, key: str) -> int | None:
        with self._server() as server:
            return _number(server.get(key))

    def write(self, key: str, value: int) -> None:
        with self._server() as server:
            server.set(key, value)

    def cas(self, key: str, expected: int | None, new: int) -> bool:
        with self._server() as server:
            return bool(server.eval(CAS, 1, key, "" if expected is None else expected, new))

    def txn(self, steps: list[list[Any]]) -> list[list[Any]]:
        with self._server() as server, server.pipeline(transaction=True) as commands:
            for kind, key, element in steps:
                commands.execute_command(*(("LRANGE", key, 0, -1) if kind == "r" else ("RPUSH", key, element)))
            replies = commands.execute()
        return [
            [kind, key, list(map(int, reply)) if kind == "r" else element]
            for (kind, key, element), reply in zip(steps, replies, strict=True)
        ]

    def perform(self, workload: str, name: str, key: str, value: Any) -> Any:
        with self._server() as server:
            return OPERATIONS[workload, name](server, key, value)

    def _connect(self) -> redis.ConnectionPool:
        if self._pool is None:
            options = dict(self._options)
            if self._sentinels:
                options["host"], options["port"] = self._sentinels.discover_master(self._master)
            pool = redis.ConnectionPool(**options)
            redis.Redis(connection_pool=pool).ping()
            self._pool = pool
        return self._pool

    @contextmanager
    def _server(self) -> Iterator[Any]:
        """Yields the server for one operation. Raises Failed if nothing was sent, or if Redis refused to run it."""
        try:
            pool = self._connect()
        except redis.sentinel.MasterNotFoundError:
            raise Failed("the sentinels name no master") from None
        except redis.RedisError as error:
            raise Failed(f"not connected: {error}") from None
        try:
            yield redis.Redis(connection_pool=pool)
        except redis.RedisError as error:
            pool.disconnect()
            self._pool = None
            if code := _refusal(error):
                raise Failed(code) from None
            raise


def _one_attempt(seconds: float) -> dict[str, Any]:
    """Returns options without retries. redis-py would send a command again after a timeout, and it could run twice."""
    return {"retry": Retry(NoBackoff(), 0), "socket_timeout": seconds, "socket_connect_timeout": seconds}


def _refusal(error: redis.RedisError) -> str:
    """Returns the code of an error that rules out any effect, or "". Others, such as WRONGTYPE, leave the rest of a
    transaction in force."""
    return REFUSALS.get(type(error)) or next((code for code in OTHER_REFUSALS if f"{code} " in str(error)), "")


def _sentinels(text: str) -> list[tuple[str, int]]:
    addresses = [word.strip().partition(":") for word in text.split(",") if word.strip()]
    return [(host, int(port or 26379)) for host, _, port in addresses]


def main() -> None:
    if READS != "linearizable":
        raise SystemExit(f"Redis has no {READS} reads: leave `reads` out of the workload")
    url, sentinels = os.environ.get("REDIS_URL", ""), os.environ.get("REDIS_SENTINELS", "")
    if not url and not sentinels:
        raise SystemExit("client.env needs REDIS_URL, such as redis://redis:6379, or REDIS_SENTINELS")
    if "REDIS_MASTER" in os.environ and not sentinels:
        raise SystemExit("REDIS_MASTER has no effect without REDIS_SENTINELS: name the sentinels, or leave it out")
    try:
        client = RedisClient(url or "redis://", _sentinels(sentinels), os.environ.get("REDIS_MASTER", "mymaster"))
    except ValueError as error:
        raise SystemExit(f"REDIS_URL is redis://HOST:PORT, and REDIS_SENTINELS is HOST:PORT,...: {error}") from None
    serve(client)


if __name__ == "__main__":
    main()
