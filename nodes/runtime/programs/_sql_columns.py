"""Makes SQLite refuse the values that a real database would not store as they are.

By itself SQLite takes any value for any column, and NULL for a primary key.
"""

from __future__ import annotations

import re

from nodes.runtime.programs._sql_counters import INTEGER, definitions, split

_CONSTRAINTS = ("constraint", "primary", "unique", "check", "foreign")
_TEXT = re.compile(r"(?:var)?char|character|(?:tiny|medium|long)?text")


def with_checks(statement: str, *, ignore_case: bool) -> str:
    """Returns CREATE TABLE or ALTER TABLE for SQLite. With `ignore_case` its text columns compare as MySQL's do."""
    text, tokens = split(statement)
    words = [token[0].lower() for token in tokens]
    if "table" not in words[1:3]:
        return statement
    after: dict[int, str] = {}
    if words[0] == "alter" and "add" in words:
        first = words.index("add") + 1
        parts = [range(first + (words[first : first + 1] == ["column"]), len(words))]
    elif words[0] == "create" and "(" in words and "as" not in words[: words.index("(")]:
        parts = list(definitions(words))
        if "primary" in words and "autoincrement" not in words and words[-1] == ")":
            after[len(words) - 1] = " WITHOUT ROWID"  # only such a table refuses NULL as a key
    else:
        return statement
    for part in parts:
        if len(part) > 1 and words[part[0]] not in _CONSTRAINTS:
            after[part[-1]] = _clauses(tokens[part[0]][0], words[part[1] : part.stop], ignore_case=ignore_case)
    for at in sorted(after, reverse=True):
        text = text[: tokens[at].end()] + after[at] + text[tokens[at].end() :]
    return text


def _clauses(name: str, words: list[str], *, ignore_case: bool) -> str:
    """Returns what is added to a column. `words` begin with its type."""
    kind, rest = words[0], words[1 + (words[1:2] == ["varying"]) :]

    def check(rule: str, condition: str) -> str:
        plain = re.sub(r"\W", "", name)
        return f" CONSTRAINT `{plain} {rule}` CHECK ({name} IS NULL OR {condition})"

    if INTEGER.fullmatch(kind) and rest[:1] not in (["["], ["array"]):
        sign = f" AND {name} >= 0" if "unsigned" in rest else ""
        return check("takes whole numbers" + " from 0" * bool(sign), f"typeof({name}) = 'integer'{sign}")
    if kind in ("bool", "boolean"):
        return check("takes TRUE or FALSE, without quotes", f"{name} IN (0, 1)")
    if not _TEXT.fullmatch(kind):
        return ""
    collation = " COLLATE NOCASE" if ignore_case and "collate" not in rest else ""
    if rest[:1] == ["("] and rest[2:3] == [")"] and rest[1].isdecimal():
        return collation + check(f"takes {rest[1]} characters at most", f"length({name}) <= {rest[1]}")
    return collation
