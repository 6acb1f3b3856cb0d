"""Asks why something happened in a cluster or a run. The command, the Python API and the tour all come through here."""

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import fields
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

from capstan.history.members import of_cluster
from capstan.history.run import Run
from capstan.messages.gym_rules import refuse_in_round
from capstan.why import answer, formats
from capstan.why.evidence import Evidence
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from cluster.config.cluster_names import HUB
from cluster.federation.world.member_world import MemberWorld
from cluster.proc.layout import Layout

if TYPE_CHECKING:
    from capstan.execution.context import RunContext
    from capstan.why.replay.oracle import Recording


class Answer(answer.Answer):
    """Why something happened, or has not. It prints as `capstan why` does.

    `headline` says it in one sentence, and `steps` has causes before effects. `origin` says where the chain begins,
    such as at a "fault" or a "request". `faults` has the IDs of its faults, which `heal` takes while they last. An
    answer that was asked with `verify=True` has `replays`, which say what has happened without each root."""

    def __str__(self) -> str:
        return formats.as_text(self)

    def _repr_pretty_(self, printer: Any, cycle: bool) -> None:
        printer.text(str(self))

    def data(self) -> dict[str, Any]:
        """Returns what `capstan why -o json` prints."""
        return formats.as_data(self)

    def mermaid(self) -> str:
        """Returns the source of a sequence diagram."""
        return formats.as_mermaid(self)


def evidence_in_folder(where: Path) -> Evidence:
    """Reads only files, so the cluster may be stopped or without a quorum. Raises UsageError in a round of the gym."""
    from capstan.why.gathering.evidence import evidence_of_cluster  # a simulation does without this import

    layout = Layout.of(where)
    refuse_in_round(layout, "causes")  # even without its first step a chain names the place, which is half of the task
    return evidence_of_cluster(layout)


def evidence_in_context(context: RunContext) -> Evidence:
    from cluster.sim import SimWorld  # commands do without the simulator

    world = context.world
    whole = world.whole if isinstance(world, MemberWorld) else world
    if isinstance(whole, SimWorld):
        from capstan.why.gathering.simulated_evidence import evidence_of_simulation

        return evidence_of_simulation(context)
    from cluster.proc.remote_world import RemoteWorld

    assert isinstance(whole, RemoteWorld)
    if isinstance(world, MemberWorld):
        refuse_in_round(whole.layout, "causes")
        return evidence_in_folder(whole.layout.members()[world.cluster].root)
    return evidence_in_folder(whole.layout.root)


def evidence_in_run(run: Run, cluster: str = "") -> Evidence:
    """`cluster` is a member of the run's federation. Without it, the hub is meant."""
    if cluster and not run.members:
        raise UsageError("this run has only one cluster", place=cluster, remedy="name no cluster")
    if cluster not in ("", HUB, *run.members):
        raise UsageError(f"this run has no cluster {cluster!r}", remedy=f"one of: {', '.join((HUB, *run.members))}")
    return evidence_of_run(of_cluster(run, cluster or HUB))


def ask(
    evidence: Evidence,
    subject: str,
    namespace: str = "",
    at: float | str | None = None,
    recording: Callable[[], Recording] | None = None,
) -> Answer:
    """Raises UsageError for an unknown subject, with the nearest names, and for a time outside the record.

    With the `recording` of the same cluster or run, the answer is verified."""
    if not isinstance(subject, str) or not subject.strip():
        raise UsageError(f"{subject!r} is not a subject", remedy="such as pod/web-0, node/worker-1 or leader:store")
    time = None if at is None else time_in(evidence, at)
    found = Explainer(evidence).explain(_in_namespace(subject, namespace), at=time)
    if recording is not None:
        from capstan.why.replay.verifier import verified  # it imports the simulator

        found = verified(found, evidence, recording(), time)
    return Answer(*(getattr(found, field.name) for field in fields(found)))


def answer_if_any(where: Path, subject: str) -> Answer | None:
    """Returns the answer for a command that has failed, whose own message must not be lost to another error.

    There is no answer in a round of the gym, or if the cluster's record cannot be read or lacks the subject."""
    try:
        found = ask(evidence_in_folder(where), subject)
    except UsageError, OSError:
        return None
    return None if found.origin == "no reasons" else found


def _in_namespace(subject: str, namespace: str) -> str:
    kind, *names = subject.split("/")
    if namespace and len(names) == 1 and kind != "op":
        return f"{kind}/{namespace}/{names[0]}"
    return subject


def time_in(evidence: Evidence, at: float | str) -> float:
    """Returns `at` on the clock of the record. A negative time counts back from the record's end."""
    time = _seconds(at)
    if time < 0:
        time += evidence.now
    first = evidence.notes[0][0] if evidence.notes else 0.0
    if not first <= time <= math.ceil(evidence.now):
        remedy = f"the record covers {evidence.now - first:.0f} s, and -2s means two seconds before its end"
        raise UsageError(f"nothing is recorded at {at}", remedy=remedy)
    return time


def _seconds(at: float | str) -> float:
    if isinstance(at, str) and ":" in at:
        with suppress(ValueError):
            return datetime.fromisoformat(at).timestamp()
        raise UsageError(f"{at!r} is not a time", remedy="such as 12.5s, -30s, or 2026-01-31T09:30:00Z as in the logs")
    return parse_duration(at, signed=True)
