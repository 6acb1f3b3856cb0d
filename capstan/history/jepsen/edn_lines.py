"""The events of a long EDN file. A line as Clojure prints it, `{:type :ok, :f :read, :value [1 nil]}`, is rewritten to
JSON with a few replacements in a whole block, which is ten times as fast as reading it. Any other line does not become
valid JSON that way, and goes to the reader.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from capstan.history.jepsen.edn import Keyword, Reader
from capstan.history.text_blocks import json_parser, whole_lines

MAX_REPLACEMENTS = 40
MAX_LESSONS = 100
"""The events of a block that the rewriter learns from. Those with maps in their values never become JSON, and to learn
from each of them would take half as long as to read it."""
_RECORD = "#jepsen.history.Op"


def elements(blocks: Iterable[str], place: str) -> Iterator[tuple[Any, int]]:
    """The elements at the top, or in a vector or list there, each with its line. A vector is a tuple or a list."""
    reader, rewriter, idle = Reader(place, unwrap=True), _Rewriter(), True
    for text, first in whole_lines(blocks):
        lines, parse = text.split("\n"), json_parser(text)
        for number, rewritten in enumerate(rewriter.to_json(text, lines), first):
            if idle and rewritten.startswith('{"'):
                try:
                    element = parse(rewritten)
                except ValueError:
                    pass
                else:
                    yield element, number
                    continue
            plain = lines[number - first].removeprefix(_RECORD)
            if idle and _is_short_map(plain) and (element := reader.plain_map(plain)):
                rewriter.learn(element)
                yield element, number
                continue
            for element, _, line in reader.feed(lines[number - first] + "\n", number):
                rewriter.learn(element)
                yield element, line
            idle = reader.is_between_elements()
    reader.finish()


def _is_short_map(line: str) -> bool:
    """Returns whether the line looks like one event. A very long one may be a whole history, too big to be split."""
    return len(line) < 1 << 20 and line.startswith(("{", " {"))


class _Rewriter:
    """Knows the keywords of the events that the reader has read so far."""

    def __init__(self) -> None:
        self._keys: dict[str, str] = {}
        self._words: dict[str, str] = {}
        self._lessons = 0

    def learn(self, event: Any) -> None:
        if type(event) is not dict or type(event.get("process")) is not int or "error" in event:
            return
        self._lessons += 1
        if self._lessons > MAX_LESSONS or len(self._keys) + len(self._words) >= MAX_REPLACEMENTS:
            return
        for index, (key, value) in enumerate(event.items()):
            if type(key) is Keyword:
                before = ", " if index else "{"
                self._keys[f"{before}:{key} "] = f'{before[0]}"{key}":'
            if key in ("type", "f") and type(value) is Keyword:
                self._words[f'"{key}"::{value},'] = f'"{key}":"{value}",'
        if event.get("f", "txn") == "txn":
            self._words.update({"[:r ": '["r",', "[:append ": '["append",', "[:w ": '["w",'})
        elif event["f"] in ("send", "poll"):
            self._words.update({"[:send ": '["send",', "[:poll]": '["poll"]'})

    def to_json(self, text: str, lines: list[str]) -> list[str]:
        self._lessons = 0
        if "\0" in text or not self._keys:
            return [""] * len(lines)
        if "\\" in text or ";" in text or "null" in text or "N" in text or "I" in text:
            text = "\n".join("" if any(word in line for word in _NOT_AS_IN_JSON) else line for line in lines)
        parts = text.split('"')
        code = "\0".join(parts[::2]).replace("nil", "null")  # all but the strings
        if "#" in code:
            code = code.replace(_RECORD + "{", "{")
        for old, new in (*self._keys.items(), *self._words.items(), ("\n {", "\n{"), (" ", ",")):
            code = code.replace(old, new)
        parts[::2] = code.split("\0")
        return '"'.join(parts).split("\n")


_NOT_AS_IN_JSON = ("\\", ";", "null", "NaN", "Infinity")
"""Escapes and comments hide quotes; the words are symbols in EDN."""
