"""The messages between a campaign and its workers: frames of msgpack on pipes."""

from collections.abc import Iterator
from typing import IO, Any

from cluster.base.framing import FrameBuffer, encode_frame, read_frame
from cluster.bus.wire import pack, unpack


def write(pipe: IO[bytes], message: Any) -> None:
    pipe.write(encode_frame(pack(message)))
    pipe.flush()


def read(pipe: IO[bytes]) -> Any:
    """The next message; None at the end of the pipe, torn or not."""
    payload = read_frame(pipe)
    return None if payload is None else unpack(payload)


class Splitter:
    """Bytes as they come, in any pieces; whole messages as they are complete."""

    def __init__(self) -> None:
        self._frames = FrameBuffer()

    def feed(self, data: bytes) -> Iterator[Any]:
        return map(unpack, self._frames.feed(data))
