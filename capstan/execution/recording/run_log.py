"""The log of a run while it goes on: faults, events of the timeline, operations, and what observers saw. All times are
seconds since the run began."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Protocol

from capstan.execution.recording.contacts import ContactRecorder
from capstan.history.record import Recorder
from cluster.base.files.spool import Spool

if TYPE_CHECKING:
    from capstan.history.intervals import RequestInterval
    from capstan.history.run import Gap, InjectedFault, ObjectEvent, StoreWatchEvent, TimelineEvent

ProgressCallback = Callable[[float, str], None]
"""Called with the time and a line of text for each event of the run."""


def ignore_progress(time: float, line: str) -> None:
    """The default: progress is not shown."""


class ComputedRequests(Protocol):
    """What a run needs of workloads/computed.py."""

    def is_answering(self, workload: str) -> bool | None: ...

    def intervals(self) -> Iterable[RequestInterval]: ...

    def record_requests(self) -> None: ...


class RunLog:
    """`now` returns the seconds since the run began. `faults` and `timeline_events` become `strikes` and `moments` of
    the `Run`."""

    def __init__(self, now: Callable[[], float], on_progress: ProgressCallback = ignore_progress) -> None:
        self.now = now
        self.recorder = Recorder()
        self.traffic = ContactRecorder()
        self.computed: ComputedRequests | None = None
        self.faults: list[InjectedFault] = []
        self.timeline_events: list[TimelineEvent] = []
        self.gaps: list[Gap] = []
        self.watches: list[StoreWatchEvent] = []
        self.phases: dict[str, tuple[float, float]] = {}
        self.written_once: list[str] = []
        """The keys that no client reads or writes again. The final state says so if one of them is absent."""
        self.finals: dict[str, Any] = {}
        self.problem = ""
        self.problem_kind = ""
        self.raised = ""
        self.interrupted = False
        """These four become the fields of `Meta` that have their names."""
        self.answered: list[tuple[str, bool]] = []
        """The workload of each counted operation and whether it was answered, in the order of their ends."""
        self._shared: dict[tuple[str, bool], tuple[str, bool]] = {}
        """The distinct items of `answered`, so that each operation takes only a reference."""
        self.operation_counts: dict[str, dict[str, int]] = {}
        """By workload and outcome: the number of operations since the timeline began."""
        self.counting = False
        """Whether the timeline has begun."""
        self.on_operation: list[Callable[[], None]] = []
        self.on_next_of: dict[str, list[Callable[[], None]]] = {}
        """By workload: what is called once, when its next operation has ended."""
        """Called when an operation ends."""
        self._on_progress = on_progress
        self._phase = ""

    @cached_property
    def events(self) -> Spool[ObjectEvent]:
        """The observers' events. Their spool is made late, since a cluster without an observer needs no history."""
        from capstan.history.run import EVENT_SPOOLING

        return Spool(EVENT_SPOOLING)

    def report_progress(self, line: str) -> None:
        self._on_progress(self.now(), line)

    def fail(self, problem: str, kind: str = "") -> None:
        """Records why the run cannot reach its end, unless it has a problem already. `kind` is the problem without its
        details, if it has any."""
        if not self.problem:
            self.problem, self.problem_kind = problem, kind or problem

    def fail_by(self, error: BaseException, *, overrule: bool = False) -> None:
        """Records an unexpected exception or an interruption. With `overrule` it replaces an earlier problem."""
        if self.problem and not overrule:
            return
        self.interrupted = type(error).__name__ in ("KeyboardInterrupt", "CancelledError")
        self.raised = "" if self.interrupted else type(error).__name__
        self.problem_kind = self.raised or "it was interrupted"
        self.problem = f"{self.raised}: {error}" if self.raised and str(error) else self.problem_kind
        if self.interrupted and (notes := getattr(error, "__notes__", ())):
            self.problem = f"it was interrupted while {notes[0]}"

    # ── phases, timeline, operations ─────────────────────────────────────────────────────────────────────────

    def start_phase(self, phase: str) -> None:
        """End the current phase and begin this one; "": only end it."""
        now = self.now()
        if self._phase:
            self.phases[self._phase] = (self.phases[self._phase][0], now)
        self._phase = phase
        if phase:
            self.phases[phase] = (now, now)
            self.counting = self.counting or phase == "timeline"
            self.report_progress(f"phase {phase}")

    def add_timeline_event(
        self, text: str, place: str = "", outcome: str = "", revision: int = 0, about: str = "", in_vain: float = 0.0
    ) -> None:
        from capstan.history.run import TimelineEvent

        self.timeline_events.append(TimelineEvent(self.now(), text, place, outcome, revision, about, in_vain))
        seen = f" at revision {revision}" if revision else ""
        self.report_progress(f"{text}{f': {outcome}' if outcome else ''}{seen}")

    def amend_timeline_event(self, **values: Any) -> None:
        """Gives the event that has just been added more of its values."""
        self.timeline_events[-1] = replace(self.timeline_events[-1], **values)

    def count_operation(self, workload: str, outcome: str) -> None:
        if self.counting:
            counts = self.operation_counts.setdefault(workload, {})
            counts[outcome] = counts.get(outcome, 0) + 1
            answered = (workload, outcome == "ok")
            self.answered.append(self._shared.setdefault(answered, answered))
        for callback in list(self.on_operation):
            callback()
        self.wake_waits_for(workload)

    def wake_waits_for(self, workload: str) -> None:
        for callback in self.on_next_of.pop(workload, ()):
            callback()

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def add_fault(self, fault: InjectedFault) -> int:
        """Log a fault. Returns its number, for `update_fault` and `end_fault`."""
        number = len(self.faults)
        self.faults.append(replace(fault, id=f"s{number + 1}"))
        self.report_progress(f"strike s{number + 1}: {fault.name}" + (": not carried out" if fault.error else ""))
        return number

    def update_fault(self, number: int, **changes: Any) -> None:
        self.faults[number] = replace(self.faults[number], **changes)

    def end_fault(self, number: int) -> None:
        """The fault has just been undone."""
        if self.faults[number].until is None:
            self.update_fault(number, until=self.now())
            self.report_progress(f"undone s{number + 1}: {self.faults[number].name}")

    # ── observers ────────────────────────────────────────────────────────────────────────────────────────────

    def add_object_event(self, kind: str, type: str, obj: Mapping[str, Any], observer: str = "observer") -> None:
        from capstan.history.run import ObjectEvent

        self.events.append(ObjectEvent(self.now(), kind, type, obj, observer))

    def add_watch_event(self, event: StoreWatchEvent) -> None:
        self.watches.append(event)


_OWN_PARTS = ("_whole", "events", "gaps", "watches", "finals")


class MemberLog(RunLog):
    """Keeps what was observed in one member. Faults, phases, operations and problems are those of the whole run."""

    def __init__(self, whole: RunLog) -> None:
        self._whole = whole
        self.gaps, self.watches, self.finals = [], [], {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._whole, name)

    def __setattr__(self, name: str, value: Any) -> None:
        object.__setattr__(self if name in _OWN_PARTS else self._whole, name, value)


def with_broken_disks(faults: Iterable[InjectedFault]) -> set[str]:
    """Returns the hosts that have a reason to stop. A slow disk is none."""
    broken = (fault for fault in faults if fault.did("damaged", "disk failing", "disk lying"))
    return {name for fault in broken for name in fault.targets}
