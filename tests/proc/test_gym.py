"""One round of the gym on real processes, as a program plays it."""

import json

import pytest

from capstan.cli.main import main
from capstan.gym import state as gym_state
from tests.proc.harness import until
from tests.subnets import free_subnet

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def test_a_round_from_the_unannounced_strike_to_the_explanation(tmp_path, monkeypatch, capsys):
    def gym(words):
        status = main(["gym", *words.split(), "-o", "json"])
        said = capsys.readouterr()
        assert said.out, said.err
        return status, json.loads(said.out)

    monkeypatch.chdir(tmp_path)
    where = tmp_path / ".capstan" / "gym"
    with free_subnet() as subnet:
        monkeypatch.setattr("capstan.cli.course.gym.free_subnet", lambda name: subnet)
        try:
            assert gym("--incident apiserver-errors --seed 1 --calm 1s")[0] == 0
            until(lambda: gym_state.load(where).struck is not None, "a strike in the background")
            host = gym_state.load(where).drawn["host"]
            assert main(["gym"]) == 2
            assert "api" in gym("check --within 5s")[1]["symptoms"]
            assert len(gym("hint")[1]["hints"]) == 1
            (tmp_path / "answer.json").write_text(json.dumps({"cause": "api-errors", "places": [host]}))
            assert gym("answer -f answer.json")[1]["right"]
            assert gym("result")[0] == 1
            assert gym(f"repair software {host}")[0] == 0
            assert gym("check --within 3m")[1]["symptoms"] == {}
            status, result = gym("result")
            assert (status, result["outcome"], result["hints_used"]) == (0, "solved", 1)
            assert host in result["explanation"]
            assert not (where / "gym.json").exists()
        finally:
            main(["down", "--wipe", "--cluster", "gym"])
