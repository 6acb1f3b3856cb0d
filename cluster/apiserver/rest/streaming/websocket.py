"""Kubernetes' framing over WebSockets (KEP-4006).

exec, attach and port-forward have several channels; the first byte of each message is the channel:

    0 stdin   1 stdout   2 stderr   3 status   4 resize   255 (v5): the channel in the next byte is closed

A watch or a log has one, for browsers, which cannot read a response as it arrives (`stream_messages`).
"""

import base64
import binascii
import json
from collections.abc import Sequence
from typing import Any

from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.serialization.negotiation import JSON
from cluster.apiserver.rest.serialization.responses import json_bytes

STDIN, STDOUT, STDERR, STATUS, RESIZE, CLOSE = 0, 1, 2, 3, 4, 255
CHANNEL_V5, CHANNEL_V4, CHANNEL_BASE64 = "v5.channel.k8s.io", "v4.channel.k8s.io", "base64.channel.k8s.io"
CHANNEL_PROTOCOLS = (
    CHANNEL_V5,
    CHANNEL_V4,
    "v4.base64.channel.k8s.io",
    "base64.binary.k8s.io",
    CHANNEL_BASE64,
    "channel.k8s.io",
    "binary.k8s.io",
    "",
)
MAX_PAYLOAD = 32 * 1024
"""Bytes of data in one message: common clients take 64 KiB, channel and base64 included."""
BEARER_PROTOCOL_PREFIX = "base64url.bearer.authorization.k8s.io."


def choose_protocol(offered: Sequence[str], known: Sequence[str] = CHANNEL_PROTOCOLS) -> str | None:
    """The first offered protocol that is known; "" for a client that offers none, None if all are unknown. A browser's
    bearer token, which is sent in the same header, does not count."""
    names = [name for name in offered if not name.startswith(BEARER_PROTOCOL_PREFIX)]
    if not names:
        return ""
    return next((name for name in names if name in known), None)


def payloads(data: bytes) -> list[bytes]:
    return [data[at : at + MAX_PAYLOAD] for at in range(0, len(data) or 1, MAX_PAYLOAD)]


def encode_frame(channel: int, data: bytes, protocol: str) -> bytes | str:
    """A message; text in the base64 protocols."""
    if "base64." in protocol:
        return f"{channel}{base64.b64encode(data).decode()}"
    return bytes((channel,)) + data


def decode_frame(message: bytes | str, protocol: str) -> tuple[int, bytes]:
    """(channel, data) of a message. BadRequest if it is empty or cannot be decoded. In a binary protocol, text is
    decoded like bytes: Kubernetes' Python client sends it."""
    if "base64." in protocol:
        text = message.decode(errors="replace") if isinstance(message, bytes) else message
        if not text[:1].isdecimal():
            raise bad_request("a message must begin with the digit of its channel")
        try:
            return int(text[0]), base64.b64decode(text[1:], validate=True)
        except binascii.Error, ValueError:
            raise bad_request("the message is not base64") from None
    data = message.encode() if isinstance(message, str) else message
    if not data:
        raise bad_request("an empty message has no channel")
    return data[0], data[1:]


def parse_terminal_size(data: bytes) -> tuple[int, int] | None:
    """Width and height in a resize message; None if it is invalid."""
    try:
        size = json.loads(data)
        return int(size["Width"]), int(size["Height"])
    except ValueError, KeyError, TypeError:
        return None


def status_message(status: dict[str, Any], protocol: str) -> bytes:
    """Returns the last message of a session. Before version 4 it is the text of an error, and a success has none."""
    if protocol.startswith(("v4.", "v5.")):
        return json_bytes(status)
    return str(status.get("message", "")).encode()


def exit_status(code: int) -> dict[str, Any]:
    """The Status for a command's exit code."""
    if code == 0:
        return {"metadata": {}, "status": "Success"}
    return {
        "metadata": {},
        "status": "Failure",
        "reason": "NonZeroExitCode",
        "message": f"command terminated with non-zero exit code: exit status {code}",
        "details": {"causes": [{"reason": "ExitCode", "message": str(code)}]},
    }


BINARY_BASE64 = "base64.binary.k8s.io"
BINARY_PROTOCOLS = (BINARY_BASE64, "binary.k8s.io")
"""For a client that offers none, data is sent as in the second."""


def stream_messages(data: bytes, content_type: str, protocol: str) -> list[str | bytes]:
    """The messages for `data`: one for each event of a watch, or as many as a chunk of a log needs."""
    if content_type == JSON:
        return [line.decode() for line in data.split(b"\n") if line]
    if protocol == BINARY_BASE64:
        return [base64.b64encode(part).decode() for part in payloads(data)]
    return [*payloads(data)]
