"""Faults as data: what each rule makes of one message (for disks see disk_faults.py, for apiservers api_faults.py).

Rules are frozen dataclasses because they cross process boundaries. `ruleset.py` has those in force and composes them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields, replace
from fnmatch import fnmatchcase
from random import Random
from typing import Any, ClassVar, NamedTuple

from cluster.base import distributions
from cluster.base.distributions import Distribution
from cluster.base.errors import UsageError

Deliveries = tuple[float, ...]
"""One entry for each delivery of a message: seconds of extra delay. () drops it, (0.0,) delivers it at once, two
entries repeat it."""

DELIVER: Deliveries = (0.0,)
POD = "pod/"
"""In `src` and `dst`, "pod/NAMESPACE/NAME" means the connections of that pod."""
ADDRESS = "address/"
"""And "address/IP:PORT" means a server outside of the cluster. Only a rule that names it acts on the way there."""
OUTSIDE = "outside"
"""The machine of programs that connect to the cluster's Services from beside it."""
LOCAL = "local_call"
"""The machine of clients that reach a host as a local call would. No fault of the network acts on their messages."""


class Link(NamedTuple):
    """One direction between two hosts, with their machines: what rules match against."""

    src: str
    src_machine: str
    dst: str
    dst_machine: str

    @property
    def is_local_call(self) -> bool:
        return LOCAL in (self.src_machine, self.dst_machine)


@dataclass(frozen=True)
class Rule:
    """Acts on messages from `src` to `dst` (names of hosts or machines; empty: any) whose kind matches one of
    `kinds` (fnmatch patterns; empty: any). `both`: the other direction too.

    The world sets `id` when it installs the rule. `expires`: the world's time at which it ends by itself (0: never)."""

    src: tuple[str, ...] = ()
    dst: tuple[str, ...] = ()
    kinds: tuple[str, ...] = ()
    both: bool = False
    id: str = ""
    expires: float = 0.0
    outside: tuple[str, ...] = field(default=(), kw_only=True)
    """Which of "src" and "dst" stand for all others, and so include connections from OUTSIDE. An end that
    includes them although it is only one side among others is "with-src" or "with-dst". With "beside-src" or
    "beside-dst", the rule does not act on them, but they use the proxies of that end."""
    beside: tuple[tuple[str, str, str], ...] = field(default=(), kw_only=True)
    """Clients from OUTSIDE that it treats as it does a pod, each with that pod and the pod's machine."""

    TYPE: ClassVar[str] = ""
    LINK_EFFECT: ClassVar[str] = ""
    """A link under this rule is "cut", "lossy", "slow" or "faulty". The word is empty for a rule of anything else."""

    def matches_link(self, link: Link) -> bool:
        """A rule between machines does not act on messages within one machine, unless it names the hosts."""
        if link.is_local_call and not isinstance(self, KillAfter):
            return False
        return self._one_way(link.src, link.src_machine, link.dst, link.dst_machine) or (
            self.both and self._one_way(link.dst, link.dst_machine, link.src, link.src_machine)
        )

    def matches_traffic(self, link: Link) -> bool:
        """The same for TCP and UDP on the data path."""
        return self.with_outside().matches_link(link)

    def neighbour_of(self, client: str) -> tuple[str, str] | None:
        """Returns the pod beside which it has put this client, and the pod's machine."""
        return next(((pod, machine) for name, pod, machine in self.beside if name == client), None)

    def with_outside(self) -> Rule:
        """Returns the rule with OUTSIDE among the names of each end that includes it."""
        src = (*self.src, OUTSIDE) if self.src and ("src" in self.outside or "with-src" in self.outside) else self.src
        dst = (*self.dst, OUTSIDE) if self.dst and ("dst" in self.outside or "with-dst" in self.outside) else self.dst
        return replace(self, src=src, dst=dst)

    def _one_way(self, src: str, src_machine: str, dst: str, dst_machine: str) -> bool:
        if src_machine == dst_machine and not (src in self.src or dst in self.dst):
            return False
        return (not self.src or src in self.src or src_machine in self.src) and (
            not self.dst or dst in self.dst or dst_machine in self.dst
        )

    def matches_kind(self, kind: str) -> bool:
        return not self.kinds or any(fnmatchcase(kind, pattern) for pattern in self.kinds)

    @property
    def is_selective(self) -> bool:
        """Whether it tells one message of a link from another, and so could miss one that is saved or bundled."""
        return bool(self.kinds) or isinstance(self, DropNth | KillAfter | ApiFault)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        raise NotImplementedError


@dataclass(slots=True)
class LinkState:
    """What a rule remembers of one link. `free_at`: when its bandwidth is free again; `last`: the latest random number;
    `hit` and `passed`: messages that the rule changed, and did not."""

    seen: int = 0
    free_at: float = 0.0
    last: float | None = None
    hit: int = 0
    passed: int = 0

    def random(self, rng: Random, correlation: float) -> float:
        """From 0 to 1; the share `correlation` of it is the number before (as in netem, which also narrows the
        spread)."""
        return self.correlate(rng.random(), correlation)

    def correlate(self, drawn: float, correlation: float) -> float:
        if correlation:
            if self.last is not None:
                drawn = correlation * self.last + (1 - correlation) * drawn
            self.last = drawn
        return drawn


@dataclass(frozen=True)
class Partition(Rule):
    """No message crosses. Receivers enforce it as well, so that it also stops what is under way."""

    TYPE: ClassVar[str] = "partition"
    LINK_EFFECT: ClassVar[str] = "cut"
    both: bool = True

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return ()


DISTRIBUTIONS = distributions.OF_DELAYS
_HEAVY_TAILS = {"lognormal": distributions.draw_lognormal, "pareto": distributions.draw_pareto}
_BEHIND = 1e-7
"""A message that waits for an earlier one arrives so many seconds after it, so that no rounding swaps the two."""


@dataclass(frozen=True)
class Delay(Rule):
    """Each delivery is late: by `seconds` (`constant`), by seconds +- jitter (`uniform`), or with the deviation
    `jitter` (`normal`) or the mean `seconds` (`exponential`). Never negative.

    `lognormal` and `pareto` have that mean and that deviation. Without a `jitter`, the deviation equals the mean."""

    TYPE: ClassVar[str] = "delay"
    LINK_EFFECT: ClassVar[str] = "slow"
    seconds: float = 0.1
    jitter: float = 0.0
    distribution: str = "constant"
    correlation: float = 0.0

    def __post_init__(self) -> None:
        _probability(self.correlation)
        if self.distribution not in DISTRIBUTIONS:
            raise UsageError(f"unknown distribution {self.distribution!r}", remedy=f"one of {', '.join(DISTRIBUTIONS)}")
        _at_least(self.seconds, 0, "delay")
        _at_least(self.jitter, 0, "jitter")

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return tuple(d + state.correlate(self._draw(rng), self.correlation) for d in deliveries)

    def _draw(self, rng: Random) -> float:
        if self.distribution == "uniform":
            return max(0.0, rng.uniform(self.seconds - self.jitter, self.seconds + self.jitter))
        if self.distribution == "normal":
            return max(0.0, rng.gauss(self.seconds, self.jitter))
        if self.distribution == "exponential":
            return rng.expovariate(1 / self.seconds) if self.seconds else 0.0
        if self.distribution in _HEAVY_TAILS and self.seconds:
            return _HEAVY_TAILS[self.distribution](self.seconds, self.jitter or self.seconds, rng)
        return self.seconds


@dataclass(frozen=True)
class OwnTime(Rule):
    """A time that a part of the cluster takes by its nature. It is no fault, so nothing blames or heals it.

    In the simulator it replaces the usual time. Real processes add it to the time that they take anyway."""

    time: Distribution = Distribution()


@dataclass(frozen=True)
class Latency(OwnTime):
    """The time of a message between two machines. Only the first such rule that matches a message applies.

    `spares` are machines that stand outside of the network. With `in_order`, no message overtakes an earlier one."""

    TYPE: ClassVar[str] = "latency"
    LINK_EFFECT: ClassVar[str] = "slow"
    in_order: bool = True
    spares: tuple[str, ...] = ()

    def matches_link(self, link: Link) -> bool:
        is_spared = link.src_machine in self.spares or link.dst_machine in self.spares
        return not is_spared and Rule.matches_link(self, link)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return tuple(each + self.time.draw(rng) for each in deliveries)

    def of_message(self, state: LinkState, now: float, rng: Random) -> float:
        """Draws the time of the link's next message, which includes its wait behind earlier ones."""
        seconds = self.time.draw(rng)
        if not self.in_order:
            return seconds
        if now + seconds < state.free_at:
            seconds = state.free_at + _BEHIND - now
        state.free_at = now + seconds
        return seconds


@dataclass(frozen=True)
class SyncTime(OwnTime):
    """The time of each sync on the disks of all hosts."""

    TYPE: ClassVar[str] = "sync-time"

    def matches_link(self, link: Link) -> bool:
        return False


@dataclass(frozen=True)
class Loss(Rule):
    TYPE: ClassVar[str] = "loss"
    LINK_EFFECT: ClassVar[str] = "lossy"
    probability: float = 1.0
    correlation: float = 0.0

    def __post_init__(self) -> None:
        _probability(self.probability)
        _probability(self.correlation)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return tuple(d for d in deliveries if state.random(rng, self.correlation) >= self.probability)


@dataclass(frozen=True)
class Duplicate(Rule):
    """With `probability` the message arrives twice, the copy up to `spread` seconds after the first."""

    TYPE: ClassVar[str] = "duplicate"
    LINK_EFFECT: ClassVar[str] = "faulty"
    probability: float = 1.0
    spread: float = 0.0
    correlation: float = 0.0

    def __post_init__(self) -> None:
        _probability(self.probability)
        _probability(self.correlation)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        if deliveries and state.random(rng, self.correlation) < self.probability:
            return (*deliveries, deliveries[0] + rng.uniform(0, self.spread))
        return deliveries


@dataclass(frozen=True)
class Reorder(Rule):
    """With `probability` a message is delayed by up to `window` seconds, so that later ones overtake it."""

    TYPE: ClassVar[str] = "reorder"
    LINK_EFFECT: ClassVar[str] = "faulty"
    probability: float = 0.5
    window: float = 0.05
    correlation: float = 0.0

    def __post_init__(self) -> None:
        _probability(self.probability)
        _probability(self.correlation)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return tuple(d + self._held(state, rng) for d in deliveries)

    def _held(self, state: LinkState, rng: Random) -> float:
        return rng.uniform(0, self.window) if state.random(rng, self.correlation) < self.probability else 0.0


@dataclass(frozen=True)
class Corrupt(Rule):
    """With `probability` the frame arrives damaged. Receivers check every frame, so for a component it is lost; the bus
    of the real processes sends the damaged frame all the same."""

    TYPE: ClassVar[str] = "corrupt"
    LINK_EFFECT: ClassVar[str] = "lossy"
    probability: float = 1.0
    correlation: float = 0.0

    def __post_init__(self) -> None:
        _probability(self.probability)
        _probability(self.correlation)

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return tuple(d for d in deliveries if state.random(rng, self.correlation) >= self.probability)


@dataclass(frozen=True)
class Bandwidth(Rule):
    """Each link carries `bytes_per_second`. Messages queue for it, those that would wait over `queue_seconds` are
    lost."""

    TYPE: ClassVar[str] = "bandwidth"
    LINK_EFFECT: ClassVar[str] = "slow"
    bytes_per_second: float = 125_000.0
    queue_seconds: float = 1.0

    def __post_init__(self) -> None:
        _at_least(self.bytes_per_second, 1, "bandwidth")

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        result = []
        for d in deliveries:
            start = max(now + d, state.free_at)
            if start - now - d > self.queue_seconds:
                continue
            state.free_at = start + size / self.bytes_per_second
            result.append(state.free_at - now)
        return tuple(result)


@dataclass(frozen=True)
class DropNth(Rule):
    """Drops the n-th message (from 1) of each link that matches, and with `then_every` every so-many-th after it."""

    TYPE: ClassVar[str] = "drop-nth"
    LINK_EFFECT: ClassVar[str] = "lossy"
    n: int = 1
    then_every: int = 0

    def __post_init__(self) -> None:
        _at_least(self.n, 1, "n")

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        past = state.seen - self.n
        hit = past == 0 or (self.then_every > 0 and past > 0 and past % self.then_every == 0)
        return () if hit else deliveries


@dataclass(frozen=True)
class ConnectionFault(Rule):
    """Ends each TCP connection with `probability`. The bus has no connections."""

    probability: float = 1.0

    LINK_EFFECT: ClassVar[str] = "faulty"
    SPARES_NEW: ClassVar[bool] = False

    def __post_init__(self) -> None:
        _probability(self.probability)

    def matches_link(self, link: Link) -> bool:
        return False

    def matches_traffic(self, link: Link) -> bool:
        return Rule.matches_link(self.with_outside(), link)


@dataclass(frozen=True)
class Reset(ConnectionFault):
    """Both ends get a RST: of connections that are open, and of new ones."""

    TYPE: ClassVar[str] = "reset"


@dataclass(frozen=True)
class HalfOpen(ConnectionFault):
    """`dst` loses the connections that are open, and `src` does not learn it: what it sends vanishes, and brings it a
    RST only once the fault has ended. New connections work."""

    TYPE: ClassVar[str] = "half-open"
    SPARES_NEW: ClassVar[bool] = True


@dataclass(frozen=True)
class KillAfter(Rule):
    """A host of `src` is killed right after it has sent its n-th message (from 1, over all receivers) of these kinds.
    What it sent before goes out; what it would have done next never happens."""

    TYPE: ClassVar[str] = "kill-after"
    n: int = 1

    def __post_init__(self) -> None:
        _at_least(self.n, 1, "n")

    def apply(self, deliveries: Deliveries, size: int, state: LinkState, now: float, rng: Random) -> Deliveries:
        return deliveries

    def matches_traffic(self, link: Link) -> bool:
        return False


@dataclass(frozen=True)
class DiskFault(Rule):
    """The disks of `src` (hosts or machines; empty: all) fail in one `way`, at each sync with `probability`; `kinds`
    are patterns of file names. The ways: `full` (ENOSPC) and `write-error` (EIO) on the write, `sync-error` (EIO),
    `slow` (by `seconds`), `lie` (a sync reports success without writing: a crash loses the data), `flip` (one bit
    written wrong), `tear` (a part is written, then EIO)."""

    TYPE: ClassVar[str] = "disk"
    way: str = "full"
    probability: float = 1.0
    seconds: float = 0.05

    WAYS: ClassVar[tuple[str, ...]] = ("full", "write-error", "sync-error", "slow", "lie", "flip", "tear")

    def __post_init__(self) -> None:
        if self.way not in self.WAYS:
            raise UsageError(f"unknown disk fault {self.way!r}", remedy=f"one of {', '.join(self.WAYS)}")
        _probability(self.probability)
        _at_least(self.seconds, 0, "delay")

    def matches_link(self, link: Link) -> bool:
        return False

    def concerns(self, host: str, machine: str, now: float) -> bool:
        return (not self.src or host in self.src or machine in self.src) and not 0 < self.expires <= now


@dataclass(frozen=True)
class ApiFault(Rule):
    """The apiservers `src` (hosts or machines; empty: all) misbehave in one `way`, at each request (or event) with
    `probability`. `kinds`: of objects; `verbs`: get, list, watch, create, update, patch, delete (or the bus's own, such
    as bind); `users`: hosts that send the requests; all fnmatch patterns, empty: any. `spares`: hosts whose requests
    are served normally (from a frozen cache if there is one). The ways: `slow` (by `seconds`), `overloaded`
    (TooManyRequests), `error` (`code`; with 500 and 504 half of the changes are made all the same), `stale` (the watch
    cache is frozen: lists and watches show the past), `missed` (watches miss events)."""

    TYPE: ClassVar[str] = "api"
    way: str = "slow"
    probability: float = 1.0
    seconds: float = 0.5
    code: int = 500
    verbs: tuple[str, ...] = ()
    users: tuple[str, ...] = ()
    spares: tuple[str, ...] = ()

    WAYS: ClassVar[tuple[str, ...]] = ("slow", "overloaded", "error", "stale", "missed")
    CODES: ClassVar[tuple[int, ...]] = (429, 500, 503, 504)

    def __post_init__(self) -> None:
        if self.way not in self.WAYS:
            raise UsageError(f"unknown API fault {self.way!r}", remedy=f"one of {', '.join(self.WAYS)}")
        if self.code not in self.CODES:
            raise UsageError(f"code {self.code} is not possible", remedy=f"one of {', '.join(map(str, self.CODES))}")
        _probability(self.probability)
        _at_least(self.seconds, 0, "delay")

    def matches_link(self, link: Link) -> bool:
        return False

    def concerns(self, host: str, machine: str, now: float) -> bool:
        return (not self.src or host in self.src or machine in self.src) and not 0 < self.expires <= now


@dataclass(frozen=True)
class CloudFault(ApiFault):
    """The same for the API of the pretend cloud. `kinds`: instance, routes, balancer."""

    TYPE: ClassVar[str] = "cloud"
    WAYS: ClassVar[tuple[str, ...]] = ("slow", "refuse", "lie")


@dataclass(frozen=True)
class NodeRule(Rule):
    """A fault of the nodes `src`, which their kubelets apply (node_rules.py)."""

    def matches_link(self, link: Link) -> bool:
        return False


@dataclass(frozen=True)
class RuntimeFault(NodeRule):
    """The container runtime is "down" or does "hang". Its containers go on."""

    TYPE: ClassVar[str] = "runtime"
    way: str = "down"


@dataclass(frozen=True)
class NodeShutdown(NodeRule):
    """The machine is about to shut down. Its kubelet counts a hit once it has ended its pods."""

    TYPE: ClassVar[str] = "shutdown"


NODE_RULES = (RuntimeFault.TYPE, NodeShutdown.TYPE)
RULES: Mapping[str, type[Rule]] = {
    kind.TYPE: kind
    for kind in (
        *(Partition, Delay, Loss, Duplicate, Reorder, Corrupt, Bandwidth, DropNth),
        *(Reset, HalfOpen, KillAfter, DiskFault, ApiFault, CloudFault, RuntimeFault, NodeShutdown),
        *(Latency, SyncTime),
    )
}


def to_data(rule: Rule) -> dict[str, Any]:
    """A rule as plain data: {"type": "delay", "src": [...], ...}."""
    stated = {key: value for key, value in asdict(rule).items() if value or key not in ("outside", "beside")}
    return {"type": rule.TYPE, **stated}


def from_data(data: Mapping[str, Any]) -> Rule:
    """The rule, or UsageError for an unknown type or field."""
    rest = dict(data)
    kind = rest.pop("type", None)
    if kind not in RULES:
        raise UsageError(f"unknown fault {kind!r}", remedy=f"one of {', '.join(sorted(RULES))}")
    known = {f.name for f in fields(RULES[kind])}
    for key in rest:
        if key not in known:
            raise UsageError(f"fault {kind!r} has no field {key!r}", remedy=f"one of {', '.join(sorted(known))}")
    for key in ("src", "dst", "kinds", "outside", "verbs", "users", "spares"):
        if key in known:
            rest[key] = tuple(rest.get(key) or ())
    if "beside" in rest:
        rest["beside"] = tuple(map(tuple, rest["beside"]))
    if "time" in rest:
        rest["time"] = distributions.from_data(rest["time"])
    return RULES[kind](**rest)


def partition_groups(groups: Sequence[Sequence[str]], **options: Any) -> list[Partition]:
    """Rules that separate each group from each other one: n groups give n(n-1)/2 two-way partitions."""
    rules = []
    for i, left in enumerate(groups):
        for right in groups[i + 1 :]:
            rules.append(replace(Partition(src=tuple(left), dst=tuple(right)), **options))
    return rules


def _at_least(value: float, low: float, what: str) -> None:
    if not value >= low:
        raise UsageError(f"{what} of {value} is not possible", remedy=f"at least {low}")


def _probability(value: float) -> None:
    if not 0 <= value <= 1:
        raise UsageError(f"probability {value} is not possible", remedy="a number from 0 to 1")
