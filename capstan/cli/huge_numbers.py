"""Refuses a number that no option can mean, before it overflows somewhere far from the option that brought it."""

import math
from collections.abc import Iterator

import click

from capstan.cli.typed_line import TypedLine
from cluster.base.errors import UsageError

MOST = 2**63 - 1
"""A message between hosts carries no larger integer with a sign."""


def refuse(line: TypedLine) -> None:
    """Raises UsageError for a value of a numeric option or argument that is beyond `MOST`, or is `nan`."""
    for name, parameter, text in _values(line):
        is_whole = isinstance(parameter.type, click.types.IntParamType)
        if not is_whole and not isinstance(parameter.type, click.types.FloatParamType):
            continue
        try:
            number = parameter.type.convert(text, parameter, None)
        except click.BadParameter:
            continue  # parsing says so, with the range of this very option
        if not is_whole and math.isnan(number):
            raise UsageError("not a number", place=name, remedy="write it in digits")
        if abs(number) > MOST:
            raise UsageError(f"{text} is too large", place=name, remedy="give a number with at most 18 digits")


def _values(line: TypedLine) -> Iterator[tuple[str, click.Parameter, str]]:
    for option, text in line.options:
        yield max(option.opts, key=len), option, text
    for position, text in enumerate(line.arguments):
        if argument := line.argument_at(position):
            yield line.name, argument, text
