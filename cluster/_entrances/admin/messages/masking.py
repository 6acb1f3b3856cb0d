"""Masks the values of Secrets, and tokens, passwords and keys, in the decoded body of a message.

A reader may begin at any message, so nothing is learnt from earlier ones. A value is masked by its place, its name or
its form.
"""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import pairwise
from typing import Any

from cluster._entrances.admin.messages.decoding import StoreKey
from cluster._experiments.history.credentials import credentials_in, is_credential, is_credential_argument
from cluster._experiments.history.secret_values import MASK

_OPEN_IN_SECRETS = frozenset(
    "apiVersion kind type name namespace uid resourceVersion creationTimestamp deletionTimestamp "
    "manager operation time fieldsType op path reason fields".split()
)
"""Of a Secret and of a request about one, only these texts are shown. An error's message may quote a value."""
_VALUES_OF_SECRETS = ("data", "stringData", "annotations", "value")
_ALWAYS_MASKED = ("stringData", "binaryData", "kubectl.kubernetes.io/last-applied-configuration")
_PATCHED_BLINDLY = re.compile(r"/(data|stringData|binaryData|annotations|env|args|command|httpHeaders)(/|$)")
"""A JSON patch of these lacks the kind or the name by which a secret value is known."""
_SECRET_TEXT = re.compile(
    r"PRIVATE KEY-----|LS0tLS1CRUdJTi"  # PEM, also in base64
    r"|eyJ[\w-]{8,512}\.[\w-]{8}"  # a JSON Web Token
    r"""|kind[\\"']*\s*:\s*[\\"']*Secret"""  # a manifest
)
_LONGEST_TEXT = 4096
"""A longer text is shown as its size, because the search for passwords can take time quadratic in its length."""


def size_only(size: int) -> str:
    return f"<{size} bytes>"


def masked(kind: str, body: Any) -> Any:
    """Returns a copy that can be written as JSON."""
    return _in_secret(body, "") if kind.startswith("secret.") else _masked(body, "")


def _masked(value: Any, path: str) -> Any:
    if isinstance(value, dict):
        return _in_secret(value, "") if value.get("kind") in ("Secret", "SecretList") else _in_map(value, path)
    if isinstance(value, list):
        return [
            MASK if is_credential_argument(before, item) else _masked(item, f"{path}[]")
            for before, item in pairwise([None, *value])
        ]
    if isinstance(value, StoreKey | bool | float):
        return value
    if isinstance(value, str) and len(value) > _LONGEST_TEXT:
        return size_only(len(value.encode()))
    if isinstance(value, str | int):
        return _scalar(value, path)
    return _hidden(value)


def _in_map(data: dict[Any, Any], path: str) -> dict[str, Any]:
    copy = {}
    for key, value in data.items():
        name = _name_of_value(data) if key == "value" else _name(key)
        is_patched_blindly = key == "value" and _PATCHED_BLINDLY.search(str(data.get("path")))
        if key in _ALWAYS_MASKED or is_patched_blindly:
            copy[_name(key)] = _hidden(value)
        else:
            copy[_name(key)] = _masked(value, f"{path}.{name}")
    return copy


def _name_of_value(pair: dict[Any, Any]) -> str:
    """A container's variable has its name beside its value, and a step of a JSON patch has its path there."""
    return str(pair.get("name") or pair.get("path") or "value").replace("/", ".")


@lru_cache(maxsize=8192)  # an object passes many links, and changes little
def _scalar(value: str | int, path: str) -> str | int:
    if is_credential(path, value):
        return MASK
    if isinstance(value, int):
        return value
    if _SECRET_TEXT.search(value):
        return MASK
    # The longest goes first, or else a password that contains another would be left in part.
    for password in sorted({found.value for found in credentials_in(value)}, key=len, reverse=True):
        value = value.replace(password, MASK)
    return value


def _in_secret(value: Any, field: str) -> Any:
    if field in _VALUES_OF_SECRETS:
        return _hidden(value)
    if isinstance(value, dict):
        return {_name(key): _in_secret(inner, _name(key)) for key, inner in value.items()}
    if isinstance(value, list):
        return [_in_secret(item, field) for item in value]
    if isinstance(value, int) or (isinstance(value, str) and field in _OPEN_IN_SECRETS):
        return value
    return _hidden(value)


def _hidden(value: Any) -> Any:
    """Keeps the keys of a map, and the null with which a patch removes one."""
    if isinstance(value, dict):
        return {_name(key): _hidden(inner) for key, inner in value.items()}
    if isinstance(value, bytes):
        return size_only(len(value))
    return value if value in (None, "") else MASK


def _name(key: Any) -> str:
    return str(key if isinstance(key, str | int) else _hidden(key))
