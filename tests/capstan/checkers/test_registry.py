"""The registry, options, and the verdict over a run."""

from typing import Any

import pytest

from capstan.checkers.checker import CheckOutcome
from capstan.checkers.options import Option, resolve
from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate, find_check, validate_request
from capstan.history.run import TimelineEvent
from cluster.base.errors import UsageError
from tests.capstan.checkers.runs import cut, read, run, run_check, write

GOOD = [write(1, 0, 1), read(1, 2, 3)]
BAD = [write(1, 0, 1), read(7, 2, 3)]


@pytest.mark.parametrize("name", CHECKS)
def test_a_check_without_input_is_unknown(name: str) -> None:
    finding = run_check(name, run())
    assert (finding.outcome, finding.check) == ("unknown", name)
    assert finding.summary
    assert finding.looked_at == 0


@pytest.mark.parametrize("name", CHECKS)
def test_checks_and_options_have_descriptions(name: str) -> None:
    check = CHECKS[name]
    assert check.doc.endswith(".")
    assert check.looks_at
    assert all(option.doc for option in check.options.values())
    parts = {"operations", "records", "events", "watches", "strikes", "finals", "moments"}
    assert set(check.looks_at) <= parts


@pytest.mark.parametrize(
    ("invalid", "expected"),
    [
        (ManualCheckRequest("linearisable"), "no check 'linearisable'; did you mean 'linearizable'?"),
        (ManualCheckRequest("linearizable", {"modell": "lock"}), "no option 'modell'; did you mean 'model'?"),
        (
            ManualCheckRequest("linearizable", {"model": "stack"}),
            "'stack' is not one of register, keyspace, lock, lease",
        ),
        (ManualCheckRequest("bound-once", {"x": 1}), "no option 'x'; known: cluster"),
        (ManualCheckRequest("hub-loss-harmless", {"cluster": "east"}), "no option 'cluster'; this check has none"),
        (ManualCheckRequest("availability", {"atLeast": 2}), "2 is not a share from 0 to 1"),
        (ManualCheckRequest("latency", {"atMost": "soon"}), "'soon' is not a duration"),
    ],
)
def test_invalid_requests_are_refused(invalid: ManualCheckRequest, expected: str) -> None:
    with pytest.raises(UsageError, match="^check") as caught:
        validate_request(invalid)
    assert expected in str(caught.value)
    with pytest.raises(UsageError):
        evaluate(run(), [invalid])


@pytest.mark.parametrize(
    ("type", "given", "value"),
    [
        ("duration", "200ms", 0.2),
        ("duration", 3, 3.0),
        ("duration", "2m", 120.0),
        ("share", "90%", 0.9),
        ("share", 0.5, 0.5),
        ("number", "1.5", 1.5),
        ("integer", "3", 3),
        ("flag", True, True),
        ("words", "a, b", ("a", "b")),
        ("words", ["a"], ("a",)),
        ("text", 7, "7"),
    ],
)
def test_options_are_parsed(type: Any, given: Any, value: Any) -> None:
    assert resolve({"o": Option(type, "it")}, {"o": given}, "f:1") == {"o": value}


@pytest.mark.parametrize(
    ("type", "given"),
    [
        ("duration", True),
        ("share", "lots"),
        ("integer", 1.5),
        ("flag", 1),
        ("words", 3),
        ("text", None),
        ("number", None),
    ],
)
def test_options_of_a_wrong_type_are_refused(type: Any, given: Any) -> None:
    with pytest.raises(UsageError, match="f:1: o"):
        resolve({"o": Option(type, "it")}, {"o": given}, "f:1")


@pytest.mark.parametrize("given", [0, -5, 101, "nan", "inf"])
def test_numbers_out_of_range_are_refused(given: Any) -> None:
    with pytest.raises(UsageError, match="f:1: percentile: .* is not a number more than 0 and at most 100"):
        resolve(CHECKS["latency"].options, {"percentile": given}, "f:1")


@pytest.mark.parametrize("given", ["inf", "nan", 0])
def test_steps_must_be_a_positive_number(given: Any) -> None:
    with pytest.raises(UsageError, match="f:1: steps"):
        resolve(CHECKS["linearizable"].options, {"steps": given}, "f:1")


def verdict(operations: Any, expect: CheckOutcome = "ok", **parts: Any) -> tuple[str, int]:
    found = evaluate(run(operations=operations, **parts), [ManualCheckRequest("linearizable", {}, expect)])
    return found.outcome, found.status


def test_the_verdict_compares_with_the_expected_outcome() -> None:
    assert verdict(GOOD) == ("holds", 0)
    assert verdict(BAD) == ("violated", 1)
    assert verdict(BAD, "violated") == ("holds", 0)
    assert verdict(GOOD, "violated") == ("violated", 1)
    assert verdict([]) == ("unknown", 2)
    assert verdict([], "unknown") == ("holds", 0)


def test_without_checks_the_verdict_is_unknown() -> None:
    assert evaluate(run(operations=GOOD), []).outcome == "unknown"


def test_failed_awaits_of_the_timeline_count() -> None:
    assert verdict(GOOD, moments=[TimelineEvent(1.0, "await it", "f:3", "violated")]) == ("violated", 1)
    assert verdict(GOOD, moments=[TimelineEvent(1.0, "await it", "f:3", "unknown")]) == ("unknown", 2)
    assert verdict(GOOD, moments=[TimelineEvent(1.0, "say it", "f:3")]) == ("holds", 0)


def test_a_violation_names_values_and_faults() -> None:
    operations = [write(1, 0, 1, site="master-0"), read(9, 6, 7, site="master-0")]
    finding = run_check("phantom-writes", run(operations=operations, strikes=[cut(5, 8)]))
    assert "9 was never written" in finding.summary
    early = run_check("availability", run(operations=operations, strikes=[cut(5, 8)]), atMost=0, site="master-0")
    assert early.outcome == "violated"


def test_an_unknown_check_suggests_the_nearest() -> None:
    with pytest.raises(UsageError, match="did you mean 'bound-once'"):
        find_check("bound-onse")
