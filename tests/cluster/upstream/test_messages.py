"""Tests that commands and the Python API say what is unknown, impossible or out of reach with Kubernetes' programs."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

import capstan
from capstan.backups import backup
from capstan.cli.store import commands
from capstan.connection.cluster_folder import save_spec
from capstan.doctor.examine import examine
from capstan.doctor.running import _more_space, stopped_hosts
from capstan.execution.cluster_setup import check_supported
from capstan.execution.membership import needs_raft
from capstan.lifecycle.options import options
from capstan.nemesis.actions import action, process
from capstan.nemesis.injector import read
from capstan.scenario.model import ClusterShape
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.proc.layout import Layout
from store.client.router import MemberStatus

ETCD = ClusterSpec(masters=1, workers=0, engine="etcd", runtime="simulated")


def test_store_status_shows_a_dash_for_what_etcd_does_not_report():
    status = MemberStatus("store-0", "leader", 2, "store-0", 9, 9, 7, 0, ("store-0",), size=2000)
    report = SimpleNamespace(name="store-0", machine="master-0", status=status)
    data = commands._of_etcd(commands.describe(report, status, {}))
    assert commands.row(data)[6:] == ["7", "-", "2.0 KB", "-", "-", "-"]
    assert (data["compacted"], data["quota"], data["revision"]) == (None, None, 7)


def test_a_python_fault_names_the_hosts_that_it_cannot_reach(monkeypatch, capsys):
    monkeypatch.setattr(action, "upstream_programs", lambda spec: {"store-0": "etcd"})
    with capstan.Cluster.simulated(masters=1, workers=0) as cluster:
        with cluster.fault("disk", "master-0", way="slow") as fault:
            assert "store-0" not in fault.targets
            assert "apiserver-0" in fault.targets
            assert fault.out_of_reach == {"store-0": "etcd writes its files directly"}
        assert cluster.pause("scheduler-0").out_of_reach == {}
    assert capsys.readouterr().err.count("store-0 is out of reach: etcd writes its files directly") == 1


@pytest.mark.parametrize("target", ["store-1", "follower:store", "one of members", "master-0", "kind:store"])
@pytest.mark.parametrize("verb", ["kill", "restart"])
def test_wiping_a_member_of_etcd_is_refused_before_a_run(verb, target):
    entry = {verb: target, "disk": "wipe"}
    check_supported(read(entry, ClusterShape()), "proc")
    check_supported(read(entry | {verb: "kubelet-0"}, ClusterShape(engine="etcd")), "proc")
    with pytest.raises(UsageError, match="cannot be wiped, because a member of etcd"):
        check_supported(read(entry, ClusterShape(engine="etcd")), "proc")


@pytest.mark.parametrize("verb", ["kill", "restart"])
def test_wiping_a_member_of_etcd_is_refused_once_its_target_is_resolved(verb, monkeypatch):
    monkeypatch.setattr(process, "upstream_programs", lambda spec: {"store-0": "etcd"})
    with capstan.Cluster.simulated(masters=1, workers=0) as cluster:
        before = cluster.status().hosts
        with pytest.raises(UsageError, match="the disk of store-0 cannot be wiped"):
            cluster.strike({verb: "all", "disk": "wipe", **({"for": "1s"} if verb == "kill" else {})})
        assert cluster.status().hosts == before


@pytest.mark.parametrize(
    ("call", "said"),
    [
        (lambda: capstan.Cluster.simulated(store="etcd"), "the simulator cannot run etcd"),
        (lambda: capstan.Cluster.simulated(replace={"scheduler": "upstream"}), "is for a cluster of processes"),
        (lambda: capstan.run("zone-lost", world="sim", replace="scheduler=upstream"), 'replace={"scheduler": "up'),
        (lambda: capstan.run("zone-lost", world="sim", store=["etcd"]), 'store="etcd"'),
        (lambda: options.from_keywords({"replace": 5}), 'replace={"scheduler": "up'),
        (lambda: options.from_keywords({"store": {"etcd"}}), 'store="etcd"'),
        (lambda: options.from_keywords({"scheduler_config": [1]}), "the path of a file"),
    ],
)
def test_python_refuses_a_wrong_argument_with_the_right_form(call, said):
    with pytest.raises(UsageError) as caught:
        call()
    assert said in str(caught.value)


def test_doctor_finds_a_program_that_a_stopped_cluster_lacks(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    save_spec(tmp_path, replace(ETCD, replace={"scheduler": "upstream"}))
    errors = {each.problem for each in asyncio.run(examine(Layout.of(tmp_path))) if each.level == "error"}
    assert {"the program etcd is not on PATH", "the program kube-scheduler is not on PATH"} <= errors


def test_the_remedies_for_a_full_etcd_name_what_works():
    steps = _more_space(Path(".capstan/dev"), ETCD)
    assert "quotaBytes=BYTES" in steps
    assert "defrag" in steps
    assert "store quota" not in steps
    assert "quotaBytes=BYTES" in needs_raft("etcd", "store quota").remedy


def test_a_restore_suggests_the_programs_of_the_old_cluster():
    warning = backup._replacements_left_out(Path(".capstan/dev"), {"scheduler": "upstream"})
    assert "up --replace scheduler=upstream" in warning
    assert "MODULE" not in warning


def test_a_snapshot_of_etcd_is_recognized(tmp_path):
    (tmp_path / "etcd.db").write_bytes(bytes(16) + b"\xed\xda\x0c\xed" + bytes(100))
    with pytest.raises(UsageError, match="this is a snapshot of etcd"), backup.backup_file(tmp_path / "etcd.db"):
        pass


def test_doctor_names_the_hosts_that_stay_down(tmp_path):
    hosts = {"store-0": ("master-0", "dead"), "kubelet-0": ("worker-0", "dead"), "proxy-0": ("worker-0", "stopped")}
    status = {"hosts": {name: {"machine": machine, "state": state} for name, (machine, state) in hosts.items()}}
    off, killed, paused = stopped_hosts(tmp_path / ".capstan" / "dev", status | {"off": ["master-0"]})
    assert off.problem == "powered off: master-0"
    assert "poweron master-0" in off.remedy
    assert "restart kubelet-0" in killed.remedy
    assert "resume proxy-0" in paused.remedy
