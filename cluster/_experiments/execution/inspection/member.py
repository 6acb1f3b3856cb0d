"""A member of the store that reports each of its steps to the run's inspector, and takes orders from faults."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextvars import copy_context
from functools import partial
from typing import Any

import store.member
from cluster._experiments.checkers.inspection import SAFETY
from cluster._experiments.execution.inspection.inspector import CURRENT
from cluster._world.host import Host
from store.member import Config, Member
from store.raft import confchange
from store.raft.messages import Configuration, Entry, SnapshotMeta
from store.raft.node import ChangeRefusedError, NotLeaderError, Ready

__all__ = ["Config", "InspectedMember", "run"]

Change = Callable[[Configuration], Configuration]


async def run(host: Host, config: Config) -> None:
    try:
        await store.member.run(host, config, InspectedMember)
    except Exception as error:
        CURRENT.get().on_end(host.name, host.boot, error)
        raise


class InspectedMember(Member):
    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.voted = ""
        """The last candidate for which the inspector has seen it vote."""
        self._of_host = copy_context()
        """Calls from outside run in this context, so that they have this host's clock and end with this boot."""
        self._inspector = CURRENT.get()
        self._inspector.members[self.host.name] = self

    def _process_ready(self, ready: Ready) -> None:
        self._inspector.on_ready(self, ready)
        super()._process_ready(ready)

    def _on_broken_duty(self, duty: str, sentence: str) -> None:
        self._inspector.broken(SAFETY, duty, f"{self.host.name} {sentence}")
        super()._on_broken_duty(duty, sentence)

    def _apply(self, committed: Sequence[Entry]) -> None:
        index, revision = self.applied, self.machine.space.revision
        super()._apply(committed)
        self._inspector.on_applied(self, index, revision, committed)

    def _installed(self, meta: SnapshotMeta) -> None:
        super()._installed(meta)
        self._inspector.counts["snapshots installed"] += 1

    # ── for faults ───────────────────────────────────────────────────────────────────────────────────────────

    @property
    def configuration(self) -> Configuration:
        return self.node._state.configuration

    @property
    def is_settled(self) -> bool:
        """Whether this leader has committed an entry of its own term, and all changes of the members."""
        state = self.node._state
        own_term = self.node.term_at(state.log.commit) == self.node.term
        return own_term and state.configurations.index <= state.log.commit and not state.configuration.outgoing

    def until_election(self) -> float:
        """Returns the seconds on its own clock until it stands for election."""
        return self.node._state.election_at - self._of_host.copy().run(self._now)

    def change_members(self, change: Change) -> bool:
        """Proposes a change without the precautions of the admin service. Returns whether the raft node took it."""
        return self._order(lambda now: self.node.propose_configuration(change(self.configuration), now))

    def take_in(self, member: InspectedMember) -> bool:
        """Takes the next step for a member with a new disk, which is removed, added as a learner, and promoted.
        Returns whether all of that is committed."""
        name, current = member.host.name, self.configuration
        if name not in current.members:
            change = confchange.with_learner
        elif name in current.learners:
            change = confchange.with_learner_promoted
        elif current.disk_id_of(name) != member.node._state.disk_id:
            change = confchange.without_member
        else:
            return self.is_settled
        self.change_members(partial(change, name=name))
        return False

    def hand_over(self, to: str) -> bool:
        """Begins a transfer of the leadership. Returns whether the raft node took it."""
        return self._order(lambda now: self.node.transfer_leader(to, now))

    def _order(self, call: Callable[[float], object]) -> bool:
        def as_this_host() -> None:
            call(asyncio.get_running_loop().time())
            self.schedule_turn()

        try:
            self._of_host.copy().run(as_this_host)
        except (ChangeRefusedError, NotLeaderError):
            return False
        return True
