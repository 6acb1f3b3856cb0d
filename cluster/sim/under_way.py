"""Finds the messages between hosts that are under way, and knows the names that choices have for them."""

from collections.abc import Callable, Iterable
from functools import partial
from heapq import heapify
from itertools import count
from operator import itemgetter
from typing import Any, NamedTuple

from cluster.sim.host import InFlightMessage, SimNetwork, Wire
from cluster.sim.loop import SimHandle, SimLoop
from cluster.world.choices import MESSAGE, Moment

_REMEMBERED = 500
"""So many of the latest messages are known even after they have arrived."""


class Sent(NamedTuple):
    """A message with its name. `order` counts the messages of all hosts."""

    name: Moment
    message: InFlightMessage
    order: int


class UnderWay(NamedTuple):
    """A message that `arrives` at a time, or waits for something if that is None. `take` removes it."""

    message: InFlightMessage
    arrives: float | None
    take: Callable[[InFlightMessage], None]


class SentMessages:
    """Remembers the latest messages, and those that `unarrived` returns."""

    def __init__(self, unarrived: Callable[[], Iterable[InFlightMessage]]) -> None:
        self.on_send: Callable[[Sent], None] | None = None
        self._unarrived = unarrived
        self._sent: dict[tuple[str, int], tuple[int, InFlightMessage, int]] = {}
        """The number, the message and its order. Few are ever asked for, so a `Sent` is made only then."""
        self._orders = count()
        self._most = 4 * _REMEMBERED

    def add(self, number: int, message: InFlightMessage) -> None:
        """`number` counts the messages of its kind on its link."""
        if len(self._sent) >= self._most:
            self._forget_old()
        self._sent[message[0].src, message[4]] = number, message, next(self._orders)
        if self.on_send is not None:
            self.on_send(self.of(message))

    def of(self, message: InFlightMessage) -> Sent:
        wire: Wire = message[0]
        number, _, order = self._sent[wire.src, message[4]]
        return Sent(Moment(MESSAGE, wire.src, message[2], wire.link.dst, number), message, order)

    def get(self, sender: str, id: int) -> Sent | None:
        known = self._sent.get((sender, id))
        return None if known is None else self.of(known[1])

    def _forget_old(self) -> None:
        kept = {(message[0].src, message[4]) for message in self._unarrived()}
        kept.update(list(self._sent)[-_REMEMBERED:])
        self._sent = {key: sent for key, sent in self._sent.items() if key in kept}
        self._most = 2 * len(self._sent) + 2 * _REMEMBERED


def on_network(network: SimNetwork) -> list[UnderWay]:
    """Returns those that travel, by their arrivals, and then those that wait for a host that is down or paused."""
    loop, found = network.loop, []
    for entry in sorted((each for each in loop.heap if _message_in(each[2])), key=itemgetter(0, 1)):
        when, _, item = entry
        arrives = when if type(item) is tuple else when + item.args[2]
        found.append(UnderWay(_message_in(item), arrives, partial(_take_from_heap, loop, entry)))
    for host in network.hosts.values():
        found += [UnderWay(message, None, host.waiting.remove) for message in host.waiting if message[0].length]
    return found


def is_arrival_next(loop: SimLoop) -> bool:
    """Returns whether the next event is the arrival of a message between hosts."""
    return bool(loop.heap) and type(loop.heap[0][2]) is tuple and bool(_message_in(loop.heap[0][2]))


def _message_in(item: Any) -> InFlightMessage:
    """Returns () unless the item of the heap is a message between hosts, or the end of a fault's delay of one."""
    if type(item) is SimHandle:
        is_delay = len(item.args) == 3 and type(item.args[0]) is Wire
        item = item.args[1] if is_delay else ()
    message: InFlightMessage = item
    return message if message and message[0].length else ()


def _take_from_heap(loop: SimLoop, entry: tuple[float, int, Any], message: InFlightMessage) -> None:
    loop.heap[:] = [each for each in loop.heap if each is not entry]
    heapify(loop.heap)
