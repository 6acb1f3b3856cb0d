"""Final reads through several clients."""

from dataclasses import replace

import pytest

from tests.capstan.checkers.clients.test_own_clients import OWN, appended, listed, own
from tests.capstan.checkers.runs import op, read, run_check, write

WRITES = (write(1, 1, 2, **OWN), read(1, 2.1, 2.2, **OWN), write(2, 3, 4, **OWN))
APPENDS = tuple(appended(n, n) for n in (1, 2, 3))
OF_THE_END = ("lost-writes", "phantom-writes", "duplicated-writes", "replicas-agree")


def by(reader, **more):
    return {**OWN, "mode": "final", "client": reader, **more}


def finals(*values, since=10):
    return [read(value, since + n, since + n + 0.5, **by("abc"[n])) for n, value in enumerate(values)]


def lists(*values):
    return [listed(value, 10 + n, **by("abc"[n])) for n, value in enumerate(values)]


@pytest.mark.parametrize(
    "case",
    [own("register", *WRITES, *finals(2, 1, 2)), own("append", *APPENDS, *lists((1, 2, 3), (1, 3), (1, 2, 3)))],
)
def test_a_write_that_one_reader_lacks_is_lost_and_not_duplicated(case):
    finding = run_check("lost-writes", case)
    assert (finding.outcome, finding.figures["lost"]) == ("violated", 1)
    assert finding.summary.endswith("only some readers lack 1 of them (b)")
    assert finding.because[0].endswith("it is missing for 1 of 3 readers (b)")
    assert run_check("duplicated-writes", case).outcome == "ok"


def test_a_write_that_all_lack_is_lost_once_and_the_replicas_agree():
    case = own("append", *APPENDS, *lists((1, 3), (1, 3)))
    assert (
        run_check("lost-writes", case).summary
        == "1 of 3 acknowledged writes was lost, acknowledged from 2.5 s to 2.5 s"
    )
    assert run_check("replicas-agree", case).summary == "the final reads of 2 clients agree on 1 key"


@pytest.mark.parametrize("check", [*OF_THE_END, "linearizable", "read-your-writes"])
def test_only_the_last_final_read_of_a_reader_counts(check):
    finding = run_check(check, own("register", *WRITES, *finals(2, 1), *finals(2, 2, since=20)))
    assert finding.outcome == "ok"


@pytest.mark.parametrize("check", OF_THE_END)
@pytest.mark.parametrize("earlier", [(2, 2), (2, 2, 1)])
def test_a_reader_without_an_answer_keeps_a_check_from_ok(check, earlier):
    other_key = (write(5, 1, 2, key="y", **OWN), *(read(5, 15, 16, **by(name, key="y")) for name in "ab"))
    silent = read(None, 20, 21, **by("c", outcome="fail", error="LOADING"))
    finding = run_check(check, own("register", *WRITES, *finals(*earlier), *other_key, silent))
    assert finding.outcome == "unknown"
    assert finding.summary == 'c got no answer to the final read of 2 keys, such as "x" (LOADING)'


@pytest.mark.parametrize("check", ["lost-writes", "replicas-agree"])
def test_a_reader_without_an_answer_hides_no_violation(check):
    silent = read(None, 20, 21, **by("c", outcome="fail", error="LOADING"))
    assert run_check(check, own("register", *WRITES, *finals(2, 1), silent)).outcome == "violated"


def test_a_single_reader_shows_no_agreement():
    finding = run_check("replicas-agree", own("register", *WRITES, *finals(2)))
    assert finding.outcome == "unknown"
    assert finding.summary.startswith("a was the only final reader")


@pytest.mark.parametrize(
    ("type", "reads", "difference"),
    [
        ("register", finals(None, 2, 2), "b and c found 2; a found nothing"),
        ("counter", finals(7, 8), "a found 7; b found 8"),
        ("bank", finals((1, 2), (2, 1)), "a found (1, 2); b found (2, 1)"),
        ("set", finals((1, 2), (2, 1), (2,)), "c did not find 1 element that others did (1)"),
        ("append", lists((1, 2), (2, 1)), "b found the same elements as a, but in another order"),
        ("append", lists((1,), (1, 1)), "b found the same elements as a, but not equally often"),
        ("append", lists(None, (), (1, 2)), "a and b did not find 2 elements that others did (1 and 2)"),
        ("rw-register", [replace(o, kind="rw-txn") for o in lists(1, 2)], "a found 1; b found 2"),
    ],
)
def test_replicas_that_differ(type, reads, difference):
    finding = run_check("replicas-agree", own(type, *reads))
    assert (finding.outcome, finding.summary) == ("violated", f'the final reads of "x" differ: {difference}')
    assert len(finding.evidence["operations"]) == 2


@pytest.mark.parametrize("check", ["linearizable", "phantom-writes"])
def test_a_counter_is_not_taken_for_a_register(check):
    counter = {"key": "n", "workload": "hits"}
    case = own("register", op("add", 5, 0, 1, **counter), read(5, 2, 3, **counter), *WRITES)
    case = replace(case, meta=replace(case.meta, own_clients={"db": "register", "hits": "counter"}))
    finding = run_check(check, case)
    assert finding.outcome == "ok"
