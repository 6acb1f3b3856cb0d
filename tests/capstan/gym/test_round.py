"""The judgement of answers, repairs and checks; the catalogue; what the commands refuse."""

import pytest

from capstan.cli.main import main
from capstan.gym import moves, state
from capstan.gym.catalogue import AREAS, GRADES, catalogue, choose
from capstan.gym.round import Answer, Round
from cluster.base.errors import UsageError

MACHINES = {"store-0": "master-0", "store-1": "master-1", "store-2": "master-2", "kubelet-1": "worker-1"}
DRAWN = {"app": "web", "other": "cart", "first": "store-0", "second": "store-1", "machine": "worker-1"}


def struck(name, **rules):
    return Round(name, 7, 0, 100, DRAWN, rules, struck=100)


def test_seeds_reach_every_incident_of_all_areas_grades_and_causes():
    incidents = catalogue().incidents
    assert {choose(number) for number in range(500)} == set(incidents)
    assert len(incidents) >= 25
    for field, known in (("area", AREAS), ("grade", GRADES), ("cause", catalogue().causes)):
        assert {getattr(incident, field) for incident in incidents.values()} == set(known)
    assert {choose(number, "easy", "store") for number in range(20)} == {"member-dead", "master-off"}


@pytest.mark.parametrize(
    ("name", "words", "right"),
    [
        ("quorum-lost", "process-dead store-1 store-0", True),
        ("quorum-lost", "process-dead store-0", False),
        ("quorum-lost", "process-dead store-0 store-1 store-2", False),
        ("quorum-lost", "process-dead master-0 master-1", False),
        ("quorum-lost", "process-frozen store-0 store-1", False),
        ("disks-slow", "disk-slow master-0 store-1", True),
        ("node-tainted", "taint no/worker-1", True),
        ("image-misspelt", "image deploy/web", True),
        ("image-misspelt", "image svc/web", False),
    ],
)
def test_an_answer_needs_the_cause_and_exactly_its_places(name, words, right):
    cause, *places = words.split()
    assert struck(name).answer(Answer(cause, tuple(places)), MACHINES, 110) is right


def test_three_wrong_answers_lose_and_a_typing_error_is_none():
    played = struck("worker-off")
    with pytest.raises(UsageError, match="unknown place"):
        played.answer(Answer("power-off", ("wroker-1",)), MACHINES, 110)
    for outcome in ("open", "open", "lost"):
        played.answer(Answer("taint", ("worker-1",)), MACHINES, 110)
        assert played.outcome == outcome


def test_recovery_needs_every_faulty_part_repaired():
    played = struck("disks-slow", f1="master-0", f2="master-1")
    played.examined(["api"], 105, 120)
    played.answer(Answer("disk-slow", ("store-0", "store-1")), MACHINES, 130)
    assert played.repair("network", "master-0", MACHINES, 131) == played.repair("disk", "master-2", MACHINES, 132) == []
    assert played.repair("disk", "master-0", MACHINES, 133) == ["f1"]
    played.examined([], 140, 141)
    assert played.outcome == "open"
    played.repair("disk", "store-1", MACHINES, 150)
    played.examined([], 160, 161)
    report = played.report()
    assert [report[f"seconds_to_{word}"] for word in ("detect", "name", "recover")] == [5, 30, 61]
    assert (report["outcome"], report["needless_repairs"]) == ("solved", 2)


def test_health_before_the_incident_or_before_a_relapse_is_no_recovery():
    played = struck("worker-off")
    played.examined([], 99, 101)
    assert played.recovered is None
    played.examined([], 110, 111)
    played.examined(["nodes"], 120, 121)
    assert played.recovered is None


def test_healing_blindly_loses():
    played = struck("worker-cut-off", f1="worker-1")
    played.saw_rules(["f1", "f2"])
    assert played.outcome == "open"
    played.saw_rules(["f2"])
    assert played.outcome == "lost"


def test_an_open_round_gives_nothing_away():
    assert struck("worker-cut-off", f1="worker-1").report() == Round("store-full", 1, 0, 5).report()


def test_the_page_learns_only_the_hints_that_were_given_until_the_round_is_over(tmp_path):
    def standing(played):
        state.save(tmp_path, played)
        return moves.standing(tmp_path)

    assert moves.standing(tmp_path) is None
    (tmp_path / state.LOCK).touch()
    played = struck("worker-off")
    assert standing(played) == standing(Round("store-full", 1, 0, 5))
    assert standing(played)["hints"] == []
    first = played.hint()
    assert standing(played)["hints"] == list(first)
    played.ended = "given up"
    assert (standing(played)["cause"], standing(played)["places"]) == ("power-off", ("worker-1",))


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("--cluster dev", "the gym has not made it"),
        ("--incident fire", "no incident fits 'fire'"),
        ("--calm soon", "--calm"),
        ("check", "there is no round"),
        ("answer fire worker-1", "unknown cause"),
        ("answer image", "name each deployment/NAME"),
        ("answer -f .capstan/dev/data", "'places' is missing"),
    ],
)
def test_refusals_change_nothing(words, error, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".capstan/dev").mkdir(parents=True)
    (tmp_path / ".capstan/dev/data").write_text("cause: image")
    assert main(["gym", *words.split()]) == 2
    assert error in capsys.readouterr().err
    assert sorted(path.name for path in tmp_path.rglob("*")) == [".capstan", "data", "dev"]
