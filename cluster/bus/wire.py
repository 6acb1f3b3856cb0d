"""Envelopes as msgpack frames and back, with a version and limits."""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

import msgpack

from cluster.world.host import Envelope

VERSION = 1
MAX_FRAME = 64 * 1024 * 1024
"""Bytes of one frame; a snapshot chunk or a list page must stay below."""
MAX_OBJECT_DEPTH = 200
"""Levels of maps and lists in an API object, as in a manifest and in a body over HTTPS."""
MAX_DEPTH = MAX_OBJECT_DEPTH + 24
"""Nesting of a body, outer map included: any object, and the messages around it."""
MAX_NAME = 256
"""Characters of a kind or an address."""

SHORT_FRAME = 4096
_OPENING = bytes((*range(0x80, 0xA0), *range(0xDC, 0xE0)))
"""First bytes of maps and arrays in msgpack."""

_packer = msgpack.Packer(use_bin_type=True, autoreset=True)
pack_directly: Final[Callable[[Any], bytes]] = _packer.pack
"""Does what `pack` does, without a call in Python."""
unpack_directly: Final[Callable[[bytes | memoryview], Any]] = partial(msgpack.unpackb, strict_map_key=False)
"""Does the same for `unpack`, for bytes that this process has packed. It raises msgpack's own errors."""


class WireError(ValueError):
    """A frame that is malformed, too large, too deep or of another version. It is counted and dropped."""


def pack(value: Any) -> bytes:
    """TypeError for a type that msgpack does not know: a bug in the caller."""
    data: bytes = pack_directly(value)
    return data


def unpack(data: bytes | memoryview) -> Any:
    """The value, or WireError. Maps with string keys come back as dict, binaries as bytes."""
    try:
        return unpack_directly(data)
    except Exception as error:  # msgpack raises a dozen kinds, ValueError to StackError; all mean one thing
        raise WireError(f"not msgpack: {type(error).__name__}: {error}") from None


def encode(
    kind: str,
    src: str,
    dst: str,
    boot: int,
    id: int,
    corr: int,
    timeout: float,
    lamport: int,
    body: Any,
) -> bytes:
    """One frame: a msgpack array of ten, the version first."""
    data: bytes = pack_directly((VERSION, kind, src, dst, boot, id, corr, timeout, lamport, body))
    return data


def decode(frame: bytes | memoryview) -> Envelope:
    """The envelope. WireError with the reason, and no other exception, whatever the bytes are."""
    if len(frame) > MAX_FRAME:
        raise WireError(f"frame of {len(frame)} bytes is over the limit of {MAX_FRAME}")
    fields = unpack(frame)
    if type(fields) is not list or not fields:
        raise WireError("a frame is a msgpack array")
    if fields[0] != VERSION or type(fields[0]) is not int:
        raise WireError(f"wire version {str(fields[0])[:32]!r}, this is version {VERSION}")
    if len(fields) != 10:
        raise WireError(f"a frame has 10 fields, this one {len(fields)}")
    _, kind, src, dst, boot, id, corr, timeout, lamport, body = fields
    if not (type(kind) is type(src) is type(dst) is str and kind and src and dst):
        raise WireError("kind, source and destination are strings that are not empty")
    if len(kind) > MAX_NAME or len(src) > MAX_NAME or len(dst) > MAX_NAME:
        raise WireError("kind, source and destination are short strings")
    if not (type(boot) is type(id) is type(corr) is type(lamport) is int):
        raise WireError("boot, id, correlation and Lamport time are whole numbers")
    if boot < 0 or id < 0 or corr < 0 or lamport < 0:
        raise WireError("boot, id, correlation and Lamport time are whole numbers from 0")
    if type(timeout) is not float and type(timeout) is not int or not 0 <= timeout < 1e9:
        raise WireError("timeout is seconds from 0")
    if nests_deeper(body, frame, MAX_DEPTH):
        raise WireError(f"the body nests deeper than {MAX_DEPTH}")
    return Envelope(kind, src, dst, boot, id, corr, float(timeout), lamport, body)


def nests_deeper(body: Any, packed: bytes | memoryview, most: int) -> bool:
    """Whether `body`, which `packed` holds as msgpack, has more than `most` levels of maps and lists."""
    if len(packed) <= most:
        return False
    # Each level of nesting costs a byte that can open a map or an array: with few of them there is nothing to check.
    # A long frame has many such bytes, and counting them costs more than the check.
    if len(packed) <= SHORT_FRAME and len(packed) - len(bytes(packed).translate(None, _OPENING)) <= most:
        return False
    level = [body]
    depth = 0
    while level:
        depth += 1
        if depth > most:
            return True
        below: list[Any] = []
        for value in level:
            if type(value) is dict:
                for item in value.values():
                    if type(item) is dict or type(item) is list:
                        below.append(item)
            elif type(value) is list:
                for item in value:
                    if type(item) is dict or type(item) is list:
                        below.append(item)
        level = below
    return False
