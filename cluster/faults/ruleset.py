"""The rules in force, their verdict on a message, and how many messages each has changed: the evidence of a fault.

Rules apply in the order of their installation. A message starts as one delivery without delay; each rule that matches
maps the deliveries to new ones. Without any delivery the message is dropped, by the rule that took the last one.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from random import Random

from cluster.faults.hindrances import Hindrances
from cluster.faults.rules import DELIVER, Deliveries, KillAfter, Latency, Link, LinkState, Partition, Rule

Count = tuple[str, str, int, int]
"""Source, destination, hit, passed: of one rule on one link. Disk faults count by host and folder of the file, API
faults by user and verb."""


def is_traffic(dst: str) -> bool:
    """Whether a count with this destination is of connections on the data path, and not of messages."""
    return dst.startswith(("tcp:", "udp:", "icmp:"))


@dataclass(frozen=True, slots=True)
class MessageVerdict:
    """`rule`: id of the rule that dropped or changed the message, or "". `kill`: id of the rule by which its sender is
    killed once the message is sent, or ""."""

    deliveries: Deliveries
    rule: str
    kill: str = ""
    has_latency: bool = False
    """Whether the deliveries include the link's own latency."""


PASS = MessageVerdict(DELIVER, "")


def with_one_latency(rules: Iterable[Rule]) -> list[Rule]:
    """Returns the rules of one link without each latency that an earlier one overrides."""
    listed = list(rules)
    first = next((rule for rule in listed if isinstance(rule, Latency)), None)
    return [rule for rule in listed if rule is first or not isinstance(rule, Latency)]


def _note_hit(hindrances: Hindrances, rule: str, link: Link, kind: str, before: Deliveries, after: Deliveries) -> None:
    """A rule that has only added or taken a copy has hindered nothing."""
    if not after:
        hindrances.add(rule, "dropped", link.src, link.dst, kind)
    elif (delay := min(after) - min(before)) > 0:
        hindrances.add(rule, "delayed", link.src, link.dst, kind, delay)


@dataclass(slots=True)
class RuleSet:
    """Which rules match a link is worked out once. The counts of a rule stay when it is healed."""

    rules: list[Rule] = field(default_factory=list)
    _states: dict[str, dict[tuple[str, str], LinkState]] = field(default_factory=dict)
    """By rule id, then by (source, destination)."""
    _links: dict[Link, list[tuple[Rule, LinkState]]] = field(default_factory=dict)

    # ── which are in force ───────────────────────────────────────────────────────────────────────────────────

    def install(self, rule: Rule) -> None:
        self.rules = [r for r in self.rules if r.id != rule.id] + [rule]
        self._states.setdefault(rule.id, {})
        self._links.clear()

    def heal(self, rule_id: str | None = None) -> list[Rule]:
        """Remove one rule, or all. Returns those that it removed."""
        gone = [r for r in self.rules if rule_id is None or r.id == rule_id]
        self.rules = [r for r in self.rules if r not in gone]
        self._links.clear()
        return gone

    def expire(self, now: float) -> list[Rule]:
        """Remove the rules whose time is over by `now`. Returns them."""
        gone = [r for r in self.rules if r.expires and r.expires <= now]
        if gone:
            self.rules = [r for r in self.rules if r not in gone]
            self._links.clear()
        return gone

    def has_selective(self) -> bool:
        for rule in self.rules:
            if rule.is_selective:
                return True
        return False

    # ── evidence ─────────────────────────────────────────────────────────────────────────────────────────────

    @property
    def evidence(self) -> dict[str, list[int]]:
        """{rule id: [hit, passed]} over all links."""
        return {
            id: [sum(s.hit for s in states.values()), sum(s.passed for s in states.values())]
            for id, states in self._states.items()
        }

    def counts(self) -> dict[str, list[Count]]:
        """By rule id. Links without messages are left out."""
        return {
            id: [(src, dst, s.hit, s.passed) for (src, dst), s in states.items() if s.hit or s.passed]
            for id, states in self._states.items()
        }

    def count(self, rule_id: str, src: str, dst: str, hit: bool, *, passed_before: bool = False) -> None:
        """Count what is no message: a write, a request, a connection. `passed_before`: it was counted as passed."""
        state = self._state(rule_id, src, dst)
        state.passed -= passed_before
        if hit:
            state.hit += 1
        else:
            state.passed += 1

    def _state(self, rule_id: str, src: str, dst: str) -> LinkState:
        states = self._states.setdefault(rule_id, {})
        found = states.get((src, dst))
        if found is None:
            found = states[src, dst] = LinkState()
        return found

    # ── one message ──────────────────────────────────────────────────────────────────────────────────────────

    def on(self, link: Link) -> list[tuple[Rule, LinkState]]:
        found = self._links.get(link)
        if found is None:
            # KillAfter counts a host's messages over all its links.
            found = self._links[link] = [
                (rule, self._state(rule.id, link.src, "" if isinstance(rule, KillAfter) else link.dst))
                for rule in self.rules
                if rule.matches_link(link)
            ]
        return found

    def verdict(
        self, link: Link, kind: str, size: int, now: float, rng: Random, hindrances: Hindrances | None = None
    ) -> MessageVerdict:
        """What happens to a message of `size` bytes sent at `now`. Only rules that match draw from `rng`."""
        if not self.rules:
            return PASS
        deliveries, touched, kill, has_latency = DELIVER, "", "", False
        for rule, state in self.on(link):
            if (rule.expires and rule.expires <= now) or not rule.matches_kind(kind):
                continue
            if isinstance(rule, KillAfter):
                state.seen += 1
                kill = rule.id if state.seen == rule.n else kill
                state.hit, state.passed = state.hit + (state.seen == rule.n), state.passed + (state.seen != rule.n)
                continue
            if isinstance(rule, Latency):
                if not has_latency:  # it was installed before all faults, so there is one delivery
                    deliveries, has_latency = (rule.of_message(state, now, rng),), True
                    state.hit += 1
                continue
            if not deliveries:
                continue
            state.seen += 1
            before, deliveries = deliveries, rule.apply(deliveries, size, state, now, rng)
            if deliveries != before:
                state.hit += 1
                touched = rule.id
                if hindrances is not None:
                    _note_hit(hindrances, rule.id, link, kind, before, deliveries)
            else:
                state.passed += 1
        if deliveries is DELIVER and not (touched or kill):
            return PASS
        return MessageVerdict(deliveries, touched, kill, has_latency)

    def transit(self, link: Link, kind: str, now: float, rng: Random) -> float | None:
        """Returns the delay of a packet that is no message, or None if it is lost. No rule counts it."""
        deliveries = DELIVER
        matching = [rule for rule, _ in self.on(link) if rule.matches_kind(kind) and not 0 < rule.expires <= now]
        for rule in with_one_latency(matching):
            deliveries = rule.apply(deliveries, 0, LinkState(), now, rng)
        return min(deliveries) if deliveries else None

    def stalls_connection(self, link: Link, now: float) -> bool:
        """Whether a partition stops TCP on this link, which needs both directions."""
        return bool(self.stalling_partition(link, now))

    def stalling_partition(self, link: Link, now: float) -> str:
        """Returns the id of such a partition, or ""."""
        back = Link(link.dst, link.dst_machine, link.src, link.src_machine)
        return self.blocking_partition(link, "tcp.data", now) or self.blocking_partition(back, "tcp.data", now)

    def blocking_partition(self, link: Link, kind: str, now: float, *, count: bool = False) -> str:
        """Id of the partition that forbids this delivery, or "". Receivers check messages that were under way, and
        `count` them; proxies check their streams."""
        if not self.rules:
            return ""
        for rule, state in self.on(link):
            if isinstance(rule, Partition) and rule.matches_kind(kind) and not 0 < rule.expires <= now:
                state.hit += count
                return rule.id
        return ""
