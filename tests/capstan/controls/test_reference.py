"""Every mechanism has its work and its control, and the manual lists them."""

import re
from pathlib import Path

from capstan.checkers.registry import CHECKS
from capstan.checkers.work.mechanisms import WORK
from capstan.controls.catalogue import CONTROLS
from capstan.controls.control import AWAIT
from capstan.scenario.mechanisms import MECHANISMS

PAGE = Path(__file__).parents[3] / "docs/reference/controls.md"


def test_every_mechanism_has_work_and_a_control_for_checks_that_exist():
    assert set(MECHANISMS) == set(WORK) == set(CONTROLS)
    assert {check for control in CONTROLS.values() for check in control.checks} <= {AWAIT, *CHECKS}


def test_the_table_of_the_manual_is_in_step(rewrite):
    rows = [("mechanism", "without it", "the verdict is unknown if"), ("---", "---", "---")]
    rows += [(f"`{name}`", sentence, WORK[name].lack) for name, sentence in MECHANISMS.items()]
    table = "\n".join(f"| {' | '.join(row)} |" for row in rows)
    marked = f"<!-- controls: mechanisms -->\n\n{table}\n\n<!-- end -->"
    page, filled = re.subn(r"<!-- controls: mechanisms -->.*?<!-- end -->", marked, PAGE.read_text(), flags=re.DOTALL)
    if rewrite:
        PAGE.write_text(page)
    assert filled == 1
    assert PAGE.read_text() == page, "pytest --rewrite tests/capstan/controls/test_reference.py"
