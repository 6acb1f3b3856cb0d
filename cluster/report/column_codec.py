"""Packs columns of whole numbers into text for a page; assets/data.js unpacks hundreds of thousands in milliseconds.

Format: the length of the header (4 bytes, little-endian), the header (JSON), then the columns, all compressed with zlib
("deflate" in a browser) and encoded as base64. Numbers are zigzag encoded (0, -1, 1, -2 become 0, 1, 2, 3), in some
columns after taking differences. A column has first the lowest byte of every number, then the next byte of every
number, and so on.
"""

from __future__ import annotations

import base64
import json
import sys
import zlib
from array import array
from collections.abc import Mapping, Sequence
from itertools import chain
from operator import sub
from typing import Any

LEVEL = 6


def pack(header: Mapping[str, Any], tables: Mapping[str, Mapping[str, Sequence[int]]]) -> str:
    """`tables`: columns by table and name; those of a table have the same length. A "+" before a column's name stores
    its differences, which is shorter for numbers that grow, such as times; `unpack` returns the name without it."""
    blocks: list[bytes] = []
    described: dict[str, Any] = {}
    for table, columns in tables.items():
        rows = {len(values) for values in columns.values()}
        if len(rows) > 1:
            raise ValueError(f"columns of {table} differ in length: {sorted(rows)}")
        described[table] = {"rows": rows.pop() if rows else 0, "columns": []}
        for name, values in columns.items():
            differences = name.startswith("+")
            data, width = _planes(values, differences)
            described[table]["columns"].append([name.lstrip("+"), width, int(differences)])
            blocks.append(data)
    head = json.dumps({**header, "tables": described}, ensure_ascii=False, separators=(",", ":"), allow_nan=False)
    encoded = head.encode("utf-8", "replace")
    stream = zlib.compressobj(LEVEL)
    parts = [stream.compress(part) for part in (len(encoded).to_bytes(4, "little"), encoded, *blocks)]
    return base64.b64encode(b"".join([*parts, stream.flush()])).decode("ascii")


def _planes(values: Sequence[int], differences: bool) -> tuple[bytes, int]:
    """The bytes of a column, and the number of bytes for each number (0 if all are zero)."""
    numbers = map(sub, values, chain((0,), values)) if differences else values
    zigzag = array("Q", (value << 1 if value >= 0 else (-value << 1) - 1 for value in numbers))
    width = (max(zigzag, default=0).bit_length() + 7) // 8
    if sys.byteorder == "big":
        zigzag.byteswap()
    data = zigzag.tobytes()
    return b"".join(data[plane::8] for plane in range(width)), width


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
