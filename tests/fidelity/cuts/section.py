"""The section `cuts` of `make fidelity`: says which outcomes of `cap -f` count, and when they agree."""

from tests.fidelity import agreement
from tests.fidelity.agreement import ABSENT, Compared, RealRun
from tests.fidelity.cuts.drawn import draw
from tests.fidelity.cuts.on_capstan import in_the_simulator
from tests.fidelity.cuts.on_kubernetes import on_kubernetes
from tests.fidelity.cuts.outcomes import outcomes_of
from tests.fidelity.section import Section
from tests.fidelity.stories.comparison import LONGEST_BACK_OFF, NODE_PERIOD

_SHARE_OF_REQUESTS = 0.15
"""This is about three standard deviations of a share that is taken from 90 requests."""


def measure(cases, logs):
    (case,) = cases
    record = on_kubernetes(case, logs)
    return [RealRun(outcomes_of(case, record), record.busy)]


def is_near(name, ours, real):
    """The times have the tolerances of the stories."""
    if name == "share":
        return abs(ours - real) <= _SHARE_OF_REQUESTS
    if name == "back" and max(ours, real) <= LONGEST_BACK_OFF + NODE_PERIOD:
        return True
    return agreement.is_within(NODE_PERIOD, ours, real)


def compare(case, ours, real):
    """Returns the outcomes that differ, and those that could have."""
    compared = []
    for subject, outcome in real.items():
        own = ours.get(subject, ABSENT)
        difference = agreement.difference(own, outcome, is_near)
        if difference or _could_differ(case, subject, real):
            compared.append(Compared(case.name, subject, own, outcome, difference))
    return compared


def _could_differ(case, subject, real):
    """A cut does nothing to a workload on the majority's side, and nothing runs twice unless it was evicted."""
    topic, *words = subject.split()
    if topic not in ("service", "reaction", "twice", "change"):
        return True
    reaction = real[f"reaction {words[0]}"]
    if topic == "twice":
        return "evicted" in reaction.figures
    if words[-1] == "minority" or case.kind == "masters":
        return True
    return reaction.kind != "untouched"


SECTION = Section("cuts", draw, measure, in_the_simulator, compare, together=1)
