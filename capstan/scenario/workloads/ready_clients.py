"""Lists the clients that come with Capstan, with their libraries and the variables that they read."""

from collections.abc import Mapping
from dataclasses import dataclass

_OF_ALL = ("register", "append", "set", "counter", "unique-ids")


@dataclass(frozen=True, slots=True)
class ReadyClient:
    """A client that imports `library`, which the extra `extra` installs. It takes its `variables` from `client.env`
    alone. The library reads `library_variables` by itself, also from the user's environment."""

    library: str
    extra: str
    variables: tuple[str, ...]
    library_variables: tuple[str, ...] = ()
    workloads: tuple[str, ...] = _OF_ALL


_LIBPQ = """CHANNELBINDING CLIENTENCODING DATABASE DATESTYLE GEQO GSSDELEGATION GSSENCMODE GSSLIB HOSTADDR KRBSRVNAME
    LOADBALANCEHOSTS LOCALEDIR MAXPROTOCOLVERSION MINPROTOCOLVERSION OPTIONS PASSFILE PASSWORD PORT REQUIREAUTH
    REQUIREPEER SERVICE SERVICEFILE SSLCERT SSLCERTMODE SSLCOMPRESSION SSLCRL SSLCRLDIR SSLKEY SSLMAXPROTOCOLVERSION
    SSLMINPROTOCOLVERSION SSLMODE SSLNEGOTIATION SSLROOTCERT SSLSNI SYSCONFDIR TZ USER"""
"""The variables of libpq, without their prefix PG, and without those whose parameter the client always sets."""

READY_CLIENTS: Mapping[str, ReadyClient] = {
    "redis": ReadyClient(
        "redis",
        "redis",
        ("REDIS_URL", "REDIS_SENTINELS", "REDIS_MASTER"),
        workloads=(*_OF_ALL, "bank", "rw-register", "queue", "lock", "log"),
    ),
    "postgres": ReadyClient(
        "psycopg",
        "postgres",
        ("POSTGRES_URL", "POSTGRES_ISOLATION"),
        tuple(f"PG{name}" for name in _LIBPQ.split()),
        (*_OF_ALL, "bank", "rw-register"),
    ),
    "etcd": ReadyClient("etcd3gw", "etcd-client", ("ETCD_ENDPOINTS",)),
}
