"""The one way from the packed body of a message to a text that may be shown."""

import json
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from capstan.history.secrets.places import PublicText
from capstan.history.secrets.values import Secrets
from capstan.messages.decoding import decoded
from cluster.bus.wire import unpack

_OPAQUE = (
    *(f"kubelet.{name}" for name in ("logs", "exec", "session", "portforward", "recovery")),
    "store.backup.read",
    "raftos.",
)
"""These kinds carry what users and other programs have written, in which no rule could find every secret."""
_LONGEST_TEXT = 4096
"""A longer text is a file rather than a field, and is shown as its size."""
NOT_SEARCHED = "(left out: it may quote a Secret, and the Secrets could not be read yet)"


def body_text(kind: str, packed: bytes, secrets: Secrets | None, *, is_of_run: bool = False) -> str:
    """Returns one line of JSON in ASCII with all secrets masked, or only the size if the body cannot be decoded.

    `secrets` are those of the cluster. Without them, the messages of Events and statuses are left out, because they
    quote what containers and probes have written. What `is_of_run` may be published in a report."""
    if kind.startswith(_OPAQUE):
        return _size(len(packed))
    known = Secrets() if secrets is None else secrets
    mask: Callable[[Any], Any] = partial(known.in_body, in_config_maps=is_of_run)
    if kind.startswith("secret.") or (is_of_run and kind == "configmap.patch"):  # a patch does not say what it is for
        mask = known.in_message_about_secret
    try:
        return json.dumps(mask(_readable(decoded(kind, unpack(packed)), shows_quotes=secrets is not None)))
    except ValueError, TypeError, LookupError, RecursionError:
        return _size(len(packed))


def own_body_text(packed: bytes, secrets: Secrets) -> str:
    """Does the same for a message of the user's own hosts, whose kind says nothing about its form."""
    try:
        body = _readable(_with_texts(unpack(packed)), shows_quotes=True)
        return json.dumps(secrets.in_own_body(body))
    except ValueError, TypeError, RecursionError:
        return _size(len(packed))


def _with_texts(value: Any) -> Any:
    """Turns the bytes that are a text into that text, in which the filter can search."""
    if isinstance(value, dict):
        return {_with_texts(key): _with_texts(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [_with_texts(item) for item in value]
    if isinstance(value, bytes):
        with suppress(UnicodeDecodeError):
            return value.decode()
    return value


def _size(size: int) -> PublicText:
    return PublicText(f"<{size} bytes>")


def _readable(value: Any, field: Any = "", *, shows_quotes: bool) -> Any:
    """Returns a copy without the parts that the filter cannot search."""
    if field == "binaryData" and isinstance(value, dict):
        return {str(name): _size(len(encoded) * 3 // 4) for name, encoded in value.items()}
    if isinstance(value, dict):
        shows_quotes |= field == "error"  # a server's own words
        return {
            str(_readable(key, shows_quotes=True)): _readable(inner, key, shows_quotes=shows_quotes)
            for key, inner in value.items()
        }
    if isinstance(value, list):
        return [_readable(item, shows_quotes=shows_quotes) for item in value]
    if isinstance(value, bytes):
        return _size(len(value))
    if isinstance(value, str) and len(value) > _LONGEST_TEXT:
        return _size(len(value.encode()))
    if field == "message" and not shows_quotes:
        return PublicText(NOT_SEARCHED)
    return value
