"""The programs in pods feel the faults of their worker, and the shapes of partitions."""

import json
import socket
import time
from contextlib import ExitStack

import pytest

import capstan
from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import PATIENCE, running, until

pytestmark = pytest.mark.proc

PROBE = """
import os, socket, time
def write(name, sync=False):
    with open(f"/data/{name}", "w") as file:
        file.write("12345")
        file.flush()
        if sync:
            os.fsync(file.fileno())
            os.fsync(os.open("/data", os.O_RDONLY))
def reaches(ip):
    with socket.socket() as link:
        link.settimeout(0.5)
        return link.connect_ex((ip, 7000)) == 0
server, born = socket.create_server(("0.0.0.0", 7000)), time.monotonic()
while True:
    with server.accept()[0] as link:
        if line := link.makefile().readline():
            try:
                answer = eval(line)
            except OSError as error:
                answer = error.strerror
            link.sendall(repr(answer).encode())
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    if why := unavailable():
        pytest.skip(why)
    with running(tmp_path_factory.mktemp("workers"), "--track-volumes") as shell:
        yield shell


@pytest.fixture(scope="module")
def cluster(shell):
    with capstan.Cluster.connect(directory=shell.folder) as cluster:
        yield cluster


class Probe:
    """This pod answers with the value of a line of Python."""

    def __init__(self, cluster, name, app="probe", in_memory=False):
        self.cluster, self.name = cluster, name
        container = {"name": "app", "image": "busybox", "command": ["python3", "-c", PROBE]}
        container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        spec = {"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}
        if in_memory:
            spec["volumes"] = [{"name": "data", "emptyDir": {"medium": "Memory"}}]
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        for kind, part in (("PersistentVolumeClaim", claim), ("Pod", spec | {"terminationGracePeriodSeconds": 0})):
            meta = {"name": name, "labels": {"app": app}}
            cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": meta, "spec": part})
        cluster.wait(f"pod {name} is Ready", PATIENCE)

    @property
    def ip(self):
        return until(lambda: self.cluster.get("pod", self.name)["status"].get("podIP"))

    def attempt(self, line, timeout=PATIENCE):
        try:
            with socket.create_connection((self.ip, 7000), timeout) as link:
                link.sendall(f"{line}\n".encode())
                return link.recv(9999).decode()
        except OSError:
            return ""

    def ask(self, line):
        return until(lambda: self.attempt(line))


def test_a_workers_clock_disk_and_pause_reach_pods_that_run_and_that_start_later(cluster):
    def hours(probe):
        return round((float(probe.ask("time.time()")) - time.time()) / 3600)

    early = Probe(cluster, "early")
    with cluster.fault("clockJump", "worker-0", by="2h"), cluster.fault("disk", "worker-0", way="write-error"):
        for probe in (early, late := Probe(cluster, "late")):
            assert (hours(probe), probe.ask("write('f', True)")) == (2, "'Input/output error'"), probe.name
    assert (hours(late), late.ask("write('f', True)")) == (0, "None")
    with cluster.pause("worker-0"):
        assert late.attempt("1", 0.3) == ""
    assert late.ask("1") == "1"


def test_a_cut_loses_what_was_not_synced_and_a_wipe_the_rest(cluster):
    probe = Probe(cluster, "db")
    probe.ask("write('synced', True), write('unsynced')")
    [fault] = cluster.strike({"loseUnsynced": "pod:db", "restart": "0s"}, "100ms")
    assert (fault.proof, "/data/unsynced of default/db" in fault.effect) == ("confirmed", True)
    assert probe.ask("os.listdir('/data')") == "['synced']"
    [fault] = cluster.strike({"kill": "worker-0", "disk": "wipe"}, "100ms")
    assert probe.ask("os.listdir('/data')") == "[]"
    for entry in ({"disk": "worker-0", "way": "wipe", "for": "100ms"}, {"restart": "pod:db", "disk": "wipe"}):
        probe.ask("write('synced', True)")
        [fault] = cluster.strike(entry)
        assert (fault.proof, probe.ask("os.listdir('/data')")) == ("confirmed", "[]")


def test_a_volume_in_memory_outlasts_its_container_but_not_its_machine(cluster, shell):
    probe = Probe(cluster, "memory", in_memory=True)
    probe.ask("write('f', True), write('../dev/shm/f')")
    cluster.strike("restart: pod:memory")
    assert probe.ask("os.listdir('/data'), os.listdir('/dev/shm')") == "(['f'], ['f'])"
    for entry in ({"poweroff": "pod:memory", "for": "100ms"}, {"restart": "worker-0"}):
        [fault] = cluster.strike(entry)
        assert "/data/f of default/memory: 5 bytes and 1 name" in fault.effect
        assert probe.ask("os.listdir('/data'), os.listdir('/dev/shm')") == "([], [])"
        probe.ask("write('f', True)")
    said = shell.run("strike", "{disk: 'pod:memory', way: lie}", "--for", "2h", status=2)
    assert ("in force" in said, "/data is in memory" in said) == (False, True)
    assert "had /data/f removed" in shell.run("strike", "{disk: 'pod:memory', way: wipe}")
    assert probe.ask("os.listdir('/data')") == "[]"


def test_a_flip_names_its_file_and_only_its_seed_repeats_it(cluster, shell):
    probe, flip = Probe(cluster, "flipped"), "{disk: 'pod:flipped', way: flip, files: %s}"
    probe.ask("write('f', True)")
    said = shell.run("strike", flip % "f")
    assert "had a bit of /data/f flipped" in said
    assert probe.ask("open('/data/f', 'rb').read()") != "b'12345'"
    seed = said.partition("--seed ")[2].split()[0]
    shell.run("strike", flip % "f", "--seed", seed)
    assert probe.ask("open('/data/f', 'rb').read()") == "b'12345'"
    said = shell.run("strike", flip % "nope", status=2)
    assert "no file with data that matches nope" in said
    assert said.partition("--seed ")[2].split()[0] != seed


def test_a_crash_loop_kills_each_new_container(cluster):
    probe = Probe(cluster, "looping")
    born = probe.ask("born")
    [fault] = cluster.strike({"crashLoop": "pod:looping", "up": "50ms"}, "200ms")
    assert (fault.proof, "killed" in fault.effect) == ("confirmed", True)
    assert probe.ask("born") != born


def test_a_bridge_divides_pods(cluster):
    probes = {f"pod/default/{name}": Probe(cluster, name, "ring") for name in ("a", "b", "c")}
    for probe in probes.values():
        probe.ask("1")
    with cluster.fault("partition", shape="bridge", of="pods:app=ring"):
        cut = [
            (p, q)
            for p in probes
            for q in probes
            if p != q and probes[p].ask(f"reaches({json.dumps(probes[q].ip)})") == "False"
        ]
    assert len(cut) == 2
    assert cut[0] == cut[1][::-1]


def test_a_clock_fault_reaches_a_program_that_was_waiting_for_its_disk(cluster):
    probe = Probe(cluster, "waiting")
    probe.ask("1")
    with ExitStack() as faults:
        with cluster.fault("disk", "pod:waiting", way="slow", by="1h") as slow:
            probe.attempt("write('f')", 0.1)
            until(lambda: slow.hits)
            faults.enter_context(cluster.fault("clockJump", "pod:waiting", by="2h"))
        assert round((float(probe.ask("time.time()")) - time.time()) / 3600) == 2
