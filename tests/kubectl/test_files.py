"""kubectl and `apply` read the same in a file, and take turns on it without changing anything."""

import json

import pytest

from tests.cluster.base.documents.cases import VALUES, manifest
from tests.kubectl.kubectl import cluster

pytestmark = pytest.mark.proc
DEFINITION = """\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.shop.example, namespace: none, annotations: null}
spec:
  group: shop.example
  scope: Namespaced
  names: {plural: backups, singular: backup, kind: Backup}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
"""


def test_in_turn_on_a_file_that_powershell_wrote(tmp_path):
    def apply():
        done = kubectl.shell.attempt("apply", "-f", "f.yaml")
        assert done.status == 0, done.text
        return done.out.split()[1::2]

    (tmp_path / "f.yaml").write_text(DEFINITION + manifest(VALUES), "utf-16", newline="\r\n")
    with cluster(tmp_path) as kubectl:
        assert apply() == ["created", "created"]
        assert kubectl.run("apply", "--validate=false", "-f", "f.yaml")[1].split()[1::2] == ["unchanged", "unchanged"]
        assert apply() == ["unchanged", "unchanged"]
        stored = json.loads(kubectl.run("get", "backup", "nightly", "-o", "json")[1])
    assert stored["spec"]["values"] == list(VALUES.values())
