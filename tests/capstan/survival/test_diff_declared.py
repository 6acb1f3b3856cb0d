"""The diff of what Flux and Argo CD install."""

import re
from pathlib import Path

import pytest
import yaml

from capstan.survival.sources.gitops.checkout import published_chart
from capstan.survival.sources.left_out import Unusable
from tests.capstan.survival.test_diff import applied, chart, drafted, guard, sleep, two, write
from tests.capstan.survival.test_gitops import URL, application, application_set, release, sync, workload
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(".git/config", f'[remote "origin"]\n\turl = {URL}\n')


def shop(path="charts/shop"):
    chart(path, "web")
    file = Path(path, "templates/web.yaml")
    file.write_text(re.sub(r"(\n  name|app): web", r"\1: {{ .Release.Name }}", file.read_text()))


def changed(draft):
    return re.findall(r"(?m)^\+\+\+ b/(.*)", draft.diff)


def test_a_chart_that_is_installed_twice_gets_values_in_one_release_and_keeps_its_templates():
    shop()
    write("cluster/apps.yaml", sync("apps", "./apps"))
    write("apps/releases.yaml", release("web"), release("api"))
    draft = applied(["."], two(), sleep())
    assert changed(draft) == ["apps/releases.yaml"]
    assert {ref.name: each.replicas for ref, each in draft.application.workloads.items()} == {"web": 2, "api": 1}
    assert draft.left_out["sleep"].endswith("would also reach HelmRelease default/api")


def test_a_value_goes_into_the_patch_of_a_release_that_sets_it():
    require_kubernetes("kubectl")
    shop()
    write("cluster/apps.yaml", sync("apps", "./prod"))
    write("base/web.yaml", release(values={"replicaCount": 3}))
    write("base/kustomization.yaml", {"resources": ["web.yaml"]})
    write("prod/web.yaml", {**release(), "spec": {"values": {"replicaCount": 1}}})
    write("prod/kustomization.yaml", {"resources": ["../base"], "patches": [{"path": "web.yaml"}]})
    draft = applied(["."], two(), sleep(), apps=["web"])
    assert changed(draft) == ["charts/shop/templates/web.yaml", "prod/web.yaml"]


def test_a_fetched_chart_gets_its_values_in_the_text_of_the_application():
    url = "https://charts.example.test"
    with pytest.raises(Unusable) as missing:
        published_chart(url, "shop", "1.0.0")
    shop(f"{missing.value.command.split()[-1]}/shop")
    declared = application(
        "web", "", "default", repoURL=url, chart="shop", targetRevision="1.0.0", helm={"values": "X"}
    )
    text = yaml.safe_dump(declared).replace("X", "|\n        # Few.\n\n        replicaCount: 1")
    write("web.yaml", text)
    draft = applied(["web.yaml"], two(), sleep())
    assert (changed(draft), list(draft.left_out)) == (["web.yaml"], ["sleep"])
    assert Path("web.yaml").read_text() == text.replace("Count: 1", "Count: 2")


@pytest.mark.parametrize("own_file", [True, False])
@pytest.mark.parametrize("apps", [[], ["web"]])
def test_a_generated_application_needs_a_file_of_values_to_itself(own_file, apps):
    shop()
    for name in ("web", "api", "all"):
        write(f"charts/shop/{name}.yaml", "colour: red\n")
    helm = {"valueFiles": ["{{name}}.yaml" if own_file else "all.yaml"]}
    generator = {"list": {"elements": [{"name": "web"}, {"name": "api"}]}}
    write("set.yaml", application_set(generator, application("{{name}}", "charts/shop", "default", helm=helm)))
    draft = drafted(["set.yaml"], two(), apps=apps)
    assert changed(draft) == (["charts/shop/web.yaml"] if own_file else [])
    assert own_file or "no file of values to itself" in draft.left_out["two web"]


@pytest.mark.parametrize("has_kustomization", [True, False])
def test_a_folder_gets_its_patches_under_the_names_before_the_declaration(has_kustomization):
    require_kubernetes("kubectl")
    write("cluster/apps.yaml", sync("apps", "./apps", targetNamespace="shop", namePrefix="my-"))
    write("apps/web.yaml", workload())
    if has_kustomization:
        write("apps/kustomization.yaml", {"resources": ["web.yaml"]})
    where = {"name": "my-web", "namespace": "shop"}
    draft = applied(["."], two(**where), guard(labels={"app": "web"}, **where))
    assert not draft.left_out
    assert "my-" not in draft.diff


@pytest.mark.fast
def test_a_variable_of_flux_stays():
    write("cluster/apps.yaml", sync("apps", "./apps", postBuild={"substitute": {"PODS": "1"}}))
    write("apps/web.yaml", workload(replicas="${PODS}"))
    assert applied(["."], two(), sleep()).left_out == {"two web": "it would replace a variable in web.yaml"}
