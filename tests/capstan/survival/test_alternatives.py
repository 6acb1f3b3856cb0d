"""`survive` lists the clusters, environments and installations of its input, unless the user has chosen one."""

import json
import re
import shutil
from pathlib import Path

import pytest
import yaml

import capstan
from capstan.survival.report.sentences import report_of
from capstan.survival.sources import choice
from capstan.survival.sources.gitops import following
from capstan.survival.sources.reading import Sources
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import CAREFUL, budget, deployment, service
from tests.capstan.survival.test_gitops import application, deployed, sync, workload
from tests.capstan.survival.test_sources import chart, kustomization, offered, refusal, thing, write

pytestmark = pytest.mark.slow
RELEASES = Path(__file__).parents[2] / "releases"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def survive(tmp_path_factory):
    """The tests share their simulated runs."""
    home = tmp_path_factory.mktemp("home")
    return lambda *paths, **options: capstan.survive(
        *paths, world="sim", faults=["delete"], jobs=1, directory=home, **options
    )


def repositories():
    """Writes one application in three ways. Production survives the deletion of a pod, and staging does not."""
    for name, replicas in (("prod", 3), ("staging", 1)):
        for top in ("plain", "flux/web"):
            write(f"{top}/{name}/web.yaml", deployment(replicas=replicas, container=CAREFUL), service())
        write(f"flux/clusters/{name}/sync.yaml", sync("web", f"web/{name}"))
    write("argo/web/web.yaml", deployment(replicas=3, container=CAREFUL), service())
    kustomization("argo/web", "web.yaml")
    staging = application(
        "web-staging", "web", "default", "staging", kustomize={"replicas": [{"name": "web", "count": 1}]}
    )
    write("argo/apps.yaml", application("web", "web", "default", "prod"), staging)


@pytest.mark.fast
def test_clusters_with_different_applications_are_listed():
    for cluster, name in (("attic", "tools"), ("hall", "shop")):
        write(f"clusters/{cluster}/sync.yaml", sync(name, name))
        write(f"{name}/app.yaml", workload(name))
    assert offered(".") == {"clusters/attic": {"default/tools": 1}, "clusters/hall": {"default/shop": 1}}
    assert deployed(apps=["shop"])[0] == deployed(excluded=["clusters/attic"])[0] == {"default/shop": 1}


@pytest.mark.fast
@pytest.mark.parametrize("top", ["clusters", "regions"])
def test_clusters_of_plain_manifests_are_listed_although_nothing_collides(top):
    write(f"{top}/paris/web.yaml", deployment())
    write(f"{top}/tokyo/apps.yaml", deployment(), deployment("api"))
    assert {title: len(found) for title, found in offered(".").items()} == {f"{top}/paris": 1, f"{top}/tokyo": 2}


@pytest.mark.fast
@pytest.mark.parametrize("differing", [deployment(replicas=1), budget()], ids=["workload", "budget"])
def test_regions_are_not_mixed_although_they_share_a_file(differing):
    for region in ("east", "west"):
        write(f"{region}/prod/mailer.yaml", deployment("mailer"))
    write("east/prod/web.yaml", differing)
    write("west/prod/web.yaml", differing | {"metadata": {"name": "web", "labels": {"region": "west"}}})
    write("west/search/app.yaml", deployment("search"))
    found = offered(".")
    assert {region: "default/search" in own for region, own in found.items()} == {"east": False, "west": True}


@pytest.mark.fast
def test_installations_that_are_files_of_one_folder_are_listed_one_by_one():
    for name, replicas in (("ribbon", 1), ("clusterip", 2)):
        write(f"k8s/{name}.yaml", deployment("web", replicas=replicas), deployment("db"))
    write("k8s/all.yaml", deployment("all-in-one"))
    assert offered(".") == {
        "k8s/all.yaml": {"default/all-in-one": 2},
        "k8s/clusterip.yaml": {"default/web": 2, "default/db": 2},
        "k8s/ribbon.yaml": {"default/web": 1, "default/db": 2},
    }


def test_one_environment_of_several_services_is_one_alternative_with_what_all_share():
    for environment, replicas in (("dev", 1), ("prod", 3)):
        write(f"web/{environment}/app.yaml", deployment(replicas=replicas))
        write(f"k8s/api-{environment}.yaml", deployment("api", replicas=replicas))
    write("k8s/db.yaml", deployment("db"))
    assert list(offered(".").values()) == [
        {"default/api": replicas, "default/db": 2, "default/web": replicas} for replicas in (1, 3)
    ]


def test_settings_for_two_environments_are_rivals_only_if_they_have_one_name():
    write("web.yaml", deployment())
    for name in ("prod", "staging"):
        write(f"issuer-{name}.yaml", thing("cert-manager.io/v1", "ClusterIssuer", name))
    assert deployed()[0] == {"default/web": 2}
    for name in ("prod", "staging"):
        write(f"settings/{name}.yaml", thing("v1", "ConfigMap", data={"for": name}))
    assert list(offered(".")) == ["settings/prod.yaml", "settings/staging.yaml"]


def test_an_environment_that_is_derived_from_another_does_not_replace_it():
    write("prod/web.yaml", deployment())
    kustomization("prod", "web.yaml")
    kustomization("staging", "../prod", namespace="staging")
    assert offered(".") == {"prod": {"default/web": 2}, "staging": {"staging/web": 2}}


def test_environments_are_listed_if_only_together_they_are_too_many(monkeypatch):
    monkeypatch.setattr(choice, "MOST_RENDERED", 2)
    monkeypatch.setattr(following, "MOST_FOLDERS", 2)
    apps = []
    for name in ("api", "web"):
        for place in ("dev", "prod"):
            write(f"k8s/{name}/{place}/app.yaml", workload(name))
            kustomization(f"k8s/{name}/{place}", "app.yaml", namespace=place)
            apps.append(application(f"{name}-{place}", f"k8s/{name}/{place}", cluster=place))
    write("apps.yaml", *apps)
    expected = [{f"{place}/api": 1, f"{place}/web": 1} for place in ("dev", "prod")]
    assert list(offered("k8s").values()) == list(offered("apps.yaml").values()) == expected


@pytest.mark.fast
def test_clusters_that_get_the_same_objects_need_no_choice():
    write("web/web.yaml", workload())
    write("apps.yaml", *(application(f"web-{name}", "web", cluster=name) for name in ("eu", "us")))
    assert deployed()[0] == {"shop/web": 1}


def test_a_chart_of_declarations_is_listed_with_each_file_of_values():
    write("web/web.yaml", workload())
    chart("all", yaml.safe_dump(application("web", "web", "PLACE")).replace("PLACE", "{{ .Values.place }}"))
    for place in ("prod", "staging"):
        write(f"all/values-{place}.yaml", {"place": place})
    assert offered(".") == {f"all/values-{place}.yaml": {f"{place}/web": 1} for place in ("prod", "staging")}
    assert len(offered(".", apps=["web"])) == 2
    assert deployed(excluded=["all/values-prod.yaml"])[0] == {"staging/web": 1}


@pytest.mark.parametrize(
    ("top", "stated"),
    [
        ("plain", "paths: [prod]"),
        ("plain", "paths: [.]\nexclude: [staging]"),
        ("flux", "paths: [.]\nexclude: [clusters/staging]"),
        ("argo", "paths: [.]\napps: [web]"),
    ],
)
def test_the_settings_can_make_the_choice(survive, monkeypatch, top, stated):
    repositories()
    monkeypatch.chdir(top)
    with pytest.raises(UsageError, match="there are 2 clusters") as refused:
        survive(".")
    assert refused.value.status == 2
    write("survive.yaml", f"survive: 1\n{stated}")
    assert survive(strict=True).status == 0


@pytest.mark.parametrize("top", ["plain", "flux", "argo"])
@pytest.mark.parametrize("release", ["4ea8d34f", "bbb46362"])
def test_the_baseline_of_a_release_that_chose_by_itself_keeps_its_choice(survive, release, top):
    repositories()
    write("before.json", json.dumps(json.loads((RELEASES / f"survive-{release}.json").read_text())[top]))
    shutil.move(top, "checkout")
    answer = survive("checkout", baseline="before.json")
    assert (answer.status, answer.table["delete"]["web"].harm.outcome) == (0, "unharmed")
    [other] = answer.other_productions
    assert "staging" in other
    assert f"Not chosen, and so not tried: {other}." in report_of(answer).verdict


@pytest.mark.parametrize(
    ("top", "options"), [("plain", {"exclude": ["plain/prod"]}), ("argo", {"apps": ["web-staging"]})]
)
def test_a_baseline_can_choose_staging(survive, top, options):
    repositories()
    answer = survive(top, baseline=survive(top, **options).folder)
    assert answer.table["delete"]["web"].harm.outcome != "unharmed"


def test_a_baseline_that_has_mixed_two_regions_has_made_no_choice(survive):
    for region, name in (("east", "web"), ("west", "api")):
        write(f"k8s/{region}/app.yaml", deployment(name, container=CAREFUL), service(name))
    before = survive("k8s").folder
    write("k8s/west/web.yaml", deployment(replicas=1))
    with pytest.raises(UsageError, match="there are 2 clusters"):
        survive("k8s", baseline=before)


def overlays():
    write("base/web.yaml", deployment())
    kustomization("base", "web.yaml")
    for name, replicas in (("small", 1), ("large", 3)):
        kustomization(f"overlays/{name}", "../../base", replicas=[{"name": "web", "count": replicas}])


def test_the_command_for_an_overlay_names_it_beside_a_template_and_an_extra():
    overlays()
    write("overlays/job/app.yaml", deployment("once", replicas="NUM_NODES"))
    write("overlays/settings/app.yaml", thing("v1", "ConfigMap"))
    for name in ("job", "settings"):
        kustomization(f"overlays/{name}", "app.yaml")
    listing = refusal(".")
    assert re.findall(r"survive (\S*)`", listing) == ["overlays/large", "overlays/small"]
    assert "leave out what cannot be read: overlays/job." in listing


def test_no_offered_command_fails_on_a_part_that_all_alternatives_share():
    overlays()
    write("db/db.yaml", deployment("db"))
    kustomization("cache", "absent.yaml")
    commands = re.findall(r"survive (.*)`", refusal("."))
    assert len(commands) == 2
    for command in commands:
        sources = Sources(["."], excluded=re.findall(r"--exclude=(\S+)", command))
        assert {each.object["metadata"]["name"] for each in sources.read()} == {"web", "db"}
        assert sources.unread == []


def test_a_chart_is_not_mixed_with_manifests_of_the_same_workloads():
    chart("chart", *(deployment(f"feature-discovery-{role}") for role in ("master", "worker")))
    write("k8s/all.yaml", *(deployment(f"nfd-{role}") for role in ("master", "worker")))
    assert list(offered(".")) == ["chart", "k8s"]
