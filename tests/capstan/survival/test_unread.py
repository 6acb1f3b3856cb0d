"""An answer says how much was tried, and never passes while a part of the application could not be read."""

import json
import shutil
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

import capstan
from capstan.cli.experiments.survive import describe
from capstan.survival.report.formats import markdown, page, terminal
from capstan.survival.report.result import Role, Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.sources.left_out import Account, Reason
from capstan.survival.trials.cells import Cell
from capstan.survival.trials.harm import Harm
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import CAREFUL, deployment, obj, service
from tests.capstan.survival.test_gitops import sync
from tests.kubernetes_binaries import require_kubernetes

WEB = yaml.safe_dump_all([deployment(container=CAREFUL), service()])
API = deployment("api")
CHART = "apiVersion: v2\nname: api\nversion: 1.0.0\n"


def alone(*objects):
    return {"api/api.yaml": yaml.safe_dump_all(objects)}


def custom(version, kind, **spec):
    return alone(obj(version, kind, "api", spec=spec))


BROKEN = alone(deployment("api", replicas=-1))
FOREIGN = custom("apps.openshift.io/v1", "DeploymentConfig", **API["spec"])
WAYS = {
    "broken": BROKEN,
    "template": {"api/api.yaml": "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: api}\n{{ include spec }}\n"},
    "template by its name": {"api/api.tpl": "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n{% include 'a' %}\n"},
    "hidden": {".k8s/api.yaml": yaml.safe_dump(API)},
    "chart that fails": {"api/Chart.yaml": CHART, "api/templates/a.yaml": '{{ fail "no" }}'},
    "dependencies": {"api/Chart.yaml": CHART + "dependencies: [{name: db, version: 1.0.0}]"},
    "lost resource": {"api/kustomization.yaml": "resources: [gone.yaml]"},
    "remote resource": {"api/kustomization.yaml": "resources: ['https://127.0.0.1:1/api.yaml']"},
    "inflated chart": {"api/kustomization.yaml": "helmCharts: [{name: api, repo: 'https://127.0.0.1:1'}]"},
    "variables": alone(deployment("api", strategy={"type": "${STRATEGY}"})),
    "DeploymentConfig": FOREIGN,
    "Knative": custom("serving.knative.dev/v1", "Service", template=API["spec"]["template"]),
    "own kind of set": custom("example.test/v1", "GameSet", **API["spec"]),
    "Rollout without pods": custom("argoproj.io/v1alpha1", "Rollout", workloadRef={"name": "gone"}),
    "HelmChart": custom("helm.cattle.io/v1", "HelmChart", chart="api"),
    "HelmRelease": custom("helm.toolkit.fluxcd.io/v2", "HelmRelease", chart={"spec": {"chart": "api"}}),
    "Application": custom("argoproj.io/v1alpha1", "Application", source={"repoURL": "127.0.0.1:1", "chart": "api"}),
}


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """The tests share their simulated runs."""
    return tmp_path_factory.mktemp("home")


@pytest.fixture
def survive(tmp_path, monkeypatch, home):
    monkeypatch.chdir(tmp_path)

    def run(files, top="repo", web=WEB, **options):
        shutil.rmtree(top, ignore_errors=True)
        for name, text in {".git": "", "web/web.yaml": web, **files}.items():
            Path(top, name).parent.mkdir(parents=True, exist_ok=True)
            Path(top, name).write_text(text)
        return capstan.survive(top, world="sim", faults=["delete"], jobs=1, directory=home, **options)

    return run


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_no_unread_application_gets_the_status_0_until_the_part_is_excluded(survive, way):
    answer = survive(WAYS[way])
    (part,) = answer.unread
    assert (answer.status, answer.outcome) == (2, "unknown")
    assert part.remedy or part.command
    assert survive(WAYS[way], exclude=[part.name]).status == 0


def test_each_reason_either_leaves_a_gap_or_says_that_the_path_is_no_part(tmp_path):
    folder = tmp_path / ".k8s"
    folder.mkdir()
    gaps = set()
    for reason in Reason:
        account = Account()
        account.leave_out(folder, reason)
        gaps.update(reason.name for _ in account.unread())
    assert set(Reason.__members__) - gaps == {
        *("NO_MANIFEST", "OTHER_TOOL", "COMPOSE", "SCENARIO", "SETTINGS", "PATCH", "FILLED_IN", "EXAMPLE", "PART"),
        *("UNUSED", "UNLISTED", "PACKAGED", "NOTHING_TO_ENTER", "ANSWER", "OWN", "EXCLUDED", "REPEATED"),
        *("NOT_CHOSEN", "ONLY_SECRETS", "UNDECLARED", "DECLARED_ELSEWHERE", "NOTHING_MORE"),
    }


@pytest.mark.slow
def test_an_operators_pods_are_counted_and_what_decides_nothing_is_not_missed(survive):
    files = custom("postgresql.cnpg.io/v1", "Cluster", instances=3)
    files["api/topic.yaml"] = yaml.safe_dump(obj("kafka.strimzi.io/v1", "KafkaTopic", "a", spec={"replicas": 3}))
    files["keys/secret.yaml"] = "apiVersion: v1\nkind: Secret\n{{ include keys }}\n"
    files["examples/api.yaml"] = BROKEN["api/api.yaml"]
    assert describe(survive(files)).startswith("SURVIVES  Tried 1 of 2 workloads. ")


@pytest.mark.slow
@pytest.mark.parametrize("fail_on", ["", "down"])
def test_every_format_has_the_count_and_the_part(survive, fail_on):
    answer = survive(FOREIGN, fail_on=fail_on)
    count = "Tried 1 of 1 workload, and could not read 1 more part."
    assert describe(answer).startswith(f"UNKNOWN  {count}")
    names = "survive.html", "summary.md", "junit.xml", "survive.sarif", "survive.json"
    files = [(answer.folder / name).read_text() for name in names]
    for text in (describe(answer), describe(answer, details=True), answer._repr_html_(), *files):
        assert count in text
        assert "DeploymentConfig/default/api" in text
    assert ElementTree.parse(answer.folder / "junit.xml").find("testsuite").get("errors") == "1"


@pytest.mark.slow
def test_an_outage_that_was_seen_still_gives_1(survive):
    web = yaml.safe_dump_all([deployment(replicas=1), service()])
    assert survive(BROKEN, web=web, within=1).status == 1


def test_the_settings_exclude_or_accept_a_part(survive):
    accepting = "survive: 1\naccepted: [{finding: unread/api, reason: Another team has it.}]"
    answer = survive(BROKEN | {"survive.yaml": accepting})
    assert (answer.status, answer.gate.stale) == (0, ())
    assert answer.unread[0].why_accepted == "Another team has it."
    assert survive(BROKEN | {"survive.yaml": "survive: 1\nexclude: [api]"}).status == 0
    assert list(survive(alone(API), exclude=["repo/api"], init=True).workloads) == ["Deployment web"]
    assert yaml.safe_load(Path("survive.yaml").read_text())["exclude"] == ["repo/api"]


@pytest.mark.slow
@pytest.mark.parametrize("is_old", [False, True])
@pytest.mark.parametrize("way", ["broken", "variables"])
def test_a_baseline_of_another_checkout_excuses_only_what_it_lacked_too(survive, way, is_old):
    for before, status in ((WAYS[way], 0), (alone(API), 2), ({"examples/api/api.yaml": WEB}, 2)):
        file = survive(before, top="other/base").folder / "survive.json"
        if is_old:
            data = json.loads(file.read_text())
            del data["unread"]
            file.write_text(json.dumps(data))
        assert survive(WAYS[way], baseline=file).status == status


@pytest.mark.slow
def test_a_service_whose_pods_were_not_read_is_no_flaw(survive):
    assert survive(FOREIGN | {"web/api.yaml": yaml.safe_dump(service("api"))}).findings == ()


@pytest.mark.parametrize("rest", [deployment("worker"), service("api")])
def test_if_nothing_can_be_asked_the_error_names_the_unread_part(survive, rest):
    with pytest.raises(UsageError, match=r"^DeploymentConfig/default/api in repo/api/api.yaml:\d+: nothing here"):
        survive(FOREIGN, web=yaml.safe_dump(rest))


def test_an_option_that_misses_a_service_is_refused_with_the_unread_part(survive):
    with pytest.raises(UsageError, match=r"(?s)DeploymentConfig/default/api.*there is no Service api"):
        survive(FOREIGN, entrances=["api"])


@pytest.mark.slow
def test_a_secret_that_helm_quotes_is_masked(survive):
    require_kubernetes("helm")
    files = {"api/values.yaml": "password: hunter2hunter2", "api/templates/a.yaml": "{{ fail .Values.password }}"}
    answer = survive({"api/Chart.yaml": CHART, **files})
    assert "***" in answer.unread[0].reason
    assert not any("hunter2" in file.read_text() for file in answer.folder.iterdir())


@pytest.mark.parametrize("other", [Cell(problem="overloaded"), Cell(Harm()), Cell(Harm("degraded", 3, 0.5, 1.0))])
@pytest.mark.parametrize("strict", [False, True])
def test_an_answer_with_unknown_cells_does_not_say_that_nothing_happened(other, strict):
    table = {"kill": {"web": other, "db": Cell(problem="overloaded")}}
    answer = Survival("sim", 10, strict, {"web": "GET /", "db": "TCP"}, table, (), {}, ())
    roles = {"web": Role("web", "an Ingress leads to it", needs=("db",)), "db": Role("db")}
    report = report_of(replace(answer, roles=roles))
    for text in (terminal.screen(report, [], 1000), markdown.render(report), page.render(report)):
        for claim in ("No fault", "No Service", "No entrance", "No flaw", "No request", "No harm", "SURVIVES"):
            assert claim not in text


def test_the_first_lines_claim_nothing_of_an_unread_declaration_or_another_production(survive):
    def release(replicas):
        return custom("helm.toolkit.fluxcd.io/v2", "HelmRelease", values={"replicas": replicas})

    before = survive(release(2))
    after = survive(release(1), baseline=str(before.folder))
    assert after.status == 0
    assert "only for what was read" in report_of(after).verdict
    assert after.provenance.manifests != before.provenance.manifests
    regions = {
        f"api/prod-{name}/api.yaml": yaml.safe_dump(deployment("api", replicas=len(name))) for name in ("eu", "usa")
    }
    with pytest.raises(UsageError, match=r"(?s)repo/api/prod-eu: `.*repo/api/prod-usa: `"):
        survive(regions)


def test_the_first_lines_name_undeclared_workloads_unless_an_unread_part_may_deploy_them(survive):
    files = {"clusters/a/web.yaml": yaml.safe_dump(sync("web", "./web")), **alone(API)}
    assert "The workloads in repo/api/api.yaml were left out" in report_of(survive(files)).verdict
    files["clusters/a/more.yaml"] = yaml.safe_dump(sync("more", "./gone"))
    assert "were left out" not in report_of(survive(files)).verdict
