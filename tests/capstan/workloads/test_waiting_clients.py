"""Figures that come from clients who wait: each request that was due counts, from when it was due."""

import pytest

from capstan.cap.clients import _Pace
from capstan.checkers.clients.requests import requests_of
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.history import msgpack_format
from capstan.history.record import Operation, Turns, from_text, to_text
from capstan.report.availability import availability_rows
from capstan.report.cap.ledger import ledger
from capstan.report.summary import summary
from capstan.scenario.reader import read
from capstan.workloads.schedule import Schedule, settled
from cluster.base.errors import UsageError
from cluster.journal.records import frame
from tests.capstan.checkers.runs import run_check


def play(workloads, timeline, checks, seconds=20):
    head = (
        f"capstan: 1\ncluster: {{profile: fast, only: store}}\n"
        f"steadyState: [store is writable]\nduration: {seconds}s\nsettle: 0s\n"
    )
    scenario = read(
        f"{head}workloads: [{workloads}]\ntimeline: [{timeline}]\nchecks: [{checks}]", "s.yaml", None, CHECKS
    )
    run = simulate(scenario, 1)
    assert run.meta.complete, run.meta.problem
    return run, evaluate(run, scenario.checks)


@pytest.fixture(scope="module")
def outage():
    """The workload `cut` gets no answer for 10 of 20 seconds, and `free` hardly notices."""
    clients = "type: register, clients: 1, rate: 20"
    cut = f"{{name: cut, at: master-0, {clients}, options: {{swaps: 0}}}}"
    workloads = f"{cut}, {{name: free, at: master-1, {clients}, options: {{swaps: 0, keysOf: cut}}}}"
    return play(workloads, "wait: 5s, {partition: master-0 | rest, for: 10s}", "linearizable")


@pytest.mark.slow
def test_an_outage_of_half_the_time_is_half_of_the_requests(outage):
    run, verdict = outage
    assert verdict.outcome == "holds"
    finding = run_check("availability", run, workload="cut", atLeast="90%")
    assert finding.outcome == "violated"
    assert finding.looked_at == pytest.approx(20 * 20 / 1.1, rel=0.02)
    assert 0.48 < finding.figures["answered"] < 0.56
    assert run_check("availability", run, workload="free", atLeast="95%").outcome == "ok"
    rows = [row for row in availability_rows(run) if row.side.startswith("minority")]
    assert sum(row.tried for row in rows) == pytest.approx(10 * 20 / 1.1, rel=0.02)


def test_a_site_that_is_served_does_not_hide_the_time_without_an_answer(outage):
    run, verdict = outage
    finding = run_check("availability", run, within="9s")
    assert (finding.outcome, 9.9 < finding.figures["silence"] < 11) == ("violated", True)
    assert "(cut at master-0, from" in finding.summary
    assert run_check("availability", run, within="12s").outcome == "ok"
    assert "longest time without an answer: 10." in summary(run, verdict)
    assert "\n  free at master-1: " in summary(run, verdict)


def test_requests_without_an_answer_do_not_improve_the_latency(outage):
    run, _ = outage
    assert "got no answer" in run_check("latency", run, workload="cut", percentile=90, atMost="5s").summary
    assert run_check("latency", run, workload="free", percentile=90, atMost="50ms").outcome == "ok"


def test_a_stall_counts_for_all_requests_that_it_delays():
    clients = "{type: register, clients: 1, rate: 20, timeout: 9s}"
    run, _ = play(clients, "wait: 1s, {pause: members, for: 2s}", "faults-hit", 5)
    assert sum(o.end - o.start > 0.5 for o in run.operations if o.outcome == "ok") <= 1
    assert run_check("latency", run, percentile=80, atMost="500ms").outcome == "violated"


def test_nothing_is_due_while_a_lock_is_held():
    run, verdict = play("{type: lock, clients: 1, rate: 20}", "wait: 1s", "latency: {percentile: 100, atMost: 30ms}", 4)
    assert verdict.outcome == "holds", verdict.reason
    assert len(list(requests_of(run.operations))) == len(run.operations)


def test_clients_of_a_machine_that_is_off_are_off_and_come_back():
    workloads = ", ".join(f"{{type: {name}, at: master-0, clients: 2}}" for name in ("register", "lock", "watch"))
    checks = "linearizable: {model: register, keys: register-0}, lock-exclusive, watch-complete, watch-order"
    run, verdict = play(workloads, "wait: 2s, {poweroff: master-0, for: 3s}", checks, 8)
    (off,) = run.strikes
    assert verdict.outcome == "holds", verdict.reason
    assert not [r for r in requests_of(run.operations) if off.since < r.due < off.until]
    assert not [event for event in run.watches if off.since < event.time < off.until]
    assert {o.workload for o in run.operations if o.start > off.until} == {"register", "lock", "watch"}
    finding = run_check("availability", run, within="2s")
    assert finding.figures["silence"] < 2
    assert (finding.outcome, finding.missing) == ("unknown", "few-requests"), "no client was there to notice the fault"


def test_turns_expire_only_if_no_answer_at_all_came_in_time():
    schedule = Schedule(0.25, 10.0)
    assert [schedule.take(now) for now in (10.0, 11.3)] == [(10.0, 1, 0.25, 0), (10.25, 5, 0.25, 0)]
    turns = Turns(10.25, 5, 0.25)
    assert settled(turns, 9.0, 11.9, 1.0).expired == 3
    assert settled(turns, 11.3, 11.9, 1.0).expired == 0


def test_the_cap_ledger_weighs_each_second_the_same():
    """Writes time out for 1.4 s, and are then answered for 1.4 s."""
    pace, now, history = _Pace(0.1), 0.0, []
    for took in (0.6001, 0.6001, *[0.0] * 14):
        turns = pace.end(now, now + took, answered=not took)
        history.append(Operation("c", 0, "write", "k", now, now, now + took, "fail" if took else "ok", turns=turns))
        now += took + 0.1
    (row,) = ledger(history, ())
    assert (row.tried, row.refused) == (28, 8)
    assert row.answered + row.unanswered == 20


def test_histories_and_run_folders_keep_the_turns_and_old_ones_open(outage, tmp_path):
    run, _ = outage
    assert from_text(to_text(run.operations)) == run.operations
    assert (
        tuple(o for o, _ in msgpack_format.iter_operations(msgpack_format.to_bytes(run.operations), ""))
        == run.operations
    )
    run_directory.write(run, None, tmp_path)
    assert run_directory.load(tmp_path)[0].operations == run.operations
    rows = (frame(run_directory._operation_row(o)[:13]) for o in run.operations)
    (tmp_path / run_directory.HISTORY).write_bytes(b"".join(rows))
    old = run_directory.load(tmp_path)[0]
    assert run_check("availability", old, workload="cut", within="9s").outcome == "violated"
    with pytest.raises(UsageError, match="invalid turns"):
        from_text(to_text(run.operations[:1]).replace('"turns": [', '"turns": [1, '))


def test_a_check_of_a_misspelt_workload_is_refused():
    with pytest.raises(UsageError, match="there is no workload 'fornt'.*front"):
        play("{type: register, name: front}", "wait: 1s", "availability: {workload: fornt, atLeast: 1}")
