"""Data that an earlier release stored opens whole. It is made with that release's own code, taken from git."""

import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.proc.harness import Shell

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
RELEASE = "7bdfb46"
OBJECTS = """
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {colour: "blue", text: "a line\\nand one more, with ümlauts"}
---
apiVersion: v1
kind: Secret
metadata: {name: password}
stringData: {value: "correct horse"}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: robot}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: nginx}]}
"""
KINDS = ("configmap", "secret", "deployment", "serviceaccount", "clusterrole", "namespace")


@dataclass(frozen=True)
class Release:
    """Commands of one release, called in a common folder."""

    source: Path
    folder: Path

    def run(self, *words, status=0):
        if self.source == ROOT:
            done = Shell(self.folder).attempt(*words)
            assert done.status == status, f"{words}: {done.status}\n{done.text}"
            return done.out
        environment = {**os.environ, "PYTHONPATH": str(self.source), "PYTHONWARNINGS": "ignore"}
        command = [sys.executable, str(self.source / "launch.py"), *words]
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True)
        assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def objects(self, cluster):
        """What a user has stored, without what controllers go on writing."""
        found = {}
        for item in json.loads(self.run("get", ",".join(KINDS), "-A", "-o", "json", "--name", cluster))["items"]:
            metadata = item["metadata"]
            key = (item["kind"].lower(), metadata.get("namespace"), metadata["name"])
            rest = {name: value for name, value in item.items() if name not in ("metadata", "status")}
            found[key] = (metadata["uid"], metadata["creationTimestamp"], metadata.get("labels"), rest)
        assert {key[0] for key in found} == set(KINDS)
        return found


@pytest.fixture(scope="module")
def releases(tmp_path_factory):
    packed = subprocess.run(["git", "-C", str(ROOT), "archive", RELEASE], capture_output=True)
    if packed.returncode:
        pytest.skip(f"the history of this checkout does not reach back to {RELEASE}")
    folder = tmp_path_factory.mktemp("upgrade")
    with tarfile.open(fileobj=io.BytesIO(packed.stdout)) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)  # from Python 3.11.4 on
        archive.extractall(folder / "earlier")
    (folder / "work").mkdir()
    return Release(folder / "earlier", folder / "work"), Release(ROOT, folder / "work")


def assert_all_kept(before, after):
    """A release may add objects of its own, and rules to default roles, as an upgrade of Kubernetes does."""
    for key, (*identity, rest) in before.items():
        *identity_now, now = after[key]
        if key[0] == "clusterrole" and rest.get("rules"):
            now = {**now, "rules": [rule for rule in now["rules"] if rule in rest["rules"]]}
        assert (identity_now, now) == (identity, rest), key


def test_the_cluster_and_backup_of_an_earlier_release(releases):
    earlier, today = releases
    (earlier.folder / "objects.yaml").write_text(OBJECTS)
    small = ("--masters", "1", "--workers", "1", "--profile", "kubernetes")
    earlier.run("up", *small, "--name", "kept")
    try:
        earlier.run("apply", "-f", "objects.yaml", "--name", "kept")
        earlier.run("store", "backup", "kept.backup", "--name", "kept")
        before = earlier.objects("kept")
    finally:
        earlier.run("down", "--name", "kept")
    assert ("secret", "default", "password") in before

    today.run("store", "verify", "kept.backup")
    today.run("up", *small, "--name", "kept")
    try:
        assert_all_kept(before, today.objects("kept"))
        today.run("scale", "deployment", "web", "--replicas", "1", "--name", "kept")
        shutil.copy(today.folder / ".capstan" / "kept" / "pki" / "encryption.yaml", today.folder)
    finally:
        today.run("down", "--wipe", "--name", "kept")

    today.run("store", "restore", "kept.backup", "--masters", "1", "--keys", "encryption.yaml", "--name", "restored")
    today.run("up", *small, "--name", "restored")
    try:
        restored = today.objects("restored")
        for key in (("secret", "default", "password"), ("configmap", "default", "settings")):
            assert restored[key] == before[key]
    finally:
        today.run("down", "--wipe", "--name", "restored")


def test_a_run_of_an_earlier_release_is_checked_and_drawn(releases):
    earlier, today = releases
    earlier.run("run", "minority-with-leader", "--world", "sim", "--seed", "3", "--out", "run")
    first = json.loads(earlier.run("check", "run", "-o", "json"))
    again = json.loads(today.run("check", "run", "-o", "json"))
    assert again.keys() >= first.keys()
    assert (again["outcome"], len(again["checks"])) == (first["outcome"], len(first["checks"]))
    (earlier.folder / "run" / "report.html").unlink()
    today.run("report", "run")
    assert "<script" in (earlier.folder / "run" / "report.html").read_text()


def test_scenario_files_of_an_earlier_release(releases):
    earlier, today = releases
    files = sorted((earlier.source / "scenarios").glob("*.yaml"))
    printed = today.run("scenario", "check", *map(str, files))
    assert [file.name for file in files if file.name not in printed] == []
