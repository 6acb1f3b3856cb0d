"""Planted bugs by which a timer starts at the wrong moment, or something outlives the leader that it belongs to."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from typing import Any

from cluster.api import meta, views
from cluster.client.election import Elector
from cluster.controllers.controller import Context, Controller
from cluster.controllers.manager import Runner
from cluster.controllers.nodelifecycle import controller as nodelifecycle
from cluster.controllers.nodelifecycle import tainteviction
from cluster.controllers.plan import Object, PlanBuilder
from store.raft import election
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("controllers", BUGS)
_TIMER_OF_A_POD = "Kubernetes: taint eviction controller, processPodOnNode"


def _count_from(patch: Patch, start: Callable[[Object, float | None, float], float | None]) -> None:
    """`start` gets the pod, timeAdded and the present. It returns the timer's start, or None for the right one."""
    right = tainteviction._evict_when_due

    def evict_when_due(plan: PlanBuilder, timer: Any, pod: Object, ctx: Context) -> None:
        stamps = [meta.parse_time(taint["timeAdded"]) for taint in timer.taints if taint.get("timeAdded")]
        since = start(pod, min(stamps, default=None), ctx.now)
        if since is not None and (delay := views.eviction_delay(timer.taints, views.tolerations(pod))):
            timer.due = ctx.monotonic + round(since + delay - ctx.now, 3)
        right(plan, timer, pod, ctx)

    patch.setattr(tainteviction, "_evict_when_due", evict_when_due)


@planted(
    "toleration-from-time-added",
    "a pod that comes to a tainted node has its whole toleration",
    _TIMER_OF_A_POD,
    scenario="pinned-replica",
    check="pods-bounded",
)
def toleration_from_time_added(patch: Patch) -> None:
    _count_from(patch, lambda pod, added, now: added)


@planted(
    "toleration-outlives-leader",
    "a toleration begins anew under a new leader, and after a cancelled eviction",
    _TIMER_OF_A_POD,
    scenario="restarted-leader",
    check="evicted-by-the-rules",
)
def toleration_outlives_leader(patch: Patch) -> None:
    # A new leader takes a lost node's taint off and adds it again, so timeAdded would not carry the timer over.
    starts: dict[str, float] = {}
    _count_from(patch, lambda pod, added, now: starts.setdefault(meta.uid_of(pod), now))


@planted(
    "toleration-never-ends",
    "a taint without timeAdded evicts like any other",
    _TIMER_OF_A_POD,
    scenario="hand-made-taint",
    check="evicted-by-the-rules",
)
def toleration_never_ends(patch: Patch) -> None:
    _count_from(patch, lambda pod, added, now: now if added is None else None)


@planted(
    "silence-outlives-leader",
    "a new leader gives each node a whole grace period",
    "Kubernetes: node lifecycle controller, tryUpdateNodeHealth",
    scenario="lost-quorum",
    check="nodes-get-their-grace",
)
def silence_outlives_leader(patch: Patch) -> None:
    right, memories = Runner._set_up, {}

    def set_up(runner: Runner, host: Any, timing: Any, controller: Controller, *rest: Any) -> None:
        if controller is nodelifecycle.CONTROLLER:
            kept = memories.setdefault(host.name, cache(controller.memory))  # it also outlives the process
            controller = replace(controller, memory=kept)
        right(runner, host, timing, controller, *rest)

    patch.setattr(Runner, "_set_up", set_up)


@planted(
    "identity-outlives-process",
    "a restarted leader has a new identity, and waits for the Lease like any candidate",
    "Kubernetes: kube-controller-manager and kube-scheduler add a UUID to their host's name",
    scenario="restarted-leader",
    check="one-holder-per-lease",
)
def identity_outlives_process(patch: Patch) -> None:
    right = Elector._new_candidate
    patch.setattr(Elector, "_new_candidate", lambda elector, identity: right(elector, elector._host.name))


@register("store", BUGS)(
    "pre-vote-skipped",
    "a member that is cut off begins no term, and so deposes no leader when it comes back",
    "Raft thesis, 9.6",
    scenario="silent-follower",
    check="elections",
)
def pre_vote_skipped(patch: Patch) -> None:
    right = election.campaign
    patch.setattr(
        election, "campaign", lambda state, *, pre, transfer=False: right(state, pre=False, transfer=transfer)
    )
