"""What puts off the failover of a lost node in a correct cluster: a late status, its taint's turn, a new manager.

The rules are those of Kubernetes' node lifecycle controller. Ours is not called, since a check could not find a mistake
that it shares."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from capstan.checkers.failover.elections import leader_elections
from capstan.checkers.failover.lost_hosts import Loss, leader_timeout, timing_of
from capstan.checkers.failover.timeline import SLACK, STEPS, FailoverStep, Object, loss_taint
from capstan.checkers.object_checks import observer_events
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.config.spec import OFF

_MANAGER = "kube-controller-manager"
_EXCLUDED = "node.kubernetes.io/exclude-disruption"
_Zone = tuple[str, str]


class _Turn(NamedTuple):
    """From `time` on, the node's taint may have to wait until `due`. With `is_stopped` it does not come at all."""

    time: float
    due: float
    is_stopped: bool


class Delays:
    def __init__(self, run: Run, loss: Loss) -> None:
        self._run, self._loss = run, loss
        self._turns = [_Turn(0.0, 0.0, False), *_turns(run, loss.name)]

    @property
    def are_evictions_stopped(self) -> bool:
        return self._turn_at(self._loss.until).is_stopped

    def _turn_at(self, time: float) -> _Turn:
        return next(turn for turn in reversed(self._turns) if turn.time <= time)

    def added_to(self, steps: Sequence[FailoverStep], origin: float) -> list[FailoverStep]:
        """Returns the steps, which count from `origin`, with later limits. Only what came before a step delays it."""
        elections = [time for time, _ in leader_elections(self._run, _MANAGER)]
        back = self._loss.until
        detected = origin + steps[0].predicted[1]
        evicted = next((origin + s.seconds for s in steps if s.name == "evicted" and s.seconds is not None), back)
        reported = _last_status(self._run, self._loss) - origin
        found = []
        for step in steps:
            time = back + leader_timeout(self._run, _MANAGER, back) if step.seconds is None else origin + step.seconds
            delays = [each - origin for each in elections if each <= time]  # a new leader starts all timers anew
            if STEPS.index(step.name) >= STEPS.index("tainted"):
                delays.append(self._turn_at(min(time, evicted)).due - detected)
            found.append(step.delayed(max([0.0, reported, *delays])))
        return found


def last_arrival(run: Run, loss: Loss) -> float:
    """Returns until when a lost node's writes may have arrived. If it only cannot receive, its next one still does."""
    return min(loss.since + timing_of(run).node_lease_renew + SLACK, loss.until)


def _last_status(run: Run, loss: Loss) -> float:
    """Returns when the node last reported its status. The controller takes that for a heartbeat too."""
    own = (event for event in observer_events(run, "Node") if meta.name_of(event.object) == loss.name)
    firsts: dict[object, float] = {}
    for event in (each for each in own if each.time <= last_arrival(run, loss)):
        firsts.setdefault((meta.condition(event.object, "Ready") or {}).get("lastHeartbeatTime"), event.time)
    return max(firsts.values(), default=0.0)


def _zone(node: Object) -> _Zone:
    return meta.labels_of(node).get("topology.kubernetes.io/region", ""), views.node_zone(node)


def _interval(counts: Counter[tuple[_Zone, bool]], zone: _Zone, usual: float) -> float:
    """Returns the pause between two taints in a zone, from the numbers of nodes by zone and readiness."""
    ready, lost = counts[zone, True], counts[zone, False]
    if not any(number for (_, is_ready), number in counts.items() if is_ready):
        return OFF
    if ready and lost > 2 and lost / (ready + lost) >= 0.55:
        return 10 * usual if ready + lost > 50 else OFF
    return usual


def _turns(run: Run, name: str) -> Iterator[_Turn]:
    """A node waits for a whole pause after each taint in its zone, and after each change of that pause."""
    timing = timing_of(run)
    nodes: dict[str, Object] = {}
    counts = Counter[tuple[_Zone, bool]]()
    due, interval = 0.0, timing.eviction_interval
    for event in observer_events(run, "Node"):
        node, before = event.object, nodes.pop(meta.name_of(event.object), None)
        if before is not None and _EXCLUDED not in meta.labels_of(before):
            counts[_zone(before), views.node_ready(before)] -= 1
        if event.type != "DELETED":
            nodes[meta.name_of(node)] = node
            counts[_zone(node), views.node_ready(node)] += _EXCLUDED not in meta.labels_of(node)
        if (own := nodes.get(name)) is None:
            continue
        earlier, interval = interval, _interval(counts, _zone(own), timing.eviction_interval)
        is_waiting = not loss_taint(own)
        if is_waiting and interval != OFF:
            if interval != earlier:  # the controller learns of that in its next pass
                due = event.time + timing.node_monitor_period + interval
            elif _zone(node) == _zone(own) and loss_taint(node) and not loss_taint(before or {}):
                due = event.time + interval
        yield _Turn(event.time, due, is_waiting and interval == OFF)
