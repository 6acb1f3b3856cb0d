"""`lab verify` says how likely a grade is to be wrong in either way."""

import pytest

from capstan.course.labs import likelihoods
from capstan.course.labs.definition import load_lab
from capstan.course.labs.grading import Played
from capstan.course.labs.simulation import Failure
from tests.capstan.course.labs.folders import change, write
from tests.capstan.course.labs.test_chance import PRIMARY, SCENARIO, SCRIPTED

RULE = "trial/linearizable"


@pytest.fixture
def mine(lab, tmp_path):
    write({"server.py": PRIMARY, "trial.yaml": SCENARIO.format(faults=SCRIPTED, count=3, rate=2)})
    lab("new mine --scenario trial.yaml")
    return load_lab(tmp_path / "mine")


def sample(held, broken=0, unanswered=0):
    failure = Failure(RULE, "", "", 0, "trial", 0.0, "")
    seeds = [Played(0, {RULE}, {}, "", [], "trial")] * held + [
        Played(0, {RULE}, {RULE: failure}, "", [], "trial")
    ] * broken
    seeds += [Played(0, set(), {}, "", [], "trial", {RULE: "no write"}, unanswered={RULE})] * unanswered
    return [[played] for played in seeds]


@pytest.mark.parametrize(
    ("seen", "among", "bound"), [(0, 200, 0.01487), (1, 10, 0.39416), (5, 5, 1), (600, 2000, 0.3173)]
)
def test_the_bound_of_a_share_is_that_of_clopper_and_pearson(seen, among, bound):
    found = likelihoods.of_share(seen, among)
    assert (found.estimate, found.bound) == (seen / among, pytest.approx(bound, abs=2e-4))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seeds", "estimate", "bound", "check"),
    [
        (sample(198, unanswered=2), 0, 1 - 0.05 ** (20 / 200), ""),
        (sample(199, broken=1), pytest.approx(1 - 0.995**20, abs=0.03), 0.38, RULE),
        (sample(40, unanswered=160), 1, 1, RULE),
    ],
)
def test_the_chance_of_a_loss_is_that_of_a_grade_with_the_labs_seeds(mine, seeds, estimate, bound, check):
    loss = likelihoods.chance_loss(mine, seeds)
    assert (loss.likelihood.estimate, loss.check) == (estimate, check)
    assert loss.likelihood.bound == pytest.approx(bound, abs=0.02)


@pytest.mark.slow
def test_verify_advises_a_higher_rate_where_too_many_seeds_test_nothing(lab, mine):
    change("mine/reference/trial.yaml", "rate: 2,", "rate: 1,")
    change("mine/lab.yaml", "trials:", "public: 1\ntrials:")
    text = lab("verify mine --seeds 12 --no-mutants", 1)
    assert "FAIL chance: a correct solution loses a point in " in text
    assert f"mostly at {RULE}; give the trial a longer run or its workload a higher `rate`" in text


@pytest.mark.slow
def test_verify_gives_a_bound_where_it_has_seen_no_failure(lab, mine):
    change("mine/reference/trial.yaml", "rate: 2,", "rate: 20,")
    change("mine/reference/server.py", "    # BEGIN SOLUTION\n", "")
    change(
        "mine/reference/server.py",
        '        m.reply({"type": "ok"',
        '        # BEGIN SOLUTION\n        m.reply({"type": "ok"',
    )
    change("mine/lab.yaml", "trials:", "public: 2\nhidden: 2\ntrials:")
    text = lab("verify mine --seeds 6")
    assert "a correct solution loses a point in grades of 2 seeds; 6 seeds cannot rule out 63 %" in text
    assert "a mutant keeps all points in grades of 2 seeds; 1 mutant cannot rule out 95 %" in text
