"""Worker processes of a campaign: warm, replaced when they die, and none of them left."""

import json
import os
import signal
from pathlib import Path

import pytest

from capstan.campaign.campaign import Campaign
from capstan.campaign.pool import WorkerPool
from capstan.campaign.statistics import CampaignStatistics
from capstan.cli.exit_status import OF_OUTCOME
from cluster.base.errors import UsageError
from tests.capstan.campaign.jobs import job
from tests.proc.harness import PATIENCE, Command, Shell, until

pytestmark = pytest.mark.proc

STORY = """
capstan: 1
name: short
cluster: {profile: fast, only: store}
workload: {type: register, clients: 2, rate: 4}
timeline:
- {kill: leader:store, at: 500ms, for: 500ms}
duration: 2s
checks: [linearizable]
"""


def play(count: int, workers: int, twice: frozenset[int] = frozenset(), **faults: object) -> CampaignStatistics:
    with WorkerPool(job(**faults), workers) as pool:
        processes = [worker.process for worker in pool._workers]
        tally = Campaign(range(count), twice, workers).run(pool)
        processes += [worker.process for worker in pool._workers]
    assert all(process.poll() is not None for process in processes)
    return tally


@pytest.mark.fast
def test_every_seed_has_one_result_and_no_process_is_left() -> None:
    tally = play(200, 2, frozenset({3, 77}))
    assert tally.outcomes == {"holds": 200}
    assert (tally.repeated_seeds, tally.divergences, tally.lost) == (2, [], [])


def test_a_worker_that_dies_is_named_with_its_seed_and_replaced() -> None:
    tally = play(40, 2, deadly=[5, 6, 30])
    assert tally.outcomes == {"holds": 37, "unknown": 3}
    assert sorted(result.seed for result in tally.failures) == [5, 6, 30]
    assert all(f"was ended by signal {signal.SIGKILL.value}" in result.reason for result in tally.failures)
    assert [line for line in tally.lost if line.endswith("at seed 30")]
    assert OF_OUTCOME[tally.outcome] == 2


def test_a_seed_that_never_ends_is_unknown() -> None:
    processes = set()
    with WorkerPool(job(stuck=[2]), 1, 1.0) as pool:
        campaign, limit = Campaign(range(6), frozenset(), 1), pool._patience

        def spare_the_others() -> None:
            """Applies the limit to the stuck seed only, since any seed may take a second on a busy machine."""
            (worker,) = pool._workers
            processes.add(worker.process)
            pool._patience = limit if worker.chunk and worker.chunk[0].seed == 2 else PATIENCE

        campaign.on_tick = spare_the_others
        tally = campaign.run(pool)
    assert [process for process in processes if process.poll() is None] == []
    assert tally.outcomes == {"holds": 5, "unknown": 1}
    assert "for more than 1 s" in tally.failures[0].reason


@pytest.mark.parametrize("workers", [1, 2])
def test_another_hash_seed_finds_dependence_on_the_order_of_a_set(workers: int) -> None:
    """Also with one worker: another process takes its place for the second runs."""
    tally = play(10, workers, frozenset({1, 4, 7}), odd=[4])
    assert tally.repeated_seeds == 3
    (found,) = tally.divergences
    assert (found.seed, found.number, found.time, found.host) == (4, 2, 2.0, "c")
    assert "word-" in found.first
    assert found.first != found.second
    assert OF_OUTCOME[tally.outcome] == 1


def test_an_invalid_job_is_refused_once() -> None:
    with pytest.raises(UsageError) as refused:
        play(10, 2, refused=True)
    assert (str(refused.value), refused.value.remedy) == ("here: cannot be meant; another", "another")


def test_workers_that_cannot_start_end_the_campaign() -> None:
    with pytest.raises(UsageError, match=r"workers do not start: pool process \d ended with status 7"):
        play(10, 1, dead=True)


# ── the command ──────────────────────────────────────────────────────────────────────────────────────────────


def launch(tmp_path: Path, *words: str) -> Command:
    shell = Shell(tmp_path)
    return shell.start("run", shell.file("short.yaml", STORY), "--world", "sim", *words)


def test_the_command_prints_text_or_json(tmp_path: Path) -> None:
    _, out, err = launch(tmp_path, "--seeds", "10:14", "--jobs", "1").wait()
    assert "4 of 4 seeds: 4 holds" in out, err
    assert "kill: 4 strikes: 4 confirmed" in out
    assert "run twice, in other processes with another hash seed: the same to the byte" in out
    assert "rare states were reached" in out
    assert "With 4 runs it is too early to say" in out
    assert "\r" not in out + err
    status, out, _ = launch(tmp_path, "--seeds", "10:14", "--jobs", "1", "-o", "json").wait()
    data = json.loads(out)
    assert (data["outcome"], data["seeds"]["from"], data["seeds"]["to"]) == ("holds", 10, 13)
    assert status == 0


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("--seeds", "x"), "--seeds: seeds 'x' are not a number"),
        (("--seeds", "5", "--jobs", "0"), "--jobs: '0' is no number of processes"),
        (("--seeds", "5", "--schedule", "pct"), "there is no schedule 'pct'"),
        (("--seeds", "5", "--dask", "dask://nowhere"), "--dask: 'dask://nowhere' is no Dask scheduler"),
    ],
)
def test_invalid_arguments_give_one_line(tmp_path: Path, words: tuple[str, ...], said: str) -> None:
    status, _, err = launch(tmp_path, *words).wait()
    assert said in err
    assert len(err.strip().splitlines()) == 1
    assert status == 2


@pytest.mark.skipif(not Path("/proc/self/task").exists(), reason="children of a process are listed by Linux only")
def test_ctrl_c_gives_the_summary_so_far_and_leaves_no_process(tmp_path: Path) -> None:
    process = launch(tmp_path, "--seeds", "100000", "--jobs", "2")
    children: list[int] = []

    def both_have_started() -> bool:
        """Returns whether both workers ignore Ctrl-C. A child that has only been forked is not in the pool yet."""
        assert process.poll() is None, process.wait().text
        children[:] = map(int, Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split())
        masks = [Path(f"/proc/{child}/status").read_text().partition("SigIgn:")[2].split()[0] for child in children]
        return sum(int(mask, 16) >> (signal.SIGINT - 1) & 1 for mask in masks) == 2

    until(both_have_started)
    os.kill(process.pid, signal.SIGINT)
    status, out, err = process.wait()
    assert "of 100000 seeds, interrupted" in out, err
    assert status == 130
    assert not [child for child in children if Path(f"/proc/{child}").exists()]
