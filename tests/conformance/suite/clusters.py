"""Starts the clusters on which tests run, inside a network namespace that has only lo."""

import os
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from tests.differential.upstream import Kubernetes

ROOT = Path(__file__).parents[3]
WORKERS = 2
UP = f"--masters 1 --workers {WORKERS} --profile kubernetes --runtime container --pod-network private --strict-images"


def restart_isolated(arguments):
    """Replaces this process by Python with these arguments, in a new network namespace.

    Tests name public addresses, and none of those may be reached. The user's proxies and kubeconfig stay behind too."""
    kept = {name: os.environ[name] for name in ("HOME", "TMPDIR", "LANG") if name in os.environ}
    environment = kept | {"PATH": f"{os.environ['PATH']}:/usr/sbin", "PYTHONPATH": str(ROOT)}
    user = ["--map-root-user"] if os.getuid() else []
    shell = ["sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    os.execvpe("unshare", ["unshare", *user, "--net", *shell, sys.executable, *arguments], environment)


def is_isolated():
    return [name for _, name in socket.if_nameindex()] == ["lo"]


@contextmanager
def capstan(directory, name):
    """Yields the kubeconfig of a new cluster. Its logs stay in `directory`/.capstan."""

    def run(*arguments):
        command = [sys.executable, ROOT / "launch.py", *arguments, "--cluster", name]
        return subprocess.run(command, cwd=directory, stdout=subprocess.DEVNULL)

    try:
        run("up", *UP.split()).check_returncode()
        yield directory / ".capstan" / name / "kubeconfig"
    finally:
        run("down")


@contextmanager
def control():
    """Yields the kubeconfig of Kubernetes' own control plane, which has no nodes."""
    with Kubernetes(quiet=0) as plane:
        plane.start_controllers()
        plane.wait_for_path("/api/v1/namespaces/default/serviceaccounts/default")
        yield plane.folder / "kubeconfig"
