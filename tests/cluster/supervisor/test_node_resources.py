"""What the fork server decides about the memory of nodes, and which cgroups it uses. Plain folders stand for those."""

import errno
import json
import os
import shlex

import pytest

from cluster.supervisor.containers.cpu_limits import CpuLimits, delegated_cgroup
from cluster.supervisor.containers.node_memory import MemoryUse, victims
from tests.fidelity.delegation import RECORDED

GI = 2**30


def use(id, node, taken, adjustment=1000, stress=0):
    return MemoryUse(id, node, 8 * GI, adjustment, taken * GI, stress * GI)


def test_each_node_has_its_own_memory():
    uses = [use("hog", "a", 0, -997, stress=20), use("beside", "a", 1), use("elsewhere", "b", 7)]
    assert victims(uses, 50 * GI, 64 * GI)[0] == {"beside": "hog"}


def test_a_node_with_room_is_seldom_looked_at():
    assert victims([use("web", "a", 1)], 50 * GI, 64 * GI) == ({}, 7)


def test_containers_end_before_they_fill_the_machine_but_not_for_other_programs():
    assert list(victims([use("small", "a", 1), use("large", "b", 6)], GI // 10, 8 * GI)[0]) == ["large"]
    assert not victims([use("small", "a", 1, stress=6)], GI // 10, 8 * GI)[0]


WAYS = json.loads(RECORDED.read_text())["ways"]
DELEGATED = ("delegated scope", "delegated scope named cpu", "delegated service of the system")


def finds_delegation(way, tmp_path, monkeypatch, account=1000):
    """Replays what a process saw under a real systemd. Its `systemctl` answers only the recorded question."""
    cgroup = tmp_path / way["membership"].strip().removeprefix("0::/")
    cgroup.mkdir(parents=True)
    (cgroup / "cgroup.controllers").write_text(way["controllers"])
    (tmp_path / "membership").write_text(way["membership"])
    if way["answer"] is not None:
        query, answer = shlex.quote(way["query"]), shlex.quote(way["answer"])
        (tmp_path / "systemctl").write_text(f'#!/bin/sh\ntest "$*" = {query} && printf %s {answer}\n')
        (tmp_path / "systemctl").chmod(0o755)
    if os.geteuid() == 0:
        os.chown(cgroup, account, -1)
    if account:
        account = cgroup.stat().st_uid if way["owned"] else cgroup.stat().st_uid + 1

    def getxattr(_, name):
        if name not in way["attributes"]:
            raise OSError(errno.ENODATA, os.strerror(errno.ENODATA))
        return way["attributes"][name].encode()

    with monkeypatch.context() as patch:
        patch.setenv("PATH", str(tmp_path))
        patch.setattr(os, "geteuid", lambda: account)
        patch.setattr(os, "getxattr", getxattr)
        found = delegated_cgroup(tmp_path / "membership", tmp_path)
    assert found in (None, cgroup)
    return found is not None


@pytest.mark.parametrize("name", WAYS)
def test_a_delegation_is_recognised_by_what_a_real_systemd_shows(name, tmp_path, monkeypatch):
    assert finds_delegation(WAYS[name], tmp_path, monkeypatch) == (name in DELEGATED)


@pytest.mark.parametrize(
    "change",
    [
        {"controllers": "cpuset memory pids"},
        {"owned": False},
        {"answer": None},
        {"membership": "0::/elsewhere/" + WAYS["delegated scope"]["membership"].rpartition("/")[2]},
    ],
    ids=["no cpu", "another account's", "no systemctl", "only the name of the unit"],
)
def test_a_delegation_counts_only_if_it_is_whole(change, tmp_path, monkeypatch):
    assert not finds_delegation(WAYS["delegated scope"] | change, tmp_path, monkeypatch)


def test_being_root_is_no_delegation(tmp_path, monkeypatch):
    assert not finds_delegation(WAYS["delegated scope"], tmp_path, monkeypatch, account=0)


def test_only_a_container_with_a_limit_gets_a_cgroup(tmp_path):
    (tmp_path / "cgroup.controllers").touch()
    (tmp_path / "capstan-99999999/5").mkdir(parents=True)
    limits = CpuLimits(tmp_path)
    limits.set(7, 0, [7])
    limits.set(8, 250, [9])
    [group] = tmp_path.glob("capstan-*/[0-9]*")
    written = {file.name: file.read_text() for file in group.iterdir()}
    assert written == {"cgroup.type": "threaded", "cpu.max": "25000 100000", "cgroup.procs": "9"}
    assert (limits.add(7, 10), limits.add(8, 10)) == (False, True)
