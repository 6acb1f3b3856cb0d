"""Verdicts as data, as JUnit XML and as lines of text."""

import json
import math
from dataclasses import replace
from typing import Any
from xml.etree import ElementTree

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.history.run import TimelineEvent
from capstan.report.junit import junit
from capstan.report.summary import summary
from capstan.report.verdict import from_data, to_data
from cluster.base.errors import UsageError
from tests.capstan.report.runs import store_run, verdict

OK = Finding("linearizable", "ok", "264 operations have a legal order", 264, figures={"steps": 264.0})
WRONG = Finding("lost-writes", "violated", 'write of "<x>" was lost', 12, ("it was acknowledged", "it is gone"))
UNSURE = Finding("watch-order", "unknown", "there was no watcher")
EXPECTED = CheckResult(WRONG, "violated", "the disk lies")


def judged() -> st.SearchStrategy[CheckResult]:
    outcomes = st.sampled_from(["ok", "violated", "unknown"])
    plain: st.SearchStrategy[Any] = st.recursive(
        st.none() | st.booleans() | st.integers() | st.text(),
        lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
        max_leaves=6,
    )
    finding = st.builds(
        Finding,
        check=st.text(),
        outcome=outcomes,
        summary=st.text(),
        looked_at=st.integers(0, 10**9),
        because=st.lists(st.text(), max_size=3).map(tuple),
        evidence=st.dictionaries(st.text(), plain, max_size=3),
        figures=st.dictionaries(st.text(), st.floats(allow_nan=False, allow_infinity=False), max_size=3),
    )
    return st.builds(CheckResult, finding=finding, expected=outcomes, reason=st.text())


@pytest.mark.slow
@given(st.lists(judged(), max_size=4), st.sampled_from(["violated", "unknown"]), st.text())
def test_a_verdict_can_be_written_and_read_again(found: list[CheckResult], outcome: Any, reason: str) -> None:
    given_verdict = Verdict(outcome, reason, tuple(found))
    data = json.loads(json.dumps(to_data(given_verdict)))
    assert from_data(data) == given_verdict
    assert data["status"] == given_verdict.status


def test_values_without_a_json_type_are_converted() -> None:
    odd = Finding(
        "c", "ok", "s", 1, evidence={"at": (1, 2), "set": {"b", "a"}, "raw": b"\xff"}, figures={"x": math.inf}
    )
    data = to_data(verdict(odd))["checks"][0]
    assert data["evidence"] == {"at": [1, 2], "set": ["a", "b"], "raw": "\ufffd"}
    assert data["figures"] == {"x": None}
    assert from_data(to_data(verdict(odd))).results[0].finding.figures == {}


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"format": 9}, "format 9"),
        ({"outcome": "green"}, "outcome 'green'"),
        ({"colour": "green"}, "unknown field 'colour'"),
        ({"checks": {}}, "not a list"),
        ({"checks": [3]}, r"checks\[0\].*not a JSON object"),
        ({"checks": []}, "the checks do not have their expected outcomes"),
        ({"checks": [{"check": "x", "said": "ok"}]}, "expected None"),
        ({"checks": [{"check": "x", "said": "ok", "expected": "ok", "looked_at": -1}]}, "looked_at -1"),
        (
            {"checks": [{"check": "x", "said": "violated", "expected": "ok"}]},
            "the checks do not have their expected outcomes",
        ),
    ],
)
def test_an_invalid_verdict_is_refused(change: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        from_data({**to_data(verdict(OK)), **change}, "DIR/verdict.json")


def test_data_other_than_an_object_is_refused() -> None:
    with pytest.raises(UsageError, match=r"DIR/verdict.json: not a JSON object"):
        from_data([], "DIR/verdict.json")


# -- JUnit ------------------------------------------------------------------------------------------------------------


def suite(given_verdict: Verdict, **meta: Any) -> ElementTree.Element:
    run = store_run()
    moments = meta.pop("moments", run.moments)
    text = junit(replace(run, meta=replace(run.meta, **meta), moments=moments), given_verdict)
    found = ElementTree.fromstring(text).find("testsuite")
    assert found is not None
    return found


def counts(element: ElementTree.Element) -> tuple[str | None, ...]:
    return tuple(element.get(name) for name in ("tests", "failures", "errors"))


def test_there_is_a_case_for_each_check_and_for_the_run() -> None:
    found = suite(verdict(OK, EXPECTED))
    assert counts(found) == ("3", "0", "0")
    assert [case.get("name") for case in found.iter("testcase")] == ["linearizable", "lost-writes", "the run"]
    properties = {p.get("name"): p.get("value") for p in found.iter("property")}
    assert properties["seed"] == "0"
    assert properties["replay"] == store_run().meta.replay
    assert properties["linearizable.steps"] == "264"


def test_a_violated_check_is_a_failure_and_an_unknown_one_an_error() -> None:
    found = suite(verdict(WRONG, UNSURE, outcome="violated", reason="lost"))
    assert counts(found) == ("3", "1", "1")
    failure = found.find(".//failure")
    assert failure is not None
    assert failure.get("message") == 'write of "<x>" was lost'
    assert "it was acknowledged\nit is gone" in (failure.text or "")


def test_an_unfinished_run_is_an_error_even_if_all_checks_hold() -> None:
    found = suite(verdict(OK, outcome="unknown", reason="cut short"), complete=False, problem="the store had no leader")
    assert counts(found) == ("2", "0", "1")
    error = found.find(".//error")
    assert error is not None
    assert "no leader" in (error.text or "")


def test_an_await_that_did_not_hold_fails_the_run() -> None:
    late = TimelineEvent(2.0, "await deployment web is rolled out", "f.yaml:9", "violated")
    found = suite(verdict(OK, outcome="violated", reason="await"), moments=(late,))
    assert counts(found) == ("2", "1", "0")


def test_checks_of_one_kind_have_distinct_names_and_keep_their_figures() -> None:
    first = Finding("availability", "ok", "enough", 1, figures={"answered": 1.0})
    second = Finding("availability", "violated", "too few", 1, figures={"answered": 0.5})
    found = suite(verdict(first, OK, second, outcome="violated"))
    failures = [(case.get("name"), case.find("failure") is not None) for case in found.iter("testcase")]
    assert failures == [
        ("availability", False),
        ("linearizable", False),
        ("availability (2)", True),
        ("the run", False),
    ]
    properties = {each.get("name"): each.get("value") for each in found.iter("property")}
    assert (properties["availability.answered"], properties["availability (2).answered"]) == ("1", "0.5")


def test_a_verdict_without_checks_is_an_error() -> None:
    assert counts(suite(verdict(outcome="unknown", reason="nothing was checked"))) == ("1", "0", "1")


@given(st.text())
def test_every_text_gives_valid_xml(text: str) -> None:
    bad = Finding(text, "violated", text, 1, (text,))
    suite(verdict(bad, outcome="violated", reason=text), title=text, replay=text)


# -- lines of text ----------------------------------------------------------------------------------------------------


def test_the_summary_begins_with_the_verdict_and_ends_with_the_command() -> None:
    lines = summary(store_run(), verdict(OK, WRONG, outcome="violated", reason="lost-writes: gone")).splitlines()
    assert lines[0] == "VIOLATED  A leader alone: lost-writes: gone"
    assert lines[-1] == f"replay: {store_run().meta.replay}"
    assert any("linearizable  264 operations" in line for line in lines)
    assert "            it was acknowledged" in lines
    assert any(line.startswith("operations: ") and "p99" in line for line in lines)
    assert any("kill store-1: confirmed" in line for line in lines)


def test_an_expected_violation_is_marked() -> None:
    assert "(expected: violated)" in summary(store_run(), verdict(EXPECTED))


def test_colour_is_optional() -> None:
    assert "\x1b" not in summary(store_run(), verdict(OK))
    assert summary(store_run(), verdict(OK), colour=True).startswith("\x1b[1;32mHOLDS")


def test_an_unfinished_run_never_holds() -> None:
    run = store_run()
    half = replace(run, meta=replace(run.meta, complete=False, problem="interrupted by its user"))
    lines = summary(half, verdict(OK)).splitlines()
    assert lines[0].startswith("UNKNOWN")
    assert "the run did not finish: interrupted by its user" in lines
