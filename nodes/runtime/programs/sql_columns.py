"""Makes SQLite refuse the values that a real database would not store as they are.

By itself SQLite takes any value for any column, and NULL for a primary key.
"""

import re

from nodes.runtime.programs.sql_counters import INTEGER, counts, definitions, split
from nodes.runtime.programs.sql_statement import UnsupportedError

_CONSTRAINTS = ("constraint", "primary", "unique", "check", "foreign")
_TEXT = re.compile(r"(?:var)?char|character|(?:tiny|medium|long)?text")
_POSTGRES_TYPES = re.compile(
    r"(?:(?:small|big)?(?:int|serial)(?:eger|[248])?|bool(?:ean)?|text|varchar|char(?:acter)? varying|double precision"
    r"|float8?(?! \()|date|timestamp(?! with time| \()|uuid)\b(?! array)"
)
_MYSQL_TYPES = re.compile(
    r"(?:(?:tiny|small|medium|big)?int(?:eger)?|serial|bool(?:ean)?|(?:var)?char|(?:tiny|medium|long)?(?:text|blob)"
    r"|(?:double|real)(?! \()|date|datetime|timestamp)\b"
)
_BITS = {"tinyint": 8, "smallint": 16, "int2": 16, "mediumint": 24, "bigint": 64, "int8": 64}
_SECONDS = "datetime(substr({0}, 1, 19), '+0 days')"
_HEX = "-".join("[0-9a-f]" * digits for digits in (8, 4, 4, 4, 12))
_FORMS = {
    "bool": ("TRUE or FALSE, without quotes", "{0} IN (0, 1)"),
    "double|float|real": ("a number", "typeof({0}) IN ('real', 'integer')"),
    "date$": ("2024-01-31", "{0} IS date({0}, '+0 days')"),
    "datetime|timestamp": ("2024-01-31 23:59:00", f"{{0}} IS {_SECONDS}"),
    "uuid": ("a UUID in lower case", f"{{0}} GLOB '{_HEX}'"),
}
"""The only form in which a value of each type is accepted, in words and as an SQL condition. The real databases convert
other forms."""
OTHER_FORM = "a value for "
"""The prefix of the names of the constraints that check `_FORMS`, by which their errors are recognized."""


def with_checks(statement: str, *, mysql: bool) -> str:
    """Returns CREATE TABLE or ALTER TABLE for SQLite. Raises UnsupportedError for a type that it would get wrong."""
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
        counted = "autoincrement" in words or any(counts(words[part.start : part.stop]) for part in parts)
        if "primary" in words and not counted and words[-1] == ")":
            after[len(words) - 1] = " WITHOUT ROWID"  # only such a table refuses NULL as a key
    else:
        return statement
    for part in parts:
        if part and words[part[0]] not in _CONSTRAINTS:
            after[part[-1]] = _clauses(tokens[part[0]][0], words[part.start + 1 : part.stop], mysql=mysql)
    for at in sorted(after, reverse=True):
        text = text[: tokens[at].end()] + after[at] + text[tokens[at].end() :]
    return text


def _clauses(name: str, words: list[str], *, mysql: bool) -> str:
    """Returns the CHECK and COLLATE clauses to append to the definition of a column. `words` begin with its type."""
    if not (_MYSQL_TYPES if mysql else _POSTGRES_TYPES).match(" ".join(words)):
        raise UnsupportedError(f"the type of the column {name} ({words[0] if words else 'none'})")
    kind, rest = words[0], words[1 + (words[1:2] == ["varying"]) :]
    plain = re.sub(r"\W", "", name)

    def check(rule: str, condition: str) -> str:
        return f" CONSTRAINT `{rule}` CHECK ({name} IS NULL OR ({condition}) IS TRUE)"

    if INTEGER.fullmatch(kind):
        size = 2 ** _BITS.get(kind, 32)
        low, high = (0, size - 1) if "unsigned" in rest else (-size // 2, size // 2 - 1)
        rule = f"{plain} takes whole numbers from {low} to {high}"
        return check(rule, f"typeof({name}) = 'integer' AND {name} BETWEEN {low} AND {high}")
    for start, (form, condition) in _FORMS.items():
        if re.match(start, kind):
            if kind == "timestamp" and not mysql:  # MySQL would round the microseconds
                condition += f" OR {{0}} GLOB {_SECONDS} || '.{'[0-9]' * 6}'"
            return check(f"{OTHER_FORM}{plain} in another form than {form}", condition.format(name))
    if not _TEXT.fullmatch(kind):
        return ""
    collation = " COLLATE NOCASE" if mysql and "collate" not in rest else ""
    if rest[:1] == ["("] and rest[2:3] == [")"] and rest[1].isdecimal():
        return collation + check(f"{plain} takes {rest[1]} characters at most", f"length({name}) <= {rest[1]}")
    return collation
