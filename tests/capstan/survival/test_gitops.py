"""`survive` reads what Flux and Argo CD deploy."""

import re
import shlex
import subprocess  # noqa: TID251  # the suggested command is run as its user would
import threading  # noqa: TID251  # helm needs a real server
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest
import yaml

import capstan
from capstan.cli.experiments.survive import describe
from capstan.survival.report.unread import Lacked
from capstan.survival.sources.gitops import flux, following
from capstan.survival.sources.gitops.substitution import Substitution
from capstan.survival.sources.reading import Sources
from tests.capstan.survival.applications import deployment, service
from tests.capstan.survival.test_sources import chart, kustomization, offered, refusal, thing, write
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow
URL = "https://git.example.test/team/shop"
OWN = {"kind": "GitRepository", "name": "flux-system"}
SOURCE = "source.toolkit.fluxcd.io/v1"


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(".git/config", '[remote "origin"]\n\turl = git@git.example.test:Team/shop.git\n')


def workload(name="web", replicas=1):
    return f"""apiVersion: apps/v1
kind: Deployment
metadata:
  name: {name}
spec:
  replicas: {replicas}
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec: {{containers: [{{name: web, image: "web:1"}}]}}
"""


def shop(path="charts/shop"):
    """Its replicas are the sum of four values, so that each digit shows where one came from."""
    replicas = "{{ add .Values.a .Values.b .Values.c .Values.d }}"
    service = thing("v1", "Service", "{{ .Release.Name }}", spec={"ports": [{"port": 80}]})
    chart(path, workload("{{ .Release.Name }}", replicas), service)
    write(f"{path}/values.yaml", {"a": 1})


def sync(name, path, **spec):
    spec = {"path": path, "sourceRef": OWN, **spec}
    return thing("kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, {"namespace": "flux-system"}, spec=spec)


def release(name="web", of=None, **spec):
    template = {"spec": {"chart": "charts/shop", "sourceRef": OWN, **(of or {})}}
    return thing("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, spec={"chart": template, **spec})


def application(name, path, namespace="shop", cluster="in-cluster", **source):
    spec = {"source": {"repoURL": URL, "path": path, **source}}
    spec["destination"] = {"name": cluster, "namespace": namespace}
    return thing("argoproj.io/v1alpha1", "Application", name, spec=spec)


def application_set(generator, template, **spec):
    spec = {"generators": [generator], "template": template, **spec}
    return thing("argoproj.io/v1alpha1", "ApplicationSet", "all", spec=spec)


def scaling(replicas):
    return {"target": {"kind": "Deployment"}, "patch": f"- {{op: add, path: /spec/replicas, value: {replicas}}}"}


def deployed(*paths, unread=(), **options):
    """Returns the replicas by "namespace/name", and the sources."""
    sources = Sources(paths or ["."], **options)
    found = [manifest.object for manifest in sources.read() if manifest.object["kind"] == "Deployment"]
    assert [part.name for part in sources.unread] == list(unread), sources.unread
    return {"{namespace}/{name}".format(**obj["metadata"]): obj["spec"]["replicas"] for obj in found}, sources


@pytest.mark.fast
def test_flux_is_followed_from_the_chosen_cluster_and_through_its_cycle():
    for cluster, replicas in (("edge", 1), ("production", 3), ("staging", 2)):
        write(f"clusters/{cluster}/flux-system/sync.yaml", sync("flux-system", f"./clusters/{cluster}"))
        write(
            f"clusters/{cluster}/apps.yaml", sync("apps", "./apps", postBuild={"substitute": {"PODS": str(replicas)}})
        )
    write("apps/deep/web.yaml", workload(replicas="${PODS}"))
    write("apps/old/web.yaml", workload("ignored"))
    write(".sourceignore", "# comment\n\nold/\n")
    write("unused/web.yaml", workload("unused"))
    write("unused/release.yaml", release())
    assert [own["default/web"] for own in offered(".").values()] == [1, 3, 2]
    found, sources = deployed(excluded=["clusters/edge", "clusters/staging"])
    assert found == {"default/web": 3}
    assert "excluded" in sources.files["clusters/staging/flux-system/sync.yaml"]
    assert "no declaration" in sources.files["unused/web.yaml"]
    assert not sources.files["apps/deep/web.yaml"]
    assert deployed("clusters/staging")[0] == deployed("clusters/staging/apps.yaml")[0] == {"default/web": 2}


def test_flux_edits_the_kustomization_and_loads_files_from_the_whole_repository():
    write("shared/web.yaml", workload())
    kustomization("app", "../shared/web.yaml", namePrefix="old-", namespace="old")
    write("extra/cache.yaml", workload("cache"))
    kustomization("extra", "cache.yaml", kind="Component", apiVersion="kustomize.config.k8s.io/v1alpha1")
    edits = {"targetNamespace": "shop", "namePrefix": "new-", "components": ["../extra"], "patches": [scaling(4)]}
    write("sync.yaml", sync("app", "app", **edits), sync("plain", "shared", targetNamespace="plain"))
    found, sources = deployed()
    assert found == {"shop/new-web": 4, "shop/new-cache": 4, "plain/web": 1}
    web = next(each for each in sources.manifests if each.object["metadata"]["name"] == "new-web")
    assert web.place_of("spec.selector").startswith("shared/web.yaml:7")
    assert sources.declared[web.installation].path == Path("app")


DIGEST = "sha256:" + "a" * 64


@pytest.mark.parametrize(
    ("own", "declaration", "image"),
    [
        ({"newName": "mirror"}, sync("app", "app", images=[{"name": "web", "newTag": "3"}]), "mirror:3"),
        ({"newTag": "2"}, sync("app", "app", images=[{"name": "web", "newName": "mirror"}]), "mirror:2"),
        ({"digest": DIGEST}, sync("app", "app", images=[{"name": "web", "newTag": "3"}]), "web:3"),
        ({"newName": "mirror"}, application("app", "app", kustomize={"images": ["web:3"]}), "web:3"),
    ],
    ids=["tag", "name", "digest", "argo"],
)
def test_flux_merges_an_image_into_that_of_the_kustomization_and_argo_replaces_it(own, declaration, image):
    write("app/web.yaml", workload())
    kustomization("app", "web.yaml", images=[{"name": "web", **own}])
    write("sync.yaml", declaration)
    [web] = (each.object for each in deployed()[1].manifests if each.object["kind"] == "Deployment")
    assert web["spec"]["template"]["spec"]["containers"][0]["image"] == image


@pytest.mark.fast
def test_an_artifact_that_is_cut_out_of_the_repository_is_read_there():
    write("apps/live/web.yaml", workload())
    copy = {"from": "@all/apps/live/**", "to": "@artifact/live/"}
    spec = {"sources": [{"alias": "all", **OWN}], "artifacts": [{"name": "apps", "copy": [copy]}]}
    generator = thing("source.extensions.fluxcd.io/v1beta1", "ArtifactGenerator", spec=spec)
    write("sync.yaml", generator, sync("apps", "./live", sourceRef={"kind": "ExternalArtifact", "name": "apps"}))
    assert deployed("sync.yaml")[0] == {"default/web": 1}


@pytest.mark.fast
def test_variables_come_from_a_configmap_that_another_kustomization_brings():
    write("app/web.yaml", workload(replicas="${PODS:=1}"))
    app = sync("app", "app", postBuild={"substituteFrom": [{"kind": "ConfigMap", "name": "vars"}]})
    write("sync.yaml", app)
    assert deployed(unread=["ConfigMap/flux-system/vars"])[0] == {"default/web": 1}
    for folder, count in (("one", "5"), ("other", "6")):
        write(
            f"{folder}/vars.yaml", thing("v1", "ConfigMap", "vars", {"namespace": "flux-system"}, data={"PODS": count})
        )
    write("sync.yaml", app, sync("vars", "other"))
    assert deployed()[0] == {"default/web": 6}


@pytest.mark.fast
def test_variables_have_the_functions_that_flux_documents():
    text = "${A} $A $${A} ${B} ${B:=${A}} ${A:1:2} ${A/./-} ${A//./-} ${SEALED}"
    expected = "a.b.c $A ${A}  a.b.c .b a-b.c a-b-c ${SEALED}"
    assert Substitution({"A": "a.b.c", "SEALED": None}, is_complete=True).in_text(text) == expected


@pytest.mark.fast
def test_variables_are_trimmed_measured_and_replaced_at_their_ends():
    text = r"${A#*.} ${A##*.} ${A%.*} ${A%%.*} ${#A} ${A^} ${A/#a/x} ${A/%c/x} ${A//./\/} ${B:?x} ${A:+x}"
    expected = "b.c c a.b a 5 A.b.c x.b.c a.b.x a/b/c x a.b.c"
    assert Substitution({"A": "a.b.c"}, is_complete=True).in_text(text) == expected


@pytest.mark.fast
def test_flux_can_substitute_without_variables_and_skips_ignored_objects():
    write("app/web.yaml", workload(replicas="${PODS:=2}"))
    write("app/.sourceignore", "web.yaml\n")
    skipped = thing("v1", "ConfigMap", "off", {"annotations": {"kustomize.toolkit.fluxcd.io/ssa": "Ignore"}})
    write("app/maps.yaml", skipped, thing("v1", "ConfigMap", data={"a": "$$HOME"}))
    source = thing(SOURCE, "GitRepository", "flux-system", spec={"ignore": "!web.yaml"})
    newer = {"buildMetadata": ["originAnnotations"], "ignore": [{"paths": ["/spec/replicas"]}]}
    write("sync.yaml", source, sync("app", "app", postBuild={"substituteStrategy": "Always"}, **newer))
    found, sources = deployed("sync.yaml")
    assert found == {"default/web": 2}
    assert [m.object.get("data") for m in sources.manifests if m.object["kind"] == "ConfigMap"] == [{"a": "$HOME"}]


def test_a_folder_without_manifests_still_gets_its_components():
    write("app/README.md", "")
    write("extra/web.yaml", workload())
    kustomization("extra", "web.yaml", kind="Component", apiVersion="kustomize.config.k8s.io/v1alpha1")
    write("sync.yaml", sync("app", "app", components=["../extra"]))
    assert deployed("sync.yaml")[0] == {"default/web": 1}


def test_a_release_takes_literal_values_and_does_without_an_optional_key_and_its_schema():
    chart("charts/shop", workload(replicas="{{ len .Values.a }}"))
    write("charts/shop/values.schema.json", '{"required": ["other"]}')
    ref = {"kind": "ConfigMap", "name": "values"}
    entries = [{**ref, "optional": True}, {**ref, "valuesKey": "a", "targetPath": "a", "literal": True}]
    web = release(valuesFrom=entries, install={"disableSchemaValidation": True}, postRenderStrategy="combined")
    write("all.yaml", web, thing("v1", "ConfigMap", "values", data={"a": r"{a,\b}"}))
    assert deployed("all.yaml")[0] == {"default/web": 6}


def test_argo_prefers_a_kustomization_to_a_chart_and_expands_its_variables():
    shop()
    write("charts/shop/web.yaml", workload(replicas=4))
    write("charts/shop/hook.yaml", workload("hook\n  annotations: {argocd.argoproj.io/hook: 'SyncFail,PostDelete'}"))
    kustomization("charts/shop", "web.yaml", "hook.yaml")
    edits = {"images": ["web:$ARGOCD_APP_NAME$UNSET"], "commonLabels": {"of": "${ARGOCD_APP_NAME}"}}
    write("apps.yaml", application("a", "charts/shop"), application("b", "charts/shop", "b", kustomize=edits))
    found, sources = deployed("apps.yaml")
    assert found == {"shop/web": 4, "b/web": 4}
    pod = sources.manifests[-1].object["spec"]["template"]
    assert (pod["metadata"]["labels"]["of"], pod["spec"]["containers"][0]["image"]) == ("b", "web:b")


def test_a_pattern_does_not_repeat_a_file_of_values_that_is_named():
    shop()
    write("charts/shop/a.yaml", {"a": 2})
    write("charts/shop/z.yaml", {"a": 3})
    write("app.yaml", application("web", "charts/shop", helm={"valueFiles": ["z.yaml", "?.yaml"]}))
    assert deployed("app.yaml")[0] == {"shop/web": 2}


@pytest.mark.parametrize("has_folders", [False, True])
def test_too_many_missing_charts_are_refused_at_once_and_one_of_them_needs_one_download(has_folders, monkeypatch):
    require_kubernetes("helm")
    monkeypatch.setattr(following, "MOST_CHARTS", 2)
    for name, values in (("agent", {}), ("web", {"service": {"port": 80}}), ("worker", {})):
        source = thing(SOURCE, "OCIRepository", name, spec={"url": f"oci://registry.example.test/{name}"})
        ref = {"kind": "OCIRepository", "name": name}
        write(f"apps/{name}/all.yaml", source, release(name, chart=None, chartRef=ref, values=values))
        if has_folders:
            write(f"cluster/{name}.yaml", sync(name, f"apps/{name}"))
    rendered, read = [], following.Declared.read
    monkeypatch.setattr(following.Declared, "read", lambda self: rendered.append(self.path.name) or read(self))
    assert "survive . --app=NAME`, and repeat --app for more. The names are agent, web, worker" in refusal(".")
    assert rendered == []
    write("docs.yaml", workload("docs"))
    [part] = deployed(".", "docs.yaml", apps=["web"], unread=["HelmRelease/default/web"])[1].unread
    (folder,) = re.findall(r"^helm pull \S+/web --untar --untardir (\S+)$", part.command)
    shop(f"{folder}/web")
    assert deployed(apps=["web"])[0] == {"default/web": 1}


def test_each_release_of_a_chart_has_its_name_and_its_values_beside_what_nothing_declares():
    shop()
    require_kubernetes("kubectl")
    write("large.yaml", {"b": 10, "c": 100, "d": 1000})
    write("banner.yaml", workload("banner"))
    data = {"values.yaml": "{c: 200, d: 2000, word: very-private}", "one": "7"}
    whole = {"kind": "Secret", "name": "values"}
    write(
        "releases.yaml",
        thing("v1", "Secret", "values", stringData=data),
        release("a", {"valuesFiles": ["large.yaml"]}, valuesFrom=[whole], values={"d": 3000}, targetNamespace="shop"),
        release("b", releaseName="own", valuesFrom=[{**whole, "valuesKey": "one", "targetPath": "a"}], values={"a": 2}),
        release("c", postRenderers=[{"kustomize": {"patches": [scaling(9)]}}], valuesFrom=[{**whole, "name": "lost"}]),
    )
    found, sources = deployed(unread=["Secret/default/lost"])
    assert found == {"shop/shop-a": 3210, "default/own": 7, "default/c": 9, "default/banner": 1}
    assert "very-private" not in sources.output.secrets.in_text("it is very-private")


@pytest.mark.fast
def test_a_long_name_of_a_release_is_shortened_as_in_the_manual_of_flux():
    long = release("with-a-nice-object-name", targetNamespace="a-very-lengthy-target-namespace")
    assert flux.release_name(long) == "a-very-lengthy-target-namespace-with-a-n-97af5d7f41f3"


def test_one_command_fetches_the_charts_to_where_the_next_run_finds_them(tmp_path_factory, monkeypatch):
    served = tmp_path_factory.mktemp("served")
    for name in ("HELM_CACHE_HOME", "HELM_CONFIG_HOME", "KUBECONFIG"):
        monkeypatch.setenv(name, str(served / name))
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    shop(served / "shop")
    shop(served / "till")
    subprocess.run("helm package shop till && helm repo index .", shell=True, cwd=served, check=True)
    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=served)) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        write("sources/charts.yaml", thing(SOURCE, "HelmRepository", "charts", spec={"url": url}))
        published = {"chart": "shop", "version": ">=1.0.0", "sourceRef": {"kind": "HelmRepository", "name": "charts"}}
        till = application("till", "", repoURL=url, chart="till", helm={"valueFiles": ["$own/till.yaml"]})
        till["spec"]["sources"] = [till["spec"].pop("source"), {"repoURL": URL, "ref": "own"}]
        write("till.yaml", {"a": 5})
        write("apps/all.yaml", release(of=published, values={"a": 2}), till)
        write("apps/docs.yaml", deployment("docs"), service("docs"))
        answer = capstan.survive("apps", world="sim", faults=["delete"], jobs=1)
        assert [part.name for part in answer.unread] == ["Application/default/till", "HelmRelease/default/web"]
        (command,) = re.findall(r"`(sh \S+fetch.sh)`", describe(answer))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            subprocess.run(command, shell=True, check=True)
        finally:
            server.shutdown()
    assert deployed("apps")[0] == {"default/docs": 2, "default/web": 2, "shop/till": 5}


@pytest.mark.fast
def test_what_is_in_a_registry_or_in_another_repository_is_named_with_its_command():
    write("app/web.yaml", workload())
    spec = {"url": "oci://user:hunter22@registry.example.test/charts/shop", "ref": {"tag": "1.2.3"}}
    by_ref = release(chart=None, chartRef={"kind": "OCIRepository", "name": "web"})
    foreign = application("foreign", "app", repoURL="https://git.example.test/other/thing", targetRevision="v1")
    write("all.yaml", thing(SOURCE, "OCIRepository", spec=spec), by_ref, application("own", "app"), foreign)
    clone, pull = deployed(unread=["Application/default/foreign", "HelmRelease/default/web"])[1].unread
    assert pull.command.startswith("helm pull oci://registry.example.test/charts/shop --version 1.2.3 ")
    write(f"{shlex.split(clone.command)[3]}/app/web.yaml", workload("foreign"))
    assert deployed(excluded=["HelmRelease"])[0] == {"shop/web": 1, "shop/foreign": 1}


@pytest.mark.fast
def test_a_word_that_looks_like_a_password_elsewhere_does_not_spoil_the_command():
    write("app.yaml", application("web", "", repoURL="registry.example.test/vaultmaker", chart="shop"))
    write("settings.yaml", thing("v1", "ConfigMap", data={"password": "vaultmaker"}))
    _, sources = deployed(unread=["Application/default/web"])
    assert "oci://registry.example.test/vaultmaker/shop" in sources.output.secrets.in_text(sources.unread[0].command)


@pytest.mark.fast
def test_a_mirror_is_known_by_its_paths():
    write("app/web.yaml", workload())
    write("app.yaml", application("web", "app", repoURL="http://gitea.gitea:3000/ops/all", targetRevision="v2"))
    found, sources = deployed()
    assert found == {"shop/web": 1}
    assert "was taken for this repository" in str(sources.notes)
    assert "not at the revision v2" in str(sources.notes)


def test_argo_has_options_for_helm_kustomize_and_directories():
    shop()
    write("values/large.yaml", {"b": 10, "c": 100, "d": 1000})
    helm = {"valueFiles": ["/values/large.yaml", "none.yaml"], "ignoreMissingValueFiles": True, "releaseName": "own"}
    helm |= {"values": "{c: 200, d: 2000}", "parameters": [{"name": "d", "value": "3000"}]}
    write("base/web.yaml", workload())
    kustomization("base", "web.yaml")
    kustomize = {"nameSuffix": "-b", "replicas": [{"name": "web", "count": "2"}], "images": ["web=host:5000/new:2"]}
    for name in ("top", "deep/kept", "deep/old"):
        write(f"plain/{name}.yaml", workload(Path(name).name))
    write(
        "apps.yaml",
        application("a", "charts/shop", helm=helm),
        application("b", "base", kustomize=kustomize),
        application("c", "plain", "flat"),
        application("d", "plain", directory={"recurse": True, "exclude": "{top.yaml,*old*}"}),
    )
    found, sources = deployed("apps.yaml")
    assert found == {"shop/own": 3211, "shop/web-b": 2, "flat/top": 1, "shop/kept": 1}
    assert "'image': 'host:5000/new:2'" in str([each.object for each in sources.manifests])


def test_a_chart_of_too_many_applications_is_refused_with_their_names(monkeypatch):
    monkeypatch.setattr(following, "MOST_CHARTS", 2)
    shop()
    each = yaml.safe_dump(application("{{ $name }}", "charts/shop", helm={"values": "a: {{ $count }}"}))
    chart("charts/all", "{{ range $name, $count := .Values.apps }}\n---\n" + each + "{{ end }}")
    write("charts/all/values-production.yaml", {"apps": {"api": 2, "till": 3, "web": 4}})
    assert "survive . --app=NAME`, and repeat --app for more. The names are api, till, web" in refusal(".")
    assert deployed(apps=["api", "web"])[0] == {"shop/api": 2, "shop/web": 4}
    assert "name one of api, till, web" in refusal(".", apps=["wep"])


@pytest.mark.fast
def test_the_applications_for_several_environments_and_clusters_are_listed():
    write("web/web.yaml", workload())
    write("runner/runner.yaml", workload("runner"))
    write(
        "argo/apps.yaml",
        application("all", "argo", "argocd"),
        application("web-staging", "web", "staging"),
        application("web", "web"),
        application("web-asia", "web", cluster="asia"),
        application("test-runner", "runner"),
    )
    assert offered(".") == {
        "cluster in-cluster, staging": {"staging/web": 1, "shop/runner": 1},
        "cluster in-cluster, no named environment": {"shop/web": 1, "shop/runner": 1},
        "cluster asia": {"shop/web": 1},
    }
    assert deployed(apps=["web-staging"])[0] == {"staging/web": 1}


@pytest.mark.fast
def test_a_workload_that_two_applications_define_differently_is_not_dropped_in_silence():
    write("one/web.yaml", workload())
    write("other/web.yaml", workload(replicas=2))
    write("apps.yaml", application("one", "one"), application("other", "other"))
    assert deployed(unread=["Application/default/other"])[0] == {"shop/web": 1}


def test_an_application_in_a_broken_kustomize_folder_is_still_followed():
    write("web/web.yaml", workload())
    write("argo/web.yaml", application("web", "web"))
    kustomization("argo", "web.yaml", "gone.yaml")
    assert deployed(unread=["argo"])[0] == {"shop/web": 1}
    assert [each.object["kind"] for each in Sources(["argo/web.yaml"]).read()] == ["Deployment"]


@pytest.mark.parametrize("is_go", [False, True])
def test_the_generators_of_a_set_combine(is_go):
    require_kubernetes("helm")
    for name in ("A_a", "b", "off"):
        write(f"apps/{name}/web.yaml", workload(name[0].lower()))
        write(f"apps/{name}/config.json", '{"team": {"name": "red"}, "id": "' + name + '"}')
    path, team = ("{{ .path.path }}", "{{ .team.name | lower }}") if is_go else ("{{path}}", "{{ team.name }}")
    name = "{{ .path.basename | normalize }}" if is_go else "{{path.basenameNormalized}}"
    folders = {"git": {"repoURL": URL, "directories": [{"path": "apps/*"}, {"path": "apps/off", "exclude": True}]}}
    files = {"git": {"repoURL": URL, "files": [{"path": f"{path}/config.json"}]}}
    changes = {"list": {"elements": [{"id": "b", "team": {"name": "blue"}}, {"id": "none"}]}}
    merged = {"merge": {"mergeKeys": ["id"], "generators": [{"matrix": {"generators": [folders, files]}}, changes]}}
    write("set.yaml", application_set(merged, application(name, path, team), goTemplate=is_go))
    found, sources = deployed("set.yaml")
    assert found == {"red/a": 1, "blue/b": 1}
    assert list(sources.declared) == ["Application default/a-a", "Application default/b"]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("declaration", "reason"),
    [
        (sync("x", "app", newField=True), "spec.newField"),
        (sync("x", "../"), "leads out"),
        (sync("x", "app", patches=[{"path": "patch.yaml"}]), "patches.path"),
        (sync("x", "app", components="one"), "no list"),
        (sync("x", "app/web.yaml"), "cannot be read"),
        (sync("x", "./", sourceRef={"kind": "GitRepository", "name": "other"}), "was not found"),
        (release("x", chart=None), "names no chart"),
        (release("x", {"chart": "app"}, releaseName="--help"), "name of a release"),
        (application("x", "gone"), "does not exist"),
        (application("x", "app", plugin={}), "plugin"),
        (application("x", "app", helm={"fileParameters": [{}]}), "helm.fileParameters"),
        (application("x", "app", helm={"valueFiles": ["a,b.yaml"]}), "cannot be given"),
        (application_set({"clusters": {}}, {}), "needs a cluster"),
    ],
)
def test_what_is_not_honoured_is_unread(declaration, reason):
    write("app/web.yaml", workload())
    write("declaration.yaml", declaration)
    sources = Sources(["."])
    sources.read()
    (part,) = sources.unread
    assert reason in part.reason
    assert part.place.startswith("declaration.yaml:")


@pytest.mark.parametrize("paths", [["."], ["app.yaml"], [".", "charts/shop"]])
def test_the_options_for_a_chart_are_added_to_its_declaration(paths):
    shop()
    write("app.yaml", application("web", "charts/shop", helm={"valuesObject": {"b": 10, "c": 100}}))
    write("mine.yaml", {"a": 2})
    found, sources = deployed(*paths, values=["mine.yaml"], settings=["b=30"], release="mine")
    assert found == {"shop/mine": 132}
    assert sources.notes[1] == "Application default/web also got your --values, --set and --release."
    write("mine.yaml", {"c": 200})
    assert "--values: Application default/web sets c" in refusal(*paths, values=["mine.yaml"])


def test_an_option_for_one_of_several_declared_charts_needs_a_choice():
    shop()
    shop("charts/mail")
    write("apps.yaml", application("web", "charts/shop"), application("mail", "charts/mail"))
    assert "--app" in refusal(".", settings=["a=3"])
    assert "--release: is for one installation" in refusal(".", release="mine")
    assert deployed(settings=["a=3"], apps=["web"])[0] == {"shop/web": 3}


def test_a_chart_without_its_workloads_is_unread_unless_its_declaration_switches_them_off():
    write("docs/docs.yaml", workload("docs"))
    chart("shop", "{{ if .Values.enabled }}\n" + workload() + "{{ end }}")
    [part] = deployed(unread=["shop"])[1].unread
    assert Lacked(None, workloads=["Deployment docs"]).has(part, ["Deployment docs"])
    assert not Lacked(None, workloads=["Deployment web"]).has(part, ["Deployment docs"])
    write("app.yaml", application("web", "shop"))
    deployed(unread=["Application/default/web"])
    write("shop/values.yaml", {"enabled": True})
    write("app.yaml", application("web", "shop", helm={"valuesObject": {"enabled": False}}))
    assert deployed()[0] == {"default/docs": 1}


@pytest.mark.fast
def test_each_production_is_listed_however_it_is_deployed():
    places = {"prod-eu": 2, "prod-uk": 2, "prod-us": 1, "staging": 1}
    for name, replicas in places.items():
        write(f"web/{name}/web.yaml", workload(replicas=replicas))
        write(f"clusters/{name}/sync.yaml", sync("web", f"web/{name}"))
    write("apps.yaml", *(application(f"web-{name}", f"web/{name}", cluster=name) for name in places))
    for path in ("apps.yaml", "clusters", "web"):
        assert [sum(own.values()) for own in offered(path).values()] == list(places.values())


def test_a_declaration_is_excluded_by_the_file_in_which_it_is_written():
    write("base/web.yaml", release())
    write("base/docs.yaml", workload("docs"))
    kustomization("base", "web.yaml", "docs.yaml")
    kustomization("live", "../base")
    deployed(unread=["HelmRelease/default/web"])
    assert deployed(excluded=["base/web.yaml"])[0] == {"default/docs": 1}


def test_workloads_that_no_declaration_deploys_are_named():
    write("clusters/a/sync.yaml", sync("infra", "./infra"))
    write("infra/banner.yaml", workload("banner"))
    write("app/web.yaml", workload())
    write("app/settings.yaml", thing("v1", "ConfigMap", "settings"))
    write("examples/web.yaml", workload())
    shop()
    assert deployed()[1].undeclared == ["app/web.yaml", "charts/shop"]
    assert deployed(".", "app", excluded=["charts"])[1].undeclared == []
