"""The timers that a user can set: their names, their limits, the rules between them, and the `Timing` that follows.

`Timers` maps the names of this table to seconds, or for the limits of clients to numbers of requests. It holds only
what the user has set, and the profile gives the rest.
"""

import dataclasses
import difflib
import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from cluster.base.errors import UsageError
from cluster.base.units import MAX_SECONDS, format_duration, format_number, is_bare_number, parse_duration
from cluster.config.spec import OFF, PROFILES, Timing

Timers = Mapping[str, float]
Delay = Mapping[str, float]
"""Maps the timers that a reaction of the cluster waits for to how often each may pass in it."""

SHORTEST, LONGEST = 0.01, 24 * 3600.0
"""A shorter period would keep a process busy, and a longer timer is most likely a mistake in the unit.

A timer of a real program may be longer, since that program takes any length."""
MOST_REQUESTS = 1_000_000
LONGEST_ELECTION = 50.0
"""The longest election timeout that etcd accepts is this many seconds."""
JITTER_FACTOR = 1.2
"""A standby waits for the retry period, and up to so many times that in addition. A leader renews without jitter."""

LEASE, DEADLINE, RETRY = "leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period"
HEARTBEAT, ELECTION, RETRANSMIT = "heartbeat-interval", "election-timeout", "tcp-retransmit-timeout"
SYNC_TOLERANCE = "store-sync-tolerance"
GRACE, RENEWAL, TOLERATION = "node-monitor-grace-period", "node-lease-renew-interval", "default-toleration-seconds"
_NODE_LEASE, _FIRST_RESTART = "node-lease-duration-seconds", "initial-container-restart-period"
_LONGEST_RESTART, _EVICTION_RATE = "max-container-restart-period", "node-eviction-rate"
_EVICTION_INTERVAL, QPS, BURST = "node-eviction-interval", "kube-api-qps", "kube-api-burst"


@dataclass(frozen=True, slots=True)
class Timer:
    """A field of `Timing` that a user can set. `source` is the real program that has a setting of this name."""

    field: str
    meaning: str
    source: str = ""
    aliases: tuple[str, ...] = ()
    least: float = SHORTEST
    most: float | None = None
    is_whole: bool = False
    """Whether the value goes into a field of the API that has whole seconds."""
    unit: Literal["seconds", "qps", "requests"] = "seconds"

    @property
    def longest(self) -> float:
        return self.most or (MAX_SECONDS if self.source else LONGEST)


_MANAGER, _SCHEDULER, _APISERVER = "kube-controller-manager", "kube-scheduler", "kube-apiserver"
_NODES = {
    GRACE: Timer("node_monitor_grace", "A node is lost after this long without a heartbeat.", _MANAGER),
    "node-monitor-period": Timer("node_monitor_period", "The heartbeats are checked this often.", _MANAGER),
    TOLERATION: Timer(
        "default_toleration",
        "A new pod tolerates a lost or unready node for this long. Kubernetes' two flags both set this one value.",
        _APISERVER,
        ("default-not-ready-toleration-seconds", "default-unreachable-toleration-seconds"),
        least=0,
        is_whole=True,
    ),
    _EVICTION_INTERVAL: Timer(
        "eviction_interval",
        "The pause between the evictions of two nodes. Under its other name it takes nodes a second, such as 0.1, "
        "or 0 for no evictions.",
        _MANAGER,
        (_EVICTION_RATE,),
        least=1e-6,
    ),
    _NODE_LEASE: Timer(
        "node_lease_duration",
        "The duration of a node's Lease. A quarter of it is the interval of renewals, unless you set that too.",
        "kubelet",
        least=1,
        is_whole=True,
    ),
    RENEWAL: Timer("node_lease_renew", "A kubelet renews its Lease this often, which is its heartbeat."),
    "node-status-update-frequency": Timer(
        "node_status_update", "A kubelet reports changes of its node's status this often.", "kubelet"
    ),
}
_LEADERS = {
    LEASE: Timer(
        "leader_lease", "A standby takes a Lease that was not renewed for this long.", _MANAGER, ("leaseDuration",)
    ),
    DEADLINE: Timer(
        "leader_renew_deadline", "A leader that cannot renew gives up after this long.", _MANAGER, ("renewDeadline",)
    ),
    RETRY: Timer("leader_retry", "Candidates try to take or renew the Lease this often.", _MANAGER, ("retryPeriod",)),
}
_STORE = {
    HEARTBEAT: Timer("raft_heartbeat", "The leader sends heartbeats this often.", "etcd", most=LONGEST_ELECTION / 5),
    ELECTION: Timer(
        "raft_election",
        "A follower campaigns after one to two times this long without a heartbeat.",
        "etcd",
        most=LONGEST_ELECTION,
    ),
    RETRANSMIT: Timer(
        "store_retransmit", "TCP's first wait after a cut between members. With 0 they rejoin at once.", least=0
    ),
    SYNC_TOLERANCE: Timer(
        "store_sync_tolerance", "A member's Raft stands still once a sync has taken this long.", least=0
    ),
}
_PODS = {
    _FIRST_RESTART: Timer("crash_backoff_start", "The first back-off of a container that keeps crashing."),
    _LONGEST_RESTART: Timer(
        "crash_backoff_max", "The longest such back-off. It shortens the first one too, unless you set that.", "kubelet"
    ),
    "container-restart-reset-period": Timer(
        "crash_backoff_reset", "After a container has run for this long, its back-off begins anew."
    ),
    "kubelet-restart-grace-period": Timer(
        "kubelet_restart_grace", "A restarted kubelet takes a container for new that is at most this old.", least=0
    ),
    "runtime-grace-period": Timer("runtime_grace", "A node is not ready after this long without its runtime."),
    "runtime-request-timeout": Timer(
        "runtime_request_timeout", "A kubelet waits this long for its runtime.", "kubelet"
    ),
    "pleg-relist-threshold": Timer("pleg_threshold", "A kubelet calls its PLEG unhealthy after this long."),
    "control-plane-probe-period": Timer(
        "control_plane_probe", "A master's kubelet probes its programs this often. Their other times are in proportion."
    ),
    "control-plane-restart-delay": Timer(
        "control_plane_restart", "A managed cluster starts a master's program again this long after it has exited."
    ),
    "backoff-check-period": Timer(
        "pod_sync_retry", "A kubelet checks this often whether a back-off is over. With 0 it knows at once.", least=0
    ),
    "pleg-relist-period": Timer(
        "pleg_relist",
        "A kubelet lists its containers this often. With 0 it knows at once, and no simulated time applies.",
        least=0,
    ),
    "pod-sync-period": Timer("pod_sync", "A kubelet repeats unfinished work on a pod after this long."),
    "simulated-sandbox-time": Timer("simulated_sandbox", "A simulated pod's sandbox takes this long.", least=0),
    "simulated-start-time": Timer("simulated_start", "A simulated container takes this long to start.", least=0),
    "simulated-stop-time": Timer("simulated_stop", "A simulated container takes this long to stop.", least=0),
}
_VOLUMES = {
    "sync-frequency": Timer("volume_refresh", "Mounted ConfigMaps and Secrets are refreshed this often.", "kubelet"),
    "volume-stats-agg-period": Timer(
        "volume_measure", "A kubelet measures its pods' use of disk and memory this often.", "kubelet"
    ),
    "volume-attach-timeout": Timer("volume_wait", "A kubelet reports a volume that is not attached after this long."),
    "volume-poll-period": Timer(
        "volume_poll", "A kubelet asks this often whether volumes are mounted. With 0 it knows at once.", least=0
    ),
    "volumes-in-use-period": Timer(
        "volumes_in_use_update", "A kubelet reports its disks this often. With 0 it does so at once.", least=0
    ),
    "force-detach-timeout": Timer("force_detach", "An unused disk is taken from a lost node after this long."),
}
_SCHEDULING = {
    "pod-initial-backoff-seconds": Timer(
        "scheduler_backoff_start", "The first back-off of a pod that has found no node.", _SCHEDULER
    ),
    "pod-max-backoff-seconds": Timer("scheduler_backoff_max", "The longest such back-off.", _SCHEDULER),
    "scheduler-idle-backoff": Timer(
        "scheduler_idle_backoff", "An idle scheduler ends a back-off after this long. With 0 it never does.", least=0
    ),
    "pod-max-in-unschedulable-pods-duration": Timer(
        "unschedulable_retry", "A pod that fits nowhere is tried again at least this often.", _SCHEDULER
    ),
    "bind-timeout-seconds": Timer(
        "volume_bind", "The scheduler waits this long for a pod's volumes.", _SCHEDULER, least=0
    ),
}
_AUTOSCALER = {
    "horizontal-pod-autoscaler-sync-period": Timer(
        "autoscaler_sync", "The autoscaler looks at each workload this often.", _MANAGER
    ),
    "horizontal-pod-autoscaler-downscale-stabilization": Timer(
        "autoscaler_scale_down_window", "The highest recommendation of this time counts.", _MANAGER, least=0
    ),
    "horizontal-pod-autoscaler-cpu-initialization-period": Timer(
        "autoscaler_cpu_initialization", "A pod's use of CPU may be that of its start for this long.", _MANAGER, least=0
    ),
    "horizontal-pod-autoscaler-initial-readiness-delay": Timer(
        "autoscaler_initial_readiness", "A pod counts as becoming ready for this long.", _MANAGER, least=0
    ),
}
_CONTROLLERS = {
    "workqueue-base-delay": Timer("queue_backoff_start", "The first wait after a failed reconcile.", least=0.001),
    "workqueue-max-delay": Timer(
        "queue_backoff_max", "The longest such wait. For Jobs and namespaces it is at most a minute."
    ),
    "controller-resync-period": Timer(
        "resync", "Controllers reconcile every object again this often.", _MANAGER, ("min-resync-period",), least=1
    ),
    "pod-gc-period": Timer("node_ttl_gc", "The pods of deleted nodes are looked for this often."),
    "disruption-timeout": Timer("disruption_timeout", "A budget counts an evicted pod as staying after this long."),
    "job-sync-period": Timer("job_sync", "A Job is reconciled at most this often."),
    "job-initial-backoff": Timer("job_backoff_start", "The first wait before a Job's failed pod is replaced."),
    "job-max-backoff": Timer("job_backoff_max", "The longest such wait."),
}
_API = {
    "request-timeout": Timer(
        "request_timeout",
        "A component waits this long for an apiserver. The apiserver's flag of this name is another timer.",
        "kubectl",
        least=0.1,
    ),
    "watch-keepalive": Timer(
        "watch_keepalive",
        "An idle watch sends a keep-alive this often, and breaks without three. Its back-offs are in proportion.",
        least=0.1,
    ),
    "bookmark-period": Timer("bookmark", "Watches get a bookmark this often."),
    "etcd-healthcheck-timeout": Timer(
        "store_health_timeout",
        "/livez and /readyz fail if the store has not answered after this long.",
        _APISERVER,
        ("etcd-readycheck-timeout",),
    ),
    "store-dial-timeout": Timer(
        "store_dial_timeout", "A starting apiserver exits if no member of the store answers for this long.", least=0.1
    ),
    "apiserver-start-timeout": Timer(
        "apiserver_start_timeout", "A starting apiserver exits if the store has no quorum for this long.", least=0.1
    ),
    "store-proposal-timeout": Timer("store_proposal_timeout", "A write without a quorum fails after this long."),
    "store-write-timeout": Timer("store_write_timeout", "An apiserver waits at most this long for a write."),
    "store-read-timeout": Timer("store_read_timeout", "An apiserver waits at most this long for a read."),
    "store-watch-retry": Timer("store_watch_retry", "An apiserver keeps its cache this long without a leader."),
    "store-initial-reconnect": Timer("store_reconnect_start", "The first wait before a killed member is dialled."),
    "store-max-reconnect": Timer("store_reconnect_max", "The longest such wait."),
    "balancer-check-period": Timer("balancer_check", "An apiserver's health is checked this often."),
    "endpoint-reconcile-period": Timer(
        "endpoint_reconcile", "An apiserver renews its endpoint of the Service `kubernetes` this often.", least=1
    ),
    "kubelet-dial-timeout": Timer("kubelet_dial_timeout", "An apiserver waits this long for a kubelet."),
}
_RATES = {
    f"controller-manager-{QPS}": Timer(
        "manager_qps", "Each controller sends at most so many requests a second.", _MANAGER, unit="qps"
    ),
    f"controller-manager-{BURST}": Timer(
        "manager_burst", "After a pause it sends so many at once.", _MANAGER, unit="requests"
    ),
    f"scheduler-{QPS}": Timer(
        "scheduler_qps", "A scheduler sends at most so many requests a second.", _SCHEDULER, unit="qps"
    ),
    f"scheduler-{BURST}": Timer(
        "scheduler_burst", "After a pause it sends so many at once.", _SCHEDULER, unit="requests"
    ),
    f"kubelet-{QPS}": Timer("kubelet_qps", "A kubelet sends at most so many requests a second.", "kubelet", unit="qps"),
    f"kubelet-{BURST}": Timer("kubelet_burst", "After a pause it sends so many at once.", "kubelet", unit="requests"),
}
GROUPS: Mapping[str, Mapping[str, Timer]] = {
    "Nodes": _NODES,
    "Leader election": _LEADERS,
    "The store": _STORE,
    "Containers": _PODS,
    "Volumes": _VOLUMES,
    "The scheduler": _SCHEDULING,
    "The autoscaler": _AUTOSCALER,
    "Other controllers": _CONTROLLERS,
    "Requests and watches": _API,
    "Limits of clients": _RATES,
}
TIMERS: Mapping[str, Timer] = {name: timer for group in GROUPS.values() for name, timer in group.items()}

NODE_NOTICED: Delay = {GRACE: 1, "node-monitor-period": 2}
NODE_EVICTED: Delay = {**NODE_NOTICED, TOLERATION: 1, _EVICTION_INTERVAL: 1}
STORE_ELECTED: Delay = {ELECTION: 4}
"""A timeout is up to twice the configured one, and a first round of votes may be split."""
LEADER_REPLACED: Delay = {LEASE: 1, RETRY: 5}
RECONNECTED: Delay = {
    **STORE_ELECTED,
    **{"request-timeout": 2, "store-max-reconnect": 1, "store-watch-retry": 1},
    "watch-keepalive": 15,  # three break a watch, and its longest back-off is twelve
}
"""After a fault, the store has a leader, the apiservers serve, and the components watch again."""
RECONCILED: Delay = {**RECONNECTED, **LEADER_REPLACED, "workqueue-max-delay": 1}
SCHEDULED: Delay = {**RECONNECTED, **LEADER_REPLACED, "pod-max-backoff-seconds": 1}
POD_SYNCED: Delay = {
    **{"pleg-relist-period": 2, "pod-sync-period": 1, "volume-poll-period": 2, "volumes-in-use-period": 2},
    **{"simulated-sandbox-time": 1, "simulated-start-time": 1, "simulated-stop-time": 1},
}
"""A kubelet has started or stopped a pod, and reported it."""
SETTLED: Delay = {
    **RECONCILED,
    **SCHEDULED,
    **POD_SYNCED,
    **{"node-monitor-period": 2, "node-status-update-frequency": 1, RENEWAL: 1, "job-sync-period": 2},
}
"""A cluster that has started, or whose faults have ended, has done all that was due."""


@dataclass(frozen=True, slots=True)
class _Order:
    """The timer `longer` has to exceed `factor` times the timer `shorter`, or with `may_equal` to reach that."""

    longer: str
    shorter: str
    reason: str
    factor: float = 1.0
    may_equal: bool = False


_BACKOFF = "a back-off cannot begin above its limit"
_ORDERS = (
    _Order(LEASE, DEADLINE, "Kubernetes refuses that, because two would lead at once"),
    _Order(DEADLINE, RETRY, "Kubernetes refuses that, because a leader could not try again", JITTER_FACTOR),
    _Order(ELECTION, HEARTBEAT, "etcd refuses that, because a late heartbeat would start an election", 5, True),
    _Order(GRACE, RENEWAL, "a healthy node would be lost between two heartbeats"),
    _Order("pod-max-backoff-seconds", "pod-initial-backoff-seconds", _BACKOFF, may_equal=True),
    _Order(_LONGEST_RESTART, _FIRST_RESTART, _BACKOFF, may_equal=True),
    _Order("workqueue-max-delay", "workqueue-base-delay", _BACKOFF, may_equal=True),
    _Order("job-max-backoff", "job-initial-backoff", _BACKOFF, may_equal=True),
    _Order("store-max-reconnect", "store-initial-reconnect", _BACKOFF, may_equal=True),
)


def _folded(name: str) -> str:
    """A flag, a field of a configuration file and a Python keyword differ only in what this removes."""
    return name.replace("-", "").replace("_", "").lower()


_NAMES = {_folded(each): name for name, timer in TIMERS.items() for each in (name, timer.field, *timer.aliases)}
_OF_ALL_PROGRAMS = {_folded(flag): tuple(name for name in _RATES if name.endswith(flag)) for flag in (QPS, BURST)}


def names_of(word: str) -> tuple[str, ...]:
    """Returns the timers that a word sets, which are those of all programs for `kube-api-qps`. Raises UsageError."""
    return _OF_ALL_PROGRAMS.get(_folded(word)) or (name_of(word),)


def name_of(word: str) -> str:
    """Returns the table's name for any spelling of a timer. Raises UsageError."""
    folded = _folded(word)
    if folded in _NAMES:
        return _NAMES[folded]
    containing = [name for spelling, name in _NAMES.items() if len(folded) > 3 and folded in spelling]
    resembling = [_NAMES[spelling] for spelling in difflib.get_close_matches(folded, _NAMES, n=1)]
    near = list(dict.fromkeys(containing or resembling))[:3]
    remedy = f"did you mean {' or '.join(map(repr, near))}?" if near else "docs/reference/timing.md lists them"
    raise UsageError(f"there is no timer {word!r}", remedy=remedy)


def read(pairs: Iterable[tuple[str, str | float]]) -> dict[str, float]:
    """Returns the timers that these names and values set. Raises UsageError, without a place.

    A rate for one program wins over a rate for all programs, in whichever order they come."""
    of_all: dict[str, float] = {}
    of_one: dict[str, float] = {}
    for word, value in pairs:
        names = names_of(word)
        found = of_one if len(names) == 1 else of_all
        for name in names:
            number = _number(name, word, value)
            if found.setdefault(name, number) != number:
                text = f"{name} is set twice, to {shown_for(name, found[name])} and to {shown_for(name, number)}"
                raise UsageError(text, remedy="give it one value")
    return of_all | of_one


def _number(name: str, word: str, value: str | float) -> float:
    timer = TIMERS[name]
    if timer.unit == "qps":
        return _qps(word, value)
    if timer.unit == "requests":
        return _burst(word, value)
    if _folded(word) == _folded(_EVICTION_RATE):
        return _eviction_interval(word, value)
    if name == _EVICTION_INTERVAL and value == OFF:  # as a cluster has stored the rate 0
        return OFF
    try:
        seconds = parse_duration(value)
    except UsageError as error:
        raise UsageError(f"{word}: {error.args[0]}", remedy=error.remedy) from None
    _check_limits(timer, word, value, seconds)
    return seconds


def _plain_number(value: str | float) -> float:
    """Returns NaN, which lies in no range, for anything but a finite number."""
    try:
        number = float(str(value))
    except ValueError:
        return math.nan
    return number if math.isfinite(number) else math.nan


def _qps(word: str, value: str | float) -> float:
    qps = _plain_number(value)
    if qps < 0:
        return OFF
    if not 1 / LONGEST <= qps <= MOST_REQUESTS:
        remedy = f"requests a second, above 0 and up to {MOST_REQUESTS}, or -1 for no limit"
        raise UsageError(f"{word}={value} is not possible", remedy=remedy)
    return qps


def _burst(word: str, value: str | float) -> float:
    burst = _plain_number(value)
    if not 1 <= burst <= MOST_REQUESTS or burst % 1:
        remedy = f"a whole number of requests from 1 to {MOST_REQUESTS}; {QPS}=-1 lifts the limit"
        raise UsageError(f"{word}={value} is not possible", remedy=remedy)
    return burst


def _eviction_interval(word: str, value: str | float) -> float:
    rate, timer = _plain_number(value), TIMERS[_EVICTION_INTERVAL]
    if rate == 0:
        return OFF
    if not timer.least <= 1 / rate <= timer.longest:
        raise UsageError(f"{word}={value} is not a rate", remedy="nodes a second, such as 0.1, or 0 for no evictions")
    return 1 / rate


def _check_limits(timer: Timer, word: str, value: str | float, seconds: float) -> None:
    if not timer.least <= seconds <= timer.longest:
        remedy = f"a duration from {shown(timer.least)} to {shown(timer.longest)}"
        if timer.longest == MAX_SECONDS and seconds < timer.least:
            remedy = f"a duration of at least {shown(timer.least)}"
        if timer.source == "etcd" and seconds > timer.longest and is_bare_number(str(value)):
            remedy = f"a number without a unit means seconds here, so write {value}ms"
        raise UsageError(f"{word}={value} is not possible", remedy=remedy)
    if timer.is_whole and seconds % 1:
        raise UsageError(f"{word}={value} is not possible", remedy="whole seconds, which is all that the API can hold")


def shown(seconds: float) -> str:
    return format_duration(round(seconds, 6)) if seconds else "0s"


def shown_for(name: str, value: float) -> str:
    """Returns a value of this timer, with its unit if it is a duration."""
    if TIMERS[name].unit != "seconds":
        return format_number(value)
    return "never" if value == OFF else shown(value)


def as_written(timers: Timers, duration: Callable[[float], str] = shown) -> dict[str, str | float]:
    """Returns the names and values with which a user sets these timers."""
    written: dict[str, str | float] = {}
    for name, value in timers.items():
        if TIMERS[name].unit != "seconds":
            written[name] = value if value % 1 else int(value)
        elif value == OFF:
            written[_EVICTION_RATE] = 0
        else:
            written[name] = duration(value)
    return written


def as_words(timers: Timers) -> list[str]:
    """Returns each timer as `--timer` takes it."""
    return [f"{name}={value}" for name, value in as_written(timers).items()]


def value_of(timing: Timing, name: str) -> float:
    return float(getattr(timing, TIMERS[name].field))


def applied(timing: Timing, timers: Timers) -> Timing:
    """Returns the timing with these timers, and with those that a kubelet derives from them."""
    if not timers:
        return timing
    derived = {}
    if _NODE_LEASE in timers:
        derived[RENEWAL] = timers[_NODE_LEASE] / 4
    if _LONGEST_RESTART in timers:
        derived[_FIRST_RESTART] = min(timing.crash_backoff_start, timers[_LONGEST_RESTART])
    values: dict[str, Any] = {TIMERS[name].field: seconds for name, seconds in {**derived, **timers}.items()}
    return dataclasses.replace(timing, **values, is_lease_set=not _LEADERS.keys().isdisjoint(timers))


def timing_for(profile: str, timers: Timers) -> Timing:
    return applied(PROFILES[profile], timers)


def of_cluster(profile: Timing, timers: Timers, workers: int) -> Timing:
    """Returns the timing of a cluster in either world. It saves no idle work if that would replace a set timer."""
    timing = applied(profile, timers)
    return timing if "bookmark-period" in timers else timing.for_workers(workers)


def excess(profile: str, timers: Timers, delay: Delay) -> float:
    """Returns the seconds by which these timers make a delay longer than it is in the profile.

    A limit that suits the profile grows by as much. None shrinks, since it is mostly for work and not for timers."""
    if not timers:
        return 0.0
    timing, usual = timing_for(profile, timers), PROFILES[profile]
    return sum(count * max(0.0, value_of(timing, name) - value_of(usual, name)) for name, count in delay.items())


def growth(profile: str, timers: Timers, delay: Delay) -> float:
    """Returns the factor by which these timers make a delay longer than it is in the profile, which is at least 1."""
    more = excess(profile, timers, delay)
    if not more:
        return 1.0
    return 1 + more / sum(count * value_of(PROFILES[profile], name) for name, count in delay.items())


def longest_backoff(timing: Timing, failing: float) -> float:
    """Returns how long a controller may wait before it retries work that has been failing for so many seconds.

    A back-off doubles, so it is never much longer than the failures have lasted, whatever its limit. A minute is
    allowed in any case, for failures that began earlier."""
    return min(timing.queue_backoff_max, max(60.0, failing))


def check_order(timing: Timing, usual: Timing) -> None:
    """Raises UsageError if two timers contradict each other. A pair that is as in the `usual` timing always passes,
    because Capstan's own Raft needs fewer heartbeats in an election timeout than etcd."""
    for order in _ORDERS:
        longer, shorter = value_of(timing, order.longer), value_of(timing, order.shorter)
        if (longer, shorter) == (value_of(usual, order.longer), value_of(usual, order.shorter)):
            continue
        least = order.factor * shorter
        holds = order.may_equal if math.isclose(longer, least) else longer > least
        if not holds:
            relation = "shorter than" if order.may_equal else "not longer than"
            times = f"{order.factor:g} times " if order.factor != 1 else ""
            text = f"{order.longer} ({shown(longer)}) is {relation} {times}{order.shorter} ({shown(shorter)})"
            raise UsageError(f"{text}; {order.reason}", remedy="set both timers so that they fit")
