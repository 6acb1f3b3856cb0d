"""The address on which a program listens: the pod's own."""

from __future__ import annotations

import os


def pod_ip() -> str:
    return os.environ.get("CAPSTAN_POD_IP") or "127.0.0.1"
