"""The runner's decisions, without a cluster."""

import pytest

from tests.conformance.suite.listing import Entry, choose, entries
from tests.conformance.suite.programs import for_sources
from tests.conformance.suite.verdicts import Verdict, known_failures, of_e2e, unexpected


@pytest.mark.parametrize(
    ("status", "output", "verdict"),
    [
        (0, "SUCCESS! -- 1 Passed | 0 Failed | 0 Pending", Verdict.PASSED),
        (1, "FAIL! -- 0 Passed | 1 Failed | 0 Pending", Verdict.FAILED),
        (0, "SUCCESS! -- 0 Passed | 0 Failed | 0 Pending", Verdict.NONE),
        (0, "SUCCESS! -- 2 Passed | 0 Failed | 0 Pending", Verdict.NONE),
        (1, "FAIL! -- 1 Passed | 0 Failed | 0 Pending", Verdict.NONE),
        (1, "[BeforeSuite] BeforeSuite\nFAIL! -- 0 Passed | 1 Failed | 0 Pending", Verdict.NONE),
        (2, "panic: nil map", Verdict.NONE),
    ],
)
def test_a_verdict_needs_exactly_one_test_that_ran(status, output, verdict):
    assert of_e2e(status, f"Running Suite\n{output}\n") == verdict


def test_only_passes_and_known_failures_are_expected():
    chosen = [Entry(number, "") for number in range(8)]
    verdicts = dict(enumerate([Verdict.PASSED, Verdict.FAILED, Verdict.NONE] * 2))
    known = dict.fromkeys((3, 4, 5, 7), "a reason")
    assert [each.number for each in unexpected(chosen, verdicts, known)] == [1, 2, 3, 5, 6, 7]


def test_tests_are_chosen_by_number_or_by_name():
    listed = [Entry(1, "DNS 2"), Entry(2, "Pods"), Entry(12, "DNS")]
    assert choose(listed, []) == listed
    assert choose(listed, ["2"]) == [listed[1]]
    assert choose(listed, ["12", "DNS"]) == [listed[0], listed[2]]
    with pytest.raises(ValueError, match="no test matches 'Jobs'"):
        choose(listed, ["2", "Jobs"])


def test_every_listed_test_can_be_run():
    listed = entries()
    assert [each.number for each in listed] == list(range(446))
    assert [each.name for each in listed if not (each.own or each.old_name)] == []
    assert known_failures("capstan").keys() <= {each.number for each in listed}
    assert known_failures("control").keys() <= {each.number for each in listed if not each.kubelet}


def test_both_formats_of_apt_ask_for_sources():
    assert for_sources("deb file:/deb a\n# deb b\ndeb-src c\n") == "deb-src file:/deb a\n# deb b\ndeb-src c\n"
    assert for_sources("Types: deb deb-src\nSuites: a\n") == "Types: deb-src\nSuites: a\n"
