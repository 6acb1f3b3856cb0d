"""Frames: a length (4 bytes, big-endian) and that many bytes of payload, one frame after the other.

Journals and histories are files of frames; pipes and sockets between the processes of a cluster carry them.
"""

from collections.abc import Iterator
from struct import Struct
from typing import IO

HEAD = Struct(">I")


def encode_frame(payload: bytes) -> bytes:
    return len(payload).to_bytes(4, "big") + payload


def iter_frames(data: bytes | memoryview, start: int = 0) -> Iterator[tuple[bytes, int]]:
    """The payload of each whole frame from `start`, and the position after it; a frame that was cut off is left."""
    length_at, have = HEAD.unpack_from, len(data)
    while start + 4 <= have:
        end = start + 4 + length_at(data, start)[0]
        if end > have:
            return
        yield bytes(data[start + 4 : end]), end
        start = end


def read_frame(file: IO[bytes]) -> bytes | None:
    """The payload of the next frame; None at the end of the file, also in the middle of a frame."""
    head = file.read(4)
    if len(head) < 4:
        return None
    (length,) = HEAD.unpack(head)
    payload = file.read(length)
    return payload if len(payload) == length else None


class FrameBuffer:
    """Takes bytes in pieces of any size and returns the payloads of the frames that have become complete."""

    def __init__(self, limit: int = 0xFFFFFFFF) -> None:
        """`limit`: bytes of the longest payload."""
        self._limit = limit
        self._rest = bytearray()

    def feed(self, data: bytes) -> list[bytes]:
        """ValueError for a frame that announces more than the limit."""
        self._rest += data
        with memoryview(self._rest) as view:
            frames = list(iter_frames(view))
        if frames:
            del self._rest[: frames[-1][1]]
        if len(self._rest) >= 4 and HEAD.unpack_from(self._rest)[0] > self._limit:
            raise ValueError(f"a frame of {HEAD.unpack_from(self._rest)[0]} bytes is over the limit of {self._limit}")
        return [payload for payload, _ in frames]
