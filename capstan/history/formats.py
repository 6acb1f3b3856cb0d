"""All formats of history files: detection by content, reading and writing.

`jsonl` and `msgpack` are Capstan's own, `edn`, `json` and `log` are Jepsen's.
"""

import io
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import IO

from capstan.history import msgpack_format, record
from capstan.history.datatypes import Misfit, datatypes_in, first_misfit, operations_on
from capstan.history.jepsen import edn_lines
from capstan.history.jepsen import histories as jepsen
from capstan.history.pairing import Inspector
from capstan.history.record import Operation
from capstan.history.text_blocks import json_values
from cluster.base.documents import encoding
from cluster.base.errors import UsageError

WRITABLE = ("jsonl", "msgpack", "edn", "log")
FORMATS = (*WRITABLE, "json")
MAX_BYTES = 4 << 30
"""Of a file: more than ten million operations, and as many gigabytes of memory."""
_HEAD = 100_000
_ROWS_OF_A_RUN = re.compile(rb"\0\0..[\x90-\x9f\xdc]", re.DOTALL)
"""The files in a run's folder begin with a length and a msgpack array. Text in UTF-32 has a zero as its fifth byte."""


@dataclass(frozen=True, slots=True)
class LoadedHistory:
    """`truncation`: why reading stopped early, if `salvage` was set and the file is damaged."""

    format: str
    history: tuple[Operation, ...]
    truncation: str = ""


def detect(data: bytes, place: str) -> str:
    """One of `FORMATS`; UsageError if it is none."""
    if data[:4] == msgpack_format.MAGIC:
        return "msgpack"
    if _ROWS_OF_A_RUN.match(data):
        remedy = "name that folder, and add --to-format FORMAT --out FILE for a history that stands alone"
        raise UsageError("this is one part of a run's folder", place=place, remedy=remedy)
    encoding.refuse_archive(data, place)
    head = encoding.decode(data[:_HEAD], place, "replace").lstrip()
    first = head.partition("\n")[0]
    if re.match(r'\[?\s*\{\s*["\u201c]', head):
        return "jsonl" if first.startswith("{") and "format" in first and '"process"' not in first else "json"
    if "jepsen.util - " in head:
        return "log"
    if first.startswith(("#jepsen", "#knossos", ";", "[", "(", "{")):
        return "edn"
    raise UsageError(
        "not a history: neither JSON lines, msgpack, EDN nor a log of jepsen.util" if first else "the file is empty",
        place=place,
        remedy=encoding.wrapping(first) or f"set --format to one of {', '.join(FORMATS)}",
    )


def load(data: bytes, place: str, format: str = "", salvage: bool = False) -> LoadedHistory:
    """The history; UsageError names the invalid line or record. `salvage`: use what is before it instead (jsonl and
    msgpack)."""
    return read(io.BytesIO(data), place, format, salvage)


def read(file: IO[bytes], place: str, format: str = "", salvage: bool = False, datatype: str = "") -> LoadedHistory:
    """The same of a file in which one can seek. `datatype` is what it must be about, if that is known."""
    if file.seek(0, io.SEEK_END) > MAX_BYTES:
        raise UsageError(f"larger than {MAX_BYTES >> 30} GiB", place=place, remedy="split the history by its keys")
    file.seek(0)
    format = format or detect(file.read(_HEAD), place)
    if format not in FORMATS:
        raise UsageError(f"no format {format!r}", place="--format", remedy=f"one of {', '.join(FORMATS)}")
    try:
        loaded = _read_format(file, place, format, salvage, datatype)
        for name in [datatype] if datatype else datatypes_in(loaded.history):
            if misfit := first_misfit(name, operations_on(name, loaded.history)):
                # Only the whole history shows a key's type, and to keep every place until then would cost much memory.
                _read_format(file, place, format, salvage, datatype, partial(_refuse, misfit))
        return loaded
    except RecursionError:
        raise UsageError("a value is nested too deeply", place=place, remedy="a few hundred levels at most") from None


def _refuse(misfit: Misfit, operation: Operation, called_at: str, answered_at: str) -> None:
    if operation == misfit.operation:
        place = called_at if misfit.field == "value" else answered_at
        raise UsageError(misfit.sentence(), place=place, remedy="correct it, or name the right --model")


def _read_format(
    file: IO[bytes], place: str, format: str, salvage: bool, datatype: str, inspect: Inspector | None = None
) -> LoadedHistory:
    def blocks() -> Iterator[str]:
        file.seek(0)
        return encoding.blocks(file, place)

    file.seek(0)
    if format == "msgpack":
        return _load_own(format, msgpack_format.read_operations(file, place), salvage, inspect)
    if format == "jsonl":
        return _load_own(format, record.read_lines(blocks(), place), salvage, inspect)
    if format == "edn":
        return LoadedHistory(
            format, jepsen.from_elements(lambda: edn_lines.elements(blocks(), place), place, datatype, inspect)
        )
    if format == "json":
        first, _ = next(json_values(blocks(), place), (None, 0))
        if isinstance(first, dict) and "type" not in first and first.keys() & {"format", "kind"}:
            return _load_own(format, _listed_operations(json_values(blocks(), place), place), salvage, inspect)
        return LoadedHistory(
            format, jepsen.from_elements(lambda: json_values(blocks(), place), place, datatype, inspect)
        )
    history = jepsen.read_log(blocks(), jepsen.REGISTER, place)
    if not history:
        remedy = "a history with calls and answers of clients"
        raise UsageError("the file has no operations", place=place, remedy=remedy)
    return LoadedHistory(format, history)


def _listed_operations(values: jepsen.Elements, place: str) -> Iterator[tuple[Operation, str]]:
    """What `jq` makes of JSON lines: a list, or several lines for each."""
    builder = record.OperationBuilder()
    for value, line in values:
        here = f"{place}:{line}"
        if not isinstance(value, dict):
            raise UsageError("not a JSON object", place=here, remedy="one object for each operation")
        if value != {"format": record.FORMAT}:
            yield builder.from_dict(value, here), here


def _load_own(
    format: str, found: Iterator[tuple[Operation, str]], salvage: bool, inspect: Inspector | None
) -> LoadedHistory:
    damage: list[str] = []

    def until_damaged() -> Iterator[tuple[Operation, str]]:
        try:
            yield from found
        except UsageError as error:
            damage.append(str(error))

    history = tuple(_in_order(until_damaged() if salvage else found, inspect))
    return LoadedHistory(format, history, "".join(damage))


def _in_order(found: Iterable[tuple[Operation, str]], inspect: Inspector | None) -> Iterator[Operation]:
    """UsageError if calls are not in the order of time, or a process has two operations at once."""
    open_: dict[int, Operation] = {}
    latest = float("-inf")
    for operation, here in found:
        if operation.start < latest:
            text = (
                f"time goes back: the operation starts at {operation.start:g} s, after one that starts at {latest:g} s"
            )
            raise UsageError(text, place=here, remedy="sort operations by their start")
        latest = operation.start
        before = open_.get(operation.process)
        if before is not None and before.outcome != "unknown" and before.end > operation.start:
            text = f"process {operation.process} has two operations at once: it calls at {operation.start:g} s, before"
            text += f" its {before.kind} returns at {before.end:g} s"
            remedy = "give concurrent operations different processes"
            raise UsageError(text, place=here, remedy=remedy)
        open_[operation.process] = operation
        if inspect:
            inspect(operation, here, here)
        yield operation


def dump(history: Iterable[Operation], format: str) -> bytes:
    if format == "msgpack":
        return msgpack_format.to_bytes(history)
    if format == "edn":
        return jepsen.to_edn(history).encode()
    if format == "log":
        return jepsen.to_log(history).encode()
    if format == "jsonl":
        return record.to_text(history).encode()
    raise UsageError(f"cannot write format {format!r}", place="--to-format", remedy=f"one of {', '.join(WRITABLE)}")
