"""Checks that a cluster's components can follow the timers that its user has set, however it is started."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from cluster.base.errors import UsageError
from cluster.config import timers
from cluster.config.spec import OFF, PROFILES, REPAIRED_RAFTOS, UPSTREAM, Timing
from cluster.config.timers import (
    DEADLINE,
    ELECTION,
    GROUPS,
    HEARTBEAT,
    LEASE,
    RETRANSMIT,
    RETRY,
    SYNC_TOLERANCE,
    TIMERS,
    Timers,
)

SHORTEST_LEASE = 2
"""The shortest Lease of Kubernetes' programs lasts this many seconds. A Lease counts whole seconds, and a program that
misses a renewal ends, so one second is too little."""
STORE_OPTIONS = {
    HEARTBEAT: "heartbeat",
    ELECTION: "election",
    RETRANSMIT: "retransmit",
    SYNC_TOLERANCE: "sync_tolerance",
    "watch-keepalive": "keepalive",
}
"""Maps the timers that the store's members read to their options of the same meaning."""
_OF_OUR_RAFT = (RETRANSMIT, SYNC_TOLERANCE)
_POD_BACKOFFS = ("pod-initial-backoff-seconds", "pod-max-backoff-seconds")
_NOT_PASSED = {
    "scheduler": GROUPS["The scheduler"].keys() - set(_POD_BACKOFFS),
    "controller-manager": GROUPS["Other controllers"].keys() - {"controller-resync-period"} | {"force-detach-timeout"},
}
"""The timers that Kubernetes' own programs do not get."""


def check_timers(
    given: Timers,
    timing: Timing,
    profile: str,
    *,
    engine: str,
    options: Mapping[str, Any],
    replaced: Mapping[str, str],
    is_store_outside: bool = False,
    without: Collection[str] = (),
) -> None:
    """Raises UsageError, without a place, if timers contradict each other or an option of the store, or if a component
    would ignore one. `timing` has the `given` timers already."""
    if not given:
        return
    _check_store(given, engine, replaced, is_store_outside=is_store_outside)
    _check_simulated_runtime(given, timing)
    _check_rates(given, without)
    timing = _with_store_options(given, timing, options)
    timers.check_order(timing, PROFILES[profile])
    if engine == "etcd" and (HEARTBEAT in given or ELECTION in given):
        timers.check_order(timing, replace(timing, raft_election=0.0))  # it refuses the pair of the profile fast too
    for name, target in replaced.items():
        if target == UPSTREAM:
            _check_program(name.rstrip("0123456789").removesuffix("-"), given, timing)


def _check_store(given: Timers, engine: str, replaced: Mapping[str, str], *, is_store_outside: bool) -> None:
    for name in GROUPS["The store"]:
        if name not in given:
            continue
        if is_store_outside:
            raise UsageError(f"{name} cannot reach an etcd outside of the cluster", remedy="set it in that etcd")
        if engine == REPAIRED_RAFTOS and name in (HEARTBEAT, ELECTION):
            remedy = f"set the store's option {STORE_OPTIONS[name]} instead (`--store-option`, or `cluster.options`)"
            raise UsageError(f"engine {engine} has no timer {name}", remedy=remedy)
        if engine != "raft" and (engine != "etcd" or name in _OF_OUR_RAFT):
            raise UsageError(f"engine {engine} has no timer {name}", remedy="leave it out, or use the engine raft")
        if name in _OF_OUR_RAFT and any(each.partition("-")[0] == "store" for each in replaced):
            raise UsageError(f"a store of your own has no timer {name}", remedy="leave it out")


def _check_simulated_runtime(given: Timers, timing: Timing) -> None:
    """A kubelet that sees each change at once has no timers of pods, and so none for the runtime's work either."""
    for name in ("simulated-sandbox-time", "simulated-start-time", "simulated-stop-time"):
        if given.get(name) and not timing.pleg_relist:
            remedy = "set that too, for example to 100ms, or use the profile kubernetes"
            raise UsageError(f"{name} has no effect while pleg-relist-period is 0", remedy=remedy)


def _check_rates(given: Timers, without: Collection[str]) -> None:
    """One flag can set the limit of all programs, so it is enough that one of them has a use for it."""
    for flag in (timers.QPS, timers.BURST):
        programs = [name.removesuffix(f"-{flag}") for name in timers.names_of(flag) if name in given]
        running = [program for program in programs if program not in without]
        if programs and not running:
            raise UsageError(f"{programs[0]}-{flag} has no effect without that program", remedy="leave it out")
        is_lifted = all(given.get(f"{program}-{timers.QPS}") == OFF for program in running)
        if flag == timers.BURST and running and is_lifted:
            text = f"the {flag} of the {running[0]} has no effect while its {timers.QPS} of -1 lifts the limit"
            raise UsageError(text, remedy="leave one of them out")


def _with_store_options(given: Timers, timing: Timing, options: Mapping[str, Any]) -> Timing:
    """An option wins in the members, so it must not differ from its timer, and counts in the rule of the other one."""
    for name, option in STORE_OPTIONS.items():
        if name in given and options.get(option, given[name]) != given[name]:
            text = f"{name} is {timers.shown(given[name])}, and the store's option {option} says otherwise"
            raise UsageError(text, remedy="leave one of them out, or give both the same value")
    if HEARTBEAT not in given and ELECTION not in given:
        return timing
    pace = (name for name in (HEARTBEAT, ELECTION) if STORE_OPTIONS[name] in options)
    return replace(timing, **{TIMERS[name].field: options[STORE_OPTIONS[name]] for name in pace})


def _check_program(component: str, given: Timers, timing: Timing) -> None:
    program = f"kube-{component}"
    for name in given:
        if name in _NOT_PASSED.get(component, ()):
            remedy = f"leave it out, or use Capstan's own {component}"
            raise UsageError(f"{name} cannot be passed to {program}", remedy=remedy)
        if component == "scheduler" and name in _POD_BACKOFFS and given[name] % 1:
            raise UsageError(f"{program} takes {name} in whole seconds", remedy="1s or more, without a fraction")
    if timing.is_lease_set and (timing.leader_lease % 1 or timing.leader_lease < SHORTEST_LEASE):
        text = f"{program} cannot hold a Lease of {timers.shown(timing.leader_lease)}"
        remedy = f"set {LEASE} to whole seconds, at least {SHORTEST_LEASE}s, and {DEADLINE} and {RETRY} to suit it"
        raise UsageError(text, remedy=remedy)
