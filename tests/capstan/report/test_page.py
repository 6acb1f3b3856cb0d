"""The text of the report page; that it loads nothing and escapes all texts of a run."""

import re
from dataclasses import replace
from functools import cache
from html.parser import HTMLParser

import pytest

from capstan.checkers.checker import CheckResult, Finding
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.checkers.validity.gaps import Detail
from capstan.history.record import Operation
from capstan.history.run import InjectedFault, Meta, ObjectEvent, Run, TimelineEvent
from capstan.report import templates
from capstan.report.compare import compare
from capstan.report.diagrams.column_codec import unpack
from capstan.report.page import SECTIONS, render_report
from cluster.journal.records import Record
from tests.capstan.report.runs import cluster_run, store_run, verdict

EVIL = "<script>alert('x')</script>\"'&</style>\u202e\u6f22\U0001f600"
OK = Finding("linearizable", "ok", "they have a legal order", 264)
VOID = {"meta", "input", "br", "hr", "link", "img"}


class Reader(HTMLParser):
    """Elements, attributes and text of a page; tags must close in the order in which they opened."""

    def __init__(self) -> None:
        super().__init__(convert_charrefs=True)
        self.elements: list[tuple[str, dict[str, str | None]]] = []
        self.scripts: list[str] = []
        self.words: list[str] = []
        self.open: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))
        if tag not in VOID:
            self.open.append(tag)
        if tag == "script":
            self.scripts.append("")

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag

    def handle_data(self, data: str) -> None:
        if self.open and self.open[-1] == "script":
            self.scripts[-1] += data
        elif "style" not in self.open:
            self.words.append(data)

    @property
    def text(self) -> str:
        return re.sub(r"\s+", " ", " ".join(self.words))


def read(text: str) -> Reader:
    reader = Reader()
    reader.feed(text)
    reader.close()
    assert reader.open == []
    return reader


@cache
def store_page() -> str:
    run = store_run()
    return render_report(
        run, evaluate(run, [ManualCheckRequest("linearizable"), ManualCheckRequest("one-leader-per-term")])
    )


def evil_run() -> Run:
    """A run with markup in every text."""
    operation = Operation(EVIL, 0, "write", EVIL, EVIL, 0.5, 0.6, "ok", EVIL, EVIL, EVIL, EVIL)
    pod = {
        "kind": "Pod", "metadata": {"name": EVIL, "namespace": EVIL, "resourceVersion": "7", "uid": EVIL},
        "spec": {"nodeName": EVIL}, "status": {"phase": EVIL},
    }  # fmt: skip
    strike = InjectedFault(
        "s1", EVIL, EVIL, EVIL, 0.1, 0.9, (EVIL,), ((EVIL,), (EVIL,)), {EVIL: EVIL}, (EVIL,), error=EVIL
    )
    records: tuple[Record, ...] = (
        (0.1, 1, EVIL, 1, "boot", {}),
        (0.2, 2, EVIL, 1, "send", EVIL, EVIL, 1, 0, 5),
        (0.2, 2, EVIL, 1, "drop", EVIL, EVIL, 1, EVIL),
        (0.3, 3, EVIL, 1, EVIL, {EVIL: EVIL}),
        (0.4, 4, EVIL, 1, "write", {"kind": EVIL, "key": EVIL, "revision": 7, "verb": EVIL, "user": EVIL}),
    )
    meta = Meta(
        EVIL, EVIL, EVIL, 1, EVIL, 1.0, EVIL, EVIL, EVIL, EVIL, {EVIL: EVIL}, {}, {EVIL: (0.0, 1.0)}, False, EVIL
    )
    text = f"teaches: {EVIL!r}\n"
    return Run(
        meta,
        text,
        (operation,),
        (strike,),
        (TimelineEvent(0.5, EVIL, EVIL, EVIL),),
        records,
        (ObjectEvent(0.4, EVIL, EVIL, pod),),
    )


def evil_finding() -> CheckResult:
    evidence = {"operations": [0], "order": [0], "records": [3], "objects": [[EVIL, f"{EVIL}/{EVIL}", "7"]]}
    return CheckResult(
        Finding(EVIL, "violated", EVIL, 1, (EVIL,), {**evidence, "cycle": [EVIL, 0]}, {EVIL: 1.0}), "ok", EVIL
    )


# -- texts ------------------------------------------------------------------------------------------------------------


def test_the_verdict_comes_first_then_the_sections_in_their_order() -> None:
    reader = read(store_page())
    ids = [attributes["id"] for tag, attributes in reader.elements if tag == "section" and attributes.get("id")]
    absent = ("why", "counterexample", "clusters", "failover", "control-plane")
    assert ids == [id for id, _ in SECTIONS if id not in absent]
    assert [attributes["href"] for tag, attributes in reader.elements if tag == "a"][: len(ids)] == [
        f"#{i}" for i in ids
    ]
    words = reader.text
    assert words.index("Holds") < words.index("all 2 checks had the expected outcome") < words.index("What it teaches")
    for fact in ("launch.py run scenarios/cut.yaml --world sim --seed 0", "sim (virtual time)", "raft", "5.250 s"):
        assert fact in words


def test_each_check_is_shown_with_its_result_and_expectation() -> None:
    reasons = ("pod web-0 ran on worker-1 until 12.4 s", "the kubelet of worker-1 was cut off")
    wrong = CheckResult(Finding("one-incarnation", "violated", "two at once", 17, reasons, figures={"overlap": 3.25}))
    meant = CheckResult(
        Finding("availability", "violated", "12 % answered", 40), "violated", "a minority may not answer"
    )
    words = read(render_report(store_run(), verdict(wrong, meant, outcome="violated", reason="two at once"))).text
    assert "Violated two at once" in words
    assert "one-incarnation violated expected: ok 17 examined two at once" in words
    for reason in reasons:
        assert reason in words
    assert "overlap: 3.25" in words
    assert "as expected: violated" in words
    assert "Expected because a minority may not answer" in words


def test_faults_are_shown_with_their_evidence() -> None:
    words = read(store_page()).text
    assert re.search(r"master-\d \| master-\d, master-\d 1\.000 s 2\.500 s confirmed: \d+ hit, 0 let through", words)


def test_an_unfinished_run_never_holds() -> None:
    run = store_run()
    half = replace(run, meta=replace(run.meta, complete=False, problem="the steady state was not reached"))
    text = render_report(half, verdict(OK))
    words = read(text).text
    assert "This run did not finish" in words
    assert "the steady state was not reached" in words
    assert 'class="verdict unknown"' in text
    assert 'class="verdict holds"' not in text


def test_the_page_of_an_empty_run_has_no_empty_section() -> None:
    meta = Meta("empty", "", "proc", 0, "raft", 0.0, "", "", complete=False)
    reader = read(render_report(Run(meta, ""), verdict(outcome="unknown", reason="nothing was checked")))
    shown = [attributes["id"] for tag, attributes in reader.elements if tag == "section" and "hidden" not in attributes]
    assert shown == ["verdict", "unfinished", "run"]
    assert "Unknown nothing was checked" in reader.text


def test_the_verdict_and_each_check_name_their_subject_and_the_setting() -> None:
    found = verdict(replace(OK, subject=f"application {EVIL}"))
    text = render_report(
        store_run(), replace(found, subject="application web", details=(Detail("", "no pod was touched"),))
    )
    words = read(text).text
    assert "all is well No pod was touched. Subject: application web" in words
    assert f"linearizable ok as expected about application {EVIL} 264 examined" in words


@pytest.mark.slow
@pytest.mark.parametrize(
    ("about", "asks_pods", "folded"),
    [("application", True, True), ("store", True, False), ("", True, True), ("", False, False)],
)
def test_the_control_plane_is_folded_away_for_an_application(about, asks_pods, folded) -> None:
    run = replace(store_run(), meta=replace(store_run().meta, asks_pods=asks_pods))
    above, _, below = render_report(run, replace(verdict(OK), about=about)).partition('<details id="control-plane">')
    for part in ('id="raft"', 'id="messages"', 'id="spacetime"', "<dt>Engine</dt>"):
        assert (part in above, part in below.partition("<footer>")[0]) == (not folded, folded)
    assert ('href="#raft"' in above, "Capstan's own control plane" in below) == (not folded, folded)


def test_a_store_without_leaders_is_explained() -> None:
    run = store_run()
    plain = tuple(r for r in run.records if r[4] not in ("role", "log"))
    words = read(render_report(replace(run, records=plain), verdict(OK))).text
    assert "This store has no leader and no terms." in words
    between = sum(r[4] == "send" and r[2].startswith("store-") and r[6].startswith("store-") for r in run.records)
    answered = sum(o.outcome == "ok" for o in run.operations)
    assert f"{templates.figure(between / answered)} of them between the members of the store" in words


@pytest.mark.slow
def test_a_lost_node_has_its_failover_steps() -> None:
    run = cluster_run()
    words = read(render_report(run, verdict(OK))).text
    assert "worker-0, Service nginx" in words
    for step in ("detected", "endpoint removed", "tainted", "evicted", "recreated", "bound", "running"):
        assert re.search(rf"{step} \d+\.\d+ s \d+\.\d+ s to \d+\.\d+ s as predicted", words)
    assert "Not evicted, because pods of a DaemonSet tolerate a lost node: log-agent-" in words


def test_a_violation_has_a_diagram_and_a_link_to_it() -> None:
    run = store_run()
    wrong = Finding("lost-writes", "violated", "gone", 3, evidence={"operations": [0, 1]})
    text = render_report(run, verdict(OK, wrong, outcome="violated", reason="gone"))
    assert 'href="#counterexample-1"' in text
    assert 'id="counterexample-1"' in text
    assert run.operations[0].sentence() in read(text).text


# -- one file without network access ----------------------------------------------------------------------------------


@pytest.mark.parametrize("made", ["page", "comparison"])
def test_the_page_loads_nothing(made: str) -> None:
    run = store_run()
    text = store_page() if made == "page" else compare(run, verdict(OK), store_run(3), verdict(OK))
    reader = read(text)
    assert "http://" not in text
    assert "https://" not in text
    for tag, attributes in reader.elements:
        assert tag not in ("link", "img", "iframe", "object", "embed", "base")
        assert "src" not in attributes
        assert (attributes.get("href") or "#").startswith("#")
    assert not re.search(r"url\((?!#)|@import|\bimport\s*\(|fetch\(|XMLHttpRequest|WebSocket", text)
    (policy,) = [a["content"] for tag, a in reader.elements if a.get("http-equiv") == "Content-Security-Policy"]
    assert policy is not None
    assert policy.startswith("default-src 'none'")


def test_the_plotting_library_comes_with_its_licence() -> None:
    assert "Permission is hereby granted, free of charge" in store_page()


@pytest.mark.parametrize("made", ["page", "comparison"])
def test_texts_of_a_run_are_escaped(made: str) -> None:
    run, found = evil_run(), verdict(evil_finding(), outcome="violated", reason=EVIL)
    text = render_report(run, found) if made == "page" else compare(run, found, run, found)
    reader = read(text)
    assert "<script>alert" not in text
    assert len([tag for tag, _ in reader.elements if tag == "script"]) == 2
    assert EVIL in "".join(reader.words)
    for _, attributes in reader.elements:
        assert not any(name.startswith("on") for name in attributes)


def test_the_page_contains_the_data_of_the_run() -> None:
    header, tables = unpack(read(store_page()).scripts[0])
    run = store_run()
    assert header["seconds"] == run.meta.seconds
    assert [band["name"] for band in header["bands"]] == [strike.name for strike in run.strikes]
    assert len(tables["operations"]["start"]) == len(run.operations)
    assert len(tables["messages"]["sent"]) >= sum(r[4] == "send" for r in run.records)


def test_the_same_run_makes_the_same_page() -> None:
    run = store_run()
    assert render_report(run, verdict(OK)) == render_report(run, verdict(OK))


# -- formats of values ------------------------------------------------------------------------------------------------


def test_formats_of_numbers() -> None:
    assert [templates.duration(v) for v in (0.0000125, 0.0042, 1.5, None)] == ["12 us", "4.20 ms", "1.500 s", "-"]
    assert [templates.size(v) for v in (12, 34_500, 1_260_000)] == ["12 B", "34.5 kB", "1.3 MB"]
    assert [templates.figure(v) for v in (12_345.0, 0.123456, None, float("inf"))] == ["12,345", "0.1235", "-", "-"]
    assert templates.shorten("a" * 30, 10) == "aaaaaaaa.."
    assert list(templates.ticks(23.0)) == [0.0, 5.0, 10.0, 15.0, 20.0, 25.0]
