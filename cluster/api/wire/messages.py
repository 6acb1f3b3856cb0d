"""The API's messages, parsed from `core_table` and `group_table` at their first use.

PACKAGE.MESSAGE NUMBER:NAME:TYPE ...      NAME as in JSON; a TYPE without a package is of the same one

[T]   repeated                       T?    a pointer in Go: its zero is a value that a client has set
{T}   a map of strings to T          T!    without omitempty: JSON has it even if it is zero
&T    embedded: its fields belong to the outer object
"""

import re
from dataclasses import dataclass
from functools import cache, lru_cache

from cluster.api.wire import core_table, group_table

MESSAGES = core_table.TABLE + group_table.TABLE
SCALAR_TYPES = frozenset(
    ("string", "int", "bool", "double", "bytes", "Time", "MicroTime", "Quantity", "IntOrString", "Raw", "Strings")
)


@dataclass(frozen=True, slots=True)
class MessageField:
    """`type`: one of SCALAR_TYPES or the full name of a message."""

    name: str
    type: str
    repeated: bool = False
    map: bool = False
    inline: bool = False
    pointer: bool = False
    omit_empty: bool = True

    @property
    def is_dropped_if_zero(self) -> bool:
        """Whether JSON lacks the field if its value is "", 0 or false."""
        is_single = not (self.pointer or self.repeated or self.map)
        return is_single and self.omit_empty and self.type in ("string", "int", "bool")


Message = dict[int, MessageField]


@lru_cache(maxsize=1024)
def message_of(version: str, kind: str) -> str:
    """The name of a kind's message, whether there is one or not: "core.Pod", "autoscaling-v2.MetricSpec"."""
    if kind == "DeleteOptions":  # clients send it in the version of what they delete
        return "meta.DeleteOptions"
    group, _, number = version.rpartition("/")
    return f"{group.partition('.')[0] or 'core'}{'' if number == 'v1' else '-' + number}.{kind}"


@lru_cache(maxsize=1024)
def known_message(version: str, kind: str) -> str:
    """Returns the name of a kind's message, or "" if it has none."""
    name = message_of(version, kind)
    return name if name in rows() else ""


@cache
def rows() -> dict[str, str]:
    """The text of each message's fields."""
    return dict(re.findall(r"^(\S+)(.*(?:\n .*)*)", MESSAGES, re.MULTILINE))


@cache
def message(name: str) -> Message:
    """KeyError if there is none."""
    found = {}
    for word in rows()[name].split():
        number, field, text = word.split(":")
        type = text.strip("&[]{}?!")
        if type not in SCALAR_TYPES and "." not in type:
            type = f"{name.partition('.')[0]}.{type}"
        marks = ("[" in text, "{" in text, "&" in text, "?" in text, "!" not in text)
        found[int(number)] = MessageField(field, type, *marks)
    return found


@cache
def json_fields(name: str) -> dict[str, MessageField]:
    """The fields that the message has in JSON: those of embedded messages in their place."""
    found: dict[str, MessageField] = {}
    for field in message(name).values():
        found |= json_fields(field.type) if field.inline else {field.name: field}
    return found
