"""The machine's resolv.conf, as a pod can use it."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path

from cluster._base.addresses import as_pods_reach

NAME_SERVER = re.compile(r"^(nameserver\s+)([\d.]+)(?!\S)", re.MULTILINE)


def machine_resolver() -> str:
    """Returns the file's text. A server on the machine's localhost has the address at which pods reach it."""
    with suppress(OSError):
        text = Path("/etc/resolv.conf").read_text(errors="replace")
        return NAME_SERVER.sub(lambda found: found[1] + as_pods_reach(found[2]), text)
    return ""
