"""Whatever containers have done, the owner of `.capstan` can copy, archive and delete it with the usual tools."""

import json
import os
import signal
import subprocess

import pytest

from cluster.proc.launch import is_running
from cluster.proc.layout import Layout
from cluster.proc.process_table import root_processes
from cluster.proc.sandbox import support
from tests import debian_images
from tests.proc.harness import Shell, until

pytestmark = pytest.mark.proc

DOCKERFILE = """FROM busybox:debian
WORKDIR {folder}
RUN touch first second && mkdir built && touch built/file && chmod 0 built/file built
RUN rm first
"""
MESS = """for place in own scratch claim host; do (
    mkdir -p $place && cd $place && mkdir shut fixed && echo kept | tee shut/file fixed/file >/dev/null &&
    chmod 0 shut/file shut && chmod 555 fixed
) done
rm second; echo done; """
"""Shuts files and folders in the layer and in each volume, and makes a whiteout."""
VOLUMES = {
    "scratch": {"emptyDir": {}},
    "claim": {"persistentVolumeClaim": {"claimName": "data"}},
    "host": {"hostPath": {"path": "/srv"}},
    "conf": {"configMap": {"name": "kube-root-ca.crt", "defaultMode": 0o040}},
}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}


def apply(shell, kind, name, spec):
    manifest = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    shell.run("apply", "-f", "-", stdin=json.dumps(manifest))


def start(shell, name, image, script, volumes=(), **more):
    container = {"name": name, "image": image, "command": ["sh", "-c", script], "stdin": True}
    container["volumeMounts"] = [{"name": each, "mountPath": f"{shell.folder}/{each}"} for each in volumes]
    listed = [{"name": each, **VOLUMES[each]} for each in volumes]
    apply(shell, "Pod", name, {"containers": [container], "volumes": listed, **more})


def assert_tools_work(folder):
    """Copies and archives the folder, and deletes the copy, which has the same modes. No tool may complain."""
    script = "cp -a .capstan copy && tar cf all.tar .capstan && rm -rf copy all.tar"
    done = subprocess.run(["sh", "-c", script], cwd=folder, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


def layers(shell, container="*"):
    return [path for name in ("layer", "work") for path in shell.home.glob(f"containers/*/*/{container}/[0-9]/{name}")]


def test_after_the_end_of_a_container_after_down_and_after_sigkill(tmp_path):
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")
    assert os.geteuid() != 0
    shell = Shell(tmp_path)
    debian_images.load_into(tmp_path, "busybox")
    shell.file("Dockerfile", DOCKERFILE.format(folder=tmp_path))
    shell.run("image", "build", "-t", "messy:1", ".")
    with shell.up():
        apply(shell, "PersistentVolumeClaim", "data", CLAIM)
        start(shell, "real", "messy:1", MESS + "exec sleep 1000", VOLUMES)
        start(shell, "built-in", "busybox", "echo done; exec sleep 1000", shareProcessNamespace=True)
        start(shell, "ends", "messy:1", MESS, restartPolicy="Never")
        for pod in ("real", "built-in", "ends"):
            shell.shows("done\n", "logs", pod)
        until(lambda: not layers(shell, "ends"), "the layer of a container that has ended is removed")
        # After a power failure nothing has cleared up, so the overlays' own folders must be open from the start.
        works = [path for path in layers(shell) if path.name == "work"]
        assert len(works) == 2
        assert subprocess.check_output(["find", *works, "-type", "d", "!", "-perm", "-700"]) == b""

        shell.run("down")
        assert layers(shell) == []
        assert_tools_work(tmp_path)

        shell.run("up")
        files = [f"{volume}/{folder}/file" for volume in ("claim", "host") for folder in ("shut", "fixed")]
        shell.shows("kept\n" * 4, "exec", "real", "--", "cat", *files)
        shell.run("exec", "real", "--", "chmod", "0", "claim/shut", "host/fixed/file")
        layout = Layout.of(shell.home)
        for process in root_processes(layout.root):
            os.kill(process.pid, signal.SIGKILL)
        until(lambda: not is_running(layout))
        assert "is down already" in shell.run("down", status=1)
        assert layers(shell) == []
        assert_tools_work(tmp_path)
        subprocess.run(["rm", "-rf", ".capstan"], cwd=tmp_path, check=True)
