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

from cluster.proc.sandbox import support
from tests import debian_images
from tests.proc.harness import Shell, until
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
FIRST, WITH_FEDERATIONS, LAST_FOR_OLD_PYTHONS = "7bdfb46", "6f8253fc", "0a70b155"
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
FEDERATED = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: notes, persistentVolumeClaim: {claimName: notes}}]
      containers:
      - name: notes
        image: notes:1
        command: [sh, -c, "cat built >> notes/starts; echo $(cat notes/starts) end; exec sleep 1000"]
        startupProbe: {exec: {command: [test, -s, notes/starts]}, periodSeconds: 1, failureThreshold: 300}
        envFrom: [{secretRef: {name: password}}]
        volumeMounts: [{name: notes, mountPath: FOLDER/notes}]
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata: {name: notes}
spec:
  propagateDeps: true
  resourceSelectors: [{apiVersion: apps/v1, kind: Deployment}]
  placement: {}
---
apiVersion: v1
kind: Secret
metadata: {name: password}
stringData: {value: "correct horse"}
"""
HUNTED = """
capstan: 1
cluster: {only: store, masters: 3, engine: eventual}
workload: {type: register, clients: 6, keys: 1, rate: 20}
nemesis: {for: 1s}
settle: 100ms
checks: [linearizable]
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
        environment.pop("PYTHONDONTWRITEBYTECODE", None)  # or each of its processes compiles the release again
        words = ["--name" if word == "--cluster" else word for word in words]  # the first release knows no other
        command = [sys.executable, str(self.source / "launch.py"), *words]
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True)
        assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def data(self, *words, status=0):
        return json.loads(self.run(*words, "-o", "json", status=status))

    def objects(self, cluster):
        """What a user has stored, without what controllers go on writing."""
        found = {}
        for item in json.loads(self.run("get", ",".join(KINDS), "-A", "-o", "json", "--cluster", cluster))["items"]:
            metadata = item["metadata"]
            key = (item["kind"].lower(), metadata.get("namespace"), metadata["name"])
            rest = {name: value for name, value in item.items() if name not in ("metadata", "status")}
            found[key] = (metadata["uid"], metadata["creationTimestamp"], metadata.get("labels"), rest)
        assert {key[0] for key in found} == set(KINDS)
        return found


def beside_today(commit, folder):
    """Returns an earlier release and today's, which work in the same folder."""
    packed = subprocess.run(["git", "-C", str(ROOT), "archive", commit, ":!tests", ":!docs"], capture_output=True)
    if packed.returncode:
        pytest.skip(f"the history of this checkout does not reach back to {commit}")
    with tarfile.open(fileobj=io.BytesIO(packed.stdout)) as archive:
        archive.extractall(folder / "earlier")
    (folder / "work").mkdir()
    return Release(folder / "earlier", folder / "work"), Release(ROOT, folder / "work")


@pytest.fixture(scope="module", params=[FIRST, LAST_FOR_OLD_PYTHONS])
def releases(request, tmp_path_factory):
    return beside_today(request.param, tmp_path_factory.mktemp("upgrade"))


@pytest.fixture(scope="module")
def later_releases(tmp_path_factory):
    return beside_today(WITH_FEDERATIONS, tmp_path_factory.mktemp("upgrade"))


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
    earlier.run("up", *small, "--cluster", "kept")
    try:
        earlier.run("apply", "-f", "objects.yaml", "--cluster", "kept")
        earlier.run("store", "backup", "kept.backup", "--cluster", "kept")
        before = earlier.objects("kept")
    finally:
        earlier.run("down", "--cluster", "kept")
    assert ("secret", "default", "password") in before

    today.run("store", "verify", "kept.backup")
    today.run("up", *small, "--cluster", "kept")
    try:
        assert_all_kept(before, today.objects("kept"))
        today.run("scale", "deployment", "web", "--replicas", "1", "--cluster", "kept")
        shutil.copy(today.folder / ".capstan" / "kept" / "pki" / "encryption.yaml", today.folder)
    finally:
        today.run("down", "--wipe", "--cluster", "kept")

    today.run("store", "restore", "kept.backup", "--masters", "1", "--keys", "encryption.yaml", "--cluster", "restored")
    today.run("up", *small, "--cluster", "restored")
    try:
        restored = today.objects("restored")
        for key in (("secret", "default", "password"), ("configmap", "default", "settings")):
            assert restored[key] == before[key]
    finally:
        today.run("down", "--wipe", "--cluster", "restored")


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
    today.run("export", "run")
    assert '"minority"' in (earlier.folder / "run" / "operations.csv").read_text()


def test_scenario_files_of_an_earlier_release(releases):
    earlier, today = releases
    files = sorted((earlier.source / "scenarios").glob("*.yaml"))
    printed = today.run("scenario", "check", *map(str, files))
    assert [file.name for file in files if file.name not in printed] == []


def shown_starts(release, count):
    """Waits until the pod of `notes` in east prints its image's file once for each start on its volume."""
    wanted = "layer " * count + "end"
    until(lambda: wanted in Shell(release.folder, "east").attempt("logs", "deployment/notes").out, wanted)


def test_a_federation_with_images_and_a_volume(later_releases):
    """A member's folder is that of an ordinary cluster, so this also covers such a cluster with loaded images."""
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")
    earlier, today = later_releases
    (earlier.folder / "objects.yaml").write_text(FEDERATED.replace("FOLDER", str(earlier.folder)))
    (earlier.folder / "Dockerfile").write_text(f"FROM busybox:debian\nWORKDIR {earlier.folder}\nRUN echo layer > built")
    earlier.run("image", "load", str(debian_images.archive("busybox")))
    earlier.run("image", "build", "-t", "notes:1", ".")
    images = earlier.data("image", "ls")
    small = ("--members", "east", "--workers", "1", "--profile", "kubernetes", "--no-dns", "--subnet", str(SUBNET))
    try:
        earlier.run("federation", "up", *small, "--label", "east:tier=a")
        earlier.run("apply", "-f", "objects.yaml")
        earlier.run("rollout", "status", "deployment/notes")
        before = {cluster: earlier.objects(cluster) for cluster in ("dev", "east")}
        placement = earlier.data("get", "clusters,propagationpolicies,resourcebindings,works", "-A")["items"]
        earlier.run("federation", "down")

        new_fields = [{"volumes": []} if "layers" in image else {} for image in images]
        assert today.data("image", "ls") == [image | new for image, new in zip(images, new_fields, strict=True)]
        today.run("federation", "up")
        shown_starts(today, 2)
        for cluster, objects in before.items():
            assert_all_kept(objects, today.objects(cluster))
        assert ("secret", "default", "password") in before["east"]
        now = today.data("get", "clusters,propagationpolicies,resourcebindings,works", "-A")["items"]
        assert identities(now) == identities(placement)
        today.run("delete", "secret", "password")
        Shell(today.folder, "east").shows("not found", "get", "secret", "password")
    finally:
        Shell(today.folder).attempt("down", "--wipe")


def identities(items):
    return [(item["metadata"]["uid"], item["metadata"].get("labels"), item["spec"]) for item in items]


def test_the_folder_of_a_hunt(later_releases):
    earlier, today = later_releases
    (earlier.folder / "hunted.yaml").write_text(HUNTED)
    briefly = ("--seeds", "0:1", "--jobs", "1", "--shrink-for", "100ms")
    earlier.run("hunt", "hunted.yaml", *briefly, "--out", "found", status=1)
    (finding,) = (earlier.folder / "found").iterdir()
    recorded = json.loads((finding / "run" / "verdict.json").read_text())
    again = today.data("check", str(finding / "run"), status=1)
    assert [(each["check"], each["said"]) for each in again["checks"]] == [("linearizable", "violated")]
    # Today's explanation has other words, for the same facts.
    [now], [then] = again["checks"], recorded["checks"]
    assert again["reason"].split(": ")[:2] == recorded["reason"].split(": ")[:2]
    assert now["looked_at"] == then["looked_at"]
    assert {name: now["evidence"][name] for name in then["evidence"]} == then["evidence"] != {}
    today.run("report", str(finding / "run"))
    assert "violated" in today.run("run", str(finding / "minimal.yaml"), "--world", "sim", status=1)
