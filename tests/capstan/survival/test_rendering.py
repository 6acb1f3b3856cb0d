"""Charts and kustomize folders render as their owners' tools render them, or the refusal has a command that works."""

import shlex
from pathlib import Path

import pytest

from capstan.survival.command import settings
from capstan.survival.sources import chart_remedies, charts, rendering
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.left_out import Unusable
from capstan.survival.sources.reading import Sources
from capstan.survival.sources.rendering import Capabilities
from tests.capstan.survival.applications import deployment
from tests.capstan.survival.test_sources import chart, kustomization, read, refusal, released, thing, write

pytestmark = pytest.mark.slow
NEEDS_API = '{{ if not (.Capabilities.APIVersions.Has "example.test/v1") }}\n{{ fail "install it" }}{{ end }}'
NEEDS_KEY = '{{ $_ := required "give a key" .Values.auth.key }}'


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command_for(path, **options):
    with pytest.raises(Unusable) as caught:
        Sources([path], **options).read()
    assert caught.value.command in str(caught.value)
    return caught.value.command


def test_inline_values_override_files_and_a_string_stays_one():
    chart("shop", thing("v1", "ConfigMap", data={"all": "{{ toJson .Values }}"}))
    write("mine.yaml", {"a": 1, "b": 1})
    strings = ["c=3", charts.assignment("d", "x,y")]
    (found,) = Helm("a", "a", ["mine.yaml"], inline=[{"b": 2}], strings=strings).read(Path("shop")).manifests
    assert found.object["data"]["all"] == '{"a":1,"b":2,"c":"3","d":"x,y"}'


def test_a_chart_gets_the_version_and_the_apis_that_its_refusal_names():
    chart("shop", released(), NEEDS_API, kubeVersion=">=1.20.0-0 <1.30.0-0")
    assert command_for("shop").endswith("survive shop --kube-version 1.29.0 --api-versions example.test/v1")
    assert read("shop", capabilities=Capabilities("1.29.0", ["example.test/v1"]))[0]


@pytest.mark.fast
def test_a_version_in_the_settings_is_no_number():
    assert settings.read("survive: 1\nkubeVersion: 1.30\n", Path("survive.yaml")).given["kubeVersion"] == "1.30"


def test_missing_values_get_placeholders_one_error_after_the_other():
    chart("shop", released(), NEEDS_KEY)
    write("shop/values.schema.json", '{"required": ["host"]}')
    command = command_for("shop", settings=["password=abc"])
    assert command.endswith("survive shop --set host=stand-in --set auth.key=stand-in")


def test_a_file_that_has_the_missing_value_is_suggested_and_that_of_production_first():
    chart("my shop", released(), "{{ if not .Values.bare }}\n" + NEEDS_KEY + "\n{{ end }}", name="shop")
    write("my shop/values.yaml", {"auth": {"key": ""}})
    write("my shop/ci/bare.yaml", {"bare": True})
    write("my shop/ci/whole.yaml", {"auth": {"key": "x"}})
    assert shlex.split(command_for("my shop"))[-3:] == ["my shop", "--values", "my shop/ci/whole.yaml"]
    write("values-prod.yaml", {"count": 3})
    assert command_for("my shop").endswith("--values values-prod.yaml --set auth.key=stand-in")


@pytest.mark.fast
def test_the_search_is_bounded_and_suggests_nothing_that_did_not_render(monkeypatch):
    tries = []

    def render(path, *words):
        tries.append(words)
        raise rendering.Failed(path, "helm", f"- (root): key{len(tries)} is required")

    monkeypatch.setattr(rendering, "render", render)
    write("shop/Chart.yaml", "name: shop")
    assert (command_for("shop"), len(tries)) == ("", 1 + chart_remedies.MOST_TRIES)


def test_locked_dependencies_need_their_repositories_first():
    chart("shop", dependencies=[{"name": "db", "version": "1.0.0", "repository": "https://example.test/a"}])
    write("shop/Chart.lock", {"dependencies": []})
    assert command_for("shop") == "helm repo add example-test-a https://example.test/a && helm dependency build shop"


def test_a_kustomization_loads_any_file_of_its_repository_and_no_other():
    write("repo/.git/config", "")
    write("repo/shared/web.yaml", deployment())
    write("other.yaml", deployment())
    kustomization("repo/prod", "../shared/web.yaml", namePrefix="prod-")
    assert list(read("repo")[0]) == ["Deployment/prod-web"]
    kustomization("repo/prod", "../../other.yaml")
    assert "no file of its repository" in refusal("repo/prod")


def test_a_chart_of_a_kustomization_is_rendered_once_it_is_where_the_command_puts_it():
    entry = {"name": "shop", "repo": "oci://127.0.0.1:1/a", "version": "1.0.0", "releaseName": "mine"}
    kustomization("prod", helmCharts=[entry | {"valuesInline": {"count": 4}}])
    pull = "helm pull oci://127.0.0.1:1/a/shop --version 1.0.0 --untar --untardir prod/charts/shop-1.0.0"
    assert command_for("prod") == pull
    chart("prod/charts/shop-1.0.0/shop", released(), NEEDS_API)
    write("prod/charts/shop-1.0.0/shop/values.yaml", {"count": 1})
    objects, _ = read(".", capabilities=Capabilities(api_versions=["example.test/v1"]))
    assert {name: obj["spec"]["replicas"] for name, obj in objects.items()} == {"Deployment/mine-web": 4}
    kustomization("prod", helmCharts=[entry | {"releaseName": "--help"}])
    assert refusal("prod").endswith("helm template --help was not run")
