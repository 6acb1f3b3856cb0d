"""Validation of namespaces."""

from typing import Any

import pytest

from cluster.api.validation.validate import validate

DELETED = {"deletionTimestamp": "2026-01-01T00:00:00Z"}


def namespace(phase: str, **meta: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "n", **meta}, "status": {"phase": phase}}


@pytest.mark.parametrize(
    ("meta", "right", "wrong"), [({}, "Active", "Terminating"), (DELETED, "Terminating", "Active")]
)
def test_the_phase_follows_deletion(meta: dict[str, str], right: str, wrong: str) -> None:
    """A status of Terminating alone would refuse all new objects, and nothing would ever delete the namespace."""
    old = namespace(right, **meta)
    assert validate(old, old, subresource="status") == []
    (error,) = validate(namespace(wrong, **meta), old, subresource="status")
    assert str(error).startswith(f'status.Phase: Invalid value: "{wrong}": must be {right} while')
