"""`up --audit-policy`: read, check and save the policy by which the apiservers write their audit logs."""

import json
from pathlib import Path
from typing import Any

from capstan.output.notices import notice
from cluster.apiserver.audit.policy import DEFAULT_POLICY, parse_policy
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file

KEPT = "audit-policy.json"
NONE = "none"


def read(option: str) -> dict[str, Any] | None:
    """The policy in a file (YAML or JSON); {} for "none", None for "". UsageError for a file that is not a policy."""
    if not option:
        return None
    if option == NONE:
        return {}
    place = f"--audit-policy {option}"
    try:
        with Path(option).open("rb") as stream:
            text = reader.read_stream(stream, place)
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror}", place=place) from None
    for warning in reader.parse(text, place).warnings:
        notice(f"Warning: {warning}")
    document = reader.load(text, place)
    parse_policy(document, place)
    found: dict[str, Any] = document
    return found


def save_policy(where: Path, policy: dict[str, Any] | None) -> None:
    """Save the policy for this cluster; None keeps the one there is."""
    if policy is not None:
        replace_file(where / KEPT, (json.dumps(policy, indent=2) + "\n").encode())


def load_policy(where: Path) -> dict[str, Any] | None:
    """The saved policy; None for a cluster without an audit log."""
    path = where / KEPT
    if not path.exists():
        return DEFAULT_POLICY
    found: dict[str, Any] = json.loads(path.read_text())
    return found or None
