"""The one diff of `survive`: git applies it, and the user's files then give the application that was proved."""

import json
import random
import subprocess  # noqa: TID251  # only git itself can say whether a diff applies
import tarfile
from pathlib import Path

import pytest
import yaml

from capstan.survival.application.intake import take_in
from capstan.survival.application.model import Ref
from capstan.survival.application.options import Options
from capstan.survival.command.study import study
from capstan.survival.patches import yaml_edits
from capstan.survival.patches.editor import Editor
from capstan.survival.patches.mending import Value, Wish, differing
from capstan.survival.sources.reading import Sources
from tests.capstan.survival.applications import SimulatedBench, budget, deployment, obj, service
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow

HOOK = {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
ZONES = {"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
WEB = """\
# The shop's front.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  # Do not change.
  selector:
    matchLabels: &labels {app: web}
  template:
    spec:
      containers:
        - name: web  # the server
          image: "nginx"
          args:
            - |
              serve

    metadata:
      labels: *labels
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, *objects):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes((objects[0] if isinstance(objects[0], str) else yaml.safe_dump_all(objects)).encode())


def wish(id, spec, name="web", kind="Deployment", namespace="default"):
    version = "apps/v1" if kind == "Deployment" else "policy/v1"
    change = {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, "spec": spec}
    return Wish(id, Ref("Deployment", namespace, name), (change,))


def two(name="web", **where):
    return wish(f"two {name}", {"replicas": 2}, name, **where)


def in_pod(id, pod, name="web", **where):
    return wish(id, {"template": {"spec": pod}}, name, **where)


def sleep(name="web", **where):
    return in_pod("sleep", {"containers": [{"name": "web", **HOOK}]}, name, **where)


def guard(name="web", labels=None, **where):
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": labels or {"app": name}}}
    return wish("guard", spec, name, "PodDisruptionBudget", **where)


def drafted(paths, *wishes, **options):
    def contents():
        return {file: file.read_bytes() for file in Path().rglob("*") if file.is_file()}

    before, sources = contents(), Sources(paths, **options)
    draft = Editor(sources, take_in(sources.read())[0]).draft(wishes)
    assert contents() == before
    return draft


def apply(draft):
    subprocess.run(["git", "apply", "--whitespace=nowarn"], input=draft.diff.encode(), cwd=draft.root, check=True)


def applied(paths, *wishes, **options):
    """Applies the diff, and checks that the files then give the draft's application."""
    draft = drafted(paths, *wishes, **options)
    apply(draft)
    assert not differing(take_in(Sources(paths, **options).read())[0], draft.application)
    return draft


def workload(draft, name="web"):
    return next(each for ref, each in draft.application.workloads.items() if ref.name == name)


# ── plain files ──────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.fast
@pytest.mark.parametrize("form", [str, lambda text: "\ufeff" + text.replace("\n", "\r\n")], ids=["lf", "windows"])
def test_comments_and_layout_stay(form):
    write("web.yaml", form(WEB))
    assert not applied(["web.yaml"], two(), sleep()).left_out
    hook = "          lifecycle:\n            preStop:\n              sleep:\n                seconds: 5\n"
    expected = WEB.replace("  # Do not", "  replicas: 2\n  # Do not").replace(
        "    metadata:\n", hook + "    metadata:\n"
    )
    assert Path("web.yaml").read_bytes().decode() == form(expected)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("my web.yaml", WEB.rstrip()),
        ('w"é\x7fb.yaml', f"---\n# nothing\u2028\n---\n{WEB}...\n"),
        ("flow.yaml", yaml.safe_dump(deployment(replicas=1), default_flow_style=True)),
        ("list.yaml", yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": [deployment(replicas=1)]})),
        ("web.json", json.dumps(deployment(replicas=1))),
    ],
    ids=["no end", "documents", "flow", "list", "json"],
)
def test_a_file_of_any_form_takes_patches_and_new_objects(name, text):
    write(f"app/{name}", text)
    draft = applied(["app"], two(), sleep(), guard())
    assert not draft.left_out
    assert workload(draft).replicas == 2
    assert draft.application.budgets(workload(draft))


@pytest.mark.fast
def test_json_keeps_its_indentation():
    write("web.json", json.dumps(deployment(), indent="\t"))
    applied(["web.json"], sleep())
    assert Path("web.json").read_text() == json.dumps(deployment(container=HOOK), indent="\t")


@pytest.mark.fast
def test_a_list_in_json_takes_a_new_object_as_an_item():
    items = [deployment(container={"args": ["\N{SHOPPING TROLLEY}"]})]
    write("all.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": items}, indent=4))
    assert not applied(["all.json"], sleep(), guard()).left_out
    assert json.loads(Path("all.json").read_text())["items"][1] == budget()


@pytest.mark.fast
def test_a_first_field_can_give_way_to_another():
    write("web.yaml", deployment(), budget(minAvailable=2))
    change = wish("budget", {"minAvailable": None, "maxUnavailable": 1}, kind="PodDisruptionBudget")
    assert not applied(["web.yaml"], change).left_out
    assert Path("web.yaml").read_text() == yaml.safe_dump_all([deployment(), budget()])


@pytest.mark.fast
def test_the_diff_applies_in_a_subfolder_of_a_repository_and_to_files_elsewhere(monkeypatch):
    subprocess.run(["git", "init", "-q", "--template="], check=True)
    write("deploy/a/web.yaml", WEB)
    write("deploy/b/copy.yaml", WEB)
    Path("deploy/link.yaml").symlink_to("a/web.yaml")
    monkeypatch.chdir("deploy")
    root = str(Path.cwd())
    assert applied(["link.yaml", "b/copy.yaml"], two()).root == root
    monkeypatch.chdir("a")
    assert applied(["web.yaml", "../b/copy.yaml"], sleep()).root == root
    assert Path("web.yaml").read_text() == Path("../b/copy.yaml").read_text() != WEB


@pytest.mark.fast
def test_a_patch_that_an_anchor_would_spread_is_left_out_alone():
    probes = "livenessProbe: &probe {tcpSocket: {port: 80}}\n          readinessProbe: *probe\n          args:"
    write("web.yaml", WEB.replace("args:", probes))

    def slower(probe):
        return in_pod(probe, {"containers": [{"name": "web", probe: {"periodSeconds": 7}}]})

    draft = applied(["web.yaml"], two(), slower("livenessProbe"), sleep())
    assert draft.left_out == {"livenessProbe": "an anchor in web.yaml would carry it to another place"}
    assert not applied(["web.yaml"], slower("readinessProbe")).left_out


@pytest.mark.fast
def test_a_file_in_another_encoding_is_left_out():
    Path("web.yaml").write_bytes(WEB.encode("utf-16"))
    draft = drafted(["web.yaml"], two(), guard())
    assert (draft.diff, set(draft.left_out.values())) == ("", {"web.yaml cannot be read as UTF-8"})


@pytest.mark.fast
def test_a_budget_joins_the_custom_resource_that_it_is_for():
    write("web.yaml", obj("argoproj.io/v1alpha1", "Rollout", "web", spec=deployment()["spec"]))
    assert not applied(["web.yaml"], guard()).left_out


def random_value(rng, depth=3):
    if not depth or rng.random() < 0.25:
        return rng.choice([1, True, None, "a b", "1", "no", "x: #y", "é", "two\nlines\n", "", {}, []])
    if rng.random() < 0.3:
        return [random_value(rng, depth - 1) for _ in range(rng.randint(1, 3))]
    return {name: random_value(rng, depth - 1) for name in rng.sample("abcde", rng.randint(1, 3))}


def random_change(rng, value):
    if rng.random() < 0.15:
        return random_value(rng, 2)
    if isinstance(value, list):
        return [random_change(rng, item) for item in value] + [random_value(rng, 2)] * rng.randint(0, 1)
    if isinstance(value, dict):
        kept = {name: random_change(rng, item) for name, item in value.items() if rng.random() < 0.85}
        return kept | {name: random_value(rng, 2) for name in rng.sample("fg", rng.randint(0, 1))}
    return value


class BlockScalars(yaml.SafeDumper):
    def represent_scalar(self, tag, value, style=None):
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)

    def ignore_aliases(self, data):
        return True


@pytest.mark.fast
def test_any_change_of_any_text_gives_the_new_value():
    for seed in range(100):
        rng = random.Random(seed)
        old = {"top": random_value(rng), "end": random_value(rng, 1)}
        new = {name: random_change(rng, value) for name, value in old.items()}
        layout = {"default_flow_style": rng.choice([False, False, None, True]), "indent": rng.choice([2, 4])}
        text = yaml.dump(old, Dumper=BlockScalars, sort_keys=False, width=30, allow_unicode=True, **layout)
        text = rng.choice([f"# first\n{text}# last", text, json.dumps(old, indent=2)])
        text = text.replace("\n", rng.choice(["\n", "\r\n"]))
        result = yaml_edits.rewritten(text, lambda _, new=new: new)
        assert yaml.safe_load(result) == new, seed
        assert result.count("# first") + result.count("# last") == 2 * text.startswith("#"), seed


@pytest.mark.fast
def test_a_merged_field_is_overridden_below_the_merge():
    text = "a: &base\n  size: 1\nb:\n  <<: *base\n"
    assert yaml_edits.rewritten(text, lambda old: {**old, "b": {"size": 2}}) == f"{text}  size: 2\n"


# ── kustomize ────────────────────────────────────────────────────────────────────────────────────────────────────


def overlay(*objects, **fields):
    require_kubernetes("kubectl")
    write("base/web.yaml", *objects)
    write("base/kustomization.yaml", {"resources": ["web.yaml"]})
    write("prod/kustomization.yaml", {"resources": ["../base"], **fields})


def test_an_overlay_gets_patches_under_the_names_of_its_base():
    sidecars = [{"name": name, "image": "envoy", "restartPolicy": "Always"} for name in ("first", "proxy")]
    containers = [{"name": name, "image": "nginx"} for name in ("logs", "web")]
    pod = {"containers": containers, "initContainers": sidecars, "topologySpreadConstraints": [ZONES]}
    fields = {"namePrefix": "prod-", "namespace": "shop", "commonLabels": {"tier": "prod"}}
    overlay(deployment(pod=pod), replicas=[{"name": "web", "count": 1}], **fields)
    Path("base").rename("shared")
    Path("base").symlink_to("shared")
    where = {"name": "prod-web", "namespace": "shop"}
    rules = [{"topologyKey": "zone", "matchLabelKeys": ["hash"]}, ZONES | {"topologyKey": "host"}]
    wishes = [two(**where), sleep(**where), guard(labels={"app": "web", "tier": "prod"}, **where)]
    wishes.append(in_pod("proxy", {"initContainers": [{"name": "proxy", **HOOK}]}, **where))
    wishes.append(in_pod("spread", {"topologySpreadConstraints": rules}, **where))
    draft = applied(["prod"], *wishes)
    assert not draft.left_out
    assert "shared/" not in draft.diff
    assert [container["name"] for container in workload(draft, "prod-web").containers] == ["logs", "web"]


@pytest.mark.soak
def test_a_patch_that_the_overlay_overrides_is_left_out_alone():
    target = {"group": "apps", "version": "v1", "kind": "Deployment", "name": "web"}
    one = json.dumps([{"op": "replace", "path": "/spec/replicas", "value": 1}])
    overlay(deployment(), patchesJson6902=[{"target": target, "patch": one}])
    draft = drafted(["prod"], two(), sleep())
    assert list(draft.left_out) == ["two web"]
    assert "preStop" in draft.diff


def test_a_patch_of_a_base_is_left_out_if_it_changes_an_overlay_too():
    overlay(deployment(replicas=1), namePrefix="prod-")
    assert drafted(["base", "prod"], two()).left_out == {"two web": "it would also change Deployment prod-web"}


def test_a_field_of_an_overlay_is_at_the_line_that_decides_it():
    overlay(WEB, namePrefix="prod-", patches=[{"path": "own.yaml"}], replicas=[{"name": "web", "count": 1}])
    write("prod/own.yaml", obj("apps/v1", "Deployment", "web", spec={"strategy": {"type": "Recreate"}}))
    (manifest,) = Sources(["prod"]).read()
    assert manifest.place_of("spec.replicas") == "prod/kustomization.yaml:5"
    assert manifest.place_of("spec.strategy") == "prod/own.yaml:6"
    assert manifest.place_of("spec.template.spec.containers[0].lifecycle") == "base/web.yaml:12"


# ── charts ───────────────────────────────────────────────────────────────────────────────────────────────────────

BUDGET = """\
{{- if .Values.pdb.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: own}
spec:
  selector: {matchLabels: {app: web}}
  {{- with .Values.pdb.minAvailable }}
  minAvailable: {{ . }}
  {{- end }}
  maxUnavailable: {{ .Values.pdb.maxUnavailable }}
{{- end }}
"""


def chart(path, *names, values="# How many.\nreplicaCount: 1\n", image="nginx", **description):
    require_kubernetes("helm")
    write(f"{path}/Chart.yaml", {"apiVersion": "v2", "name": Path(path).name, "version": "1.0.0", **description})
    write(f"{path}/values.yaml", values)
    for name in names:
        text = yaml.safe_dump(deployment(name, "COUNT", container={"name": "web", "image": image}))
        write(f"{path}/templates/{name}.yaml", text.replace("COUNT", "{{ .Values.replicaCount }}"))


def test_a_chart_gets_the_values_that_reach_the_fields_and_an_edit_where_none_does():
    chart("shop", "web", "api")
    draft = applied(["shop"], two(), two("api"), sleep())
    assert Path("shop/values.yaml").read_text() == "# How many.\nreplicaCount: 2\n"
    assert draft.values == dict.fromkeys(["two web", "two api"], Value("replicaCount", "shop/values.yaml:2"))
    assert "preStop" in Path("shop/templates/web.yaml").read_text()


def test_a_value_that_does_more_or_is_overridden_is_left_out():
    chart("shop", "web", "api")
    (reason,) = drafted(["shop"], two()).left_out.values()
    assert reason.startswith("the value replicaCount would also change Deployment api, and no line of the template")
    (reason,) = drafted(["shop"], two(), settings=["replicaCount=1"]).left_out.values()
    assert reason.startswith("--set decides replicaCount")


def test_a_shared_value_is_overridden_in_the_section_of_the_workload():
    chart("shop", "web", "api", values="replicaCount: 1\nweb: {}\n")
    file = Path("shop/templates/web.yaml")
    file.write_text(file.read_text().replace("{{", '{{ get .Values.web "replicaCount" | default'))
    assert applied(["shop"], two()).values["two web"].name == "web.replicaCount"


def test_the_last_file_of_values_takes_them_although_the_chart_has_random_parts():
    chart("shop", "web")
    write("shop/templates/other.yaml", deployment("other", container={"image": "a{{ randNumeric 9 }}"}))
    write("prod.yaml", "# Nothing yet.")
    draft = drafted(["shop"], two(), values=["prod.yaml"], release="mine")
    apply(draft)
    assert Path("prod.yaml").read_text() == "# Nothing yet.\nreplicaCount: 2\n"
    assert draft.values == {"two web": Value("replicaCount", "shop/values.yaml:2")}


def test_a_file_of_values_for_two_charts_is_rendered_with_both():
    chart("shop", "web")
    chart("bank", "api")
    write("prod.yaml", "")
    assert list(drafted(["shop", "bank"], two(), values=["prod.yaml"]).left_out) == ["two web"]


def test_a_packaged_chart_gets_a_file_of_values():
    chart("shop", "web")
    with tarfile.open("shop.tgz", "w:gz") as archive:
        archive.add("shop")
    apply(drafted(["shop.tgz"], two()))
    (manifest,) = Sources(["shop.tgz"], values=["survive-values.yaml"]).read()
    assert manifest.object["spec"]["replicas"] == 2


def test_both_limits_of_a_charts_budget_change_at_once():
    chart("shop", "web", values="replicaCount: 1\npdb:\n  enabled: true\n  minAvailable: 1\n")
    write("shop/templates/budget.yaml", BUDGET)
    change = wish("budget", {"minAvailable": None, "maxUnavailable": 1}, "own", "PodDisruptionBudget")
    apply(drafted(["shop"], change._replace(workload=two().workload)))
    assert Path("shop/values.yaml").read_text() == "replicaCount: 1\npdb:\n  maxUnavailable: 1\n  enabled: true\n"


def test_a_subchart_gets_its_values_under_its_alias():
    chart("shop", values="", dependencies=[{"name": "inner", "version": "1.0.0", "alias": "front"}])
    chart("shop/charts/folder", "web", values="replicaCount: 1\npdb: {enabled: false, minAvailable: 1}\n", name="inner")
    write("shop/charts/folder/templates/budget.yaml", BUDGET)
    draft = applied(["shop"], two(), guard())
    assert not draft.left_out
    assert [value.name for value in draft.values.values()] == ["front.replicaCount", "front.pdb"]


@pytest.mark.soak
def test_a_study_proves_what_a_chart_takes_of_its_patches(tmp_path):
    chart("shop", "web")
    write("shop/templates/service.yaml", service())
    sources = Sources(["shop"])
    application = take_in(sources.read())[0]
    editor = Editor(sources, application)
    survival = study(
        application, Options(faults=("delete",), second_replicas=("web",)), SimulatedBench(tmp_path), editor=editor
    )
    assert sorted(survival.diff.included) == ["no-graceful-shutdown/web", "one-replica/web"]
    assert not survival.diff.has_runs_of_its_own  # it renders to the very objects that were proved
    (finding,) = (each for each in survival.findings if each.id == "one-replica/web")
    assert (finding.value, finding.place) == ("replicaCount", "shop/values.yaml:2")
    subprocess.run(["git", "apply", survival.diff.file], check=True)
    assert Path("shop/values.yaml").read_text() == "# How many.\nreplicaCount: 2\n"
