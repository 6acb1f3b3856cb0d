"""What the outcomes of control runs add up to, and which runs are made."""

from dataclasses import replace

import pytest

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.controls import choice, judging
from capstan.controls.catalogue import CONTROLS
from capstan.controls.claims import Claim
from capstan.history.run import Meta, Run
from capstan.report.controls import control_lines
from capstan.report.verdict import from_data, to_data
from capstan.scenario.model import CheckSpec, Scenario, Variant
from cluster.base.errors import UsageError
from tests.capstan.checkers.runs import cut, read, run, strike, write

OUTCOMES = {"+": "ok", "-": "violated", "?": "unknown"}
CHECKS = ("lost-writes", "linearizable", "faults-hit")


def verdict_with(signs):
    pairs = zip(CHECKS, signs + "+", strict=True)
    findings = (Finding(name, OUTCOMES[sign], "its summary", about="store") for name, sign in pairs)
    return Verdict("holds", "", tuple(map(CheckResult, findings)))


@pytest.fixture
def judge(monkeypatch):
    """`said` maps "KEY-SEED" to a sign for each of the first two checks. Both hold in all other runs."""

    def judge(said, tests=("syncs",), offered=(), variants=(), world="sim", complete=True, expect="ok", **meta):
        monkeypatch.setattr(choice, "of_claims", lambda claims, _: [CONTROLS[name] for name in offered if claims])
        checks = (CheckSpec("", CHECKS[0], expect=expect), *(CheckSpec("", name) for name in CHECKS[1:]))
        scenario = Scenario("", "", "", checks=checks, controls=variants, tests=tests)
        run = Run(replace(Meta("", "", world, 0, "raft", 1.0, "", "", tests=tests), **meta), "")
        green, played = verdict_with("++"), []

        def play(control, seed):
            played.append(f"{control.key}-{seed}")
            signs = said.get(played[-1], "++")
            if signs == "refused":
                raise UsageError("it needs an image")
            return replace(run, meta=replace(run.meta, complete=complete)), verdict_with(signs)

        verdict = judging.controlled(scenario, run, green, play)
        assert judging.with_controls_of(from_data(to_data(verdict)), green) == verdict
        return verdict, control_lines(verdict), played

    return judge


def test_checks_share_a_run_and_a_line(judge):
    verdict, lines, played = judge({"syncs-0": "--"})
    assert lines == ["lost-writes, linearizable: Each fails when disks ignore syncs, so this experiment tests syncs."]
    assert (verdict.status, played) == (0, ["syncs-0"])


@pytest.mark.parametrize(("world", "runs"), [("sim", 3), ("proc", 1)])
def test_a_named_mechanism_without_which_all_checks_hold_makes_the_verdict_unknown(judge, world, runs):
    verdict, [line], played = judge({}, world=world)
    assert line.endswith("Each also holds when disks ignore syncs, so this experiment does not test syncs.")
    assert (verdict.status, verdict.missing, len(played)) == (2, "control", runs)
    assert [each.outcome for each in verdict.controls] == ["untested", "untested"]


def test_nothing_is_said_of_a_check_beside_the_one_that_fails(judge):
    verdict, lines, played = judge({"syncs-0": "-+"}, offered=("quorums",))
    assert lines == ["lost-writes: It fails when disks ignore syncs, so this experiment tests syncs."]
    assert (verdict.status, played) == (0, ["syncs-0"])


def test_each_named_mechanism_has_to_turn_a_check_red(judge):
    verdict, [first, second], _ = judge({"syncs-0": "--"}, ("syncs", "elections"))
    assert first.endswith("tests syncs.")
    assert second.endswith("so this experiment does not test the store's elections.")
    assert verdict.status == 2


def test_a_later_seed_counts_only_if_the_check_does_not_fail_with_it_anyway(judge):
    verdict, [line], _ = judge({"syncs-2": "--", "unchanged-2": "+-"})
    assert "(with seed 2, but not with seed 0)" in line
    assert [each.outcome for each in verdict.controls] == ["tested", "uncontrolled"]
    assert verdict.controls[0].runs[0].folder == "controls/syncs-2"
    assert judge({"syncs-2": "--", "unchanged-2": "--"})[0].status == 2


@pytest.mark.parametrize(("signs", "complete"), [("??", True), ("refused", True), ("++", False)])
def test_a_control_that_is_unknown_or_refused_or_cut_short_proves_nothing(judge, signs, complete):
    verdict, [line], _ = judge({"syncs-0": signs}, complete=complete)
    assert "proves nothing" in line
    assert verdict.status == 2
    assert judge({"syncs-0": "-?"})[0].status == 0
    assert bool(verdict.controls[0].runs[0].folder) is (signs != "refused")


@pytest.mark.parametrize("offered", [(), ("syncs",)], ids=["no work", "it holds"])
def test_without_a_named_mechanism_the_verdict_stays_and_one_line_says_so(judge, offered):
    verdict, lines, played = judge({}, (), offered)
    assert lines == ["lost-writes, linearizable: No control has made them fail, which leaves the verdict as it is."]
    assert (verdict.status, len(played)) == (0, len(offered))


def test_without_a_named_mechanism_a_failure_is_still_reported(judge):
    verdict, [failed, held], _ = judge({"syncs-0": "-+"}, (), ("syncs", "quorums"))
    assert failed == "lost-writes: It fails when disks ignore syncs, so this experiment tests syncs."
    assert held.startswith("linearizable: No control has made it fail")
    assert [each.outcome for each in verdict.controls] == ["tested", "uncontrolled"]


def test_a_variant_has_to_turn_each_check_red_that_it_names(judge):
    both = (Variant("mine", CHECKS[:2]),)
    verdict, _, _ = judge({"variant-mine-0": "-+", "syncs-0": "--"}, (), ("syncs",), both)
    assert (verdict.status, [each.outcome for each in verdict.controls]) == (2, ["tested", "untested"])
    verdict, _, played = judge({"variant-mine-0": "--"}, (), ("syncs",), both)
    assert (verdict.status, played) == (0, ["variant-mine-0"])


def test_a_variant_that_names_no_check_must_turn_one_red(judge):
    assert judge({"variant-mine-0": "-+"}, (), variants=(Variant("mine"),))[0].status == 0
    assert judge({}, (), variants=(Variant("mine"),))[0].status == 2


@pytest.mark.parametrize("meta", [{"engine": "etcd"}, {"labs": ("store",)}, {"replaced": ("store",)}])
def test_a_program_without_switches_gets_no_control(judge, meta):
    verdict, _, played = judge({}, **meta)
    assert (verdict.status, played) == (0, [])


def test_an_expected_violation_has_to_go_away_without_its_mechanism(judge):
    assert judge({"syncs-0": "++"}, expect="violated")[0].status == 0
    assert judge({f"syncs-{seed}": "-+" for seed in range(3)}, expect="violated")[0].status == 2


@pytest.mark.parametrize(
    ("check", "fault", "shown", "said"),
    [
        ("linearizable", cut(4, 6), read(1, 5, 5.1), "violated"),
        ("linearizable", cut(4, 6), read(1, 11, 11.1), "unknown"),
        ("linearizable", cut(4, 6), read(1, 1, 1.1), "unknown"),
        ("linearizable", strike("kill", 4, 6, "store-0"), read(1, 11, 11.1), "violated"),
        ("availability", strike("kill", 4, 6, "store-0"), read(1, 5, 5.1), "violated"),
        ("availability", strike("kill", 4, 6, "store-0"), read(1, 11, 11.1), "unknown"),
        ("lost-writes", cut(4, 6), write(1, 1, 1.1), "violated"),
        ("lost-writes", cut(4, 6), write(1, 11, 11.1), "unknown"),
    ],
)
def test_only_a_failure_in_the_time_of_the_faults_vouches(check, fault, shown, said):
    finding = Finding(check, "violated", "its summary", evidence={"operations": [0]})
    claim, verdict = Claim(check, CheckSpec("", check), finding, 0), Verdict("violated", "", (CheckResult(finding),))
    assert claim.finding_in(run(operations=[shown], strikes=[fault]), verdict).outcome == said


@pytest.mark.parametrize(
    ("control", "counts"), [(choice.of_variant(Variant("mine")), True), (CONTROLS["quorums"], False)]
)
def test_only_a_users_variant_may_fail_before_the_faults(control, counts):
    finding = Finding("linearizable", "violated", "its summary", evidence={"operations": [0]})
    claim = Claim(finding.check, CheckSpec("", finding.check), finding, 0)
    early = run(operations=[read(1, 1, 1.1)], strikes=[cut(4, 6)])
    judge = judging.ControlJudge([claim], early, lambda *_: (early, Verdict("violated", "", (CheckResult(finding),))))
    judge.demand(control, of_each=())
    assert (not judge.unmet) == counts


def test_the_unused_mechanisms_of_an_earlier_release_are_kept():
    data = to_data(verdict_with("++")) | {"unused": [{"key": "syncs", "name": "syncs", "reason": "it had no work"}]}
    assert to_data(judging.with_controls_of(from_data(data), verdict_with("++"))) == data


@pytest.mark.parametrize("rows", [3, [3], [{"runs": [3]}], [{"check": "", "outcome": "x", "runs": [], "reason": ""}]])
def test_damaged_controls_in_a_file_are_refused(rows):
    with pytest.raises(UsageError, match="controls"):
        from_data(to_data(verdict_with("++")) | {"controls": rows})
