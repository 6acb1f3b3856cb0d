"""What `tour` leaves behind, and what `cap` says when it finds a cluster."""

import pytest

from capstan.cli.main import main
from capstan.cli.tour_parts import shop, steps
from tests.proc.harness import SMALL, Command, running

pytestmark = pytest.mark.proc


@pytest.mark.soak
@pytest.mark.parametrize("fails", [False, True])
def test_the_tour_leaves_its_folder_only_if_it_failed(fails, tmp_path, monkeypatch, capsys):
    async def part(report, stage):
        report.expect(not fails, "a part")

    for name in ("_deployment", "_cap", "_failover", "_daemonset"):
        monkeypatch.setattr(steps, name, part)
    monkeypatch.setattr(shop, "try_shop", lambda report: None)
    monkeypatch.chdir(tmp_path)
    assert main(["tour"]) == fails
    assert (tmp_path / ".capstan/tour").exists() == fails
    assert (f"logs stay in {tmp_path}/.capstan/tour/log" in capsys.readouterr().out) == fails


def test_cap_says_that_it_takes_the_running_cluster_and_how_to_compare_engines(tmp_path):
    with running(tmp_path, *SMALL, name="dev"):
        printed = Command(tmp_path, ["cap"]).end(2)
        assert "The cluster 'dev' is up, so its store is cut." in printed
        assert "a partition of 1 member shows nothing" in printed
        suggested = printed.split("`")[1].partition(" cap ")[2].split()
        Command(tmp_path, ["cap", *suggested, "--seconds", "1"]).end()
        assert (tmp_path / ".capstan/cap/cap.html").exists()
