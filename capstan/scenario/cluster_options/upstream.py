"""Finds which of Kubernetes' own programs the cluster of a scenario has, and what they cannot be asked for."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from capstan.scenario.model import ClusterShape, Step, TargetTerm
from cluster.base.errors import UsageError
from cluster.config.initial_logs import read_logs
from cluster.config.spec import (
    ALL_STORE_FLAGS,
    ETCD_OPTIONS,
    OWN_KEY_SPACE,
    RAFTOS_REPAIRS,
    RAFTOS_SETTINGS,
    REPAIRED_RAFTOS,
    STORE_FLAGS,
    TEACHING_FLAGS,
    UPSTREAM,
    UPSTREAM_COMPONENTS,
    ClusterSpec,
    Timing,
    check_lab_options,
    labs_in,
)
from cluster.config.timers import LONGEST_ELECTION, timing_for

_FIXED_BY_PAPER = (
    *("pre_vote", "check_quorum", "patience"),
    *("max_append_bytes", "commit_delay", "lease_clock_error", "retransmit"),
)


def programs_of(shape: ClusterShape) -> list[str]:
    replaced = (f"kube-{name}" for name in shape.replace if name not in labs_in(shape.replace))
    return [*(["etcd"] if shape.engine == "etcd" else []), *replaced]


def check_replace(shape: ClusterShape, place: str = "") -> None:
    """Raises UsageError unless each component that is replaced has a program of Kubernetes' own, or a lab."""
    labs = labs_in(shape.replace)
    check_lab_options(shape.replace, shape.options, place)
    for name, by in shape.replace.items():
        if name in labs:
            if not Path(labs[name]).is_absolute():
                raise UsageError(
                    f"{labs[name]!r} is not an absolute path", place=place, remedy="use `run --lab FOLDER`"
                )
        elif name not in UPSTREAM_COMPONENTS or by != UPSTREAM:
            remedy = (
                f"{' or '.join(UPSTREAM_COMPONENTS)} by {UPSTREAM}; for your own, `up --replace` and `run --cluster`"
            )
            raise UsageError(f"a run cannot replace {name!r} by {by!r}", place=place, remedy=remedy)
        if shape.only == "store" and name != "store":
            raise UsageError(f"a cluster of the store alone has no {name}", place=place, remedy="leave it out")


def check_options(shape: ClusterShape, place: str = "") -> None:
    """Raises UsageError if the shape's engine cannot honour its options."""
    check_raftos_options(shape.engine, shape.options, place)
    if shape.engine == "etcd":
        check_etcd_options(shape.options, timing_for(shape.profile, shape.timers), place)
    check_engine_takes_options(shape.engine, shape.options, place)
    check_election_options(shape.options, timing_for(shape.profile, shape.timers), place)
    check_teaching_options(shape.options, [f"store-{number}" for number in range(shape.masters)], place)


def fixed_options(options: Mapping[str, Any]) -> dict[str, str]:
    """Returns the options of our Raft that would have no effect beside these, each with the setting that fixes it."""
    fixed: dict[str, str] = {}
    if "election_max" in options:
        fixed["patience"] = "electionMax"
    if not options.get("check_quorum", True):
        fixed["lease_clock_error"] = "checkQuorum=false"
    if options.get("paper"):
        fixed |= dict.fromkeys(_FIXED_BY_PAPER, "paper")
    return fixed


def check_election_options(options: Mapping[str, Any], timing: Timing, place: str) -> None:
    """Raises UsageError for an empty range of election timeouts, and for an option that another one has fixed."""
    for name, setting in fixed_options(options).items():
        if name in options:
            raise UsageError(f"{setting} leaves no choice of {camel_case(name)}", place=place, remedy="leave one out")
    least = options.get("election", timing.raft_election)
    heartbeat = options.get("heartbeat", timing.raft_heartbeat)
    if options.keys() & {"election", "heartbeat"} and least < 2 * heartbeat:
        text = f"the election timeout of {least:g}s is shorter than two heartbeats of {heartbeat:g}s"
        raise UsageError(text, place=place, remedy="raise election, or lower heartbeat")
    if round(options.get("election_max", least) - least, 9) < 0:  # 175ms is a little more than 0.175
        text = f"electionMax is {options['election_max']:g}s, but the shortest election timeout is {least:g}s"
        raise UsageError(text, place=place, remedy=f"raise electionMax to {least:g}s or more, or lower election")


def check_teaching_options(options: Mapping[str, Any], founders: Sequence[str], place: str) -> None:
    """Raises UsageError for logs that Raft cannot have made, and for an option that would have no effect.

    A cluster whose members have changed has no `founders`, and its `logs` were checked when it was new."""
    term = options.get("term", 0)
    if "term" in options and "logs" not in options:
        raise UsageError("term is the term in which the members begin with their logs", place=place, remedy="add logs")
    if term % 1:
        raise UsageError(f"{term} is no term", place=place, remedy="give a whole number")
    if "logs" not in options or not founders:
        return
    try:
        read_logs(options["logs"], int(term), founders)
    except UsageError as error:
        raise UsageError(error.args[0], place=place, remedy=error.remedy) from None


def check_engine_takes_options(engine: str, options: Mapping[str, Any], place: str) -> None:
    if engine == "eventual":
        for name in sorted(options.keys() - {"show"}):
            text = f"engine {engine} has no option {camel_case(name)!r}"
            raise UsageError(text, place=place, remedy="leave it out, since this engine has only the option show")
    elif options and engine not in (*OWN_KEY_SPACE, "etcd"):
        text = f"engine {engine} has no option {camel_case(next(iter(options)))!r}"
        raise UsageError(text, place=place, remedy="leave it out, since this engine has no options")


def check_raftos_options(engine: str, options: Mapping[str, Any], place: str) -> None:
    """Raises UsageError for an option that the repaired raftos lacks, and for one of its repairs in another engine."""
    known = (*RAFTOS_REPAIRS, *RAFTOS_SETTINGS)
    for name in options:
        text = f"engine {engine} has no option {camel_case(name)!r}"
        if engine == REPAIRED_RAFTOS and name not in known:
            raise UsageError(text, place=place, remedy=f"one of {', '.join(map(camel_case, known))}")
        if engine != REPAIRED_RAFTOS and name in RAFTOS_REPAIRS and name not in STORE_FLAGS:
            raise UsageError(text, place=place, remedy=f"leave it out, or use the engine {REPAIRED_RAFTOS}")


def missing_store_flags(shape: ClusterShape, spec: ClusterSpec) -> list[str]:
    """Returns the options of `up` that a running cluster would have needed for the shape's flags of the store."""
    # A member that blocks only after its tolerance does neither of the two things that the flag asks for.
    is_tolerant = spec.engine == "raft" and spec.blocks_for_syncs and spec.timing.store_sync_tolerance > 0
    blocks = None if is_tolerant else spec.blocks_for_syncs
    defaults = {**dict.fromkeys(ALL_STORE_FLAGS, True), **TEACHING_FLAGS, "blocking_sync": blocks}
    present = {**defaults, **spec.store_options}
    wanted = {
        name: value for name, value in shape.options.items() if name in ALL_STORE_FLAGS and value != present[name]
    }
    return [f"`up --store-option {camel_case(name)}={str(value).lower()}`" for name, value in wanted.items()]


def unapplied_settings(shape: ClusterShape, profile: str, store: Mapping[str, Any]) -> tuple[str, ...]:
    """Returns the shape's settings that a running cluster with this profile and store was not started with.

    Earlier releases ran such a scenario, so these are reported and not refused."""
    numbers = {name: value for name, value in shape.options.items() if name not in ALL_STORE_FLAGS}
    found = [f"{camel_case(name)}: {value}" for name, value in numbers.items() if store.get(name) != value]
    if shape.states_profile and shape.profile != profile:
        found.insert(0, f"profile: {shape.profile}")
    return tuple(found)


def check_etcd_options(options: Mapping[str, Any], timing: Timing, place: str) -> None:
    """Raises UsageError for an option of the store's members that etcd lacks, or a value that it refuses."""
    for name, value in options.items():
        if name not in ETCD_OPTIONS:
            remedy = f"one of {', '.join(map(camel_case, ETCD_OPTIONS))}"
            raise UsageError(f"etcd has no option {camel_case(name)!r}", place=place, remedy=remedy)
        if name == "blocking_sync" and not value:
            remedy = "leave out blockingSync, or use the engine raft"
            raise UsageError("etcd always waits for the sync of its log", place=place, remedy=remedy)
        if name == "check_quorum" and not value:
            remedy = "leave out checkQuorum, or use the engine raft"
            raise UsageError("a leader of etcd always checks its quorum", place=place, remedy=remedy)
        if name not in STORE_FLAGS and value <= 0:
            raise UsageError(f"{camel_case(name)} is {value:g}", place=place, remedy="more than 0")
    heartbeat = options.get("heartbeat", timing.raft_heartbeat)
    if not 5 * heartbeat <= options.get("election", 10 * heartbeat) <= LONGEST_ELECTION:
        remedy = f"an election of at least five heartbeats, and at most {LONGEST_ELECTION:g}s"
        raise UsageError("etcd refuses this heartbeat and election timeout", place=place, remedy=remedy)


def camel_case(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(map(str.capitalize, others))


def wipe_refusal(member: str, place: str = "") -> UsageError:
    """Returns the error for an entry that would wipe the disk of a member of etcd."""
    text = f"the disk of {member} cannot be wiped, because a member of etcd that forgets its log and votes is unsafe"
    return UsageError(text, place=place, remedy="leave out `disk: wipe`, or use the engine raft")


def check_wipe(step: Step, shape: ClusterShape) -> None:
    """Raises UsageError if the step's targets show that it would wipe a member of etcd.

    Targets that only the running cluster can resolve are checked when the step is carried out."""
    if shape.engine == "etcd" and step.args.get("disk") == "wipe":
        for target in step.args.get("targets") or ():
            plain = not (target.excluded or target.on)
            if shape.only == "store" or (plain and any(map(_means_members, target.included))):
                raise wipe_refusal(target.text, step.place)


def _means_members(term: TargetTerm) -> bool:
    if term.role in ("leader", "follower", "followers", "minority-with-leader", "kind"):
        return term.arg in ("store", "")
    return term.role in ("members", "masters") or (term.role == "name" and term.arg.startswith(("store-", "master-")))
