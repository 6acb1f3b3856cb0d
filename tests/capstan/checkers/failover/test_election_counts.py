"""The check `elections`: its counts, its times without a leader, and what it leaves out for lack of a record."""

import pytest

import capstan
from capstan.checkers.measures import measures_of
from capstan.checkers.registry import ManualCheckRequest, evaluate
from tests.capstan.checkers.runs import cut, note, run, run_check, strike, with_meta

A, B, C = "store-0", "store-1", "store-2"
BOOTS = [note(0, host, "boot") for host in (A, B, C)]


def role(time, host, term, name="leader"):
    return note(time, host, "role", {"term": term, "role": name, "leader": ""})


def timeline(*records, strikes=(), **meta):
    return with_meta(run(records=records, strikes=strikes), phases={"timeline": (2, 18)}, **meta)


SPLIT_VOTE = [
    *BOOTS,
    role(0.5, A, 1, "candidate"),
    role(0.6, A, 1),
    note(6, A, "crash"),
    role(6.2, B, 1, "pre-candidate"),
    role(6.3, B, 2, "candidate"),
    role(6.3, C, 2, "candidate"),
    role(6.9, B, 3, "candidate"),
    role(7, B, 3),
    role(12, B, 3, "follower"),
    role(12.5, B, 4),
]
KILL = strike("kill", 6, 8, A, name="first")


def test_it_counts_the_timeline_without_the_first_election():
    finding = run_check("elections", timeline(*SPLIT_VOTE, strikes=[KILL]))
    counts = {"campaigns": 4, "preVotes": 1, "terms": 3, "elected": 2, "changes": 1}
    assert (finding.outcome, finding.figures) == ("unknown", {**counts, "leaderless": 1.5, "longest": 1.0})


@pytest.mark.parametrize(
    ("during", "campaigns", "leaderless"), [("first", 3, 1), ("fault", 3, 1), ("aftermath", 4, 1.5), ("all", 5, 2.1)]
)
def test_it_counts_only_the_chosen_time(during, campaigns, leaderless):
    figures = run_check("elections", timeline(*SPLIT_VOTE, strikes=[KILL]), during=during).figures
    assert (figures["campaigns"], figures["leaderless"]) == (campaigns, pytest.approx(leaderless))


def test_a_misspelt_fault_gives_no_zeros():
    finding = run_check("elections", timeline(*SPLIT_VOTE, strikes=[KILL]), during="frist", terms=0)
    assert (finding.outcome, finding.figures) == ("unknown", {})
    assert finding.summary.endswith("first")


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("campaigns", 4),
        ("preVotes", 1),
        ("terms", 3),
        ("elected", 2),
        ("changes", 1),
        ("leaderless", 1.5),
        ("longest", 1),
    ],
)
def test_each_limit_can_fail(name, value):
    case = timeline(*SPLIT_VOTE, strikes=[KILL])
    assert [run_check("elections", case, **{name: most}).outcome for most in (value, value - 1)] == ["ok", "violated"]


@pytest.mark.parametrize(
    ("records", "strikes", "seconds"),
    [
        ([], [cut(5, 9)], 4),
        ([role(6, B, 2), role(9, A, 2, "follower")], [cut(5, 9)], 1),
        ([note(5, A, "pause"), note(7, A, "resume")], [], 2),
        ([role(6, B, 2), note(17, B, "crash")], [], 1),
    ],
    ids=["cut off", "cut off and replaced", "paused", "deposed without knowing it"],
)
def test_a_leader_that_is_of_no_use_does_not_count(records, strikes, seconds):
    case = timeline(*BOOTS, role(1, A, 1), *records, strikes=strikes)
    assert run_check("elections", case).figures["leaderless"] == seconds


def test_what_was_not_recorded_is_lacking():
    assert run_check("elections", timeline(*BOOTS), terms=0).figures == {}
    only_leaders = timeline(*BOOTS, note(1, A, "role", {"term": 1, "role": "leader"}))
    finding = run_check("elections", only_leaders, campaigns=0)
    assert (finding.outcome, set(finding.figures)) == ("unknown", {"elected", "changes", "leaderless", "longest"})
    older_cluster = timeline(role(6, B, 7))
    assert set(run_check("elections", older_cluster).figures) == {"campaigns", "preVotes", "terms", "elected"}


def test_the_holders_of_a_lease_have_no_terms():
    def holds(time, host):
        return note(time, host, "role", {"name": "kube-scheduler", "role": "leader"})

    first, second = "scheduler-0", "scheduler-1"
    case = timeline(note(0, first, "boot"), holds(1, first), note(5, first, "crash"), holds(8, second))
    figures = run_check("elections", case, role="kube-scheduler").figures
    assert figures == {"elected": 1, "changes": 1, "leaderless": 3, "longest": 3}


def test_own_hosts_are_counted_by_what_they_show():
    def shows(time, host, **values):
        return note(time, host, "state", {"set": values})

    records = [
        shows(1, "server-0", role="leader", term=1),
        note(5, "server-0", "crash"),
        shows(5.5, "server-1", role="candidate", term=2),
        shows(6, "server-1", term=3),
        shows(6.5, "server-1", votes=2),
        shows(7, "server-1", role="leader"),
    ]
    case = timeline(*records, added=("server",))
    figures = run_check("elections", case, role="shown:role=leader").figures
    assert figures == {"campaigns": 2, "terms": 2, "elected": 1, "changes": 1, "leaderless": 2, "longest": 2}
    assert run_check("elections", case, role="shown:rol=leader").figures == {}


def test_the_measures_state_their_units():
    checks = [ManualCheckRequest("elections", {"terms": 9})]
    measures = measures_of(evaluate(timeline(*SPLIT_VOTE, strikes=[KILL]), checks), checks)
    assert (measures["elections.terms"].unit, measures["elections.leaderless"].unit) == ("count", "seconds")


@pytest.mark.slow
def test_the_time_without_a_leader_is_that_of_the_failover():
    result = capstan.run("""
        capstan: 1
        cluster: {profile: fast, only: store, masters: 3}
        steadyState: [store is writable]
        timeline: [{kill: "leader:store", at: 1s}]
        duration: 4s
        checks: [failover, {elections: {changes: 1}}]
    """)
    failover, elections = (each.finding.figures for each in result.checks)
    assert (result.outcome, elections["changes"]) == ("holds", 1)
    assert elections["longest"] == pytest.approx(failover["seconds"])
    candidates = [row for row in result.rows("roles") if row["role"] == "candidate" and row["time"] > 1]
    assert elections["campaigns"] == len(candidates)
