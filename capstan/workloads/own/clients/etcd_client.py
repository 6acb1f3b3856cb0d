"""The ready client for etcd 3.4 and later, on etcd3gw, which speaks to the JSON gateway on etcd's client port.

ETCD_ENDPOINTS lists the members' URLs, with commas. Client N talks only to the member at position N modulo their
number, so a partition that cuts that member off is not hidden by a change to another one.
"""

import json
import os
from base64 import b64decode, b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception
from urllib3.exceptions import ConnectTimeoutError

from capstan.workloads.own.clients.protocol import NUMBER, READS, TIMEOUT, Client, Failed, serve

PREFIX = "/capstan/"
PATIENCE = 0.8
"""The share of the workload's timeout after which a request is given up. The rest is for the answer to Capstan, which
would otherwise kill this process and start another."""


class EtcdClient(Client):
    def __init__(self, endpoint: str) -> None:
        host, port = _address(endpoint)
        self._etcd = Etcd3Client(host, port, timeout=PATIENCE * TIMEOUT, api_path="/v3/")
        self._etcd.session.trust_env = False  # a proxy of this machine cannot reach the cluster

    def open(self) -> None:
        # A member tells its status without a majority, so a new process can also begin at one that is cut off.
        with _request(writes=False):
            self._etcd.status()

    def read(self, key: str) -> int | None:
        with _request(writes=False):
            found = self._etcd.get(PREFIX + key, serializable=READS == "serializable")
        return int(found[0]) if found else None

    def write(self, key: str, value: int) -> None:
        with _request(writes=True):
            self._etcd.put(PREFIX + key, str(value))

    def cas(self, key: str, expected: int | None, new: int) -> bool:
        with _request(writes=True):
            if expected is None:
                return self._etcd.create(PREFIX + key, str(new))
            return self._etcd.replace(PREFIX + key, str(expected), str(new))

    def txn(self, steps: list[list[Any]]) -> list[list[Any]]:
        """Reads all lists at one revision, and writes the longer ones back if none of them has changed since."""
        keys = list(dict.fromkeys(key for _, key, _ in steps))
        stored = self._snapshot(keys)
        lists: dict[str, list[int]] = {
            key: json.loads(b64decode(row["value"])) if row else [] for key, row in stored.items()
        }
        done, changed = [], {}
        for kind, key, element in steps:
            if kind == "append":
                lists[key] = changed[key] = [*lists[key], element]
            done.append([kind, key, element if kind == "append" else lists[key]])
        if changed:
            self._commit({key: row.get("mod_revision", 0) for key, row in stored.items()}, changed)
        return done

    def perform(self, workload: str, name: str, key: str, value: Any) -> Any:
        match workload, name:
            case "set", "add":
                return self.write(f"{key}/{value}", value)
            case "set", "read":
                return self._elements(key)
            case "counter", "read":
                return self.read(key)
            case ("counter", "add") | ("unique-ids", "generate"):
                old = self.read(key)
                if not self.cas(key, old, new := (old or 0) + (1 if value is None else value)):
                    raise Failed("conflict")
                return new
        return super().perform(workload, name, key, value)

    def _elements(self, key: str) -> list[int]:
        # "0" is the character after "/".
        below = {"key": _name(f"{key}/"), "range_end": _name(f"{key}0"), "serializable": READS == "serializable"}
        with _request(writes=False):
            answer: Any = self._etcd.transaction({"success": [{"request_range": below}]})
        return [int(b64decode(row["value"])) for row in answer["responses"][0]["response_range"].get("kvs", ())]

    def _snapshot(self, keys: list[str]) -> dict[str, dict[str, Any]]:
        """Returns etcd's record of each key, which is empty for an absent one."""
        ranges = [{"request_range": {"key": _name(key), "serializable": READS == "serializable"}} for key in keys]
        with _request(writes=False):
            answer: Any = self._etcd.transaction({"success": ranges})
        rows = (each["response_range"].get("kvs", [{}])[0] for each in answer["responses"])
        return dict(zip(keys, rows, strict=True))

    def _commit(self, revisions: dict[str, Any], lists: dict[str, list[int]]) -> None:
        unchanged = [
            {"key": _name(key), "target": "MOD", "result": "EQUAL", "mod_revision": revision}
            for key, revision in revisions.items()
        ]
        puts = [{"request_put": {"key": _name(key), "value": _base64(json.dumps(lists[key]))}} for key in lists]
        with _request(writes=True):
            answer = self._etcd.transaction({"compare": unchanged, "success": puts})
        if not answer.get("succeeded"):
            raise Failed("conflict")


class Unconfirmed(Exception):
    """A write was sent, and etcd has not said that it is committed."""


@contextmanager
def _request(*, writes: bool) -> Iterator[None]:
    """Turns the library's errors into outcomes. A write has certainly failed only if there was no connection, since a
    member that reports a timeout or a lost leader may have passed the write on before."""
    try:
        yield
    except Etcd3Exception as error:
        cause = error.__context__
        reason = getattr(cause.args[0], "reason", None) if cause is not None and cause.args else None
        if isinstance(reason, ConnectTimeoutError):  # its subclasses are a refusal and a name that does not resolve
            raise Failed(f"no connection: {reason.__cause__}") from None
        text = type(cause).__name__ if cause is not None else _message(error.detail_text or "")
        raise (Unconfirmed if writes else Failed)(text) from None


def _message(body: str) -> str:
    try:
        return str(json.loads(body)["message"])
    except ValueError, LookupError, TypeError:
        return body.strip()[:200]


def _name(key: str) -> str:
    return _base64(PREFIX + key)


def _base64(text: str) -> str:
    return b64encode(text.encode()).decode()


def _address(endpoint: str) -> tuple[str, int]:
    try:
        url = urlsplit(endpoint if "://" in endpoint else f"http://{endpoint}")
        if url.scheme == "http" and url.hostname and url.path in ("", "/") and url.username is None:
            return url.hostname, url.port or 2379
    except ValueError:
        pass
    raise SystemExit(f"ETCD_ENDPOINTS has {endpoint!r}: write http://HOST:PORT; this client has neither TLS nor logins")


def main() -> None:
    if READS not in ("linearizable", "serializable"):
        raise SystemExit(f"etcd has no {READS} reads: give the workload `reads: linearizable` or `reads: serializable`")
    endpoints = os.environ.get("ETCD_ENDPOINTS", "http://etcd:2379").split(",")
    serve(EtcdClient(endpoints[NUMBER % len(endpoints)].strip()))


if __name__ == "__main__":
    main()
