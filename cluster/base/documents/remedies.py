"""Remedies for two common mistakes in YAML: a key that is indented too little, and a text without its quotes."""

import re
from collections.abc import Sequence

_KEY = re.compile(r"( *)([\w.-]+):(?: |$)")
_ENTRY = re.compile(r" *- +")
_ALIGN = "check the indentation of this line and those before it: the keys of one mapping begin in the same column"
_NO_TEXT = re.compile(r"Invalid value: (true|false|-?[0-9][0-9.e+-]*): must be of type string")
_WORDS = {"true": "y, yes and on", "false": "n, no and off"}


def for_indentation(lines: Sequence[str]) -> str:
    """Returns the remedy for a block that cannot go on in the last of these lines."""
    filled = [(number, line) for number, line in enumerate(lines, 1) if line.strip()[:1] not in ("", "#")]
    if filled and _ENTRY.match(filled[-1][1]):
        filled.pop()  # a key that has ended the list goes unnoticed until the list's next entry
    if not filled:
        return _ALIGN
    number, line = filled.pop()
    key = _KEY.match(line)
    if key is None:
        return _ALIGN
    for earlier, before in reversed(filled):
        entry = _ENTRY.match(before)
        if entry and len(key[1]) < entry.end():
            return (
                f"if `{key[2]}:` in line {number} belongs to the entry in line {earlier}, "
                f"indent it by {entry.end()} spaces"
            )
        if entry or len(before) - len(before.lstrip()) <= len(key[1]):
            break
    return _ALIGN


def for_refusal(message: str) -> str:
    """Returns the remedy if an apiserver's message refuses a boolean or a number in place of a text, and else ""."""
    found = _NO_TEXT.search(message)
    if found is None:
        return ""
    if found[1] in _WORDS:
        return f"put it in quotes, because YAML also reads {_WORDS[found[1]]} as {found[1]}"
    return "put it in quotes"
