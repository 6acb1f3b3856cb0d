"""The pod's address, and the one on which a program listens."""

import os

from cluster.config.address_plan import is_private


def pod_ip() -> str:
    return os.environ.get("CAPSTAN_POD_IP") or "127.0.0.1"


def listen_ip() -> str:
    """Returns what a server binds. A pod with a network of its own has a localhost of its own too."""
    return "0.0.0.0" if is_private(pod_ip()) else pod_ip()
