"""Gives a statement the meaning that it has for PostgreSQL or MySQL, or refuses it.

SQLite accepts much that means something else to it: the date 2024-01-05 plus one is 2025, and TRUE is the number 1.
"""

import re
import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, suppress
from datetime import date, datetime
from decimal import ROUND_HALF_UP, Decimal
from functools import cached_property
from itertools import pairwise

from nodes.runtime.programs.sql_counters import split


class UnsupportedError(sqlite3.NotSupportedError):
    """The statement needs a feature that only the real image has. The message names the feature."""


_UNDERSTOOD = re.compile(
    r"count|sum|min|max|abs|coalesce|nullif|ifnull|lower|upper|length|replace|[lr]?trim|substr(ing)?|like|avg"
    r"|char|row_number|(dense_)?rank"
)
"""The functions of SQLite that a statement may call."""
with closing(sqlite3.connect(":memory:")) as _sqlite:
    _OTHERS = {name for name, *_ in _sqlite.execute("PRAGMA function_list") if not _UNDERSTOOD.fullmatch(name)}
_KINDS = {"bool": bool, "date$": date, "datetime|timestamp": datetime, "doub|floa|real|dec|numeric": float, ".*": str}
_FIXED = {"true": bool, "false": bool, "current_date": date, "current_timestamp": datetime}
_PREDICATE = re.compile(r"[=<>]|is|isnull|notnull|in|like|between|and|or|not|exists")
_AFTER_LIST = re.compile(r"from|where|group|having|order|limit|union|except|intersect|rows|range|groups")
_FRACTION = re.compile(r"\d*\.\d+(e.*)?|\d+\.|\d+e[-+]?\d+")
_NAME = re.compile(r"`.*|[^\W\d]\w*", re.DOTALL)
_DAY = re.compile(r"'\d{4}-\d\d?-\d\d?([ t]\d[-+:.\dz ]*)?'")
_FORMS = {date: r"'\d{4}-\d\d-\d\d'", datetime: r"'\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d{6})?'"}
_MISREAD = {
    r"\[|- >|\b(glob|match|current_time)\b(?= ['(]|$)": "arrays, JSON operators, GLOB, MATCH and CURRENT_TIME",
    r"\bdefault (current|session)_user\b": "the user as a default",
    r"^create (\w+ )?table [^(]* as\b": "CREATE TABLE AS",
    r"\|\| [\w']+ [-+*/%]|[-+*/%] [\w']+ \|\|": "|| beside arithmetic without parentheses",
    r"^values .*\b(true|false)\b": "truth values in VALUES as a query",
    r"\b(limit|offset) -": "a negative LIMIT or OFFSET",
    r"\bsubstr(ing)? \( (?![\w .']+( , [1-9]\d*){1,2} \))": "substr, except of a column and with positive numbers",
}
_DECIMALS = "decimal numbers (it has whole numbers and DOUBLE PRECISION)"


class Statement:
    """An SQL statement that is translated for SQLite, and whose results are translated back. `declared` has the table,
    the name and the type of each column that the statement may use."""

    def __init__(self, text: str, declared: Iterable[tuple[str, str, str]], *, mysql: bool) -> None:
        self._mysql = mysql
        self._text, self._tokens = split(text)
        self._words = [token[0].lower() for token in self._tokens]
        self._ends: dict[int, int] = {}
        """The position of the matching `)` or END for that of each `(` and CASE."""
        opened = []
        for at, word in enumerate(self._words):
            if word in ("(", "case"):
                opened.append(at)
            elif opened and (self._words[opened[-1]], word) in (("(", ")"), ("case", "end")):
                self._ends[opened.pop()] = at
            if len(opened) > 100:
                raise UnsupportedError("more than 100 levels of parentheses")
        named = {word.strip("`") for word in self._words}
        self._kinds: dict[str, type] = dict(_FIXED)
        """The Python type of each column and alias, by its name. `str` stands for every type that needs no
        conversion."""
        for table, column, declared_type in declared:
            kind = next(kind for start, kind in _KINDS.items() if re.match(start, declared_type.lower()))
            if table.lower() in named and kind is not str:
                self._kinds[column.lower()] = kind
        self._lists = [self._list(at + 1) for at, word in enumerate(self._words) if word in ("select", "returning")]
        for items in sorted(self._lists, key=lambda items: items[-1].stop):
            for expression, alias in map(self._unalias, items):
                kind = self._kind(expression)
                if alias and kind is not str:
                    self._kinds.setdefault(alias, kind)
                if kind is not str and "view" in self._words[1:3] and not self._is_column(expression):
                    raise UnsupportedError("a view that computes truth values, dates or fractions")

    def for_sqlite(self) -> str:
        """Returns the text that SQLite runs. Raises UnsupportedError."""
        self._refuse_forms()
        self._refuse_values()
        gaps = [self._text[left.end() : right.start()] for left, right in pairwise(self._tokens)]
        return "".join(gap + word for gap, word in zip(["", *gaps], self._translated, strict=False))

    @cached_property
    def _translated(self) -> list[str]:
        """The text that SQLite gets in the place of each token."""
        words, mysql = self._words, self._mysql
        # PostgreSQL folds names to lower case.
        out = [token[0] if mysql or token[0][0] in "'`" else token[0].lower() for token in self._tokens]
        for at, word in enumerate(words):
            if word in ("/", "%") and not (mysql and words[0] == "select") and at + 1 < len(words):
                out[at] += " nonzero("
                out[self._operand_end(at + 1)] += ")"
            if mysql and word == "/":  # SQLite would divide whole numbers without the fraction
                out[at] = "* 1.0 " + out[at]
            elif mysql and (word, self._word(at + 1)) == ("length", "("):
                out[at] = "octet_length"
            elif word == "like" and at + 1 < len(words):
                end = self._operand_end(at + 1)
                while self._word(end + 1) == "||":
                    end = self._operand_end(end + 2)
                out[end] += "" if self._word(end + 1) == "escape" else " ESCAPE '\\'"
        for at, pair in enumerate(pairwise(words)):
            for term in self._list(at + 2) if pair == ("order", "by") and not mysql else ():
                if term and words[term[-1] - 1] != "nulls":
                    out[term[-1]] += " NULLS FIRST" if words[term[-1]] == "desc" else " NULLS LAST"
        return out

    def columns(self, names: list[str]) -> Iterator[tuple[str, type]]:
        """Yields the real name and the kind of each column of the result, given SQLite's names."""
        starts = [at for at in self._level(0, len(self._words)) if self._words[at] in ("select", "returning")]
        starts.sort(key=lambda at: self._words[at] == "select")
        items = self._list(starts[0] + 1) if starts else []
        stars = [number for number, item in enumerate(items) if self._word(item.stop - 1) == "*"]
        listed: Mapping[int, range] = {
            number if not stars or number < stars[0] else number + len(names) - len(items): item
            for number, item in enumerate(items)
            if not stars or not stars[0] <= number <= stars[-1]
        }
        # An expression between two stars, or in a subquery, has no known position, but SQLite names it by its text.
        computed = {
            "".join("".join(self._translated[item.start : item.stop]).split()): item
            for each in self._lists
            for item in each
            if stars and item and (not self._is_column(item) or self._words[item.start] in ("true", "false", "null"))
        }
        for number, name in enumerate(names):
            item = listed.get(number) or computed.get("".join(name.split()))
            if not item:
                yield name, self._kinds.get(name.lower(), str)
                continue
            expression, alias = self._unalias(item)
            yield name.strip("`") if alias else self._title(expression), self._kind(expression)

    def convert(self, value: object, kind: type) -> object:
        """Returns a value of the result as the real database has it. Raises UnsupportedError."""
        if kind is Decimal and isinstance(value, float) and abs(value) < 1e11:
            return Decimal(repr(value)).quantize(Decimal("0.0001"), ROUND_HALF_UP)
        if isinstance(value, float) and kind is not float:
            raise UnsupportedError(_DECIMALS)
        if kind is bool and value in (0, 1) and not self._mysql:
            return bool(value)
        if issubclass(kind, date) and isinstance(value, str):
            with suppress(ValueError):  # earlier releases stored any text
                return kind.fromisoformat(value)
        return value

    def _refuse_forms(self) -> None:
        words = self._words
        plain = " ".join("'" if word[0] in "'`" else word for word in words)
        for pattern, what in _MISREAD.items():
            if re.search(pattern, plain):
                raise UnsupportedError(what)
        if "intersect" in words and {"union", "except"} & set(words):
            raise UnsupportedError("INTERSECT together with UNION or EXCEPT")
        if "returning" in words and self._mysql:
            raise UnsupportedError("RETURNING")
        for at, word in enumerate(words):
            before = self._word(at - 1)
            is_table = before in ("table", "into", "exists", "references") or (before, words[0]) == ("on", "create")
            if self._word(at + 1) != "(" or is_table:
                continue
            if word in _OTHERS:
                raise UnsupportedError(f"the function {word}")
            if word == "cast" and not self._casts_to_text(at + 1):
                raise UnsupportedError("this CAST")

    def _refuse_values(self) -> None:
        """Refuses what SQLite would get wrong because it has no decimals, dates and truth values."""
        words = self._words
        named = {self._kinds.get(word.strip("`")) for word in words}
        has_floats = float in self._kinds.values() or words[0] in ("create", "alter")
        forms = "|".join(form for kind, form in _FORMS.items() if kind in named)
        if float in named and "/" in words and {"case", "coalesce"} & set(words) and not self._mysql:
            raise UnsupportedError("a division together with fractions and CASE or coalesce")
        for at, word in enumerate(words):
            kind, before = self._kinds.get(word.strip("`")), self._word(at - 1)
            near = {self._word(at - 3) if before == "." else before, self._word(at + 1)}
            computes = near & {"+", "*", "/", "%"} or self._word(at + 1) == "-"
            if _FRACTION.fullmatch(word) and not (float in named if computes else has_floats):
                raise UnsupportedError(_DECIMALS)
            if (word, self._word(at + 1)) == ("avg", "(") and float not in named and not self._mysql:
                raise UnsupportedError(_DECIMALS)
            if kind is float and "%" in near:
                raise UnsupportedError("the remainder of a fraction")
            if kind in _FORMS and near & {"+", "-"}:
                raise UnsupportedError("arithmetic with dates")
            if forms and words[0] != "insert" and _DAY.fullmatch(word) and not re.fullmatch(forms, word):
                raise UnsupportedError(f"{word} for a column whose dates have another form")
            if kind is bool and not self._mysql:
                following = " ".join(words[at + 1 : at + 4])
                if "||" in near or re.match(r"(=|! =|< >|in \() '", following):
                    raise UnsupportedError("a truth value as a text")

    def _casts_to_text(self, opening: int) -> bool:
        inside = self._words[opening + 1 : self._ends.get(opening, 0)]
        if any(self._kinds.get(word.strip("`")) in (bool, float) for word in inside):
            return False
        text = "(?:char|text)" if self._mysql else "(?:varchar|text)"
        match = re.fullmatch(rf"(?s).* as {text}|'(.*)' as {text} \( (\d{{1,9}}) \)", " ".join(inside))
        return match is not None and (not match[2] or len(match[1]) <= int(match[2]))

    def _kind(self, expression: range) -> type:
        top = list(self._level(expression.start, expression.stop))
        words, first = [self._words[at] for at in top], expression.start
        if words == ["("]:
            return self._kind(self._unalias(self._list(first + 1 + (self._word(first + 1) == "select"))[0])[0])
        if any(map(_PREDICATE.fullmatch, words)):
            return bool
        if self._is_column(expression):
            return self._kinds.get(words[-1].strip("`"), str)
        choices = []
        if words[1:] == ["("] and words[0] in ("coalesce", "ifnull", "nullif", "min", "max"):
            choices = self._list(first + 2)
        elif words == ["case"]:
            marks = self._level(first + 1, expression.stop)
            marks = (at for at in marks if self._words[at] in ("when", "then", "else", "end"))
            choices = [range(left + 1, right) for left, right in pairwise(marks) if self._words[left] != "when"]
        if choices:
            return next((kind for kind in map(self._kind, choices) if kind is not str), str)
        inside = self._words[first : expression.stop]
        if any(self._kinds.get(word.strip("`")) is float for word in inside):
            return float
        # MySQL gives a quotient of whole numbers four places.
        is_quotient = words == ["avg", "("] or ("/" in words and "avg" not in inside and "*" not in words)
        exact = inside.count("/") == words.count("/") <= 1 and not any(map(_FRACTION.fullmatch, inside))
        return Decimal if self._mysql and is_quotient and exact else str

    def _title(self, expression: range) -> str:
        """Returns the name of a column without an alias."""
        words = [self._words[at] for at in self._level(expression.start, expression.stop)]
        first, last = self._tokens[expression.start], self._tokens[expression.stop - 1]
        if self._is_column(expression) and words[0] not in ("true", "false", "null"):
            return last[0].strip("`") if self._mysql or last[0][0] == "`" else words[-1]
        if self._mysql:
            return first[0][1:-1] if len(words) == 1 and first[0][0] == "'" else self._text[first.start() : last.end()]
        if words == ["("] and self._word(expression.start + 1) == "select":
            inner, alias = self._unalias(self._list(expression.start + 2)[0])
            return alias or self._title(inner)
        if words == ["cast", "("]:
            inner = self._unalias(self._list(expression.start + 2)[0])[0]
            return self._title(inner) if self._is_column(inner) else self._word(inner.stop + 1)
        is_call = words[1:] in (["("], ["(", "over", "("], ["(", "filter", "("]) and words[0] not in ("not", "-")
        return {"trim": "btrim"}.get(words[0], words[0]) if is_call or words == ["case"] else "?column?"

    def _is_column(self, expression: range) -> bool:
        words = self._words[expression.start : expression.stop]
        return len(words) % 2 == 1 and set(words[1::2]) <= {"."} and bool(_NAME.fullmatch(words[-1]))

    def _unalias(self, item: range) -> tuple[range, str]:
        """Returns the expression of an item of a select list, and its alias or ""."""
        top = [self._words[at] for at in self._level(item.start, item.stop)]
        if len(top) > 2 and top[-2] == "as":
            return item[:-2], top[-1].strip("`'")
        ends = len(top) > 1 and re.match(r"[\w`'(]", top[-2]) and top[-2] not in ("collate", "over")
        if ends and _NAME.fullmatch(top[-1]) and top[-1] != "case" and not any(map(_PREDICATE.fullmatch, top[-2:])):
            return item[:-1], top[-1].strip("`")
        return item, ""

    def _word(self, at: int) -> str:
        return self._words[at] if 0 <= at < len(self._words) else ""

    def _level(self, at: int, stop: int) -> Iterator[int]:
        """Yields the positions up to the closing parenthesis, without those in further parentheses or a CASE."""
        while at < stop and self._words[at] != ")":
            yield at
            at = self._ends.get(at, at) + 1

    def _list(self, start: int) -> list[range]:
        """Returns the items of a select list, of an ORDER BY or of a call."""
        start += self._word(start) in ("distinct", "all")
        items, stop = [], start
        for at in self._level(start, len(self._words)):
            if _AFTER_LIST.fullmatch(self._words[at]) and self._word(at - 1) not in ("distinct", ".", "as", "by", ","):
                break
            if self._words[at] == ",":
                items.append(range(start, at))
                start = at + 1
            stop = self._ends.get(at, at) + 1
        return [*items, range(start, stop)]

    def _operand_end(self, at: int) -> int:
        while self._word(at) in ("+", "-") or self._word(at + 1) == ".":
            at += 1 + (self._word(at + 1) == ".")
        at = self._ends.get(at, at)
        while self._word(at + 1) in ("(", "over", "filter"):
            at = self._ends.get(at + 1, at + 1)
        return min(at, len(self._words) - 1)
