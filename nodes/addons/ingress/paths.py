"""Brings a request's path into the forms that rules are matched against, and rewrites a path as nginx does."""

import re
from functools import lru_cache
from string import punctuation
from typing import Any
from urllib.parse import quote, unquote_to_bytes

_IN_PATH = "/!$&'()*+,;=:@[]"
"""nginx leaves these characters unescaped in a path, besides letters, digits and -._~."""
_IN_QUERY = "/!$'()*,=:@[]"
_BAD_ESCAPE = re.compile(r"%(?![0-9A-Fa-f]{2})|%00")
_GROUP = re.compile(r"\$([1-9])")
REDIRECTS = ("http://", "https://")


def as_bytes(text: str) -> str:
    """Returns one character for each byte of a text. Paths are compared in this form, since they need not be UTF-8."""
    return text.encode(errors="surrogateescape").decode("latin-1")


@lru_cache(maxsize=256)
def decoded(raw: str) -> str:
    """Returns a path as nginx matches it: with all escapes decoded, slashes merged, and `.` and `..` resolved.
    Raises ValueError where nginx answers 400."""
    if _BAD_ESCAPE.search(raw):
        raise ValueError("the path has a malformed escape")
    return _resolved(unquote_to_bytes(raw.encode(errors="surrogateescape")).decode("latin-1"))


@lru_cache(maxsize=256)
def normalized(raw: str) -> str:
    """Returns a path as an HTTPRoute matches it. Only escapes that mean nothing are decoded, so %2F is no slash."""

    def plain(escape: re.Match[str]) -> str:
        return quote(bytes.fromhex(escape[1]), safe="")

    return _resolved(re.sub(r"%([0-9A-Fa-f]{2})", plain, escaped(raw)))


def escaped(text: str) -> str:
    """Escapes what cannot stand in the path of a URL, and leaves escapes as they are."""
    return quote(text, safe=f"{_IN_PATH}%", errors="surrogateescape")


def _resolved(path: str) -> str:
    segments: list[str] = []
    for segment in path.split("/"):
        if segment == "..":
            if not segments:
                raise ValueError("the path leads above the root")
            segments.pop()
        elif segment not in ("", "."):
            segments.append(segment)
    return "/" + "/".join(segments) + "/" * (bool(segments) and path.endswith(("/", "/.", "/..")))


def with_query(path: str, query: str) -> str:
    return f"{path}?{query}" if query else path


def rewritten(pattern: Any, target: str, raw_path: str, query: str) -> str:
    """Returns the path and query that nginx's `rewrite PATTERN TARGET` makes. The request's query follows that of the
    target, unless the target ends with a question mark."""
    found = pattern.search(decoded(raw_path)) if pattern else None
    groups = dict(enumerate(found.groups() if found else (), 1))
    if target.endswith("?"):
        target, query = target[:-1], ""
    path, _, own_query = target.partition("?")
    own_query = quote(own_query, safe=punctuation)

    def group(number: re.Match[str]) -> str:
        return groups.get(int(number[1])) or ""

    def group_in_query(number: re.Match[str]) -> str:
        is_plain = "%" not in raw_path and "+" not in raw_path
        return quote(group(number), safe=_IN_PATH if is_plain else _IN_QUERY, encoding="latin-1")

    if target.startswith(REDIRECTS):
        path = _GROUP.sub(lambda number: quote(group(number), safe=_IN_PATH, encoding="latin-1"), path)
        path = quote(path, safe=punctuation)
    else:
        path = "/" + quote(_GROUP.sub(group, as_bytes(path)), safe=_IN_PATH, encoding="latin-1").removeprefix("/")
    return with_query(path, "&".join(filter(None, (_GROUP.sub(group_in_query, own_query), query))))
