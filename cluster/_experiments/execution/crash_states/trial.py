"""One state's trial: the pod recovers, its clients read, and the checks judge that."""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.checker import Finding
from cluster._experiments.checkers.clients.acknowledged import is_acknowledged_write
from cluster._experiments.checkers.clients.final_readers import READ_BY_ALL
from cluster._experiments.execution.crash_states.judge import Judge
from cluster._experiments.execution.crash_states.recording import order_record
from cluster._experiments.execution.crash_states.recovery import Attempt, Doubt, Harm, Place, RecoveringPod
from cluster._experiments.history.crash_states import Sweep
from cluster._experiments.history.record import Operation
from cluster._world.proc.supervisor.container_protocol import RecordRequest
from cluster._world.proc.volumes.record import Record


class Unjudged(Exception):
    """The states of a record cannot be judged, for the reason that is its argument."""


def _in_words(finding: Finding) -> str:
    """Returns a violation as a clause. The checks of transactions only name anomalies, so an example follows."""
    text = f"{finding.check}: {finding.summary}"
    if finding.check in ("list-append", "rw-register") and finding.because:
        return f"{text} ({finding.because[0].rstrip('.')})"
    return text


def may_have_written(o: Operation) -> bool:
    """Returns whether it is an acknowledged write, or an answered operation of which only its author knows that."""
    return (o.kind == "own" and o.outcome == "ok") or is_acknowledged_write(o)


def _doubt(findings: Sequence[Finding], history: Sequence[Operation]) -> Doubt | None:
    """Returns the gravest doubt. Before the first write nothing can be lost, whatever a check makes of that."""
    unknown = [each for each in findings if each.outcome == "unknown"]
    if not unknown:
        return None
    is_at_stake = any(map(may_have_written, history))
    given_up = [each for each in unknown if is_at_stake and each.missing != "data"]
    first = (given_up or unknown)[0]
    return Doubt(f"{first.check}: {first.summary}", lacks_data=not given_up)


class Trials:
    """Makes the trials of one sweep, and counts them there."""

    def __init__(self, sweep: Sweep, pod: RecoveringPod, judge: Judge) -> None:
        self.pod = pod
        self._sweep, self._judge = sweep, judge

    async def recover(self, place: Place, history: Sequence[Operation], within: float, *, is_judged: bool) -> Attempt:
        attempt = await self._attempt(place, history, within, reads=True)
        if attempt.harm is not None or not is_judged:
            return attempt
        findings = self._judge.findings([*history, *attempt.reads])
        if wrong := next((each for each in findings if each.outcome == "violated"), None):
            attempt.harm = Harm(wrong.check, _in_words(wrong))
        else:
            attempt.doubt = _doubt(findings, history)
        return attempt

    async def record_recovery(self, place: Place, history: Sequence[Operation], within: float) -> Record:
        """Returns the calls of a recovery. Those of the final reads are among them unless these change the data."""
        context, folder = self.pod.context, place.folder.with_name("record")
        reads = all(each.workload.type in (*READ_BY_ALL, "log") for each in self.pod.readers)
        problem = await order_record(context, RecordRequest(str(folder), self.pod.name, str(place.folder)))
        if not problem:
            await self._attempt(place, history, within, reads=reads)
        at_end = await order_record(context, RecordRequest(str(folder)))
        if problem := problem or at_end:
            raise Unjudged(f"its recovery cannot be recorded: {problem}")
        return Record(folder)

    async def _attempt(self, place: Place, history: Sequence[Operation], within: float, *, reads: bool) -> Attempt:
        attempt = await self.pod.recover(place, history, within, reads=reads)
        self._sweep.recoveries += 1
        self._sweep.program_seconds += attempt.seconds
        return attempt
