"""The part of orjson that Capstan uses, for Pyodide, which gets no compiled library of ours."""

import dataclasses
import json
import math
from typing import Any

JSONDecodeError = json.JSONDecodeError
OPT_SORT_KEYS = 32


class Fragment:
    def __init__(self, text: bytes) -> None:
        self.text = text


def _plain(value: Any) -> Any:
    if isinstance(value, Fragment):
        return json.loads(value.text)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return dataclasses.asdict(value)
    raise TypeError(f"Type is not JSON serializable: {type(value).__name__}")


def _encoder(*, sorts: bool, allows_nan: bool = False) -> json.JSONEncoder:
    options: dict[str, Any] = {"sort_keys": sorts, "allow_nan": allows_nan}
    return json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), default=_plain, **options)


_PLAIN, _SORTED = _encoder(sorts=False), _encoder(sorts=True)


def dumps(value: Any, option: int = 0) -> bytes:
    encoder = _SORTED if option & OPT_SORT_KEYS else _PLAIN
    try:
        return encoder.encode(value).encode()
    except ValueError:  # orjson writes null for a number that is not finite
        text = _encoder(sorts=False, allows_nan=True).encode(value)
        return encoder.encode(json.loads(text, parse_constant=lambda _: None)).encode(errors="replace")


def _refuse(word: str) -> float:
    raise JSONDecodeError(f"{word} is no JSON", word, 0)


def _finite(text: str) -> float:
    return number if math.isfinite(number := float(text)) else _refuse(text)


def loads(data: bytes | bytearray | memoryview | str) -> Any:
    try:
        text = data if isinstance(data, str) else bytes(data).decode()
    except UnicodeDecodeError as error:
        raise JSONDecodeError(str(error), "", 0) from None
    return json.loads(text, parse_constant=_refuse, parse_float=_finite)
