"""Plants a violation of each check at each place of a stage. The check has to find it, and none without it."""

from dataclasses import replace
from typing import NamedTuple

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate, judge_history
from cluster.api.meta import micro_timestamp
from cluster.journal.records import notes
from tests.capstan.checkers.kubernetes.test_checks import ended, started
from tests.capstan.checkers.oracle import lost_nodes
from tests.capstan.checkers.oracle.edits import EDITS
from tests.capstan.checkers.oracle.grafts import grafted
from tests.capstan.checkers.oracle.places import places_of
from tests.capstan.checkers.oracle.tables import Tables
from tests.capstan.checkers.runs import node, obj, run, seen
from tests.capstan.checkers.test_every_check import OPTIONS, VIOLATIONS


def _renewed(time):
    return obj("Lease", "worker-1", 2, meta={"namespace": "kube-node-lease"}, spec={"renewTime": micro_timestamp(time)})


PLANTED = [name for name, check in CHECKS.items() if check.clusters != "compared"]
"""A stage is a single cluster, so the checks that compare the members of a federation have nothing to judge in it."""

NOT_DURING_A_CUT = ("nodes-get-their-grace",)
"""A manager whose apiserver is cut off misses heartbeats, in Kubernetes too, so an early marking is then no mistake."""
SHORT_LIMITS = {"removed-never-leads": {"within": 1}}
FASTER = {
    "crash-backoff": run(
        records=[
            *(started(1, "u/main/0"), ended(2, "u/main/0", 1), started(2.1, "u/main/1"), ended(3, "u/main/1", 1)),
            started(3.1, "u/main/2"),
        ]
    ),
    "nodes-get-their-grace": run(
        events=[
            seen(0, "ADDED", node("worker-1", 1)),
            *(seen(time, "MODIFIED", _renewed(time)) for time in (0, 1, 2, 3, 4)),
            seen(5, "MODIFIED", node("worker-1", 3, ready=False)),
        ]
    ),
}
"""The runs in `VIOLATIONS` of these checks need Kubernetes' timers, and a stage has those of the profile `fast`."""


class Plant(NamedTuple):
    place: str
    before: str
    """The outcome on the stage as it was recorded."""
    outcome: str
    summary: str

    @property
    def is_found(self):
        return self.before != "violated" and self.outcome == "violated"


class Stage:
    def __init__(self, recorded, document):
        # The messages are nine tenths of a journal, and each plant copies it.
        self.run = replace(recorded, records=tuple(notes(recorded.records)), events=tuple(recorded.events))
        self.tables = Tables(self.run, document)

    def plants(self, check):
        for place in places_of(self.run):
            if place.is_during_cut and check in NOT_DURING_A_CUT:
                continue
            for request, edited, judge in self._planted(check, place):
                finding = judge(edited, request)
                yield Plant(place.name, judge(self.run, request).outcome, finding.outcome, finding.summary)

    def _planted(self, check, place):
        for options, case in lost_nodes.VIOLATING if check == "failover" else ():
            request = ManualCheckRequest(check, options)
            yield request, grafted(self.run, case, request, place), judge_history
        if check in EDITS:
            for options, edited in EDITS[check](self.run, self.tables, place):
                yield ManualCheckRequest(check, options), edited, _as_in_a_verdict
            return
        request = ManualCheckRequest(check, OPTIONS.get(check, {}) | SHORT_LIMITS.get(check, {}))
        case = FASTER[check] if check in FASTER else VIOLATIONS[check][0]
        # A verdict orders the events by their revisions, and those of a graft do not fit between the stage's.
        yield request, grafted(self.run, case, request, place), judge_history if case.events else _as_in_a_verdict


def _as_in_a_verdict(case, request):
    return evaluate(case, [request]).results[0].finding
