"""The CAP page shows the values of the reports, loads nothing, and draws each operation once."""

import re
from html.parser import HTMLParser

import pytest

from capstan.report.cap.drawing import LABEL, WIDTH, layout_lanes, server_snapshots
from capstan.report.cap.page import STEPS, CapPage, render_page
from capstan.report.cap.report import CapReport
from capstan.report.cap.text import latency_lines, ledger_lines, outcome_lines
from tests.capstan.cap.test_cap import simulated

pytestmark = pytest.mark.slow

ENGINES = ("raft", "eventual", "raftos")


@pytest.fixture(scope="module")
def reports() -> tuple[CapReport, ...]:
    return tuple(simulated(engine, 3, 6.0, distance=0.01) for engine in ENGINES)


def render(*reports: CapReport) -> str:
    return render_page(CapPage(reports, "sim", 3, 6.0, 0.01, "launch.py cap --seed 3"))


VOID = {"meta", "br", "link", "img", "rect", "line", "path", "circle"}


class Balanced(HTMLParser):
    """Checks that every element is closed, in the right order."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[str] = []
        self.text: list[str] = []

    def handle_starttag(self, tag: str, attrs: object) -> None:
        if tag not in VOID:
            self.open.append(tag)

    def handle_endtag(self, tag: str) -> None:
        if tag not in VOID:
            assert self.open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.text.append(data)


def test_the_page_is_well_formed_and_loads_nothing(reports: tuple[CapReport, ...]) -> None:
    html = render(*reports)
    parser = Balanced()
    parser.feed(html)
    assert parser.open == []
    assert not re.search(r"https?://|<script|<link|@import|src=", html)
    assert 'name="viewport"' in html, "phones need it to use their own width"


def test_the_page_has_every_step_and_every_number_of_the_tables(reports: tuple[CapReport, ...]) -> None:
    parser = Balanced()
    parser.feed(render(*reports))
    text = " ".join(" ".join(parser.text).split())
    for _, title, sentence in STEPS:
        assert f"{title} {sentence}" in text
    for lines in (ledger_lines(reports), outcome_lines(reports), latency_lines(reports)):
        for line in lines:
            assert all(cell in text for cell in line), line
    assert "raft chose consistency" in text
    assert "eventual chose availability" in text
    assert "launch.py cap --seed 3" in text


def test_the_diagram_has_each_operation_once(reports: tuple[CapReport, ...]) -> None:
    for report in reports:
        drawn = layout_lanes(report)
        assert len(drawn.lanes) == 6
        assert sum(len(lane.marks) for lane in drawn.lanes) >= len(report.partition_operations())
        for lane in drawn.lanes:
            assert [m.x for m in lane.marks] == sorted(m.x for m in lane.marks)
            assert all(LABEL <= m.x <= WIDTH and m.width > 0 for m in lane.marks)
            assert 0 < lane.y < drawn.height
        assert LABEL <= drawn.cut[0] < drawn.cut[1] <= WIDTH
        assert drawn.ticks[0] == (drawn.cut[0], "0 s")
    fates = {m.fate for report in reports for lane in layout_lanes(report).lanes for m in lane.marks}
    assert fates == {"fresh", "stale", "written", "lost", "refused", "unanswered"}


def test_both_sides_are_shown_with_the_values_that_they_returned(reports: tuple[CapReport, ...]) -> None:
    raft, eventual, _ = (server_snapshots(report) for report in reports)
    for shown in (raft, eventual):
        assert (shown["before"].g1, shown["before"].g2, shown["before"].cut) == ("v0", "v0", False)
        assert shown["late"].cut
        assert shown["healed"].g1 == shown["healed"].g2
    assert raft["late"].g1 == "v0"
    assert raft["late"].g2.startswith("v")
    assert raft["late"].g2 != "v0"
    assert "the minority acknowledges no write" in raft["written"].note
    assert eventual["late"].g1.startswith("x")
    assert eventual["late"].g2.startswith("v")
    assert "the minority acknowledges x1" in eventual["written"].note


def test_results_that_no_engine_had_are_left_out(reports: tuple[CapReport, ...]) -> None:
    lines = list(ledger_lines(reports[:1]))
    assert all(line[2] == "answered" or line[3] != "0 %" for line in lines)
    assert {(line[0], line[1]) for line in lines} == {
        (side, what)
        for side in ("minority", "majority")
        for what in ("write", "linearizable read", "serializable read")
    }


def test_the_page_shows_why_an_experiment_failed(reports: tuple[CapReport, ...]) -> None:
    html = render(reports[0], CapReport(engine="raftos", problem="the store had no leader in time"))
    assert "the store had no leader in time" in html


def test_texts_are_escaped() -> None:
    assert "<b>boom" not in render(CapReport(engine="raft", problem="<b>boom"))


def test_the_first_card_of_each_engine_begins_with_its_picture(reports: tuple[CapReport, ...]) -> None:
    before_the_steps = render(*reports).partition("<h2>")[0]
    assert re.findall(r"<h3>(\w+)</h3>\s*<svg", before_the_steps) == list(ENGINES)
