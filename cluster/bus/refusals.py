"""A running machine answers for a process that has ended, as its kernel does with TCP's RST.

The port of a host is *closed* from the end of its process until the next one listens, unless its machine is off. Each
world knows the closed ports, and the caller's side works out the machine's answer:

- A request to a closed port is *refused*. It never gets onto the bus, so no late or repeated copy of it can reach the
  host's next boot, and it certainly has no effect.
- When a process ends, what was sent to it so far is *reset*. It may have been carried out, or may still be.

Both answers are cut, lost and delayed by the rules for messages from that host. The caller's timeout then decides.
"""

import asyncio
from collections.abc import Callable
from random import Random

from cluster.faults.rules import Link
from cluster.faults.ruleset import RuleSet
from cluster.world.host import Refusal

KIND = "rpc.refusal"
"""The kind by which rules match a machine's answer."""
LATENCY = 0.001
"""Seconds that an answer takes at least. Without any, a caller that retries at once would stop the simulator's time."""


class Refusals:
    """Carries the answers of closed ports to one boot of a caller. Each `link` leads from the caller to the port."""

    def __init__(
        self, receiver: Callable[[Refusal], None], rules: RuleSet, time: Callable[[], float], rng: Random
    ) -> None:
        self._receiver = receiver
        self._loop = asyncio.get_running_loop()
        self._rules = rules
        self._time = time
        self._rng = rng

    def refuse(self, link: Link, kind: str, id: int) -> bool:
        """Refuses the request `id`. Returns False if a fault keeps it from reaching the machine."""
        delay = self._rules.transit(link, kind, self._time(), self._rng)
        if delay is None:
            return False
        self._answer(link, Refusal(link.dst, id, is_reset=False), delay)
        return True

    def reset(self, link: Link, last_id: int, after: float) -> None:
        """Resets the requests up to `last_id`. The last messages of the process have `after` seconds to come first."""
        self._answer(link, Refusal(link.dst, last_id, is_reset=True), after)

    def _answer(self, link: Link, refusal: Refusal, after: float) -> None:
        back = Link(link.dst, link.dst_machine, link.src, link.src_machine)
        delay = self._rules.transit(back, KIND, self._time(), self._rng)
        if delay is not None:
            self._loop.call_later(after + delay + LATENCY, self._arrive, back, refusal)

    def _arrive(self, back: Link, refusal: Refusal) -> None:
        if not self._rules.blocking_partition(back, KIND, self._time()):
            self._receiver(refusal)
