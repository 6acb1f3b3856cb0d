"""Volumes on real processes, through kubectl."""

import json
import re
from pathlib import Path

import pytest

from cluster.proc.sandbox import support
from tests.kubectl.kubectl import cluster, found, minor_of
from tests.kubectl.row import row, until
from tests.zoo.workloads.volumes import mounting

pytestmark = pytest.mark.proc
ROOT = Path(__file__).resolve().parents[2]

SITE = (row("apply -f scenarios/manifests/claim-and-pod.yaml"), row("wait --for=condition=Ready pod/site"))
WALK_THROUGH = (
    *SITE,
    row("exec site -- sh -c 'echo hello > /usr/share/nginx/html/index.html'"),
    row("delete pod site"),
    *SITE,
    row("exec site -- cat /usr/share/nginx/html/index.html", "^hello$"),
    row("delete pvc pages --wait=false"),
    row("get pvc", r"^pages +Terminating +pvc-\S+ +1Gi +RWO +standard"),
    row("delete pod site"),
    row("cordon worker-1"),
    row("apply -f scenarios/manifests/statefulset-notes.yaml"),
    row("rollout status statefulset/notes"),
    until("exec notes-0 -- uniq /data/log", "worker-0"),
    row("uncordon worker-1"),
    row("drain worker-0"),
    row("rollout status statefulset/notes"),
    until("exec notes-0 -- uniq /data/log", r"\Anotes-0 on worker-0\nnotes-0 on worker-1\n\Z"),
    row("uncordon worker-0"),
    row("""patch pvc data-notes-0 -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'"""),
    until("get pvc", r"^data-notes-0 +Bound +\S+ +2Gi"),
    row("delete statefulset notes"),
    row("delete pvc -l app=notes", "data-notes-0", "data-notes-1"),
    until("get pv,volumeattachments", "No resources found"),
    until(r"get nodes -o 'jsonpath={..annotations.disk\.capstan/discard}'", r"\A\Z"),
)


@pytest.fixture
def kubectl(request, tmp_path):
    if minor_of(found()) < 30:
        pytest.skip("exec needs kubectl 1.30")
    with cluster(tmp_path, *request.param.split()) as one:
        (one.folder / "scenarios").symlink_to(ROOT / "scenarios")
        yield one


@pytest.mark.soak
@pytest.mark.skipif(bool(support.unavailable()), reason="without containers its absolute paths are the machine's")
@pytest.mark.parametrize("kubectl", ["--workers 2 --runtime container"], indirect=True)
def test_the_walk_through_of_the_documentation(kubectl):
    lesson = (ROOT / "docs/course/networking-lessons.md").read_text().partition("## Volumes\n")[2].partition("\n## ")[0]
    shown = re.findall("^kubectl (.*?)(?:  +#.*)?$", lesson, re.M)
    commands = iter(each.command for each in WALK_THROUGH)
    assert len(shown) > 5
    assert all(command in commands for command in shown), "each must be one of the rows, in this order"
    for each in WALK_THROUGH:
        kubectl.check(each)
    root = kubectl.config.parent / "containers"
    folders = (root / ".disks", *root.glob("*/.host/var/lib/disks"))
    assert [list(folder.iterdir()) for folder in folders] == [[], []]


@pytest.mark.parametrize("kubectl", ["--profile fast"], indirect=True)  # else it follows after a minute
def test_a_mounted_config_map_follows_but_not_its_sub_path(kubectl):
    pod = mounting("reader", {"configMap": {"name": "conf"}})
    pod["spec"]["containers"][0]["volumeMounts"].append({"name": "data", "mountPath": "/one", "subPath": "level"})
    for each in (
        row("create -f -", stdin=json.dumps(pod)),
        until("describe pod reader", "ContainerCreating", 'FailedMount .* configmap "conf" not found'),
        row("create configmap conf --from-literal=level=old"),
        row("wait --for=condition=Ready pod/reader --timeout=2m"),
        row("""patch configmap conf -p '{"data":{"level":"new"}}'"""),
        until("exec reader -- cat data/level one", "^newold$"),
        row("delete pod reader"),
    ):
        kubectl.check(each)
