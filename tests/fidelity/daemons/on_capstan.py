"""Runs `survive` on a drawn DaemonSet as its user would, and reads the outcomes from its JSON."""

from tests.fidelity.answers import answer_for
from tests.fidelity.daemons.drawn import NODES, PRIORITY_CLASSES, START
from tests.fidelity.daemons.outcomes import outcome


def in_the_simulator(case):
    """Returns the Outcomes by their faults. A fault that shows nothing has none."""
    options = ("--nodes", len(NODES), "--start-time", f"{START}s")
    outcomes = {}
    for row in answer_for([*PRIORITY_CLASSES, case.daemon_set], "survive", *options)["nodeTable"]:
        (cell,) = row["daemonSets"].values()
        if not cell["problem"]:
            figures = cell["outcome"], cell["nodes"], cell["seconds"]
            outcomes[row["fault"]] = outcome(*figures, recovered=cell["recovered"], is_blocked=bool(cell["blocks"]))
    return outcomes
