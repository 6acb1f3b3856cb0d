"""The plain values of which a student's own messages and commands consist."""

from typing import Any

import msgpack

from capstan.course.labs.process.values import decode


def pack(value: Any) -> bytes:
    """Returns a plain value as bytes. Raises TypeError for any other value."""
    try:
        data: bytes = msgpack.packb(value)
        decode(data)
    except (TypeError, ValueError, OverflowError) as error:
        plain = "None, booleans, numbers, texts, bytes, lists, and dicts whose keys are texts or numbers"
        raise TypeError(f"not a plain value ({error}); plain are {plain}") from None
    return data
