"""The reasons of a cluster of processes are bounded, and outlast its journals and its processes."""

import math
import shutil

import pytest

from capstan.why.gathering.evidence import evidence_of_cluster
from cluster.journal.records import frame
from cluster.proc.layout import Layout
from cluster.proc.reason_files import ReasonFile, read_latest
from tests.proc.harness import running, until


def write(path, times, cap=1000):
    file = ReasonFile(path, cap)
    for time in times:
        file.append(frame((time, 0, path.name, 1, "boot", {})), time)


def test_the_files_are_bounded_and_say_where_the_record_ends(tmp_path):
    write(tmp_path / "a", range(100))
    assert (tmp_path / "a.old").exists()
    assert read_latest(tmp_path, ["a"], 10**6).since == -math.inf
    write(tmp_path / "a", range(100, 500))
    records, since = read_latest(tmp_path, ["a"], 10**6)
    assert sum(path.stat().st_size for path in tmp_path.iterdir()) <= 2000
    assert [record[0] for record in records] == list(range(since, 500))


def test_a_busy_host_does_not_crowd_out_a_quiet_one(tmp_path):
    write(tmp_path / "busy", range(100))
    write(tmp_path / "quiet", [0])
    records, since = read_latest(tmp_path, ["busy", "quiet"], 300)
    assert 80 < since < 90
    assert [record[0] for record in records] == [0, *range(since, 100)]


def test_half_a_record_does_not_hide_the_next_boot(tmp_path):
    path = tmp_path / "a"
    write(path, [1, 2])
    path.write_bytes(path.read_bytes()[:-3])
    write(path, [3])
    assert [record[0] for record in read_latest(tmp_path, ["a"], 1000).records] == [1, 3]


@pytest.mark.proc
@pytest.mark.usefixtures("forked_clusters")
def test_faults_and_their_drops_are_read_without_any_process_or_journal(tmp_path):
    def dropping_rules():
        notes = evidence_of_cluster(layout).notes
        return {note[5]["rule"] for note in notes if (note[2], note[4]) == ("kubelet-1", "hindered")}

    with running(tmp_path, "--workers", "2", "--pack", "2") as shell:
        layout = Layout.of(shell.home)
        shell.run("isolate", "worker-1")
        until(dropping_rules)
        shell.run("poweroff", "worker-1")
        shell.run("heal", "--all")
        shell.run("kill", "leader:store")
        shell.run("down")
        shutil.rmtree(shell.home / "journal")
        evidence = evidence_of_cluster(layout)
        cut, power, kill = evidence.faults
        assert [cut.text, power.text, kill.text] == ["isolate worker-1", "poweroff worker-1", "kill leader:store"]
        assert max(cut.until, power.until) < kill.since
        assert [effect.targets for effect in power.effects if effect.kind == "ended"] == [("kubelet-1",), ("proxy-1",)]
        assert dropping_rules() == set(cut.rules)
        assert evidence.has_reasons
        shutil.rmtree(layout.reasons)  # as in the folder of an earlier release
        assert not evidence_of_cluster(layout).has_reasons
