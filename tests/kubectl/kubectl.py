"""The real kubectl on PATH, pointed at a real cluster, in a folder of its own.

Must not know rows' meaning. Without a kubectl the tests are skipped.
"""

import functools
import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

import pytest
import yaml

from tests.kubectl.restclients import connection
from tests.kubectl.row import Row
from tests.proc.harness import PATIENCE, Shell, running, until

LAZY_COLLECTOR = {"GOGC": "off", "GOMEMLIMIT": "128MiB"}
"""Go collects garbage only near that limit, which saves about a quarter of the CPU of a usual kubectl command."""


def found() -> str:
    """Returns kubectl's path, or skips the test if there is none."""
    path = shutil.which("kubectl")
    if path is None:
        pytest.skip("no kubectl on PATH (Debian: kubernetes-client)")
    return path


@functools.cache
def minor_of(path: str) -> int:
    """32 of a kubectl 1.32; of one that runs another one (a dispatcher), its own."""
    done = subprocess.run([path, "version", "--client", "-o", "json"], text=True, capture_output=True, check=True)
    return int(re.sub(r"\D.*", "", json.loads(done.stdout)["clientVersion"]["minor"]))


class Kubectl:
    """kubectl for the cluster of `shell`, in whose folder it also keeps its cache."""

    def __init__(self, shell: Shell) -> None:
        self.path = found()
        self.shell, self.folder = shell, shell.folder
        self.home = shell.folder / "home"
        self.home.mkdir(exist_ok=True)
        self.config = shell.home / "kubeconfig"

    def inside(self, namespace: str) -> Kubectl:
        """The same, with another namespace to begin with, which is made."""
        one = Kubectl(self.shell)
        config = yaml.safe_load(self.config.read_text())
        config["contexts"][0]["context"]["namespace"] = namespace
        one.config = self.folder / f"kubeconfig-{namespace}"
        one.config.write_text(yaml.safe_dump(config))
        self.check(Row(f"create namespace {namespace}", (f"namespace/{namespace} created",)))
        self.wait_for_account(namespace)
        return one

    def wait_for_account(self, namespace: str) -> None:
        """Waits until a controller has made the default ServiceAccount, without which pods are refused."""
        server, tls = connection(self.config, self.home)

        def exists() -> bool:  # a request from here costs less CPU than a command
            with closing(HTTPSConnection(server.removeprefix("https://"), context=tls, timeout=PATIENCE)) as client:
                client.request("GET", f"/api/v1/namespaces/{namespace}/serviceaccounts/default")
                with client.getresponse() as answer:
                    return answer.status == 200

        until(exists, f"the default ServiceAccount of {namespace}")

    def start(self, *words: str, **env: str) -> subprocess.Popen[str]:
        pipe = subprocess.PIPE
        return subprocess.Popen(
            [self.path, *words], cwd=self.folder, env=self._env(**env), text=True, stdin=pipe, stdout=pipe, stderr=pipe
        )

    def run(self, *words: str, stdin: str = "", **env: str) -> tuple[int, str]:
        """Exit status, and all it printed."""
        process = self.start(*words, **env)
        try:
            out, error = process.communicate(stdin, timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            process.kill()
            out, error = process.communicate()
            pytest.fail(f"kubectl {shlex.join(words)}: nothing after {PATIENCE} s\n{out}{error}", pytrace=False)
        return process.returncode, out + error

    def check(self, row: Row) -> str:
        """Run a row; what it printed."""
        words = shlex.split(row.command)
        env = {"KUBE_EDITOR": f"sed -i -e {shlex.quote(row.editor)}"} if row.editor else {}
        text = complaint = ""

        def is_right() -> bool:
            nonlocal text, complaint
            status, text = self.run(*words, stdin=row.stdin, **env)
            wrong = _wrong(row, status, text)
            complaint = f"kubectl {row.command}: {wrong}\nexit status {status}, and it printed:\n{text}"
            if wrong and not row.until:
                pytest.fail(complaint, pytrace=False)
            return not wrong

        until(is_right, lambda: complaint)
        return text

    def _env(self, **more: str) -> dict[str, str]:
        kept = {name: os.environ[name] for name in ("PATH", "LANG", "TMPDIR") if name in os.environ}
        return {**kept, **LAZY_COLLECTOR, "HOME": str(self.home), "KUBECONFIG": str(self.config), **more}


def _wrong(row: Row, status: int, text: str) -> str:
    if status != row.status:
        return f"exit status {row.status} was expected"
    for pattern in row.shows:
        if not re.search(pattern, text, re.MULTILINE):
            return f"it does not show {pattern!r}"
    if row.hides and re.search(row.hides, text, re.MULTILINE):
        return f"it shows {row.hides!r}"
    return ""


@contextmanager
def cluster(folder: Path, *options: str, name: str = "dev") -> Iterator[Kubectl]:
    """Yields the kubectl of a cluster that is up for the block: see `Shell.up`."""
    found()
    with running(folder, *options, name=name) as shell:
        kubectl = Kubectl(shell)
        kubectl.wait_for_account("default")
        yield kubectl
