"""Reads from a Lease which host holds it."""

import re
from collections.abc import Mapping
from typing import Any

_COMPONENTS = "scheduler|controller-manager|cloud-controller-manager|federation-manager|federation-agent"
_OF_A_COMPONENT = re.compile(rf"((?:{_COMPONENTS})-\d+)_[0-9a-f-]{{36}}")


def holder_of(lease: Mapping[str, Any] | None) -> str:
    """Returns the holder's identity, or "". A component adds a UUID to its host's name, which is cut."""
    identity = str(((lease or {}).get("spec") or {}).get("holderIdentity") or "")
    found = _OF_A_COMPONENT.fullmatch(identity)
    return found[1] if found else identity
