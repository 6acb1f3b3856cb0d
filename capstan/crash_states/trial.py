"""One state's trial: the pod recovers, its clients read, the checks judge that, and the pod has to go on."""

from collections.abc import Sequence

from capstan.checkers.checker import Finding
from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.clients.final_readers import READ_BY_ALL
from capstan.crash_states.judge import Judge
from capstan.crash_states.recording import order_record
from capstan.crash_states.recovery import Attempt, Doubt, Harm, Place, RecoveringPod
from capstan.history.crash_states import Sweep
from capstan.history.record import Operation
from cluster.proc.volumes.record import Record
from cluster.supervisor.containers.protocol import RecordRequest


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

    async def recover(
        self, place: Place, history: Sequence[Operation], within: float, *, is_judged: bool, writes: bool
    ) -> Attempt:
        """With `writes`, a pod whose reads show no harm also has to take a write, and to keep it over a restart."""
        async with self.pod.recovery(place, history, within) as recovery:
            attempt = recovery.attempt
            await recovery.start()
            await recovery.read()
            attempt.has_repaired = not place.is_untouched()
            if is_judged:
                self._judge_reads(attempt, history)
            if writes and attempt.harm is None:
                await recovery.write_and_restart(self._sweep.may_lose)
        self._count(attempt)
        return attempt

    def _judge_reads(self, attempt: Attempt, history: Sequence[Operation]) -> None:
        findings = self._judge.findings([*history, *attempt.reads])
        if wrong := next((each for each in findings if each.outcome == "violated"), None):
            attempt.harm = Harm(wrong.check, _in_words(wrong))
        else:
            attempt.doubt = _doubt(findings, history)

    async def record_recovery(self, place: Place, history: Sequence[Operation], within: float) -> Record:
        """Returns the calls of a recovery. Those of the final reads are among them unless these change the data."""
        context, folder = self.pod.context, place.folder.with_name("record")
        reads = all(each.workload.type in (*READ_BY_ALL, "log") for each in self.pod.readers)
        problem = await order_record(context, RecordRequest(str(folder), self.pod.name, str(place.folder)))
        if not problem:
            async with self.pod.recovery(place, history, within) as recovery:
                await recovery.start(with_clients=reads)
                if reads:
                    await recovery.read()
            self._count(recovery.attempt)
        at_end = await order_record(context, RecordRequest(str(folder)))
        if problem := problem or at_end:
            raise Unjudged(f"its recovery cannot be recorded: {problem}")
        return Record(folder)

    def _count(self, attempt: Attempt) -> None:
        self._sweep.recoveries += 1
        self._sweep.program_seconds += attempt.seconds
