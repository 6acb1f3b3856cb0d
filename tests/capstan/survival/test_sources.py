"""What `survive` reads from files, folders, charts and exports, and what it says about the rest."""

import asyncio
import json
import os
import re
import shlex
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from capstan.survival.sources import rendering, running_cluster
from capstan.survival.sources.choice import MOST_RENDERED
from capstan.survival.sources.reading import Sources
from cluster.api.version import RELEASE
from cluster.apiserver.rest.discovery import BUILT_IN_DISCOVERY
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from tests.capstan.survival.applications import deployment, service
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, *objects):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(objects[0] if isinstance(objects[0], str) else yaml.safe_dump_all(objects))


def names(manifests):
    return sorted(manifest.object["metadata"]["name"] for manifest in manifests)


def thing(api_version, kind, name="web", metadata=None, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields}


def read(*paths, **options):
    """Returns the objects by "Kind/name", and the reason for each path that was left out."""
    sources = Sources(paths, **options)
    found = [manifest.object for manifest in sources.read()]
    objects = {f"{obj['kind']}/{obj['metadata']['name']}": obj for obj in found}
    assert len(objects) == len(found)
    return objects, {path: why for path, why in sources.files.items() if why}


def refusal(*paths, **options):
    with pytest.raises(UsageError) as caught:
        Sources(paths, **options).read()
    return str(caught.value)


def offered(*paths, **options):
    """Carries out each command that is listed. Returns the replicas by "namespace/name", for each alternative."""
    found = {}
    for title, command in re.findall(r"^  (.*): `.* survive (.*)`$", refusal(*paths, **options), re.MULTILINE):
        words = shlex.split(command)
        flags = {"--exclude=": "excluded", "--app=": "apps", "--values=": "values", "--set=": "settings"}
        given = {name: [w.removeprefix(flag) for w in words if w.startswith(flag)] for flag, name in flags.items()}
        sources = Sources([word for word in words if not word.startswith("--")], **given)
        try:
            objects = [each.object for each in sources.read() if each.object["kind"] == "Deployment"]
        except UsageError as error:
            found[title] = str(error)
        else:
            found[title] = {"{namespace}/{name}".format(**obj["metadata"]): obj["spec"]["replicas"] for obj in objects}
    return found


def chart(path, *objects, **description):
    require_kubernetes("helm")
    write(f"{path}/Chart.yaml", {"apiVersion": "v2", "name": Path(path).name, "version": "1.0.0", **description})
    for number, obj in enumerate(objects):
        write(f"{path}/templates/{number}.yaml", obj)


def kustomization(path, *resources, **fields):
    require_kubernetes("kubectl")
    write(f"{path}/kustomization.yaml", {"resources": list(resources), **fields})


def released(name="web"):
    """Returns the template of a Deployment that has the release in its name, and its replicas from the values."""
    text = yaml.safe_dump(deployment(name, replicas="N") | {"metadata": {"name": "NAME"}})
    return text.replace("NAME", "{{ .Release.Name }}-" + name).replace(": N", ": {{ .Values.count | default 2 }}")


@pytest.fixture
def commands(monkeypatch):
    """Records what would be rendered, and starts no program, so that no mistake here can reach a host."""
    given = []

    def render(path, *words):
        given.append(words)
        return yaml.safe_dump(deployment("rendered"))

    monkeypatch.setattr(rendering, "render", render)
    return given


def test_a_folder_named_vendor_and_suffixes_in_capitals_are_read():
    write("k8s/vendor/app.yaml", deployment("vendor"))
    write("k8s/a.YML", deployment("a"))
    write("k8s/b.YAML", deployment("b"))
    write("k8s/c.JSON", json.dumps(deployment("c")))
    assert names(Sources(["k8s"]).read()) == ["a", "b", "c", "vendor"]


def test_links_are_followed_and_no_file_is_read_twice():
    write("k8s/web/app.yaml", deployment("web"))
    write("shared/app.yaml", deployment("shared"))
    write("beside.yaml", deployment("beside"))
    os.symlink("../shared", "k8s/linked")
    os.symlink("web", "k8s/again")
    os.symlink("web/app.yaml", "k8s/again.yaml")
    os.symlink("../k8s", "shared/circle")
    os.symlink("..", "k8s/up")
    os.symlink("itself", "k8s/itself")
    sources = Sources(["k8s"])
    assert [manifest.place_of("") for manifest in sources.read()] == ["k8s/linked/app.yaml:1", "k8s/web/app.yaml:1"]
    assert "k8s/up" in " ".join(sources.notes)
    assert "k8s/itself" in " ".join(sources.notes)


def test_what_is_not_entered_is_named_if_it_has_manifests():
    write("app.yaml", deployment())
    for hidden in (".deploy", "node_modules/chart", "tools/lib"):
        write(f"{hidden}/app.yaml", deployment("hidden"))
    write("tools/pyvenv.cfg", "home = /usr/bin")
    write(".github/workflows/ci.yaml", "on: push")
    sources = Sources(["."])
    assert names(sources.read()) == ["web"]
    (note,) = sources.notes
    assert "node_modules and tools." in note
    assert [part.path for part in sources.unread] == [".deploy"]


def test_every_file_is_accounted_for():
    write("k8s/app.yaml", deployment())
    write("k8s/package.json", "{}")
    write("k8s/.github/ci.yaml", "on: push")
    write("k8s/answer/survive.json", "{}")
    write("k8s/shop-1.0.0.tgz", "")
    os.mkfifo("k8s/pipe.yaml")
    sources = Sources(["k8s"])
    sources.read()
    assert list(sources.files.items()) == [
        ("k8s/.github", "it is hidden or holds installed packages, and has no manifest"),
        ("k8s/answer", "Capstan has written it"),
        ("k8s/app.yaml", ""),
        ("k8s/package.json", "it is no manifest"),
        ("k8s/pipe.yaml", "it cannot be read"),
        ("k8s/shop-1.0.0.tgz", "it is a packaged chart"),
    ]


@pytest.mark.fast
@pytest.mark.parametrize("path", ["app.yaml", "."])
def test_objects_of_any_kind_are_returned_with_a_namespace_if_they_can_have_one(path):
    definition = {"group": "example.test", "scope": "Cluster", "names": {"kind": "Tenant"}}
    node = thing("v1", "Node", metadata={"uid": "1"}, status={"allocatable": {"cpu": "2"}})
    write(
        "app.yaml",
        thing("argoproj.io/v1alpha1", "Rollout"),
        thing("policy/v1beta1", "PodDisruptionBudget"),
        thing("extensions/v1beta1", "Ingress"),
        thing("cert-manager.io/v1", "ClusterIssuer"),
        thing("apiextensions.k8s.io/v1", "CustomResourceDefinition", spec=definition),
        thing("example.test/v1", "Tenant"),
        thing("storage.k8s.io/v1beta1", "StorageClass"),
        node,
    )
    objects, _ = read(path, namespace="shop")
    in_shop = [obj["kind"] for obj in objects.values() if obj["metadata"].get("namespace") == "shop"]
    assert (len(objects), in_shop) == (8, ["Rollout", "PodDisruptionBudget", "Ingress"])
    assert objects["Node/web"]["status"] == node["status"]


OTHER = yaml.safe_dump(deployment("other"))
NEIGHBOURS = {
    "skaffold": ("apiVersion: skaffold/v4beta6\nkind: Config\nmetadata: {name: shop}", "another tool"),
    "kind": ("apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster", "another tool"),
    "eksctl": ("apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a}", "another tool"),
    "backstage": ("apiVersion: backstage.io/v1alpha1\nkind: Component\nmetadata: {name: a}", "another tool"),
    "kubeconfig": ("apiVersion: v1\nkind: Config\nclusters: []", "another tool"),
    "nameless": ("apiVersion: example.test/v1\nkind: Settings", "another tool"),
    "values": ("kind: Deployment\ningress:\n  apiVersion: v1", "no manifest"),
    "grafana": ("apiVersion: 1\ndatasources: []", "no manifest"),
    "compose": ("services:\n  web: {image: nginx}", "Compose"),
    "scenario": ("capstan: 1\ncluster:\n  profile: fast\n  objects:\n  - apiVersion: v1", "scenario"),
    "steps": (yaml.safe_dump_all([thing("example.test/v1", "Database"), {"expect": 1}]), "no manifest"),
    "garbled": ("apiVersion: [\n", "no manifest"),
    "latin": ("apiVersion: 1\ntitle: caf\xe9", "no manifest"),
    "jinja": (OTHER.replace("replicas: 2", "replicas: {{ count }}"), "template"),
    "number": (OTHER.replace("replicas: 2", "replicas: $COUNT"), "template"),
    "label": (OTHER.replace("app: other", "app: $APP"), "template"),
    "name": (yaml.safe_dump(thing("v1", "ConfigMap", "<your-name>")), "template"),
    "replicas": (yaml.safe_dump(thing("apps/v1", "Deployment", spec={"replicas": 3})), "patch"),
    "service-patch": (yaml.safe_dump(thing("v1", "Service", spec={"type": "NodePort"})), "patch"),
}


@pytest.mark.fast
@pytest.mark.parametrize("name", NEIGHBOURS)
def test_other_yaml_in_a_folder_is_left_out_with_its_reason(name):
    text, reason = NEIGHBOURS[name]
    write("app.yaml", deployment(), thing("v1", "ConfigMap", data={"alert": "{{ $labels.pod }} ${HOME}"}))
    Path(f"{name}.yaml").write_bytes(text.encode("latin-1"))
    objects, left_out = read(".")
    assert list(objects) == ["Deployment/web", "ConfigMap/web"]
    assert reason in left_out[f"{name}.yaml"]


@pytest.mark.fast
def test_broken_manifests_among_those_taken_are_refused_all_at_once_and_others_are_left_out():
    write("k8s/app.yaml", deployment())
    write("old/syntax.yaml", OTHER + "  : [")
    assert read(".")[1]["old/syntax.yaml"].startswith("it is broken at old/syntax.yaml:")
    write("k8s/syntax.yaml", OTHER + "  : [")
    write("k8s/two.yaml", deployment("a", replicas=-1), thing("v1", "ConfigMap", ""))
    write("k8s/version.yaml", OTHER.replace("apiVersion: apps/v1\n", ""))
    Path("k8s/latin.yaml").write_bytes(OTHER.replace("nginx", "caf\xe9").encode("latin-1"))
    first, *lines = refusal(".", "absent.yaml").splitlines()
    assert first == "the input has 6 errors:"
    files = [line.split(":")[0].strip().removeprefix("k8s/") for line in lines]
    assert files == ["latin.yaml", "syntax.yaml", "two.yaml", "two.yaml", "version.yaml", "absent.yaml"]


@pytest.mark.fast
def test_a_folder_with_only_a_compose_file_gets_the_advice_to_convert_it():
    write("shop/compose.yaml", NEIGHBOURS["compose"][0])
    assert "shop/compose.yaml. To try one, convert it with `kompose convert`" in refusal("shop")


@pytest.mark.fast
def test_what_cannot_be_read_is_refused_with_the_way_on(commands):
    write("compose.yaml", NEIGHBOURS["compose"][0])
    write("app.yaml", deployment())
    write("shop/Chart.yaml", "name: shop")
    assert "kompose convert" in refusal("compose.yaml")
    assert "a URL is not fetched; download it" in refusal("https://example.test/app.yaml")
    assert "download it" in refusal("shop", values=["https://example.test/values.yaml"])
    assert "--release: 'My_Shop' cannot be" in refusal("shop", release="My_Shop")
    assert "--release: is for a Helm chart" in refusal("app.yaml", release="shop")
    assert commands == []


@pytest.mark.fast
@pytest.mark.parametrize(
    "fields",
    [
        {"resources": ["https://example.test/app.yaml"]},
        {"Bases": ["git@example.test:shop/base"]},
        {"patches": [{"path": "https://example.test/patch.yaml"}]},
        {"configMapGenerator": [{"name": "a", "files": ["key=https://example.test/file"]}]},
        {"transformers": ["kind: PatchTransformer\npath: https://example.test/patch.yaml\n"]},
        {"generators": ["kind: HelmChartInflationGenerator\nname: redis\n"]},
    ],
)
def test_a_kustomization_that_needs_the_network_is_not_rendered(fields, commands):
    write("app.yaml", deployment())
    write("base/kustomization.yaml", fields)
    write("prod/kustomization.yaml", {"resources": ["../base"]})
    sources = Sources(["."])
    assert names(sources.read()) == ["web"]
    assert [part.path for part in sources.unread] == ["prod"]
    assert commands == []


@pytest.mark.fast
def test_a_named_kustomization_may_have_a_remote_base_but_no_chart(commands):
    write("remote/kustomization.yaml", {"resources": ["https://example.test/app.yaml"]})
    write("inflating/kustomization.yaml", {"helmCharts": [{"name": "redis"}]})
    assert "charts/redis, which does not exist" in refusal("inflating")
    assert list(read("remote")[0]) == ["Deployment/rendered"]


@pytest.mark.fast
def test_helm_is_kept_from_downloading_a_schema(commands):
    write("shop/Chart.yaml", "name: shop")
    write("shop/values.schema.json", '{"$schema": "http://json-schema.org/schema#"}')
    read("shop")
    write("shop/charts/db/Chart.yaml", "name: db")
    write("shop/charts/db/values.schema.json", '{"$ref": "https://example.test/schema.json"}')
    read("shop")
    assert ["--skip-schema-validation" in words for words in commands] == [False, True]


def test_an_overlay_is_chosen_with_its_base_and_components():
    write("base/web.yaml", deployment())
    write("base/unlisted.yaml", deployment("unlisted"))
    kustomization("base", "web.yaml")
    for name in ("budget", "unused"):
        write(f"components/{name}/settings.yaml", thing("v1", "ConfigMap", name))
        kustomization(f"components/{name}", "settings.yaml", kind="Component")
    kustomization("overlays/dev", "../../base", namePrefix="dev-", images=[{"name": "nginx", "newName": "debug"}])
    kustomization("overlays/eu", "../../base", nameSuffix="-eu", namespace="eu")
    kustomization("overlays/production", "../../base", namespace="shop", components=["../../components/budget"])
    kustomization("tests/smoke", "../../overlays/production")
    assert offered(".") == {
        "overlays/dev": {"default/dev-web": 2},
        "overlays/eu": {"eu/web-eu": 2},
        "overlays/production": {"shop/web": 2},
    }
    objects, left_out = read(".", excluded=["overlays/dev", "overlays/eu"])
    assert sorted(objects) == ["ConfigMap/budget", "Deployment/web"]
    assert objects["Deployment/web"]["metadata"]["namespace"] == "shop"
    assert {"components/unused", "base/unlisted.yaml", "tests/smoke"} < left_out.keys()
    assert not {"base", "base/web.yaml", "base/kustomization.yaml", "components/budget"} & left_out.keys()


def test_one_base_may_be_the_pattern_for_several_applications():
    write("base/web.yaml", deployment())
    kustomization("base", "web.yaml")
    for name in ("cart", "mail"):
        kustomization(name, "../base", namePrefix=f"{name}-", images=[{"name": "nginx", "newName": name}])
    assert list(read(".")[0]) == ["Deployment/cart-web", "Deployment/mail-web"]


def test_a_base_is_taken_if_its_overlays_do_not_render():
    write("base/web.yaml", deployment())
    kustomization("base", "web.yaml")
    kustomization("prod", "../base", secretGenerator=[{"name": "keys", "envs": [".env"]}])
    objects, left_out = read(".")
    assert (list(objects), left_out["prod"]) == (["Deployment/web"], "it does not render")


@pytest.mark.fast
def test_plain_variants_are_listed_by_folder_and_by_file():
    write("k8s/prod/app.yaml", deployment(replicas=3), service())
    write("k8s/dev/mock/app.yaml", deployment("mock"))
    write("old/app.yaml", deployment(replicas=1))
    write("old/settings.yaml", thing("v1", "ConfigMap"))
    write("db/db.yaml", deployment("db"))
    write("db/db-ipv6.yaml", deployment("db", replicas=1))
    assert offered(".") == {
        "db/db-ipv6.yaml": {"default/db": 1},
        "db/db.yaml": {"default/db": 2},
        "k8s/dev": {"default/mock": 2},
        "k8s/prod": {"default/web": 3},
        "old": {"default/web": 1},
    }


@pytest.mark.fast
def test_copies_count_once_and_named_objects_that_differ_are_both_returned():
    write("a/app.yaml", deployment(), thing("v1", "Namespace"))
    write("b/app.yaml", deployment(), deployment("b"), thing("v1", "Namespace", metadata={"labels": {"a": "b"}}))
    assert sorted(read(".", "b/app.yaml")[0]) == ["Deployment/b", "Deployment/web", "Namespace/web"]
    write("c/app.yaml", deployment(replicas=3))
    assert names(Sources(["a", "c"]).read()) == ["web", "web", "web"]


def test_examples_are_taken_only_if_there_is_nothing_else():
    write("examples/app.yaml", deployment("example"))
    write("vendor/modules.txt", "")
    write("vendor/other/app.yaml", deployment("vendored"))
    assert "Deployment/example" in read(".")[0]
    write("deploy/app.yaml", deployment())
    assert list(read(".")[0]) == ["Deployment/web"]


@pytest.mark.fast
def test_a_folder_named_docs_is_a_service_unless_it_has_pages():
    write("web/app.yaml", deployment())
    write("docs/app.yaml", deployment("docs"))
    assert "Deployment/docs" in read(".")[0]
    write(Path("docs", "index.md"), "")
    assert "Deployment/docs" not in read(".")[0]


def test_plain_manifests_are_a_variant_of_an_overlay_in_another_namespace():
    workloads = [deployment(name, container={"image": name}) for name in ("cart", "mail")]
    write("services/prod/app.yaml", *workloads, deployment("db"), deployment("queue"))
    write("all.yaml", *workloads)
    kustomization("services/prod", "app.yaml", namespace="shop")
    assert list(offered(".")) == ["all.yaml", "services"]


def test_values_choose_a_chart_over_what_was_rendered_from_it():
    chart("charts/shop", released())
    chart("charts/common", type="library")
    write("rendered.yaml", deployment("live-web"))
    objects, left_out = read(".", settings=["count=5"], release="mine")
    assert {name: obj["spec"]["replicas"] for name, obj in objects.items()} == {"Deployment/mine-web": 5}
    assert list(left_out) == ["charts/common", "rendered.yaml"]
    chart("charts/mail", released("mail"))
    assert offered(".") == {
        "charts": {"default/release-mail": 2, "default/release-web": 2},
        "rendered.yaml": {"default/live-web": 2},
    }
    assert "--set: is for one Helm chart, and there are charts/mail and" in refusal(".", settings=["count=5"])


@pytest.mark.parametrize("path", ["shop", "."])
def test_a_chart_without_its_dependencies_is_refused_and_no_test_is_tried_in_its_place(path):
    chart("shop", released(), dependencies=[{"name": "db", "version": "1.0.0", "repository": "file://../absent"}])
    write("e2e/app.yaml", deployment())
    assert "run `helm dependency build shop`" in refusal(path)


@pytest.mark.fast
def test_a_collection_of_charts_is_listed_before_any_is_rendered(commands):
    for number in range(MOST_RENDERED + 1):
        write(f"charts/c{number}/Chart.yaml", "name: shop")
    assert refusal(".").count(" survive charts/c") == MOST_RENDERED + 1
    assert commands == []


def test_a_chart_sees_the_kinds_and_the_release_that_are_served():
    data = {
        "budget": '{{ .Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget" }}',
        "version": "{{ .Capabilities.KubeVersion.Version }}",
    }
    chart("shop", thing("v1", "ConfigMap", data=data))
    (found,) = Sources(["shop"]).read()
    assert (found.object["data"], found.place_of("data")) == (
        {"budget": "true", "version": RELEASE},
        "shop/templates/0.yaml",
    )


@pytest.mark.fast
def test_helm_gets_every_api_of_discovery(commands):
    write("shop/Chart.yaml", "name: shop")
    read("shop")
    given = {word.removeprefix("--api-versions=") for word in commands[0] if word.startswith("--api-versions=")}
    served = {f"{kind.group}/{kind.version}/{kind.kind}".removeprefix("/") for kind in BUILT_IN_DISCOVERY}
    assert given == served | {name.rpartition("/")[0] for name in served}


def test_hooks_are_what_an_installation_leaves_of_them():
    def hook(name, events, policy="before-hook-creation"):
        annotations = {"helm.sh/hook": events, "helm.sh/hook-delete-policy": policy}
        return thing("v1", "ConfigMap", name, {"annotations": annotations})

    ordinary = thing("v1", "ConfigMap", "twin", data={"is": "ordinary"})
    twins = hook("twin", "pre-install", "hook-succeeded"), ordinary
    others = hook("kept", "pre-upgrade, post-install"), hook("test", "test"), hook("upgrade", "pre-upgrade")
    chart("shop", hook("deleted", "pre-install", "hook-failed,hook-succeeded"), *twins, *others)
    sources = Sources(["shop"])
    found = sources.read()
    assert (names(found), names(sources.deleted_hooks)) == (["kept", "twin"], ["deleted"])
    assert found[0].object["data"] == ordinary["data"]


def exported(obj, owner=None, namespace="shop", **fields):
    metadata = {"uid": "1", "resourceVersion": "7", "managedFields": [], "namespace": namespace, **obj["metadata"]}
    if owner:
        reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["metadata"]["name"]}
        metadata["ownerReferences"] = [{**reference, "controller": True}]
    return {**obj, "metadata": metadata, "status": {}, **fields}


@pytest.mark.fast
def test_an_export_loses_what_the_server_has_set():
    def in_shop(obj, **metadata):
        return {**obj, "metadata": {**obj["metadata"], "namespace": "shop", **metadata}}

    annotations = {"team": "a", "kubectl.kubernetes.io/last-applied-configuration": "{}"}
    token = [{"name": "kube-api-access-x"}]
    pod = {"nodeName": "a", "priority": 0, "volumes": token, "containers": [{"name": "a", "volumeMounts": token}]}
    labels = {"batch.kubernetes.io/controller-uid": "1", "app": "a"}
    job = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}}}
    items = [
        in_shop(deployment(), annotations=annotations),
        service("web", {"port": 80, "nodePort": 30000}, clusterIP="10.0.0.1", clusterIPs=["10.0.0.1"]),
        service("db", clusterIP="None"),
        thing("v1", "Pod", spec=pod),
        thing("batch/v1", "Job", spec=job),
        thing("v1", "PersistentVolumeClaim", spec={"volumeName": "pvc-1"}),
    ]
    write("all.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": list(map(exported, items))}, indent=4))
    assert list(read("all.json")[0].values()) == [
        in_shop(deployment(), annotations={"team": "a"}),
        in_shop(service()),
        in_shop(service("db", clusterIP="None")),
        in_shop(thing("v1", "Pod", spec={"containers": [{"name": "a"}]})),
        in_shop(thing("batch/v1", "Job", spec={"template": {"metadata": {"labels": {"app": "a"}}}})),
        in_shop(thing("v1", "PersistentVolumeClaim", spec={})),
    ]


@pytest.mark.fast
def test_an_export_loses_what_the_cluster_has_made():
    replica_set, cron_job = thing("apps/v1", "ReplicaSet"), thing("batch/v1", "CronJob")
    operated = thing("example.test/v1", "Database", "main")
    stateful_set = deployment("db", kind="StatefulSet", volumeClaimTemplates=[{"metadata": {"name": "data"}}])
    owners = exported(deployment()), exported(service()), exported(stateful_set, operated), exported(cron_job)
    write("owners.yaml", *owners)
    write(
        "made.yaml",
        exported(replica_set, deployment()),
        exported(thing("v1", "Pod", "web-1"), replica_set),
        exported(thing("v1", "Pod", "main-1"), operated),
        exported(thing("v1", "Pod", "done"), status={"phase": "Succeeded"}),
        exported(thing("v1", "Pod", "mirror"), thing("v1", "Node")),
        exported(thing("batch/v1", "Job", "nightly"), cron_job),
        exported(thing("batch/v1", "Job"), status={"conditions": [{"type": "Complete", "status": "True"}]}),
        exported(thing("v1", "PersistentVolumeClaim", "data-db-0")),
        exported(thing("v1", "Endpoints")),
        exported(thing("discovery.k8s.io/v1", "EndpointSlice"), service()),
        exported(thing("v1", "Event")),
        exported(thing("v1", "ConfigMap", "kube-root-ca.crt")),
        exported(service("kubernetes"), namespace="default"),
        exported(deployment("dns"), namespace="kube-system"),
    )
    sources = Sources(["made.yaml", "owners.yaml"])
    assert [manifest.object["kind"] for manifest in sources.read()] == [owner["kind"] for owner in owners]
    assert sources.notes == [
        "Kubernetes' own namespaces were left out: kube-system.",
        "Pods were left out, because their controller is a custom resource or was not read: those of Database main.",
    ]


def test_an_export_of_one_of_kubernetes_own_namespaces_is_taken():
    write("dns.yaml", exported(deployment("dns"), namespace="kube-system"))
    assert list(read("dns.yaml")[0]) == ["Deployment/dns"]


@pytest.mark.fast
def test_a_running_cluster_is_read_like_an_export(monkeypatch):
    quota = thing("v1", "ResourceQuota", metadata={"namespace": "shop", "annotations": {"team": "a"}})
    operated = exported(thing("v1", "Pod"), thing("example.test/v1", "Database", "main"))
    stored = [exported(quota), operated, exported(deployment("dns"), namespace="kube-system")]

    class Cluster:
        async def client(self):
            return self

        async def list(self, kind, namespace=""):
            return {"items": [obj for obj in stored if obj["kind"] == kind]}

    async def without_faults(session):
        return {"rules": [], "held": []}

    monkeypatch.setattr(running_cluster, "current_status", without_faults)
    monkeypatch.setattr(running_cluster, "RunningCluster", SimpleNamespace(at=lambda where: nullcontext(Cluster())))
    monkeypatch.setattr(running_cluster, "spec_to_run_on", lambda where: ClusterSpec(runtime="container"))
    notes = []
    manifests, _ = asyncio.run(running_cluster.read_cluster(Path("dev"), "", notes))
    assert [manifest.object for manifest in manifests] == [quota]
    assert ["Database main" in note for note in notes] == [True]


def test_a_chart_that_is_named_beside_its_folder_is_read_once_and_noted():
    chart("charts/docs", released("docs"))
    chart("charts/web", released().replace("default 2", 'required "needed"'))
    sources = Sources([".", "charts/docs", "charts/web"], settings=["count=5"])
    assert [manifest.object["spec"]["replicas"] for manifest in sources.read()] == [5, 5]
    assert "The workloads were taken from charts/docs and charts/web." in sources.notes


def test_a_chart_that_renders_an_invalid_object_is_refused_with_a_remedy():
    chart("web", thing("v1", "Service", spec={"ports": [{"name": "http"}]}))
    assert "give yours with --values or --set" in refusal("web")
