"""Kubernetes' own apiserver takes every patch of `survive` for the object as it is installed."""

import json

import pytest

from capstan.survival.causes.kinds import CAUSES
from cluster.api.kinds import KINDS
from tests.capstan.survival.test_mends import PATCHED, subject
from tests.differential.upstream import Kubernetes
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.proc


def send(server, method, obj, namespace):
    kind = KINDS[obj["kind"]]
    url = f"/api/{kind.api_version}" if kind.api_version == "v1" else f"/apis/{kind.api_version}"
    url += f"/namespaces/{namespace}/{kind.plural}" if kind.namespaced else f"/{kind.plural}"
    content = "application/json"
    if method == "PATCH":
        url, content = f"{url}/{obj['metadata']['name']}", "application/strategic-merge-patch+json"
    body = json.dumps({**obj, "metadata": {"name": obj["metadata"]["name"]}}).encode()
    return server.send(method, f"{url}?fieldValidation=Strict", {"content-type": content}, body)


def test_kubernetes_takes_every_patch():
    require_kubernetes("etcd", "kube-apiserver")
    answers = []
    with Kubernetes(quiet=0) as server:
        for number, (kind, objects) in enumerate(PATCHED):
            it, namespace = subject(*objects), f"case-{number}"
            installed = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}]
            installed += [manifest.object for manifest in it.application.manifests.values()]
            answers += [(kind, send(server, "POST", obj, namespace)) for obj in installed]
            for patch in CAUSES[kind].mend(it).patches:
                is_new = not any(obj["kind"] == patch["kind"] for obj in installed)
                answers.append((kind, send(server, "POST" if is_new else "PATCH", patch, namespace)))
    assert [(kind, answer) for kind, answer in answers if answer.status not in (200, 201)] == []
