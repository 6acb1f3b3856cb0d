"""`up --store etcd --etcd URL,...`: the options for a real etcd cluster, to a spec and back.

Before anything is started they are checked: the files can be used, etcd answers and gives access, and it does not hold
the objects of another cluster. Nothing is written to etcd.
"""

from collections.abc import Callable, Mapping
from pathlib import Path
from random import Random
from typing import Any

from cluster.base.errors import StatusError, UsageError
from cluster.base.libraries import install_command
from cluster.config.spec import Etcd
from cluster.world.host import Host
from store.mvcc.values import prefix_end

FLAGS = {
    "etcd": "Client URLs of an etcd that runs already, comma-separated; or MACHINE=URL,...",
    "etcd_cacert": "PEM file: CA of etcd's certificates.",
    "etcd_cert": "PEM file: client certificate for etcd.",
    "etcd_key": "PEM file: key of the client certificate.",
    "etcd_user": "User name for etcd.",
    "etcd_password_file": "File with the password in its first line.",
}
REGISTRY = b"/registry/"
ETCD_TIMEOUT = 5.0
"""Timeout, in seconds, of a request to etcd."""
FILES = ("cacert", "cert", "key", "password_file")


def etcd_of(flags: Mapping[str, Any]) -> Etcd | None:
    """The etcd that the options name; None for another engine, and for an etcd that the cluster is to run itself.
    UsageError for options that do not fit together, or for files that cannot be used."""
    given = {name: str(flags.get(name, "")) for name in FLAGS}
    if flags["engine"] != "etcd":
        stray = next((name for name, value in given.items() if value), "")
        if stray:
            raise UsageError(
                "is for --store etcd only",
                place=f"--{stray.replace('_', '-')}",
                remedy="add --store etcd, or leave it out",
            )
        return None
    words = tuple(word.strip() for word in given.pop("etcd").split(",") if word.strip())
    rest = {name.removeprefix("etcd_"): value for name, value in given.items()}
    rest |= {name: str(Path(rest[name]).absolute()) for name in FILES if rest[name]}
    try:
        from store.engines.etcd.endpoints import endpoints
        from store.engines.etcd.transport import password_of, tls_context
    except ModuleNotFoundError as error:
        raise UsageError(f"engine etcd needs {error.name}", place="--store", remedy=install_command(["etcd"])) from None
    if not words and not any(rest.values()):
        return None
    found = Etcd(words, **rest, hosted=False)
    where = endpoints(words)
    if where[0].tls:
        tls_context(found)
    elif found.cacert or found.cert:
        raise UsageError("is for https URLs", place="--etcd-cacert" if found.cacert else "--etcd-cert", remedy="--etcd")
    password_of(found)
    return found


async def check_reachable(etcd: Etcd, *, fresh: bool) -> None:
    """UsageError if etcd does not answer or gives no access. `fresh`: the cluster is new, so etcd must be empty."""
    from store.engines.etcd.client import EtcdClient

    unused: Any = None
    host = Host("up", "client", 1, unused, Random(0), unused, unused, UnpartitionedNetwork(), lambda event, data: None)
    store = EtcdClient(host, etcd, timeout=ETCD_TIMEOUT)
    try:
        await store.range(b"\0", b"\0", count_only=True)
        held = (await store.range(REGISTRY, prefix_end(REGISTRY), count_only=True)).count
    except StatusError as error:
        raise UsageError(
            str(error), place="--etcd", remedy="is it up, and may this user read all keys?", status=1
        ) from None
    finally:
        store.close()
    if fresh and held:
        remedy = "another etcd, or `etcdctl del --prefix /registry/` if that cluster is gone"
        raise UsageError(f"etcd holds {held} objects of another cluster", place="--etcd", remedy=remedy, status=1)


class UnpartitionedNetwork:
    """The network of a host that is in no cluster: nothing is partitioned."""

    def connected(self, machine: str) -> bool:
        return True

    def on_change(self, callback: Callable[[], None]) -> None:
        """There is no change."""


def flags_of(etcd: Etcd | None) -> dict[str, str]:
    """The options that this etcd was made from."""
    if etcd is None:
        return dict.fromkeys(FLAGS, "")
    rest = {f"etcd_{name}": str(getattr(etcd, name)) for name in (*FILES, "user")}
    return {"etcd": ",".join(etcd.endpoints), **rest}
