"""A restored cluster is the one that was saved, and a folder whose cluster.json is behind its store opens again."""

import http.client
import shutil

import pytest

from cluster.proc.network.ports import local_port
from tests.proc.harness import Shell, running, until
from tests.subnets import OTHER_SUBNET, SUBNET

pytestmark = pytest.mark.proc

OBJECTS = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pages}
spec: {storageClassName: network, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: nginx, image: nginx, volumeMounts: [{name: pages, mountPath: /capstan-pages}]}]
  volumes: [{name: pages, persistentVolumeClaim: {claimName: pages}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
"""


def ingress_answers(shell, subnet):
    """Whether the application answers at the address that the Ingress has, which is in this subnet."""
    found = shell.data("get", "ingress", "web").get("status", {}).get("loadBalancer", {}).get("ingress")
    if not found:
        return False
    assert found[0]["ip"].startswith(f"127.{subnet}.")
    connection = http.client.HTTPConnection(found[0]["ip"], local_port(80), timeout=5)
    try:
        connection.request("GET", "/")
        return connection.getresponse().status == 200
    except OSError, http.client.HTTPException:
        return False
    finally:
        connection.close()


def problems(shell, status=0):
    return [
        one
        for one in shell.data("doctor", status=status)["findings"]
        if one["area"] not in ("machine", "disk", "runtime")
    ]


def test_a_backup_gives_its_cluster_back_in_another_subnet(tmp_path):
    other = Shell(tmp_path, "other")
    with running(tmp_path, "--workers", "2", "--zones", "a,b", "--dns", "--ingress", "--cloud") as shell:
        shell.run("apply", "-f", "-", stdin=OBJECTS)
        until(lambda: ingress_answers(shell, SUBNET))
        assert "not in the backup: default/pages" in shell.run("store", "backup", "saved")
        said = other.run("store", "restore", "saved", "--subnet", OTHER_SUBNET)
    try:
        assert f"moved from 127.{SUBNET}.x.y to 127.{OTHER_SUBNET}.x.y" in said
        assert "will be bound to empty disks: default/pages" in said
        assert "1 master, 2 workers" in other.run("up")
        until(lambda: ingress_answers(other, OTHER_SUBNET))
        address = other.data("get", "service", "web")["spec"]["clusterIP"]
        assert address.startswith(f"127.{OTHER_SUBNET}.")
        other.shows(address, "exec", "web", "--", "nslookup", "web.default.svc.cluster.local")
        for kind in ("pods", "nodes", "services", "endpoints", "endpointslices"):
            assert f'"127.{SUBNET}.' not in other.run("get", kind, "-A", "-o", "json").replace('\\"', "")
        for name in ("kube-dns", "kube-ingress"):
            other.run("rollout", "status", f"deployment/{name}", "-n", "kube-system", "--timeout=120s")
        assert problems(other) == []
        assert "worker-1" in other.run("isolate", "zone:b")
    finally:
        other.run("down", "--wipe")


def test_a_folder_whose_store_has_grown_behind_its_back_opens_again(tmp_path):
    with running(tmp_path, "--workers", "0") as shell:
        shell.shows("exists", "create", "configmap", "keep", "--from-literal=a=1")
        shutil.copy(shell.home / "cluster.json", tmp_path)
        shell.run("store", "member", "add", "store-1")
        shutil.copy(tmp_path / "cluster.json", shell.home)  # as `strike grow` of earlier versions left it
        (found,) = problems(shell, 1)
        assert found["problem"] == "the store's members are store-0, store-1, but cluster.json names store-0"
        shell.run("down")
        assert "doctor --fix" in shell.run("up", status=1)
        shell.run("doctor", "--fix")
        shell.run("up")
        shell.shows('a: "1"', "get", "configmap", "keep", "-o", "yaml")
