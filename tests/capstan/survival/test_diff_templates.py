"""The diff edits the templates of a repository's own chart, and those that a pipeline fills."""

import tarfile
from pathlib import Path

import pytest

from capstan.survival.patches.template_edits import Template
from capstan.survival.sources.reading import Sources
from tests.capstan.survival.test_diff import HOOK, ZONES, applied, chart, drafted, guard, in_pod, sleep, two, write

SHOP = """\
{{- if .Values.enabled }}
{{- $unused := 1 }}
{{- $name := printf "%s-web"
      .Release.Name }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  replicas: 1  # for now
  selector:
    matchLabels:
      {{- dict "app" $name | toYaml | nindent 6 }}
  template:
    metadata:
      labels:
        app: {{ $name }}
    spec:
      containers:
        - name: {{ "logs" }}
          image: logs
        - name: {{ "web" }}
          image: nginx
          {{- with .Values.resources }}
          resources: {{ toJson . }}
          {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- end }}
{{- end }}
"""
PIPELINE = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: {{ space }}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: {{ registry }}/web:${TAG}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
def test_edits_keep_the_style_and_hold_for_any_release():
    chart("shop", values="enabled: true\n")
    write("shop/templates/deployment.yaml", SHOP.replace("\n", "\r\n"))
    name = "first-web"
    rule = ZONES | {"labelSelector": {"matchLabels": {"app": name}}}
    spread = in_pod("spread", {"topologySpreadConstraints": [rule]}, name)
    assert not applied(["shop"], two(name), sleep(name), spread, guard(name), release="first").left_out
    text = b"".join(Path("shop/templates", file).read_bytes() for file in ("deployment.yaml", "pdb.yaml"))
    assert text.count(b"\n") == text.count(b"\r\n")
    assert b"replicas: 2  # for now" in text
    assert b"{{- else }}\r\n      topologySpreadConstraints:\r\n        - " in text
    assert Path("shop/templates/pdb.yaml").read_text().startswith("{{- if .Values.enabled }}\n{{- $name")
    budget, web = (each.object for each in Sources(["shop"], release="mine").read())
    pod, selector = web["spec"]["template"]["spec"], {"matchLabels": {"app": "mine-web"}}
    assert (budget["metadata"]["name"], budget["spec"]["selector"]) == ("mine-web", selector)
    assert pod["topologySpreadConstraints"][0]["labelSelector"] == selector
    assert [each.get("lifecycle") for each in pod["containers"]] == [None, HOOK["lifecycle"]]


@pytest.mark.slow
def test_a_shared_template_changes_only_if_all_of_its_workloads_ask():
    chart("shop")
    above, _, pod = PIPELINE.replace("  namespace: {{ space }}\n", "").partition("    spec:\n")
    loop = '{{- range list "web" "api" }}\n---\n%s    spec:\n{{- include "pod" . }}\n{{- end }}\n'
    write("shop/templates/all.yaml", loop % above.replace("web", '"{{ . }}"'))
    write("shop/templates/_pod.tpl", '{{- define "pod" }}\n' + pod.partition("{{")[0] + "nginx\n{{- end }}\n")
    reasons = drafted(["shop"], sleep(), guard()).left_out
    assert reasons["sleep"].endswith("would also change Deployment api")
    assert reasons["guard"].endswith("would also change PodDisruptionBudget api")
    draft = applied(["shop"], sleep(), guard(), sleep("api")._replace(id="a"), guard("api")._replace(id="b"))
    assert (draft.left_out, draft.diff.count("preStop"), draft.diff.count("maxUnavailable")) == ({}, 1, 1)


@pytest.mark.slow
def test_the_templates_of_others_stay():
    chart("shop", dependencies=[{"name": "inner", "version": "1.0.0", "repository": "https://charts.example.test"}])
    chart("shop/charts/inner", "web")
    with tarfile.open("inner.tgz", "w:gz") as archive:
        archive.add("shop/charts/inner", "inner")
    assert drafted(["shop"], sleep()).left_out["sleep"].endswith("belongs to a dependency")
    assert drafted(["inner.tgz"], sleep()).left_out["sleep"].endswith("a packed or fetched copy")


@pytest.mark.parametrize(
    ("text", "old", "new", "expected"),
    [
        ("  a: {{ .Values.n }}", {"a": 1}, {"a": 2}, []),
        ("  {{- toYaml . | nindent 2 }}\n  b: 1", {"a": 1}, {"a": 2}, []),
        ("  a: {}", {"a": {}}, {"a": {"b": 1}}, ["  a:\n    b: 1"]),
        ("  min: 1\n  z: 1", {"min": 1}, {"max": 1}, ["  max: 1\n  z: 1"]),
        (
            "  a:\n  - b: {{ . }}",
            {"a": [{"b": 1}]},
            {"a": [{"b": 1, "c": 2}, 3]},
            ["  a:\n  - b: {{ . }}\n    c: 2\n  - 3"],
        ),
    ],
)
def test_only_what_is_written_out_is_replaced(text, old, new, expected):
    texts = Template(f"spec:\n{text}", {"kind": "Deployment"}, "mine").changed(("spec",), old, new)
    assert [each.removeprefix("spec:\n") for each in texts] == expected


def test_a_template_of_a_pipeline_keeps_its_placeholders():
    write("app/web.yaml.tpl", PIPELINE)
    assert not applied(["app"], two(), sleep(), guard()).left_out
    text = Path("app/web.yaml.tpl").read_text()
    assert text.replace("  replicas: 2\n", "").startswith(PIPELINE)
    assert text.count("namespace: {{ space }}") == 2
