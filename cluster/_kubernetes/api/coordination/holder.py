"""Reads from a Lease which host holds it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_OF_A_PROGRAM = re.compile(r"((?:scheduler|controller-manager)-\d+)_[0-9a-f-]{36}")


def holder_of(lease: Mapping[str, Any] | None) -> str:
    """Returns the holder's identity, or "". Kubernetes' own programs add a UUID to their host's name, which is cut."""
    identity = str(((lease or {}).get("spec") or {}).get("holderIdentity") or "")
    found = _OF_A_PROGRAM.fullmatch(identity)
    return found[1] if found else identity
