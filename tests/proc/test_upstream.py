"""Runs etcd, kube-scheduler and kube-controller-manager as hosts of a cluster, and `run-on` beside them."""

import os
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from cluster.proc.network import seccomp
from cluster.supervisor.os_process import children, is_alive, is_stopped
from tests.kubernetes_binaries import require_kubernetes
from tests.proc.harness import running, until

pytestmark = [
    pytest.mark.proc,
    pytest.mark.soak,
    pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable()),
]
STATEFUL = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: nginx, volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: network, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
"""


def program_of(shell, host):
    """Returns the pid of the program that a host runs."""
    return until(lambda: children(shell.control("status")["hosts"][host]["pid"]))[0]


def succeeds(shell, *words):
    """Repeats a command, which may meet an election, until it succeeds. Returns what it printed."""
    return until(lambda: (done := shell.attempt(*words)).status == 0 and done.out, words)


def listens(pid):
    sockets = set()
    for fd in Path(f"/proc/{pid}/fd").glob("*"):
        with suppress(OSError):
            sockets.add(os.readlink(fd))
    rows = [line.split() for path in Path("/proc/net").glob("tcp*") for line in path.read_text().splitlines()[1:]]
    return any(row[3] == "0A" and f"socket:[{row[9]}]" in sockets for row in rows)


def test_members_of_etcd_are_hosts(tmp_path):
    require_kubernetes("etcd")
    options = (
        "--store etcd --masters 3 --workers 0 --runtime simulated --without scheduler --without controller-manager"
    )
    with running(tmp_path, *options.split()) as shell:
        kept = shell.file("kept.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: kept}}")
        succeeds(shell, "apply", "-f", kept)
        programs = {name: program_of(shell, name) for name in ("store-0", "store-1", "store-2")}
        assert all(map(listens, programs.values()))
        old = succeeds(shell, "kill", "leader:store").split()[0]
        assert not is_alive(programs[old])
        until(lambda: shell.data("status")["leader"] not in ("", old))
        shell.run("restart", old)

        assert "because etcd reads the true clock" in shell.run(
            "strike", "{clockJump: store-0, by: 1h, for: 1s}", status=2
        )
        shell.run("isolate", "store-0")
        until(
            lambda: (
                shell.control("status")["rules"][0]["hit"] and shell.data("status")["leader"] in ("store-1", "store-2")
            )
        )
        shell.run("heal")

        script = "import os, time; print(os.getpid(), flush=True); time.sleep(600)"
        with shell.start("run-on", "master-1", "--", sys.executable, "-IS", "-c", script) as guest:
            both = (int(guest.stdout.readline()), program_of(shell, "store-1"))
            shell.run("pause", "master-1")
            until(lambda: all(map(is_stopped, both)))
            shell.run("resume", "master-1")
            until(lambda: not any(map(is_stopped, both)))
            shell.run("poweroff", "master-1")
            assert "master-1 has gone off" in guest.end(137)
            until(lambda: not any(map(is_alive, both)))

        shell.run("down")
        shell.run("up")
        shell.shows("kept", "get", "configmaps")


def test_kubernetes_own_scheduler_and_controllers_are_hosts(tmp_path):
    require_kubernetes("kube-scheduler", "kube-controller-manager")
    options = "--runtime simulated --replace scheduler=upstream --replace controller-manager=upstream"
    with running(tmp_path, *options.split()) as shell:
        succeeds(shell, "apply", "-f", shell.file("db.yaml", STATEFUL))
        shell.shows("Running", "get", "pod", "db-0")  # which takes both programs, and Capstan's driver for the disk
        assert " kube-controller-manager\n" in shell.run("status")
        assert not listens(program_of(shell, "scheduler-0"))
        assert not listens(program_of(shell, "controller-manager-0"))

        assert "isolation scheduler-0 |" in succeeds(shell, "isolate", "leader:scheduler")
        log = shell.home / "log" / "scheduler-0.log"
        until(lambda: "Starting Kubernetes" in log.read_text().partition("it is started again")[2], log.read_text)
        assert "eaderelection lost" in shell.run("logs", "--component", "scheduler-0")
        shell.run("heal")

        lease = "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: mine, namespace: kube-system}"
        succeeds(shell, "apply", "-f", shell.file("lease.yaml", lease + ", spec: {holderIdentity: laptop}}"))
        shell.shows("'laptop', which is no host", "isolate", "holder:mine")
        assert not shell.control("rules")
