"""One state's trial: the pod recovers, its clients read, and the checks judge that."""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.checker import Finding
from cluster._experiments.checkers.clients.final_readers import READ_BY_ALL
from cluster._experiments.execution.crash_states.judge import Judge
from cluster._experiments.execution.crash_states.recording import order_record
from cluster._experiments.execution.crash_states.recovery import Attempt, Harm, Place, RecoveringPod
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


class Trials:
    """Makes the trials of one sweep, and counts them there. `decided` counts those that a check has found to be ok."""

    def __init__(self, sweep: Sweep, pod: RecoveringPod, judge: Judge) -> None:
        self.pod, self.decided = pod, 0
        self.last_doubt = ""
        self._sweep, self._judge = sweep, judge

    async def recover(self, place: Place, history: Sequence[Operation], within: float, *, is_judged: bool) -> Attempt:
        attempt = await self._attempt(place, history, within, reads=True)
        if attempt.harm is not None or not is_judged:
            return attempt
        findings = self._judge.findings([*history, *attempt.reads])
        if wrong := next((each for each in findings if each.outcome == "violated"), None):
            attempt.harm = Harm(wrong.check, _in_words(wrong))
        elif any(each.outcome == "ok" for each in findings):
            self.decided += 1
        else:
            self.last_doubt = f"{findings[0].check}: {findings[0].summary}"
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
