"""Refuses to run real processes on a system other than Linux."""

from __future__ import annotations

import select
import sys

from cluster._base.errors import UsageError


def require_linux() -> None:
    """Raises UsageError unless a cluster's processes can run here. Call it before anything is written."""
    if sys.platform != "linux" or not hasattr(select, "epoll"):
        raise UsageError(
            "a cluster of real processes needs Linux, but the simulator (`run --world sim`) and the labs do not",
            status=1,
        )
