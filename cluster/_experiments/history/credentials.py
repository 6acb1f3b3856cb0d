"""Recognises the passwords and tokens that stand outside of any Secret, by the names under which they stand."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple
from urllib.parse import unquote_plus

_NAME = re.compile(
    r"(password|passwd|passphrase|secret|token|credential)s?$"
    r"|(^|[^a-z])(pass|pwd?|auth|authorization|cookie|jwt|sig|signature)$"
    r"|(api|access|secret|private|license|encryption|signing|master|app)[-_.]?key$",
    re.IGNORECASE,
)
_NAMES_AN_OBJECT = re.compile(r"existing|(pull|tls)[-_]?secret", re.IGNORECASE)
_REFERENCE = re.compile(r"\$\{|\$\(|\{\{|(^| )\$[A-Z_][A-Z0-9_]*$")
_SWITCHES = ("", "true", "false", "yes", "no", "on", "off", "none", "null")
_VALUE = r"""(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s"'&,;\]]+)"""
# Both only look ahead, so that the pair in `path: /x?token=abc` is found within the value of another.
_PAIR = re.compile(rf"""(?<![\w.-])(?=(?P<whole>(?P<name>[\w.-]+)["']?(?:=|: +|(?<="):)(?!Bearer |Basic ){_VALUE}))""")
_OPTION = re.compile(rf"(?<!\S)(?=(?P<whole>--(?P<name>[\w-]+) +(?!-){_VALUE}))")
_WITHOUT_NAME = (
    re.compile(r"(?<=://)[^\s:/@]*:(?P<value>[^\s/]+)(?=@)"),
    re.compile(r"""(?<!\S)(?:-u|--user) +["']?[^\s:]+:(?P<value>[^\s"']+)"""),
    re.compile(rf"(?:Bearer|(?<=: )Basic) +{_VALUE}"),
)


class Credential(NamedTuple):
    """A `value`, and the `phrase` around it. A text can be searched for that phrase even if the value is short."""

    value: str
    phrase: str


def is_credential(name: str, value: object) -> bool:
    """Returns whether a field, a variable or a parameter of this name holds a password or a token itself."""
    if not isinstance(value, str | int) or _NAMES_AN_OBJECT.search(name):
        return False
    return bool(_NAME.search(name)) and is_literal(str(value))


def is_literal(value: str) -> bool:
    """Returns False for a switch, and for a reference to a variable."""
    return value.lower() not in _SWITCHES and not _REFERENCE.search(value)


def credentials_in(text: str) -> Iterator[Credential]:
    """Yields the credentials in an address, a command line, or lines of settings."""
    for match in (*_PAIR.finditer(text), *_OPTION.finditer(text)):
        value = match["value"].strip("\"'")
        if is_credential(match["name"], value):
            yield Credential(value, match["whole"])
    for pattern in _WITHOUT_NAME:
        for match in pattern.finditer(text):
            if is_literal(match["value"]):
                yield Credential(match["value"], match[0])


def query_values(address: str) -> Iterator[str]:
    """Yields each value in the query of an address, as it is written and as a server reads it."""
    for parameter in address.partition("?")[2].split("&"):
        value = parameter.split("=", 1)[-1]
        yield value
        yield unquote_plus(value)
