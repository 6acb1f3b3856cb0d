"""What the live page shows of a cut of the store `eventual`, in a headless Chromium."""

import json

import pytest

from tests.proc.harness import PATIENCE
from tests.proc.test_simulated_cluster import simulated
from tests.proc.test_simulated_page import SMALLEST_TEXT
from tests.proc.test_ui import Tab, serving

pytestmark = pytest.mark.proc


def texts(tab, selector):
    return tab.ask(f"[...document.querySelectorAll({json.dumps(selector)})].map((each) => each.textContent)")


def test_the_sides_disagree_and_the_writes_of_one_are_lost(tmp_path):
    with (
        simulated(tmp_path, "--store", "eventual") as shell,
        serving(shell) as ui,
        Tab(tmp_path / "profile", PATIENCE) as tab,
    ):
        tab.size(1366, 768)
        tab.open(ui.next_address(), "document.querySelector('.map-machine')")
        ui.do("strike", entry={"isolate": "master-1", "for": "1h"})
        shell.run("time", "step", "3s")
        tab.sees("#headline", "The sides disagree")
        tab.sees("#sides .side + .side [data-row=reads]", "m0#6")
        assert texts(tab, "#sides [data-row=reads] .value") == ["m1#5", "m0#6"]
        assert texts(tab, "#sides .is-stale .value") == ["m1#5"]
        assert texts(tab, "#sides .tone-ok, .map-machine.side-ok") == []
        assert tab.out_of_sight("#sides .side-values") == []

        tab.press("#view-projector")
        tab.sees(".projector .disagreement", "The sides disagree")
        tab.sees(".projector .side", "3 of 6 answers to reads were stale")  # half, as `capstan cap` finds
        assert tab.ask(SMALLEST_TEXT) == 16
        ui.do("heal")
        shell.run("time", "step", "5s")
        tab.sees(".projector .healed", "3 acknowledged writes were lost")
        assert texts(tab, ".healed .value") == ["m0#6", "m1#1", "m1#3", "m1#5"]
        tab.key("Escape")
        tab.sees("#sides .healed .survivor", "m0#6")
        assert tab.errors == []
