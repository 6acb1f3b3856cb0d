"""The random choices of a command or a click, as for `one of workers`. They are new unless a link repeats them."""

from contextvars import ContextVar
from random import Random

SOURCE: ContextVar[Random | None] = ContextVar("source of chance", default=None)
"""The page without a server sets this for each input, so that its link repeats the same choices."""


def new_random() -> Random:
    source = SOURCE.get()
    return Random() if source is None else Random(source.getrandbits(64))
