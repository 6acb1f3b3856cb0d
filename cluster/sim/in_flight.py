"""Adds up the messages that the simulated network holds. It searches for them, so that sending one costs nothing."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from cluster.world.host import MESSAGE_OVERHEAD, Address


def bytes_by_sender(
    heap: Iterable[tuple[float, int, Any]], waiting: Iterable[Any], enter_wire: object
) -> Counter[Address]:
    """Takes the loop's `heap`, the messages that wait for a host, and the callback of those that a fault delays."""
    sizes: Counter[Address] = Counter()
    for message in (*_messages_in(heap, enter_wire), *waiting):
        wire, *_, body = message
        sizes[wire.src] += len(body) + MESSAGE_OVERHEAD
    return sizes


def _messages_in(heap: Iterable[tuple[float, int, Any]], enter_wire: object) -> Iterator[Any]:
    for _, _, item in heap:
        if type(item) is tuple:
            yield item
        elif item.callback == enter_wire:
            yield item.args[1]
