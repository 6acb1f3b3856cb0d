"""A whole cluster on a real etcd: the command line as a person uses it, a workload, and a leader that dies."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.proc.etcd_servers import EtcdServers, servers
from tests.proc.harness import SMALL, Shell, shows, until
from tests.subnets import OTHER_SUBNET, SUBNET, free_ports

pytestmark = pytest.mark.proc


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EtcdServers]:
    with servers(tmp_path_factory.mktemp("etcd")) as found:
        yield found


@pytest.fixture(scope="module")
def shell(etcd: EtcdServers, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = Shell(tmp_path_factory.mktemp("cluster"))
    words = ",".join(f"master-{i}={url}" for i, url in enumerate(etcd.urls))
    try:
        said = shell.run("up", "--store", "etcd", "--etcd", words, "--subnet", SUBNET, *SMALL, "--masters", "3")
        assert "12 processes" in said, "no store members of ours"
        yield shell
    finally:
        said = shell.run("down", "--wipe")
    assert "etcdctl del" in said


def leader_of(shell: Shell) -> int:
    """The member that leads, as `status` says it."""
    return int(until(lambda: shell.data("status")["leader"]).removeprefix("etcd-"))


def ready(shell: Shell, count: int) -> bool:
    found = json.loads(shell.run("get", "deployment", "web", "-o", "json"))
    return int(found.get("status", {}).get("readyReplicas") or 0) == count


def scale(shell: Shell, count: int) -> None:
    """Again, if it is said that a change may or may not have been carried out: nothing is lost by it."""

    def done() -> bool:
        status, _, error = shell.attempt("scale", "deployment", "web", f"--replicas={count}")
        assert status == 0 or "may or may not" in error, error
        return status == 0

    until(done)


def pods(shell: Shell) -> list[str]:
    return re.findall(r"^web-\S+", shell.run("get", "pods", "--no-headers"), re.MULTILINE)


@pytest.mark.soak
def test_the_default_workload_while_the_etcd_leader_is_killed(shell: Shell, etcd: EtcdServers) -> None:
    shell.run("create", "deployment", "web", "--image=nginx", "--replicas=3")
    until(lambda: ready(shell, 3))
    leader = leader_of(shell)
    etcd.crash(leader)
    scale(shell, 5)
    until(lambda: ready(shell, 5))
    assert leader_of(shell) != leader
    etcd.start(leader)
    etcd.wait_healthy()
    scale(shell, 1)
    until(lambda: len(pods(shell)) == 1)
    shell.run("delete", "deployment", "web")
    until(lambda: not pods(shell))
    assert "etcd-" in shell.run("status")


def test_faults_on_external_etcd_members_are_refused(shell: Shell, etcd: EtcdServers) -> None:
    for role in ("leader:store", "follower:store"):
        said = shell.run("kill", role, status=1)
        assert "a real etcd's process" in said
        assert "127.0.0.1" in said


def test_resource_versions_are_etcds_revisions(shell: Shell, etcd: EtcdServers) -> None:
    shell.run("create", "deployment", "revised", "--image=nginx", "--replicas=0")
    found = json.loads(shell.run("get", "deployment", "revised", "-o", "json"))
    revision = int(etcd.post("kv/range", {"key": "AA=="})["header"]["revision"])
    assert 0 < int(found["metadata"]["resourceVersion"]) <= revision
    shell.run("delete", "deployment", "revised")


def test_cap_partitions_only_the_connections_to_etcd(shell: Shell, etcd: EtcdServers) -> None:
    report = json.loads(shell.run("cap", "-o", "json"))
    assert report["problems"] == []
    assert report["linearizable"] == "ok"
    assert report["leader"].startswith("etcd-")
    assert "went on together" in shell.run("cap", "--seconds", "1")


def test_a_partition_cuts_an_apiserver_from_etcd(shell: Shell, etcd: EtcdServers) -> None:
    shell.run("partition", "master-0 | master-1,master-2", "--for", "4s")
    shell.run("create", "deployment", "cut", "--image=nginx", "--replicas=1")
    shell.run("heal")
    until(lambda: "cut" in shell.run("get", "deployments", "--no-headers"))
    shell.run("delete", "deployment", "cut")


def test_up_checks_its_options_before_it_starts_anything(shell: Shell, etcd: EtcdServers) -> None:
    for words, saying in (
        (("--store", "etcd", "--etcd-user", "anna"), "--etcd"),
        (("--etcd", etcd.urls[0]), "--store etcd"),
        (("--store", "etcd", "--etcd", "ftp://here"), "client URL"),
        (("--store", "etcd", "--etcd", f"{etcd.urls[0]},{etcd.urls[0]}"), "twice"),
        (("--store", "etcd", "--etcd", "https://127.0.0.1:1", "--etcd-cacert", "none.pem"), "none.pem"),
        (("--store", "etcd", "--etcd", etcd.urls[0], "--etcd-user", "anna"), "--etcd-password-file"),
        (("--store", "etcd", "--etcd", etcd.urls[0], "--etcd-cert", "c.pem"), "--etcd-key"),
    ):
        assert saying in Shell(shell.folder, "refused").run("up", *words, status=2), words


def test_up_checks_etcd_first(shell: Shell, etcd: EtcdServers) -> None:
    second = Shell(shell.folder, "second")
    said = second.run("up", "--store", "etcd", "--etcd", etcd.urls[0], status=1)
    assert "objects of another cluster" in said
    (port,) = free_ports(1)
    said = second.run("up", "--store", "etcd", "--etcd", f"http://127.0.0.1:{port}", status=1)
    assert "is it up" in said
    assert not second.home.exists()


def test_down_and_up_again_on_the_same_etcd(shell: Shell, etcd: EtcdServers) -> None:
    shell.run("create", "deployment", "kept", "--image=nginx", "--replicas=1")
    shell.run("down")
    said = shell.run("up")
    assert "12 processes" in said, "the URLs are as they were"
    assert "kept" in shell.run("get", "deployments", "--no-headers")
    shell.run("delete", "deployment", "kept")


def test_certificates_and_passwords_on_the_command_line(tmp_path: Path) -> None:
    (tmp_path / "etcd").mkdir()
    (tmp_path / "password").write_text("sesame\n")
    shell = Shell(tmp_path)
    with servers(tmp_path / "etcd", 1, tls=True) as one:
        one.enable_passwords("sesame", anna="simsalabim")
        config = one.config
        words = ["--store", "etcd", "--etcd", one.urls[0], "--etcd-cacert", config.cacert]
        words += ["--etcd-cert", config.cert, "--etcd-key", config.key, "--masters", "1", "--workers", "1"]
        assert "permission denied" in shell.run("up", *words, status=1)
        words += ["--etcd-user", "root", "--etcd-password-file", "password", "--subnet", str(OTHER_SUBNET)]
        with shell.up(*words) as said:
            assert "all nodes Ready" in said
            assert "worker-0" in shell.run("get", "nodes")
            # Until etcd has checked the password within a second, the command finds no leader.
            shows("real etcd", lambda: shell.run("kill", "leader:store", status=1))
