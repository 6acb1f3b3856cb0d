"""Reads a variable from a file for `fileKeyRef`: lines of NAME='value', as a shell would read them."""

import re

MAX_BYTES = 1 << 20
_LINE = re.compile(
    r"[ \t]*+(?:#.*|(?P<name>[^=\n]++)(?<![ \t])=(?:'(?P<value>[^']*+)'|(?=[ \t]))(?:[ \t]++(?:#.*)?)?)?(?:\n|\Z)"
)


def read_variable(content: bytes, name: str) -> str | None:
    """The first value of that name, or None. ValueError for a malformed line before it."""
    if len(content) > MAX_BYTES:
        raise ValueError(f"the file has more than {MAX_BYTES} bytes")
    text, at = content.decode(errors="replace").replace("\r\n", "\n"), 0
    while at < len(text):
        line = _LINE.match(text, at)
        if line is None:
            number = text.count("\n", 0, at) + 1
            raise ValueError(f"line {number} is malformed; write NAME='value', with single quotes")
        if line["name"] == name:
            return line["value"] or ""
        at = line.end()
    return None
