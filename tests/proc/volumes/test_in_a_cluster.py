"""In the tracked volumes of a cluster, only a fault loses what a program has written."""

import os
import signal
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import running, until

pytestmark = pytest.mark.proc

MANIFEST = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: network, resources: {requests: {storage: 8Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: db
    image: busybox
    command: [sleep, "3600"]
    volumeMounts:
    - {name: data, mountPath: /data}
    - {name: data, mountPath: /part, subPath: part, readOnly: true}
    - {name: host, mountPath: /host}
    - {name: empty, mountPath: /empty}
  volumes:
  - {name: empty, emptyDir: {}}
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: host, hostPath: {path: /srv/db, type: DirectoryOrCreate}}
"""


def servers(shell):
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "comm").read_text() == "volume-server\n" and shell.home in (
                process / "cwd"
            ).readlink().parents:
                found.append(int(process.name))
        except OSError:
            continue
    return found


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    with running(tmp_path_factory.mktemp("tracked"), "--profile", "fast") as shell:
        assert servers(shell) == []
        shell.run("apply", "-f", "-", stdin=MANIFEST)
        until(lambda: running_container(shell))
        yield shell


def inside(shell, script):
    return shell.attempt("exec", "db", "--", "sh", "-ec", script).text.strip()


def running_container(shell):
    statuses = shell.data("get", "pod", "db")["status"].get("containerStatuses", [])
    return next((each["containerID"] for each in statuses if "running" in each["state"]), None)


@contextmanager
def restart(shell):
    """Waits for the container that follows the one which the block has ended."""
    before = running_container(shell)
    yield
    until(lambda: running_container(shell) not in (before, None))


def test_a_power_cut_loses_what_came_after_the_last_sync(shell):
    inside(
        shell, "for f in /data/cut /host/cut; do echo synced > $f; sync; done; echo lost | tee -a /data/cut /host/cut"
    )
    with restart(shell):
        shell.run("poweroff", "worker-0")
        shell.run("poweron", "worker-0")
    assert inside(shell, "cat /data/cut /host/cut").split() == ["synced", "synced"]


def test_mounts_keep_their_sub_paths_and_their_modes(shell):
    assert inside(shell, "echo shared > /data/part/f; cat /part/f") == "shared"
    assert "Read-only file system" in inside(shell, "touch /part/g")


def test_a_claim_has_its_size_and_can_be_enlarged(shell):
    size = "df -Pk /data | awk 'NR == 2 { print $2 }'"
    assert inside(shell, size) == "8192"
    assert "No space left" in inside(shell, "dd if=/dev/zero of=/data/large bs=1M count=9")
    shell.run("apply", "-f", "-", stdin=MANIFEST.replace("8Mi", "16Mi"))
    until(lambda: inside(shell, size) == "16384")
    assert inside(shell, "dd if=/dev/zero of=/data/large bs=1M count=9 2>/dev/null; rm /data/large") == ""


def kill_container(shell):
    shell.run("restart", "pod:db")


def kill_servers(shell):
    for pid in servers(shell):
        os.kill(pid, signal.SIGKILL)


def boot_id(shell):
    return shell.data("get", "node", "worker-0")["status"]["nodeInfo"]["bootID"]


def down(shell):
    before = boot_id(shell)
    shell.run("down")
    assert servers(shell) == []
    assert not any((shell.home / "containers/.unsynced").iterdir())
    orphan = shell.home / "containers/worker-0/uid-of-a-deleted-pod"
    (orphan / ".volumes/empty").mkdir(parents=True)
    shell.run("up")
    until(lambda: not orphan.exists())
    until(lambda: boot_id(shell) != before)


def kill_capstan(shell):
    os.kill(shell.control("status")["pid"], signal.SIGKILL)
    until(lambda: not servers(shell))
    shell.run("up")


@pytest.mark.parametrize("end", [kill_container, kill_servers, down, kill_capstan])
def test_nothing_else_loses_what_was_written(shell, end):
    name = end.__name__
    inside(shell, f"echo unsynced | tee /data/{name} /host/{name} /empty/{name}")
    with restart(shell):
        end(shell)
    assert inside(shell, f"cat /data/{name} /host/{name} /empty/{name}").split() == ["unsynced"] * 3
    assert len(servers(shell)) == 2
