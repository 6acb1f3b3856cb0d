"""Packs columns of whole numbers into text for a page; assets/data.js unpacks hundreds of thousands in milliseconds.

Format: the length of the header (4 bytes, little-endian), the header (JSON), then the columns, all compressed with zlib
("deflate" in a browser) and encoded as base64. Numbers are zigzag encoded (0, -1, 1, -2 become 0, 1, 2, 3), in some
columns after taking differences. A column has first the lowest byte of every number, then the next byte of every
number, and so on.
"""

import base64
import json
import sys
import zlib
from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from operator import sub
from typing import Any

LEVEL = 6
_PIECE = 3 << 14
"""Bytes in a piece of the text. Base64 pads all but multiples of three."""


def pack(header: Mapping[str, Any], tables: Mapping[str, Mapping[str, Sequence[int]]]) -> str:
    """`tables`: columns by table and name; those of a table have the same length. A "+" before a column's name stores
    its differences, which is shorter for numbers that grow, such as times; `unpack` returns the name without it."""
    return "".join(pack_in_pieces(header, tables))


def pack_in_pieces(header: Mapping[str, Any], tables: Mapping[str, Mapping[str, Sequence[int]]]) -> Iterator[str]:
    """Returns the text of `pack` in pieces. The header and the tables are not needed after the call."""
    data = _deflated(_pieces(header, tables))
    return (base64.b64encode(data[at : at + _PIECE]).decode("ascii") for at in range(0, len(data), _PIECE))


def _deflated(pieces: Iterable[bytes]) -> bytearray:
    stream, whole = zlib.compressobj(LEVEL), bytearray()
    for piece in pieces:
        whole += stream.compress(piece)
    whole += stream.flush()
    return whole


def _pieces(header: Mapping[str, Any], tables: Mapping[str, Mapping[str, Sequence[int]]]) -> Iterator[bytes]:
    """Yields the bytes piece by piece, so that only one column at a time is copied."""
    planned: list[tuple[Sequence[int], bool, int]] = []
    described: dict[str, Any] = {}
    for table, columns in tables.items():
        rows = {len(values) for values in columns.values()}
        if len(rows) > 1:
            raise ValueError(f"columns of {table} differ in length: {sorted(rows)}")
        described[table] = {"rows": rows.pop() if rows else 0, "columns": []}
        for name, values in columns.items():
            differences = name.startswith("+")
            width = _width(values, differences)
            described[table]["columns"].append([name.lstrip("+"), width, int(differences)])
            planned.append((values, differences, width))
    yield from _head({**header, "tables": described})
    for column in planned:
        yield from _planes(*column)


def _head(header: Mapping[str, Any]) -> tuple[bytes, bytes]:
    head = json.dumps(header, ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode("utf-8", "replace")
    return len(head).to_bytes(4, "little"), head


def _numbers(values: Sequence[int], differences: bool) -> Iterable[int]:
    return map(sub, values, chain((0,), values), strict=False) if differences else values


def _width(values: Sequence[int], differences: bool) -> int:
    """Returns the number of bytes for each number of a column, which is 0 if all are zero."""
    least, most = (pick(_numbers(values, differences), default=0) for pick in (min, max))
    return (max(2 * most, -2 * least - 1).bit_length() + 7) // 8


def _planes(values: Sequence[int], differences: bool, width: int) -> Iterator[bytes]:
    """Yields the lowest byte of every number of a column, then the next, and so on."""
    zigzag = array("Q", (value << 1 if value >= 0 else (-value << 1) - 1 for value in _numbers(values, differences)))
    if sys.byteorder == "big":
        zigzag.byteswap()
    data = memoryview(zigzag).cast("B")
    for plane in range(width):
        yield data[plane::8].tobytes()


def unpack(text: str) -> tuple[dict[str, Any], dict[str, dict[str, list[int]]]]:
    """The header and the tables from a text that `pack` returned."""
    whole = zlib.decompress(base64.b64decode(text))
    size = int.from_bytes(whole[:4], "little")
    header: dict[str, Any] = json.loads(whole[4 : 4 + size])
    at = 4 + size
    tables: dict[str, dict[str, list[int]]] = {}
    for table, described in header.pop("tables").items():
        rows, columns = described["rows"], tables.setdefault(table, {})
        for name, width, differences in described["columns"]:
            planes = [whole[at + plane * rows : at + (plane + 1) * rows] for plane in range(width)]
            at += width * rows
            numbers = [sum(plane[row] << 8 * n for n, plane in enumerate(planes)) for row in range(rows)]
            values = [-(n + 1 >> 1) if n & 1 else n >> 1 for n in numbers]
            if differences:
                for row in range(1, rows):
                    values[row] += values[row - 1]
            columns[name] = values
    return header, tables
