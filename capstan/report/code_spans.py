"""Tells the code in our own sentences, which stands in backticks, from the backticks in a user's text.

A plain string has no code. Whatever is joined to a `Sentence` makes a plain string of it again.
"""

import re
from collections.abc import Callable, Iterable

_SPAN = re.compile(r"`([^`]+)`")
_COMMAND = re.compile(r"`((?:capstan|helm|image|kompose|kubectl|survive|up) [\w ,.=/-]+)`")


class Sentence(str):
    """A text that knows which of its parts in backticks are code. For the terminal it is a string like any other."""

    code: tuple[str, ...] = ()


def ours(wording: str, *values: object) -> Sentence:
    """Returns one of our sentences with the values in its `{}`. Backticks in the values stay text."""
    if not values:
        return _sentence(wording, _SPAN.findall(wording))
    rest, text, code = list(values), "", []
    for number, part in enumerate(_SPAN.split(wording)):
        count = part.count("{}")
        filled = part.format(*rest[:count])
        del rest[:count]
        if number % 2:
            code.append(filled)
            filled = f"`{filled}`"
        text += filled
    return _sentence(text, code)


def with_commands(text: str) -> Sentence:
    """Returns a text that joins our words with a user's. Only the commands that we recommend count as code in it."""
    return _sentence(text, _COMMAND.findall(text))


def with_words(text: str, words: Iterable[str]) -> Sentence:
    """Returns the text, in which these words are code too where they stand in backticks."""
    return _sentence(text, (*_code_of(text), *words))


def changed(text: str, change: Callable[[str], str]) -> Sentence:
    """Returns the changed text, in which the code stays code."""
    return _sentence(change(text), map(change, _code_of(text)))


def pieces(text: str) -> list[tuple[str, bool]]:
    """Returns each part of the text, and whether it is code. Code comes without its backticks."""
    code = sorted(filter(None, _code_of(text)), key=len, reverse=True)
    if not code:
        return [(text, False)]
    parts = re.split(f"`({'|'.join(map(re.escape, code))})`", text)
    return [(part, number % 2 == 1) for number, part in enumerate(parts)]


def _code_of(text: str) -> tuple[str, ...]:
    return text.code if isinstance(text, Sentence) else ()


def _sentence(text: str, code: Iterable[str]) -> Sentence:
    sentence = Sentence(text)
    sentence.code = tuple(code)
    return sentence
