"""The section `daemons` of `make fidelity`: says when an outcome of `survive` agrees with a real one."""

from dataclasses import replace

from tests.fidelity import agreement
from tests.fidelity.agreement import ABSENT, Compared, RealRun
from tests.fidelity.daemons.drawn import draw
from tests.fidelity.daemons.on_capstan import in_the_simulator
from tests.fidelity.daemons.on_kubernetes import on_kubernetes
from tests.fidelity.daemons.outcomes import outcomes_of
from tests.fidelity.section import Section

_SECONDS = 2.0
_ARRIVALS = ("new-node", "reboot")


def measure(cases, logs):
    record = on_kubernetes(cases, logs)
    return [RealRun(outcomes_of(case, record), record.busy) for case in cases]


def compare(case, ours, real):
    """Returns one comparison for each fault."""

    def is_near(name, own, other):
        if name == "nodes":
            return own == other
        return agreement.is_within(max(_SECONDS, case.probe_period), own, other)

    compared = []
    for fault, outcome in real.items():
        own = ours.get(fault, ABSENT)
        difference = agreement.difference(_comparable(fault, own), _comparable(fault, outcome), is_near)
        compared.append(Compared(case.name, fault, own, outcome, difference))
    return compared


def _comparable(fault, outcome):
    """Whether a node or its pod is reported ready first can hang on milliseconds, so there only the seconds count."""
    if fault in _ARRIVALS and outcome.kind == "unharmed":
        return replace(outcome, kind="degraded", figures={"nodes": 1, "seconds": 0.0})
    return outcome


SECTION = Section("daemons", draw, measure, in_the_simulator, compare, together=5)
