"""What the outcomes of control runs add up to, and which runs are made."""

from dataclasses import replace

import pytest

from cluster._base.errors import UsageError
from cluster._experiments.checkers.checker import CheckResult, Finding, Verdict
from cluster._experiments.checkers.controlled import UnusedMechanism
from cluster._experiments.controls import judging
from cluster._experiments.controls.control import switching_off
from cluster._experiments.history.run import Meta, Run
from cluster._experiments.report.controls import control_lines
from cluster._experiments.report.verdict import from_data, to_data
from cluster._experiments.scenario.model import CheckSpec, Scenario, Variant

SYNCS = switching_off("syncs", "when disks ignore syncs", "syncs")
QUORUM = switching_off("quorum", "without a quorum", "the quorum")
OUTCOMES = {"+": "ok", "-": "violated", "?": "unknown"}
CHECKS = ("lost-writes", "linearizable", "faults-hit")


def verdict_with(signs, about="store"):
    pairs = zip(CHECKS, signs + "+", strict=True)
    findings = (Finding(name, OUTCOMES[sign], "its summary", about=about) for name, sign in pairs)
    return Verdict("holds", "", tuple(map(CheckResult, findings)))


@pytest.fixture
def judge(monkeypatch):
    """`said` maps "KEY-SEED" to a sign for each of the first two checks. Both hold in all other runs."""

    def judge(said, defaults=(SYNCS,), variants=(), world="sim", complete=True, green=None, **meta):
        monkeypatch.setattr(judging, "controls_of", lambda *_: list(defaults))
        scenario = Scenario("", "", "", checks=tuple(CheckSpec("", name) for name in CHECKS), controls=variants)
        run = Run(replace(Meta("", "", world, 0, "raft", 1.0, "", ""), **meta), "")
        green, played = green or verdict_with("++"), []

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
def test_one_check_that_holds_makes_the_verdict_unknown_although_another_fails(judge, world, runs):
    verdict, lines, played = judge({"syncs-0": "-+"}, world=world)
    assert lines[1] == "linearizable: It also holds when disks ignore syncs, so this experiment does not test syncs."
    assert (verdict.status, verdict.missing, len(played)) == (2, "control", runs)


def test_a_check_that_fails_on_one_of_two_controls_says_both(judge):
    verdict, [first, second], _ = judge({"syncs-0": "--"}, (SYNCS, QUORUM))
    assert first.endswith("tests syncs.")
    assert second.endswith("Each still holds without a quorum, so this experiment does not test the quorum.")
    assert verdict.status == 0


def test_a_later_seed_counts_only_if_the_check_does_not_fail_with_it_anyway(judge):
    verdict, lines, _ = judge({"syncs-2": "--", "unchanged-2": "+-"})
    assert [each.outcome for each in verdict.controls] == ["tested", "undecided"]
    assert verdict.controls[0].runs[0].folder == "controls/syncs-2"
    assert "with seed 2 it fails even without the control" in lines[1]


@pytest.mark.parametrize(("signs", "complete"), [("??", True), ("refused", True), ("++", False)])
def test_a_control_that_is_unknown_or_refused_or_cut_short_proves_nothing(judge, signs, complete):
    verdict, [line], played = judge({"syncs-0": signs}, complete=complete)
    assert "proves nothing" in line
    assert (verdict.status, played) == (2, ["syncs-0"])
    assert judge({"syncs-0": "-?"})[0].status == 0
    assert bool(verdict.controls[0].runs[0].folder) is (signs != "refused")


def test_a_variant_replaces_the_defaults_of_the_checks_that_it_names(judge):
    verdict, _, _ = judge({"syncs-0": "--"}, variants=(Variant("mine", ("linearizable",)),))
    assert [each.outcome for each in verdict.controls] == ["tested", "untested"]


def test_a_variant_that_names_no_check_must_turn_one_red(judge):
    verdict, lines, _ = judge({"variant-mine-0": "-+"}, (), (Variant("mine"),))
    assert lines[1] == "linearizable: It still holds with the variant mine."
    assert verdict.status == 0
    assert judge({}, (), (Variant("mine"),))[0].status == 2


def test_a_control_that_does_not_decide_is_reported_even_beside_a_variant(judge):
    variants = (Variant("mine", ("lost-writes",)),)
    verdict, lines, _ = judge({"variant-mine-0": "-+"}, (replace(SYNCS, decides=False),), variants)
    assert lines[1].startswith("lost-writes, linearizable: Each still holds when disks ignore syncs, so this")
    assert [each.outcome for each in verdict.controls] == ["tested", "uncontrolled"]
    assert verdict.status == 0


@pytest.mark.parametrize(("about", "meta"), [("application", {"runtime": "container"}), ("store", {"engine": "etcd"})])
def test_a_check_of_a_program_without_switches_holds_and_says_so(judge, about, meta):
    verdict, [line], played = judge({}, (), world="proc", green=verdict_with("++", about), **meta)
    assert line.startswith("lost-writes, linearizable: Each had no control, because")
    assert (verdict.status, played) == (0, [])


@pytest.mark.parametrize("defaults", [(), (replace(SYNCS, decides=False),)], ids=["no work", "not deciding"])
def test_the_verdict_is_unknown_if_no_check_was_shown_able_to_fail(judge, defaults):
    verdict, _, _ = judge({}, defaults)
    assert (verdict.status, verdict.missing) == (2, "control")
    assert verdict.reason.startswith("no check was shown able to fail; lost-writes: it ")
    assert judge({"variant-mine-0": "-+"}, defaults, (Variant("mine", ("lost-writes",)),))[0].status == 0


def test_an_expected_violation_shows_that_the_experiment_can_fail(judge):
    first, *others = verdict_with("-+").results
    green = Verdict("holds", "", (replace(first, expected="violated"), *others))
    assert judge({}, (), green=green)[0].status == 0


def test_unused_mechanisms_come_first_and_leave_the_verdict_green(judge, monkeypatch):
    unused = tuple(UnusedMechanism(name, name, "it had no work") for name in "abcd")
    monkeypatch.setattr(judging, "unused_mechanisms", lambda *_: unused)
    verdict, lines, _ = judge({"syncs-0": "--"})
    assert lines[0] == "This experiment does not test a (it had no work)."
    assert control_lines(verdict, details=False) == [*lines[:3], lines[4]]
    assert verdict.status == 0


@pytest.mark.parametrize("rows", [3, [3], [{"runs": [3]}], [{"check": "", "outcome": "x", "runs": [], "reason": ""}]])
def test_damaged_controls_in_a_file_are_refused(rows):
    with pytest.raises(UsageError, match="controls"):
        from_data(to_data(verdict_with("++")) | {"controls": rows})
