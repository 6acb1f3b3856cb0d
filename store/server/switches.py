"""How a member behaves in a control run, which switches one of its mechanisms off (`Host.is_disabled`).

No switch changes anything while all members are up and connected, so that only a fault makes it show.
"""

from cluster.world.host import Host
from store.config import Config
from store.raft.messages import Append, InstallSnapshot, Message, VoteReply
from store.raft.node import Node
from store.server.interface import RaftMember


def is_ignored(host: Host, message: Message) -> bool:
    """Returns whether a message belongs to a mechanism that is switched off."""
    if type(message) is Append:
        was_missed = bool(message.entries) and message.entries[0].index <= message.commit
        return was_missed and host.is_disabled("catching-up")
    if type(message) is InstallSnapshot:
        return host.is_disabled("catching-up")
    return type(message) is VoteReply and host.is_disabled("elections")


class Switches:
    """The switches that concern the requests of clients."""

    def __init__(self, host: Host, config: Config, member: RaftMember, node: Node) -> None:
        self._host = host
        self._config = config
        self._member = member
        self._node = node

    def goes_without(self, quorum: str) -> bool:
        """Returns whether the member answers by itself. It first waits for longer than an ordinary election takes."""
        if not self._host.is_disabled(quorum) or self._node.leader:
            return False
        return self._host.clock.monotonic() > self._member.role_changed_at + self._config.longest_election

    def is_mute(self) -> bool:
        """Returns whether the member gives no answers, as that of a store which needs all its members."""
        if not self._host.is_disabled("fault-tolerance"):
            return False
        status, recently = self._node.status(), self._host.clock.monotonic() - 2 * self._config.heartbeat
        return not status.leader or any([each.last_contact < recently for each in status.followers])
