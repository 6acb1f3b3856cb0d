"""`check-operator` finds the causes of twelve bugs that Sieve has published, also in a pod, and blames no twin."""

import json
import sys
from pathlib import Path

import pytest

from capstan.testing.fixture import Cluster
from capstan.testing.stale_cache.check import check_operator
from capstan.testing.stale_cache.trial import Options
from cluster.proc.netns import support as private
from cluster.proc.sandbox import support as containers
from tests.proc.harness import Shell
from tests.subnets import free_subnet

pytestmark = [pytest.mark.proc, pytest.mark.usefixtures("forked_clusters")]
PUBLISHED = Path(__file__).resolve().parents[3] / "labs" / "operators" / "published"
BUGS = {
    "zookeeper_312": ("stale", "it deleted PersistentVolumeClaim default/data-db-0 2 times"),
    "zookeeper_314": ("stale", "it deleted PersistentVolumeClaim default/data-db-1 2 times"),
    "yugabyte_35": ("stale", "it deleted Secret default/db-tls 2 times"),
    "cassandra_407": ("stale", "it deleted PersistentVolumeClaim default/data-db-0 2 times"),
    "rabbitmq_782": ("interrupted", 'data-db-0: spec.resources.requests.storage is "1Gi", and "2Gi"'),
    "nifikop_49": ("interrupted", "Pod default/db-0 was never deleted"),
    "nifikop_79": ("interrupted", 'status.db-0 is not set, and "Joined"'),
    "casskop_370": ("interrupted", "status.ready is 1, and 0"),
    "cassandra_398": ("unobserved", "PersistentVolumeClaim default/data-db-0 was never deleted"),
    "rabbitmq_758": ("unobserved", "ConfigMap default/db-2: there are 0, and 1"),
    "yugabyte_39": ("unobserved", "ConfigMap default/db-1: there are 0, and 1"),
    "casskop_342": ("unobserved", "ConfigMap default/db-1: there are 1, and 0"),
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with free_subnet() as subnet:
        options = f"--workers 1 --profile kubernetes --subnet {subnet}".split()
        with Cluster(tmp_path_factory.mktemp("published"), options) as cluster:
            cluster.apply(PUBLISHED / "definition.yaml")
            cluster.keep()
            yield cluster


def check(cluster, logs, name, faults=(), words=(), within=3):
    argv = [sys.executable, "-S", str(PUBLISHED / f"{name}.py"), *words]
    return check_operator(cluster, argv, PUBLISHED / f"{name}.yaml", logs, faults, Options(0.1, 0.15, within))


@pytest.mark.parametrize(
    ("name", "trial"),
    [
        ("yugabyte_35", "stale:2:deleted:Secret/default/db-tls@3"),
        ("nifikop_79", "interrupted:1:created:ConfigMap/default/db-0"),
        ("yugabyte_39", "unobserved:2"),
    ],
    ids=["stale", "interrupted", "unobserved"],
)
def test_one_trial_shows_a_bug(cluster, tmp_path, name, trial):
    verdict = check(cluster, tmp_path, name, [trial], within=1)
    assert (verdict.outcome, BUGS[name][1] in verdict.reason) == ("violated", True), verdict
    assert verdict.results[-1].finding.evidence == {"fault": trial}


@pytest.mark.soak
@pytest.mark.parametrize("name", BUGS)
def test_a_bug_is_found_by_the_trials_of_its_class(cluster, tmp_path, name):
    family, words = BUGS[name]
    verdict = check(cluster, tmp_path, name, [family])
    assert (verdict.outcome, words in verdict.reason) == ("violated", True), verdict
    assert verdict.results[-1].finding.evidence["fault"].startswith(f"{family}:")


@pytest.mark.soak
@pytest.mark.parametrize("name", BUGS)
def test_a_twin_holds_under_every_fault(cluster, tmp_path, name):
    verdict = check(cluster, tmp_path, name, words=["--mended"], within=30)
    assert verdict.outcome == "holds", verdict
    assert BUGS[name][0] in [result.finding.check for result in verdict.results]
    assert ("no trial of frozen" in verdict.reason) != ("frozen" in [each.finding.check for each in verdict.results])


MANIFESTS = """
{apiVersion: v1, kind: ServiceAccount, metadata: {name: operator}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: operator}
rules: [{apiGroups: ["*"], resources: [databases, leases, RESOURCE], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: default}]
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: code}, data: FILES}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  replicas: 2
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      serviceAccountName: operator
      volumes: [{name: code, configMap: {name: code}}]
      containers:
        - {name: main, image: IMAGE, command: [python, /code/main.py], volumeMounts: [{name: code, mountPath: /code}]}
"""
ELECTED = """
import os, time, library
library.GROUPS["Lease"] = "coordination.k8s.io/v1"
while library.ensure("Lease", "lock", spec={})["spec"].get("holderIdentity"):
    time.sleep(1)
library.patch("Lease", "lock", spec={"holderIdentity": os.environ["HOSTNAME"]})
import yugabyte_35
"""


@pytest.mark.soak
@pytest.mark.parametrize(
    ("network", "image", "resource", "status", "words"),
    [
        ("loopback", "python", "secrets", 1, BUGS["yugabyte_35"][1]),
        ("private", "python", "secrets", 1, BUGS["yugabyte_35"][1]),
        ("loopback", "python", "pods", 2, 'User "system:serviceaccount:default:operator" cannot get'),
        ("loopback", "absent", "secrets", 2, "the operator cannot start: ErrImageNeverPull"),
    ],
    ids=["loopback", "private", "without-rights", "without-image"],
)
def test_an_operator_in_a_pod(tmp_path, network, image, resource, status, words):
    if why := containers.unavailable() or (network == "private" and private.unavailable()):
        pytest.skip(why)
    files = {name: (PUBLISHED / name).read_text() for name in ("library.py", "yugabyte_35.py")} | {"main.py": ELECTED}
    text = MANIFESTS.replace("RESOURCE", resource).replace("IMAGE", image).replace("FILES", json.dumps(files))
    (tmp_path / "operator.yaml").write_text(text)
    options = "--setup operator.yaml --operator operator --trial stale --lag 0.1 --settle 0.2".split()
    options += ["--setup", str(PUBLISHED / "definition.yaml"), "--steps", str(PUBLISHED / "yugabyte_35.yaml")]
    with free_subnet() as subnet:
        up = f"--workers 1 --no-dns --subnet {subnet} --pod-network {network}"
        assert words in Shell(tmp_path).run("check-operator", *options, "--up", up, status=status)
