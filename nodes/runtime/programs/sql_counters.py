"""Turns `serial` and `AUTO_INCREMENT` columns into SQLite's counter. SQLite would accept them and store NULL."""

import re
from collections.abc import Iterator

NAME = r"""(?:"[^"]*"|`[^`]*`|'[^']*'|\w+)"""
_COMMENT_OR_QUOTED = re.compile(r"""(--[^\n]*|/\*.*?\*/)|'[^']*'|"[^"]*"|`[^`]*`""", re.DOTALL)
_TOKEN = re.compile(rf"(?:'[^']*')+|(?:`[^`]*`)+|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?(?!\w)|{NAME}|\|\||\S")
_SERIAL = re.compile(r"(?:small|big)?serial[248]?")
INTEGER = re.compile(r"(?:tiny|small|medium|big)?int(?:eger|[248])?")


def split(statement: str) -> tuple[str, list[re.Match[str]]]:
    """Returns the statement without its comments, and the tokens of that text."""
    text = _COMMENT_OR_QUOTED.sub(lambda match: " " if match[1] else match[0], statement)
    return text, list(_TOKEN.finditer(text))


def with_counters(statement: str) -> str:
    """Returns the statement for SQLite. Raises ValueError for a counter that is not the whole primary key of a new
    table."""
    text, tokens = split(statement)
    words = [token[0].lower() for token in tokens]
    if "table" not in words[1:3]:
        return statement
    if words[0] == "alter" and "add" in words:
        added = words[words.index("add") + 1 :]
        if counts(added[1:] if added[:1] == ["column"] else added):
            raise ValueError
    if words[0] != "create" or "(" not in words or "as" in words[: words.index("(")]:
        return statement
    parts = list(definitions(words))
    counters = [part for part in parts if counts(words[part.start : part.stop])]
    if not counters:
        return statement
    column = counters[0]
    key = next((at for at in range(len(words)) if words[at : at + 2] == ["primary", "key"]), None)
    if len(counters) > 1 or key is None:
        raise ValueError
    if key in column:
        counted = key + 1
    elif [word.strip("\"`'") for word in words[key + 2 : key + 5]] == ["(", words[column[0]].strip("\"`'"), ")"]:
        counted = key + 3
    else:
        raise ValueError
    if not (_SERIAL.fullmatch(words[column[1]]) or INTEGER.fullmatch(words[column[1]])):
        raise ValueError
    # Only the exact type INTEGER counts in SQLite, so a width and UNSIGNED have to go.
    changes = {at: "" for at in column[2:] if words[at] in ("auto_increment", "unsigned")}
    if words[column[1] + 1 : column[1] + 2] == ["("]:
        changes |= dict.fromkeys(column[2:5], "")
    changes |= {column[1]: "INTEGER", counted: f"{tokens[counted][0]} AUTOINCREMENT"}
    for at in sorted(changes, reverse=True):
        text = text[: tokens[at].start()] + changes[at] + text[tokens[at].end() :]
    return text


def counts(column: list[str]) -> bool:
    is_column = len(column) > 1 and column[0] != "constraint"
    return is_column and bool(_SERIAL.fullmatch(column[1]) or "auto_increment" in column[1:])


def definitions(words: list[str]) -> Iterator[range]:
    """Yields the positions of the words of each column and constraint."""
    depth = start = 0
    for at, word in enumerate(words):
        if depth == 1 and word in (",", ")"):
            yield range(start, at)
        depth += (word == "(") - (word == ")")
        if depth == 1 and word in (",", "("):
            start = at + 1
