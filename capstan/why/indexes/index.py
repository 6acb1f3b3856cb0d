"""All indexes of one body of evidence. They are built once, so that a question reads only what concerns it."""

from collections import defaultdict
from dataclasses import replace
from functools import cached_property

from capstan.why.anomalies import Anomalies
from capstan.why.evidence import Evidence, Fault
from capstan.why.indexes.changes import ChangeIndex, Write, kind_of, name_of
from capstan.why.indexes.decisions import DecisionIndex
from capstan.why.indexes.ledger import Ledger
from capstan.why.indexes.objects import Objects
from capstan.why.indexes.own_decisions import OwnDecisions
from capstan.why.indexes.own_messages import OwnMessages
from capstan.why.indexes.processes import PROCESS_EVENTS, Processes, component_of
from capstan.why.indexes.returns import added_taints, first_tainting, with_returns
from capstan.why.obstacles import Obstacles
from capstan.why.states.busy_machine import BusyMachine
from cluster.api import meta
from cluster.faults.hindrances import HINDERED
from cluster.journal.decisions.values import CHANGE, DECISION
from cluster.journal.reasons import ORPHAN_REMOVED
from cluster.journal.records import Record
from cluster.journal.timer_notes import TAKEOVER, TIMER
from cluster.world.starvation import STARVED

_DELETING = {"evicted", "deleted", "removed"}


class Indexes:
    def __init__(self, evidence: Evidence) -> None:
        notes: dict[str, list[Record]] = defaultdict(list)
        for note in evidence.notes:
            notes["process" if note[4] in PROCESS_EVENTS else note[4]].append(note)
        self.roles = notes["role"]
        self.orphans_removed = {note[5]["pod"]: note[0] for note in notes[ORPHAN_REMOVED]}
        """When a kubelet has removed each pod that it found without an object, by the pod's uid."""
        self.added = frozenset(host for host in evidence.machines if component_of(host) in evidence.added)
        self.changes = ChangeIndex(map(self._with_own_writer, notes[CHANGE]))
        faults = with_returns(evidence.faults, Processes(evidence, notes["process"]), self.changes)
        self.evidence = evidence = replace(evidence, faults=faults)
        self.processes = Processes(evidence, notes["process"])
        self.decisions = DecisionIndex(notes[DECISION], self.changes, self.processes)
        self.own = OwnDecisions(self.decisions.all)
        self.ledger = Ledger(self.changes.writes, self.decisions.place_of)
        self.obstacles = Obstacles(notes[HINDERED], self.processes, self.decisions)
        self.anomalies = Anomalies(evidence, self.processes, self.decisions, self.obstacles)
        self.busy_machine = BusyMachine(notes[STARVED], evidence.faults, self.processes, self.decisions)
        self.takeover_timers: dict[str, list[Record]] = {}
        """The notes in which each standby has begun or ended its timer for the Lease."""
        for note in notes[TIMER]:
            if note[5]["name"] == TAKEOVER:
                self.takeover_timers.setdefault(note[2], []).append(note)
        self._faults: dict[str, list[Fault]] = {}
        for fault in evidence.faults:
            for subject in fault.subjects:
                self._faults.setdefault(subject, []).append(fault)

    def _with_own_writer(self, note: Record) -> Record:
        """An apiserver takes one of the user's hosts for the user, although it is a program."""
        if note[5]["writer"] not in self.added:
            return note
        return (*note[:5], {**note[5], "by": "foreign"})

    @cached_property
    def messages(self) -> OwnMessages:
        """Most records of a journal are about messages, so they are read only when an answer needs them."""
        return OwnMessages(self.evidence.traffic(), self.added)

    @cached_property
    def lease_seconds(self) -> dict[str, int]:
        """Has the duration of each leader's Lease by its name, or nothing where Leases cannot be read."""
        read = self.evidence.objects and self.evidence.objects(self.evidence.now, None)
        leases = Objects(read).list("Lease", "kube-system") if read else ()
        return {meta.name_of(each): (each.get("spec") or {}).get("leaseDurationSeconds") or 0 for each in leases}

    def faults_on_subject(self, subject: str) -> list[Fault]:
        return self._faults.get(subject, [])

    def fault_behind(self, write: Write) -> Fault | None:
        """Returns the fault that has made a user's write. A fault deletes objects, and cordons or taints nodes."""
        subject = write.change.subject
        for fault in reversed(self._faults.get(subject, ())):
            if write.time < fault.since or (fault.until is not None and write.time > fault.until):
                continue
            effects = {effect.kind for effect in fault.effects}
            if write.touches(("deleting", "removed")) and not effects.isdisjoint(_DELETING):
                return fault
            if kind_of(subject) != "Node" or name_of(subject) in fault.returned(write.time):
                continue
            if "tainted" not in effects:
                if write.touches(("spec",)):
                    return fault
            elif write.touches(("taints",)):
                if not added_taints(self.changes, write) or write is first_tainting(self.changes, subject, fault.since):
                    return fault
        return None
