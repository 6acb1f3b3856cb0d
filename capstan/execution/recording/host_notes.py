"""Follows what the user's hosts show and decide while a run goes on, for its rules, conditions and targets.

A simulator in this process hands over each note in the turn of its host. Any other world writes journals, and
`catch_up` reads what is new in them.
"""

import asyncio
import math
from collections import Counter
from collections.abc import Callable
from operator import itemgetter

from capstan.scenario.targets.target import COMPONENTS
from cluster.journal import shown_states
from cluster.journal.decisions import own_words
from cluster.journal.decisions.values import DECISION
from cluster.journal.records import JOURNAL_SPOOLING, Record
from cluster.journal.shown_states import ShownStates
from cluster.journal.state_words import has_values
from cluster.sim import SimWorld
from cluster.world.interface import World

POLL_INTERVAL = 0.02
"""Seconds between two readings of the journals while something waits for a change."""
_EVENTS = frozenset((*shown_states.EVENTS, DECISION))


class HostNotes:
    """The latest `states`, and the number of `decisions` by rule and host, since the cluster was started."""

    def __init__(self, world: World, *, is_simulated: bool, with_members: bool = False) -> None:
        self.states = ShownStates()
        self.decisions: dict[str, Counter[str]] = {}
        self.on_state: Callable[[Record], None] = lambda record: None
        """This callback gets each note that has just changed a state."""
        self._world, self._is_simulated = world, is_simulated
        self._waiting: list[asyncio.Future[None]] = []
        self._held_back: list[Record] = []
        self._names: set[str] = set()
        self._follower = None
        if isinstance(world, SimWorld):
            for record in JOURNAL_SPOOLING.select(world.network.records, _EVENTS):
                self._take(record)
            world.network.note_watchers.append(self._take)
        else:
            from cluster.proc.journal_follower import JournalFollower  # a browser's Python could not import it
            from cluster.proc.remote_world import RemoteWorld

            assert isinstance(world, RemoteWorld)  # a federation takes no added hosts
            is_read = _may_tell_of_states if with_members else _may_tell_of_added_hosts
            self._follower = JournalFollower(world.layout.root / "journal", is_read)

    @property
    def is_polled(self) -> bool:
        return self._follower is not None

    def close(self) -> None:
        if isinstance(self._world, SimWorld):
            self._world.network.note_watchers.remove(self._take)

    def showing(self, values: str) -> list[str]:
        """Returns the hosts that run and show these values, which are written as in a target."""
        return [host for host, state in self.states.latest.items() if has_values(state, values)]

    def never_shown(self, values: str) -> str:
        """Returns a sentence if one of these values has a name that no host has used, and so may be misspelt."""
        for name in (pair.partition("=")[0] for pair in values.split("+")):
            if name not in self._names:
                others = f" (there are {', '.join(sorted(self._names))})" if self._names else ""
                return f"no host has shown a value called {name}{others}"
        return ""

    async def catch_up(self) -> None:
        """Takes the notes that were written before this call, in the order of their times.

        Later ones are held back. Or a host might show something just after its file was read, and the state that
        another host has made of that would be seen first."""
        if self._follower is None:
            return
        if self._is_simulated:
            await self._world.call("status")  # it makes the simulation write its journal
        until = math.inf if self._is_simulated else self._world.time()
        new = (record for record in self._follower.read() if record[4] in _EVENTS)
        records = sorted((*self._held_back, *new), key=itemgetter(0))
        self._held_back = [record for record in records if record[0] > until]
        for record in records[: len(records) - len(self._held_back)]:
            self._take(record)

    async def wait_change(self, timeout: float) -> None:
        """Returns when a state or a number of decisions may have changed, and after `timeout` seconds at the latest."""
        if self.is_polled:
            return await asyncio.sleep(min(timeout, POLL_INTERVAL))
        changed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append(changed)
        await asyncio.wait((changed,), timeout=timeout)

    def _take(self, record: Record) -> None:
        if record[4] == DECISION and record[5]["rule"].startswith(own_words.PREFIX):
            self.decisions.setdefault(record[5]["rule"].removeprefix(own_words.PREFIX), Counter())[record[2]] += 1
        elif changed := self.states.apply(record):
            self._names.update(changed)
            self.on_state(record)
        else:
            return
        while self._waiting:
            self._waiting.pop(0).set_result(None)


def _may_tell_of_states(writer: str) -> bool:
    return writer.startswith("store-") or _may_tell_of_added_hosts(writer)


def _may_tell_of_added_hosts(writer: str) -> bool:
    """Their own journals do, and that of the supervisor, which records their ends."""
    return writer.rpartition("-")[0] not in COMPONENTS
