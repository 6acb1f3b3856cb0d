"""What a helmfile, Jsonnet or a packaged chart installs is not missed in silence."""

import shutil
import tarfile

import pytest

from capstan.survival.sources.reading import Sources
from tests.capstan.survival.test_gitops import shop, workload
from tests.capstan.survival.test_sources import write

RELEASES = "releases:\n- name: {{ .Values.name }}\n  chart: ./charts/shop\n"
JSONNET = "{apiVersion: 'apps/v1', kind: 'Deployment', metadata: {name: 'shop'}}"
TANKA = {f"{name}/spec.json": '{"apiVersion": "tanka.dev/v1alpha1"}' for name in ("prod", "staging")}
TANKA |= {f"{name}/main.jsonnet": "import 'shop.libsonnet'" for name in ("prod", "staging")}


@pytest.fixture(autouse=True)
def small_service(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("banner.yaml", workload("banner"))


def unread(*paths, **options):
    sources = Sources([".", *paths], **options)
    sources.read()
    return sources.unread


@pytest.mark.parametrize(
    ("files", "command"),
    [
        ({"helmfile.d/a b.yaml": RELEASES}, "helmfile '--file=helmfile.d/a b.yaml' --environment=default template |"),
        ({"helmfile.yaml.gotmpl": "environments:\n  dev:\n  prod:\n---\n" + RELEASES}, "--environment=prod "),
        ({"a.jsonnet": "import 'b.libsonnet'", "lib/b.libsonnet": JSONNET}, "kubecfg show --jpath=lib a.jsonnet |"),
        ({"a.jsonnet": "k.apps.v1.deployment.new(name) + (import 'a.jsonnet')"}, "kubecfg show a.jsonnet |"),
        (TANKA, "tk show --dangerous-allow-redirect prod |"),
    ],
)
def test_it_is_unread_with_the_command_that_renders_it(files, command):
    for name, text in files.items():
        write(name, text)
    (part,) = unread()
    assert command in part.command
    assert not unread(excluded=[part.name])


def test_examples_development_dashboards_and_what_was_rendered_are_not_missed():
    write("examples/helmfile.yaml", RELEASES)
    write("helmfile.yaml", "environments:\n  dev-a:\n    values: []\n  local: {}\n" + RELEASES)
    write("dev/shop.jsonnet", JSONNET)
    write("vendor/shop.jsonnet", JSONNET)
    write("board.jsonnet", """{expr: 'up{kind="Deployment"}'}""")
    write("panels.jsonnet", "// import 'old.libsonnet'\nimport 'grafonnet/main.libsonnet'")
    with tarfile.open("data-1.0.0.tgz", "w:gz") as archive:
        archive.add("board.jsonnet")
    write("cut-short.tgz", "no archive")
    write("source.jsonnet", JSONNET.replace("shop", "banner"))
    assert not unread()


@pytest.mark.slow
def test_a_chart_is_missed_once_and_only_if_it_was_not_read_in_another_form():
    shop()
    for version in ("1.9.0", "1.10.0"):
        with tarfile.open(f"shop-{version}.tgz", "w:gz") as archive:
            archive.add("charts/shop", "shop")
    write("charts/helmfile.yaml", RELEASES.replace("charts/", ""))
    assert not unread()
    shutil.rmtree("charts")
    (part,) = unread()
    assert part.command.endswith("survive shop-1.10.0.tgz")
    assert not unread(part.path)


def test_jsonnet_is_unread_until_its_library_shows_that_it_makes_no_workload():
    write("shop.jsonnet", "(import 'team/app.libsonnet').new('shop')")
    (part,) = unread()
    assert "team/app.libsonnet" in part.reason
    write("vendor/team/app.libsonnet", "{new(name): {kind: 'ConfigMap'}}")
    assert not unread()


@pytest.mark.slow
def test_a_packaged_chart_is_known_by_its_contents():
    shop()
    with tarfile.open("latest.tgz", "w:gz") as archive:
        archive.add("charts/shop", "shop")
    assert not unread()
    shutil.rmtree("charts")
    assert [part.path for part in unread()] == ["latest.tgz"]


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on PATH")
def test_a_chart_whose_subchart_renders_no_workload_is_unread():
    write("all/Chart.yaml", "apiVersion: v2\nname: all\nversion: 1.0.0\n")
    write("all/templates/a.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n")
    write("all/charts/shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
    write("all/charts/shop/templates/_library.tpl", '{{ define "pods" }}\nkind: Deployment\n{{ end }}')
    assert not unread()
    write("all/charts/shop/templates/a.yaml", "{{ if .Values.enabled }}\n" + workload("shop") + "\n{{ end }}")
    assert [(part.path, part.is_empty) for part in unread()] == [("all", True)]
    assert not unread(settings=["shop.enabled=true"])
