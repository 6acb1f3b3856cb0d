"""Names of the nodes' components that earlier releases offered, and that the product no longer uses."""

import errno
import os
import socket
from collections.abc import Mapping
from typing import Any

from cluster._world.proc.network import seccomp
from cluster._world.proc.pack.guest import GuestLinks
from cluster._world.proc.supervisor.control_protocol import encode_frame
from nodes._proxy.packed import ITEM

DATABASES = ("redis", "valkey", "mysql", "mariadb", "postgres")
LOST_MESSAGE = "The container could not be located when the pod's node came back"


def join_network(env: Mapping[str, str]) -> None:
    """In a new process of the container with this environment, before its program starts."""
    if not env.get("CAPSTAN_NETWORK") or not env.get("CAPSTAN_POD_IP"):
        return
    with socket.socket(socket.AF_UNIX) as sock:
        if sock.connect_ex(env["CAPSTAN_NETWORK"]):
            return  # the cluster is going down
        # `unavailable` would fork. Under uvloop a `preexec_fn` is a fork handler, so this function would run again.
        listeners, unreached = [], seccomp.lacking()
        if not unreached:
            try:
                listeners.append(seccomp.install())
            except OSError as error:
                unreached = seccomp.explain_refusal(error.errno or errno.EINVAL)
        place = (env.get(f"CAPSTAN_{name}", "") for name in ("POD_IP", "MACHINE", "POD", "NAMESERVER"))
        seccomp.hand_over(sock, encode_frame({"op": "intercept", "origin": [*place, unreached]}), listeners)
        for listener in listeners:
            os.close(listener)


class SharedWatch:
    def is_within_reach(self: Any, links: GuestLinks) -> bool:
        """Returns whether there is an apiserver from which no partition separates the proxy."""
        return any(links.reaches(server, ITEM) for server in self._config.apiservers)
