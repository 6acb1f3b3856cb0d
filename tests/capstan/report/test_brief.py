"""A verdict that holds fits eight lines and 80 words, whatever the scenario has called things."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.checker import CheckResult, Finding, Risk, Verdict
from capstan.checkers.validity.gaps import Detail, gap
from capstan.cli.main import main
from capstan.history.run import AskedCondition, TimelineEvent
from capstan.report.brief import brief
from capstan.report.verdict import from_data, to_data
from cluster.base.errors import UsageError
from tests.capstan.checkers.runs import cut, read, run, strike, with_meta, write

PASSED = CheckResult(Finding("linearizable", "ok", "1 operation has a legal order", 1))


def checked_brief(case, verdict):
    text = brief(case, verdict, Path("run/report.html"))
    assert len(text.splitlines()) <= 8, text
    assert len(text.split()) <= 80, text
    assert text.startswith("HOLDS")
    assert text.endswith("\nreport: run/report.html")
    started_at_once = verdict.risk and verdict.risk.simulated_starts and case.meta.startup == 0
    assert ("\nNot real: " in text) == bool(verdict.caveats or verdict.runtime == "process" or started_at_once)
    return text


def test_the_first_two_details_are_shown():
    details = tuple(Detail("", text) for text in ("no pod was touched", "chance left out a fault", "a third"))
    verdict = Verdict("holds", "", (PASSED,), caveats=("a placeholder ran",), details=details)
    assert checked_brief(run(strikes=[strike("kill", 1, 2)]), verdict).splitlines()[1:-1] == [
        "The fault was `kill it`. 1 check passed.",
        "No pod was touched. Chance left out a fault. `--details` says more about the setting.",
        "Not real: a placeholder ran.",
    ]


@pytest.mark.parametrize("words", [1, 4, 20, 100])
def test_long_names_hide_no_detail_no_stand_in_and_no_expected_violation(words):
    name = "\n".join(["{long}"] * words)
    case = run(operations=[write(1, 0, 1)], strikes=[strike("kill", 1, 2, name=name)])
    case = replace(case, meta=replace(case.meta, title=name, scenario=name))
    results = (PASSED, CheckResult(Finding("set", "violated", name), "violated"))
    verdict = Verdict("holds", name, results, "process", (name,), name, risk=Risk(1, 1, 1))
    text = checked_brief(case, replace(verdict, details=(Detail("", name),) * 3))
    assert "more about the setting" in text
    assert "As expected" in text


def screen(case, risk=None):
    return checked_brief(case, Verdict("holds", "", (PASSED,), risk=risk))


def test_neither_the_calm_time_nor_another_site_hides_an_outage():
    served = [write(1, at, at + 0.01, site="master-1") for at in range(10)]
    cut_off = [write(1, at, at + 0.01, site="master-0", outcome="fail" if 4 <= at < 6 else "ok") for at in range(10)]
    assert screen(run(operations=served + cut_off, strikes=[cut(4, 6)])).splitlines()[2] == (
        "During the fault, clients got answers to 2 of 4 requests (majority: 2 of 2; minority: 0 of 2). "
        "The longest time without any answer was 2.01 s, for master-0."
    )


def test_quick_reads_hide_no_refused_write_and_no_slow_answer():
    reads = [read(1, at, at + 0.01, mode="serializable") for at in range(5)]
    text = screen(run(operations=[*reads, read(1, 1, 4), write(1, 2, 2.1, outcome="fail")], strikes=[cut(1, 5)]))
    assert "(worst part: 0 of 1 write)." in text
    assert "The slowest answer took 3.00 s. 5 serializable reads may have been stale." in text


@pytest.mark.parametrize(
    ("until", "said"),
    [
        (2, "2.00 s after the preceding healing"),
        (4, "3.00 s after the preceding fault"),
        (9, "3.00 s after the preceding fault"),
    ],
)
def test_without_clients_the_last_await_is_measured(until, said):
    event = TimelineEvent(4, "", outcome="ok", role="await", condition=AskedCondition("store", text="store is whole"))
    assert f"`store is whole` held {said}." in screen(run(strikes=[cut(1, until)], moments=[event]))


@pytest.mark.parametrize(
    ("action", "until", "overlap"),
    [("kill", 3, False), ("kill", 4, True), ("delete", 1, False), ("poweron", None, False)],
)
def test_it_says_whether_faults_overlapped(action, until, overlap):
    text = screen(run(strikes=[strike(action, 1, until, "worker-0"), cut(3, 5)]))
    assert f"2 faults struck {'with up to 2 at once' if overlap else 'one after the other'}," in text


@pytest.mark.parametrize("startup", [0.0, 5.0, None])
def test_struck_pods_are_counted_and_an_instant_start_is_not_real(startup):
    risk = Risk(None, 1, struck_serving_clients=1, spared_serving=2, simulated_starts=1)
    text = screen(with_meta(run(strikes=[strike("kill", 1, 2)]), startup=startup), risk)
    assert "That hit 1 of 3 serving pods." in text
    assert "1 of 3 serving pods lost connections or readiness." in screen(run(strikes=[cut(1, 2)]), risk)
    assert ("started in no time" in text) == (startup == 0)


def test_gaps_and_details_are_stored_with_their_keys():
    gaps, details = (gap("no-restart", "why", fault="drain"),), (Detail("fault-left-out", "it"),)
    verdict = Verdict("unknown", "", (PASSED,), gaps=gaps, details=details)
    data = json.loads(json.dumps(to_data(verdict)))
    assert data["gaps"] == [{"key": "no-restart", "why": "why", "facts": {"fault": "drain"}}]
    assert from_data(data) == verdict
    with pytest.raises(UsageError, match="gaps"):
        from_data(data | {"gaps": ["no-restart"]})


def test_a_verdict_of_an_earlier_release_keeps_what_it_had_not_tested():
    earlier = {"untested": ["there was no fault"], "gaps": [{"key": "no-fault", "facts": {}}], "missing": "reach"}
    verdict = from_data(to_data(Verdict("holds", "", (PASSED,))) | earlier)
    assert (verdict.gaps[0].key, verdict.missing) == ("no-fault", "reach")
    assert "there was no fault" in checked_brief(run(), verdict)


@pytest.mark.slow
def test_run_and_check_leave_the_rest_to_details(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    scenario = {
        "capstan": 1,
        "cluster": {"profile": "fast"},
        "workloads": [{"type": "register"}],
        "duration": "1s",
        "checks": ["linearizable"],
    }
    Path("s.yaml").write_text(json.dumps(scenario))

    def printed(*words):
        assert main(list(words)) == 0
        return capsys.readouterr().out

    playing = ("run", "s.yaml", "--world", "sim", "--no-report")
    assert printed(*playing, "--out", "run").endswith(short := printed("check", "run"))
    assert short.startswith("HOLDS")
    assert short.splitlines()[-1].startswith("folder: ")
    assert "ok        linearizable" in printed(*playing, "--details")
    assert "ok        linearizable" in printed("check", "run", "--details")


def test_a_fault_on_many_pods_names_the_first_and_counts_the_others():
    pods = tuple(f"pod/default/agent-{number}" for number in range(12))
    fault = replace(strike("kill", 1, 2, name=f"kill {', '.join(pods)}"), targets=pods)
    text = checked_brief(run(strikes=[fault]), Verdict("holds", "", (PASSED,)))
    assert "The fault was `kill` on pod/default/agent-0 and 11 more." in text
