"""The log of all that has reached a simulation from outside, as frames of msgpack."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from cluster.base.framing import FrameBuffer, encode_frame
from cluster.bus.wire import pack, unpack

MARK = "mark"
"""The operation of an input that does nothing, and is only logged for its digest."""
CHOOSE, PLAY = "choose", "play"
"""The operations that make a choice, and that begin a scenario."""
_CHUNK = 1 << 20


class Input(NamedTuple):
    """One thing that was done to the simulation.

    `sender` is the number of a connection. `digest` is that of the journal before the input, by which a repetition
    notices that it has gone another way."""

    time: float
    sender: int
    message: dict[str, Any]
    digest: str


def encode(entry: Input) -> bytes:
    return encode_frame(pack(tuple(entry)))


def read(path: Path, offset: int = 0) -> Iterator[Input]:
    """Yields the inputs from a byte offset on."""
    return (Input(*unpack(payload)) for payload in _payloads(path, offset))


def with_operation(path: Path, *ops: str, offset: int = 0) -> Iterator[tuple[int, Input]]:
    """Yields the inputs of these operations, each with the number of inputs before it. Most others are not decoded."""
    sought = [pack("op") + pack(op) for op in ops]
    for position, payload in enumerate(_payloads(path, offset)):
        if any(map(payload.__contains__, sought)) and (entry := Input(*unpack(payload))).message["op"] in ops:
            yield position, entry


def _payloads(path: Path, offset: int) -> Iterator[bytes]:
    frames = FrameBuffer()
    while data := _chunk(path, offset):
        offset += len(data)
        yield from frames.feed(data)


def _chunk(path: Path, offset: int) -> bytes:
    """The file is not kept open, because a checkpoint may close all descriptors between two inputs."""
    with path.open("rb") as file:
        file.seek(offset)
        return file.read(_CHUNK)
