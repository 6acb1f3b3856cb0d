"""Opens a member of the store, so that the inspector can read its state and faults can give it orders."""

import asyncio
from collections.abc import Callable
from contextvars import copy_context
from functools import partial
from typing import Any

from store.member import Member
from store.raft import confchange
from store.raft.messages import Configuration
from store.raft.node import ChangeRefusedError, NotLeaderError

Change = Callable[[Configuration], Configuration]


class InspectedMember(Member):
    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.voted = ""
        """The last candidate for which the inspector has seen it vote."""
        self._of_host = copy_context()
        """Calls from outside run in this context, so that they have this host's clock and end with this boot."""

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
        except ChangeRefusedError, NotLeaderError:
            return False
        return True
