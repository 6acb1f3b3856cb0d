"""Reads a Dockerfile, and splits it into its instructions."""

import json
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cluster.base.documents import encoding
from cluster.base.errors import UsageError

MAX_TEXT = 100_000


def read_text(file: Path) -> str:
    if not file.is_file():
        raise UsageError("no such file", place=str(file), remedy="write one, or name another with -f")
    if file.stat().st_size > MAX_TEXT:
        raise UsageError("too long", place=str(file), remedy=f"{MAX_TEXT} bytes at most")
    return encoding.decode(file.read_bytes(), str(file))


def instructions_of(text: str) -> Iterator[tuple[int, str, str]]:
    """Yields for each instruction the number of its first line, its word, and the rest."""
    lines = (each for each in enumerate(text.split("\n"), 1) if each[1].strip()[:1] not in ("", "#"))
    for number, first in lines:
        whole = first.rstrip()
        while whole.endswith("\\"):
            whole = whole[:-1] + next(lines, (0, ""))[1].rstrip()
        word, *rest = whole.split(None, 1) or ["\\"]
        yield number, word.upper(), "".join(rest)


def json_words(text: str) -> tuple[str, ...] | None:
    with suppress(ValueError, RecursionError):
        words = json.loads(text)
        if isinstance(words, list) and all(isinstance(word, str) for word in words):
            return tuple(words)
    return None
