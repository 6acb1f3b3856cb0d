"""Spares the garbage collector the modules and objects that a start makes, nearly all of which stay."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def long_lived() -> Iterator[None]:
    """Collects nothing during the block, and then puts all objects into the oldest generation without a look at them.

    A program that has turned the collector off, or has frozen objects, manages it itself and is left alone."""
    if not gc.isenabled() or gc.get_freeze_count():
        yield
        return
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.unfreeze()
        gc.enable()
