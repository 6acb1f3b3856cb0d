"""Decodes the header blocks of one connection (HPACK, RFC 7541).

A client sends most headers once and then refers to them by a number. So each is made text and checked only when it is
new. The tables of the specification come from the package `hpack`.
"""

import re
from collections import deque
from functools import cache

from hpack.huffman_constants import REQUEST_CODES, REQUEST_CODES_LENGTH
from hpack.table import HeaderTable

from cluster.base.http2 import COMPRESSION_ERROR, ENHANCE_YOUR_CALM, ProtocolError

TABLE_BYTES = 4096
"""The size of the table of recent headers that every connection begins with. A client may only make it smaller."""
MALFORMED = ""
"""Stands for the name of a header that HTTP/2 forbids. Its request is refused, but the connection goes on."""

Field = tuple[str, str, int]
"""A header's name, its value, and the bytes with which it counts against limits."""

_OVERHEAD = 32
_END_OF_STRING = 256
_NAME = re.compile(r":?[a-z0-9!#$%&'*+.^_`|~-]+")
_CONTROL = re.compile(rb"[\x00-\x08\x0a-\x1f\x7f]")
_OF_HTTP_1 = ("connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade")


def _name(raw: bytes) -> str:
    name = raw.decode("latin-1")
    return name if _NAME.fullmatch(name) and name not in _OF_HTTP_1 else MALFORMED


_STATIC = [(_name(name), value.decode(), len(name + value) + _OVERHEAD) for name, value in HeaderTable.STATIC_TABLE]


class HeaderDecoder:
    def __init__(self, most_bytes: int) -> None:
        """`most_bytes` limits the decoded headers of one block."""
        self._most_bytes = most_bytes
        self._recent: deque[Field] = deque()
        self._names: deque[tuple[str, int]] = deque()
        """Has the name of each recent header and its size, also where a wrong value has made that header malformed."""
        self._size, self._limit = 0, TABLE_BYTES

    def decode(self, block: bytes) -> list[Field]:
        """Raises ProtocolError, after which the decoder cannot be used any more."""
        fields: list[Field] = []
        at, end, total, static = 0, len(block), 0, len(_STATIC)
        try:
            while at < end:
                first = block[at]
                if first & 0x80:
                    index, at = _integer(block, at, 0x7F) if first == 0xFF else (first & 0x7F, at + 1)
                    if not index:
                        raise IndexError
                    field = _STATIC[index - 1] if index <= static else self._recent[index - static - 1]
                elif first & 0xE0 == 0x20:
                    at = self._resize(block, at, is_first=not fields)
                    continue
                else:
                    field, at = self._literal(block, at)
                fields.append(field)
                total += field[2]
                if total > self._most_bytes:
                    raise ProtocolError(f"the headers may have {self._most_bytes} bytes", ENHANCE_YOUR_CALM)
        except IndexError:
            raise ProtocolError("a header block is cut short, or names an unknown header", COMPRESSION_ERROR) from None
        return fields

    def _literal(self, block: bytes, at: int) -> tuple[Field, int]:
        is_kept = block[at] & 0x40
        index, at = _integer(block, at, 0x3F if is_kept else 0x0F)
        if index > len(_STATIC):
            name, name_size = self._names[index - len(_STATIC) - 1]
        elif index:
            name, name_size = _STATIC[index - 1][0], len(HeaderTable.STATIC_TABLE[index - 1][0])
        else:
            raw, at = _string(block, at)
            name, name_size = _name(raw), len(raw)
        raw, at = _string(block, at)
        size = name_size + len(raw) + _OVERHEAD
        field = (MALFORMED if _CONTROL.search(raw) else name, raw.decode("utf-8", "replace"), size)
        if is_kept:
            self._recent.appendleft(field)
            self._names.appendleft((name, name_size))
            self._size += size
            self._evict()
        return field, at

    def _resize(self, block: bytes, at: int, *, is_first: bool) -> int:
        self._limit, at = _integer(block, at, 0x1F)
        if self._limit > TABLE_BYTES or not is_first:
            raise ProtocolError("a wrong change of the header table's size", COMPRESSION_ERROR)
        self._evict()
        return at

    def _evict(self) -> None:
        while self._size > self._limit:
            self._size -= self._recent.pop()[2]
            self._names.pop()


def _integer(block: bytes, at: int, mask: int) -> tuple[int, int]:
    """Returns the number that begins in the bits `mask` of a byte, and where it ends."""
    value = block[at] & mask
    if value < mask:
        return value, at + 1
    for count, byte in enumerate(block[at + 1 : at + 6]):
        value += (byte & 0x7F) << 7 * count
        if byte < 0x80:
            return value, at + 2 + count
    raise IndexError


def _string(block: bytes, at: int) -> tuple[bytes, int]:
    size, start = _integer(block, at, 0x7F)
    if start + size > len(block):
        raise IndexError
    raw = block[start : start + size]
    return _huffman(raw) if block[at] & 0x80 else raw, start + size


class _Prefix(dict[int, tuple[bytes, "_Prefix"]]):
    """The bits of an unfinished Huffman code. It maps each next byte to the letters that this ends, and to the bits
    that are then left. Only bytes that occur are worked out."""

    def __init__(self, bits: str) -> None:
        self.bits = bits
        self.is_padding = len(bits) < 8 and "0" not in bits

    def __missing__(self, byte: int) -> tuple[bytes, _Prefix]:
        letters, bits = bytearray(), self.bits
        for bit in f"{byte:08b}":
            bits += bit
            if (letter := _letters().get(bits)) == _END_OF_STRING:
                raise ProtocolError("a header contains the code that ends a string", COMPRESSION_ERROR)
            if letter is not None:
                letters.append(letter)
                bits = ""
        return self.setdefault(byte, (bytes(letters), _prefix(bits)))


_prefix = cache(_Prefix)


@cache
def _letters() -> dict[str, int]:
    codes = zip(REQUEST_CODES, REQUEST_CODES_LENGTH, strict=True)
    return {f"{code:0{length}b}": letter for letter, (code, length) in enumerate(codes)}


def _huffman(raw: bytes) -> bytes:
    text, prefix = bytearray(), _prefix("")
    for byte in raw:
        letters, prefix = prefix[byte]
        text += letters
    if not prefix.is_padding:
        raise ProtocolError("a header ends in the middle of a letter", COMPRESSION_ERROR)
    return bytes(text)
