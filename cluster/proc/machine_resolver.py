"""The machine's resolv.conf, as a pod can use it."""

import re
from contextlib import suppress
from pathlib import Path

from cluster.config.address_plan import AddressPlan

NAME_SERVER = re.compile(r"^(nameserver\s+)([\d.]+)(?!\S)", re.MULTILINE)


def machine_resolver(plan: AddressPlan | None = None) -> str:
    """Returns the file's text. A server on the machine's localhost has the address at which pods reach it."""
    as_pods_reach = (plan or AddressPlan(0)).as_pods_reach
    with suppress(OSError):
        text = Path("/etc/resolv.conf").read_text(errors="replace")
        return NAME_SERVER.sub(lambda found: found[1] + as_pods_reach(found[2]), text)
    return ""
