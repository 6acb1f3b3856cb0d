"""Holds the changes of one run against those of real runs (docs/reference/evidence.md has the method in words).

An observation is a change that either side has. It agrees if the other side has it too, in the same order and at about
the same time. What stays the same on both sides is no observation. Since real runs differ from each other, each aspect
is held against the real run that it is nearest to.
"""

from collections import defaultdict
from functools import cache
from itertools import batched, pairwise
from typing import NamedTuple

from tests.fidelity.stories.calls import NO_ANSWER
from tests.fidelity.stories.changes import CONTAINER, Change

SHARE = 0.25
_CALLS = ("call", "page")
_PERIODS = {"call": 2.0, "page": 2.0, "watch": 5.0, "Lease": 2 + 2 * 4.4}
"""Seconds by which the phases of timers move a change. An election of the store takes 1 to 2 s. A leader renews every
2 s, and a candidate needs two looks, which are up to 4.4 s apart."""
NODE_PERIOD = 10 + 5.0
"""That of all other changes: a kubelet's heartbeat, and the node controller's look at it."""
LONGEST_BACK_OFF = 60.0
"""After a fault, a client's back-off has grown to about the fault's length, but no further than this."""
_BRIEF = 3.0
"""A value that lasts fewer seconds need not be on the other side, because components merge such changes."""
_WRITES = ("create", "patch", "delete")


class Observation(NamedTuple):
    """`difference` is "", "time", "order", "value", "only here" or "only on Kubernetes"."""

    ours: Change | None
    real: Change | None
    difference: str

    @property
    def change(self):
        return self.ours or self.real

    def __str__(self):
        theirs = f"  (Kubernetes: {self.real.value} at {self.real.time} s)" if self.ours and self.real else ""
        return f"{self.difference:18} {self.change}{theirs}"


def compare(ours, reals):
    """Returns the observations of a Recording."""
    by_run = [_against(ours, real) for real in reals]
    observations = []
    for key in dict.fromkeys(key for run in by_run for key in run):
        observations += min((run.get(key, []) for run in by_run), key=_differences)
    return sorted(observations, key=lambda each: each.change.time)


def on_common_ground(ours, first, second):
    """Returns those observations of a Recording about which two real runs agree with each other.

    A change that only `ours` has counts too, unless the real runs disagree about that very value."""
    differing = [each for each in compare(first, [second]) if each.difference]
    disputed = {change for each in differing for change in (each.ours, each.real) if change}
    values = {change[1:5] for change in disputed}
    observations = compare(ours, [first, second])
    return [each for each in observations if not (each.real in disputed if each.real else each.ours[1:5] in values)]


def _differences(observations):
    return sum(bool(each.difference) for each in observations)


def grave_differences(ours, reals):
    """Returns the evictions, lost nodes and acknowledged writes that no real run has, or that only this run lacks."""
    own, *theirs = ({change[1:5] for change in run.changes if _is_grave(change)} for run in (ours, *reals))
    extra, lacking = own - set.union(*theirs), set.intersection(*theirs) - own
    return sorted([("only here", *each) for each in extra] + [("only on Kubernetes", *each) for each in lacking])


def stray_containers(observations):
    """Returns the containers that run or answer on one side and not on the other, or not at about the same time.

    A Service stands for the containers behind it."""
    differing = defaultdict(list)
    for each in observations:
        if each.difference not in ("", "order") and _is_about_serving(each.change):
            differing[each.change.kind, each.change.name].append(each)
    strays = (key for key, found in differing.items() if key[0] == CONTAINER or not _is_within_a_period(found))
    return sorted(map(" ".join, strays))


def _is_about_serving(change):
    return change.kind == "Service" or (change.kind == CONTAINER and change.aspect != "starts")


def _is_within_a_period(differing):
    """A Service fails from when a node is found lost, and the phases of timers move that moment. So one side may
    have a short stretch that the other lacks."""
    if len(differing) % 2:
        return False
    return all(
        first.difference == second.difference != "time" and second.change.time - first.change.time <= NODE_PERIOD
        for first, second in batched(differing, 2, strict=True)
    )


def _is_grave(change):
    if change.kind == "call":
        return change.aspect in _WRITES and change.value == "ok"
    if change.kind == "Node":
        return change.value == "Unknown"
    return change.aspect == "disruption" and bool(change.value)


def _against(ours, real):
    own, theirs = _by_aspect(ours), _by_aspect(real)
    found = {}
    for key in dict.fromkeys([*own, *theirs]):
        if key[0] not in _CALLS:
            found[key] = _aligned(own[key], theirs[key], real.steps)
        elif own[key]:  # the simulator has no pages
            found[key] = [_of_call(*own[key], *theirs[key])]
    return _in_order(found)


def _by_aspect(recording):
    changes = defaultdict(list)
    for change in recording.changes:
        changes[change.kind, change.name, change.aspect].append(change)
    return changes


def _of_call(ours, real):
    # At a request's timeout, kube-apiserver's handler races with a filter that closes the connection.
    if ours.value != real.value and {ours.value, real.value} != {"504", NO_ANSWER}:
        return Observation(ours, real, "value")
    is_on_time = abs(ours.time - real.time) <= max(SHARE * real.time, _PERIODS[real.kind])
    return Observation(ours, real, "" if is_on_time else "time")


def _is_on_time(ours, real, steps):
    """The share is of the time since the story's last step."""
    earlier = [step for step in steps if step.time <= min(ours.time, real.time) + 1]
    since = real.time - max((step.time for step in earlier), default=0.0)
    period = _PERIODS.get(real.kind, NODE_PERIOD)
    if abs(ours.time - real.time) <= max(SHARE * since, period):
        return True
    if real.kind in _PERIODS or _is_grave(real):  # these wait for no watch to come back
        return False
    latest = max(ours.time, real.time)
    return any(latest <= step.time + min(step.lasted, LONGEST_BACK_OFF) + period for step in earlier if step.lasted)


def _aligned(own, theirs, steps):
    """Pairs the changes of one aspect in their order, so that the fewest differ."""
    own_brief, their_brief = _brief(own), _brief(theirs)

    @cache
    def rest(i, j):
        ways = []
        if i < len(own) and j < len(theirs) and own[i].value == theirs[j].value:
            difference = "" if _is_on_time(own[i], theirs[j], steps) else "time"
            ways.append([Observation(own[i], theirs[j], difference), *rest(i + 1, j + 1)])
        if i < len(own):
            ways.append([Observation(own[i], None, "only here")] * (i not in own_brief) + rest(i + 1, j))
        if j < len(theirs):
            ways.append([Observation(None, theirs[j], "only on Kubernetes")] * (j not in their_brief) + rest(i, j + 1))
        return min(ways, key=_differences, default=[])

    return rest(0, 0)


def _brief(changes):
    """Returns the places of the changes to a brief value, and of those that only return from one."""
    places, lasting = set(), changes[0].before if changes else None
    for place, (change, later) in enumerate(pairwise([*changes, None])):
        if (later and later.time - change.time < _BRIEF and not _is_grave(change)) or change.value == lasting:
            places.add(place)
        else:
            lasting = change.value
    return places


def _in_order(found):
    """Marks each change that comes clearly before another of its subject here, and clearly after it on Kubernetes."""
    agreeing = defaultdict(list)
    for key, observations in found.items():
        agreeing[key[:2]] += [each for each in observations if not each.difference]

    def checked(one, others):
        if one.difference:
            return one
        gaps = (min(other.ours.time - one.ours.time, one.real.time - other.real.time) for other in others)
        return one._replace(difference="order") if max(gaps) > 1 else one

    return {key: [checked(each, agreeing[key[:2]]) for each in observations] for key, observations in found.items()}
