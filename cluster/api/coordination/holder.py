"""Reads from a Lease which host holds it."""

import re
from collections.abc import Mapping
from typing import Any

_COMPONENTS = "scheduler|controller-manager|cloud-controller-manager|federation-manager|federation-agent"
_OF_A_COMPONENT = re.compile(rf"((?:{_COMPONENTS})-\d+)_[0-9a-f-]{{36}}")


def identity_of(lease: Mapping[str, Any] | None) -> str:
    """Returns the holderIdentity, or "". Each process of a component has one of its own."""
    return str(((lease or {}).get("spec") or {}).get("holderIdentity") or "")


def holder_of(lease: Mapping[str, Any] | None) -> str:
    """Returns the holder's identity, or "". A component adds a UUID to its host's name, which is cut."""
    identity = identity_of(lease)
    found = _OF_A_COMPONENT.fullmatch(identity)
    return found[1] if found else identity
