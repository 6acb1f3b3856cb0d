"""What `survive` takes from a folder that declares nothing, and which failures count as unread parts."""

import pytest
import yaml

import capstan
from capstan.survival.sources import choice, pieces
from capstan.survival.sources.reading import Sources
from tests.capstan.survival.applications import deployment, service
from tests.capstan.survival.test_sources import chart, kustomization, offered, released, thing, write

pytestmark = pytest.mark.slow
SHOP = yaml.safe_dump(deployment("shop", container={"image": "IMAGE"}))
UNFILLABLE = SHOP.replace("replicas: 2", "replicas: {{ count }}")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def chosen(path=".", **options):
    """Returns the Deployments as NAMESPACE/NAME, and the unread paths."""
    sources = Sources([path], **options)
    found = [each.object["metadata"] for each in sources.read() if each.object["kind"] == "Deployment"]
    return sorted(f"{each['namespace']}/{each['name']}" for each in found), [part.path for part in sources.unread]


def test_charts_that_collide_are_listed_each_with_the_others():
    for path, image in {"blog": "blog", "wiki": "wiki", "old/wiki": "wiki"}.items():
        chart(path, released().replace("nginx", image))
    chart("mail", released("mail"))
    expected = {"default/release-mail": 2, "default/release-web": 2}
    assert offered(".") == dict.fromkeys(("blog", "old", "wiki"), expected)


@pytest.mark.parametrize(
    "shared",
    [
        lambda name: released().replace("nginx", name),
        lambda name: deployment(container={"image": name}),
        lambda name: deployment(container={"image": name}) | {"metadata": {"name": "web", "namespace": "a"}},
        lambda name: service() | {"metadata": {"name": name}},
        lambda name: thing("v1", "ConfigMap", "{{ .Release.Name }}-settings", data={"of": name}),
    ],
    ids=["release", "name", "namespace", "selector", "settings"],
)
def test_charts_that_one_release_would_mix_up_are_listed(shared):
    for name in ("blog", "wiki"):
        chart(f"{name}/app", deployment(name), shared(name), name="app")
    found = offered(".")
    assert [sorted({"default/blog", "default/wiki"} & set(own)) for own in found.values()] == [
        ["default/blog"],
        ["default/wiki"],
    ]


def test_a_side_chart_gets_no_verdict_in_the_place_of_the_main_one():
    chart("shop", released(), released("cart"), '{{ fail "no store" }}')
    chart("banner", deployment(), service())
    answer = capstan.survive(".", world="sim", jobs=1, faults=["delete"])
    assert answer.status == 2
    assert "no store" in answer.unread[0].reason
    assert chosen(excluded=["shop"]) == (["default/web"], [])


@pytest.mark.parametrize("failing", [["prod"], ["gke", "dev"]])
def test_no_overlay_replaces_one_that_fails(failing):
    write("base/web.yaml", deployment())
    kustomization("base", "web.yaml")
    for name in ("prod", "gke", "dev"):
        absent = ["absent.yaml"] if name in failing else []
        kustomization(f"overlays/{name}", "../../base", *absent, namespace=name)
    assert {"overlays/dev", "overlays/prod"} <= offered(".").keys()
    expected = (["default/web"], ["overlays/prod"]) if "prod" in failing else (["prod/web"], [])
    assert chosen(excluded=["overlays/dev", "overlays/gke"]) == expected


def test_staging_does_not_replace_a_template_for_production():
    write("k8s/production/app.yaml.j2", UNFILLABLE)
    write("k8s/staging/app.yaml", deployment("shop"))
    production, staging = offered(".").values()
    assert "k8s/production/app.yaml.j2" in production
    assert staging == {"default/shop": 2}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("file", "image"),
    [
        ("deployment.tpl", "${REGISTRY}/shop:${TAG}"),
        ("deployment.tmpl", "shop:__TAG__"),
        ("deployment.yaml.j2", "{{ image | default('a') }}"),
        ("deployment.yaml.erb", "<%= ENV['CI'] ? a : b %>"),
        ("deployment.yaml", "{{ .Image }}:{{ .Tag }}"),
    ],
)
def test_a_template_is_read_whether_it_is_found_or_named(file, image):
    write(file, SHOP.replace("IMAGE", image))
    assert chosen() == chosen(file) == (["default/shop"], [])


def test_a_placeholder_for_the_namespace_gets_that_of_the_option():
    write("app.j2", SHOP.replace("\nmetadata:\n", "\nmetadata:\n  namespace: {{ ns }}\n"))
    assert chosen(namespace="live") == (["live/shop"], [])


@pytest.mark.fast
@pytest.mark.parametrize(
    "text",
    [
        UNFILLABLE,
        SHOP.replace("app: shop", "app: {{ app }}"),
        SHOP.replace("  replicas: 2\n", "{% if large %}\n  replicas: 2\n{% endif %}\n"),
        SHOP.replace("  replicas: 2\n", "  strategy: {{ strategy }}\n"),
        SHOP.replace("      containers:", "      affinity: {{ affinity }}\n      containers:"),
    ],
    ids=["number", "selector", "condition", "strategy", "affinity"],
)
def test_a_template_whose_placeholders_decide_the_answer_is_unread(text):
    write("web.yaml", deployment())
    write("shop.j2", text)
    assert chosen() == (["default/web"], ["shop.j2"])


@pytest.mark.fast
def test_what_fails_outside_of_the_application_is_not_unread():
    write("k8s/web.yaml", deployment())
    for file in ("k8s/web.yaml.j2", "examples/a.j2", "tests/.k8s/a.yaml", "README.md.tpl"):
        write(file, UNFILLABLE)
    write("keys/kustomization.yaml", {"secretGenerator": [{"name": "keys", "envs": [".env"]}]})
    assert chosen() == (["default/web"], [])
    write("tools/dev/a.tpl", UNFILLABLE)
    assert chosen() == (["default/web"], ["tools/dev/a.tpl"])


def test_a_collection_is_listed_with_a_command_for_each_chart(monkeypatch):
    monkeypatch.setattr(choice, "MOST_RENDERED", 1)
    chart("a", '{{ fail "no" }}')
    chart("my shop", deployment(), service(), name="shop")
    failing, shop = offered(".").values()
    assert "it does not render" in failing
    assert shop == {"default/web": 2}


def test_plain_files_are_not_compared_in_pairs(monkeypatch):
    compared = []
    monkeypatch.setattr(pieces, "_install_the_same", lambda *pair: compared.append(pair))
    for number in range(5):
        write(f"{number}/app.yaml", deployment(f"web-{number}"))
    assert (len(chosen()[0]), compared) == (5, [])
