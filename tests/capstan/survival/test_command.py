"""The command `survive`: what it reads, what it refuses, and what it writes."""

import json
import re
import shutil
from dataclasses import asdict
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

import capstan
from capstan.cli.main import main
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.report.formats import junit, markdown, terminal
from capstan.survival.report.result import Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.sources.reading import Sources
from capstan.survival.trials.cells import Cell
from capstan.survival.trials.faults import FAULTS
from cluster.config.spec import ClusterSpec
from tests.capstan.survival.applications import SHIPPED, deployment, service
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow

PAGE = "".join(page.read_text() for page in SHIPPED.parents[1].glob("docs/reference/survive*.md"))
CHART = "apiVersion: v2\nname: shop\nversion: 1.0.0\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "120")


def write(name, *objects):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(objects[0] if isinstance(objects[0], str) else yaml.safe_dump_all(objects))


RECREATE = """\
DEGRADED  Tried 1 of 1 workload. No Service went down, but portal lost requests under 1 of the 2 faults tried. 1 flaw
          was found, and its patch helped.

1. Flaw: The strategy Recreate of Deployment portal stops all old pods before a new one is ready.
   Where:   scenarios/survive/recreate/flawed.yaml:..., Deployment portal, spec.strategy.type
   Harm:    When there is a rollout of portal, 100% of the requests to portal fail for ...*.
   Ground:  Simulated: only Kubernetes' own mechanisms decide that it happens.
   Repeat:  ... run .capstan/runs/survive/rollout-portal.yaml
   Mend:    If two versions may run at once, replace one pod at a time.
   Patch:   .capstan/runs/survive/portal-recreate.patch.yaml
   Only if: The old and the new version may run side by side for a while.
   Cost:    During a rollout, 1 of the 2 pods carry the load.
   Proof:   If what is assumed above is true, the patch helps: when there is a rollout of portal, portal went from
...
                   portal
a pod is deleted   unharmed
a rollout          degraded, 100% for ...
...
* Assumed: a program needs 3 s to start. State it with --start-time 20s, or --start-time NAME=20s.
...
"""


def test_one_flaw_is_printed_with_its_cause_and_proof_and_written_into_files(capsys):
    command = "survive scenarios/survive/recreate/flawed.yaml --world sim --faults delete,rollout --details"
    shutil.copytree(SHIPPED / "recreate", "scenarios/survive/recreate")
    before = Path("scenarios/survive/recreate/flawed.yaml").read_bytes()
    assert main(command.split()) == 0
    printed, progress = capsys.readouterr()
    assert re.fullmatch(".*".join(map(re.escape, RECREATE.split("..."))), printed, re.DOTALL), printed
    assert "there is a rollout of portal: portal degraded" in progress
    assert Path("scenarios/survive/recreate/flawed.yaml").read_bytes() == before
    answer = Path(".capstan/runs/survive")
    data = json.loads((answer / "survive.json").read_text())
    (finding,) = data["findings"]
    assert [row["services"]["portal"]["ground"] for row in data["table"]] == ["simulated", "assumed"]
    assert (finding["ground"], finding["mendGround"]) == ("simulated", "assumed")
    assert data["table"][1]["services"]["portal"]["assumes"] == list(data["assumptions"]) == ["start-time", "sigterm"]
    assert (data["workloads"], data["files"]) == ({"Deployment portal": ""}, {command.split()[1]: ""})
    assert (answer / finding["patch"]).read_text().startswith("# Apply this only if the following is true. The old")
    assert (finding["cause"], finding["proof"]["helped"]) == ("recreate", True)
    assert before.decode().splitlines()[int(finding["place"].rpartition(":")[2]) - 1].strip() == "type: Recreate"
    assert "| a rollout | degraded, 100% for" in (answer / "summary.md").read_text()
    assert ElementTree.parse(answer / "junit.xml").find("testsuite").get("failures") == "0"


def test_the_manual_names_every_fault_and_cause():
    names = [*FAULTS, *CAUSES]
    assert [name for name in names if f"`{name}`" not in PAGE] == []


def test_an_image_that_is_not_at_hand_means_the_simulator_and_strict_fails_on_any_harm():
    write("app.yaml", deployment(replicas=1, container={"image": "example.test/shop:1"}), service())
    survival = capstan.survive("app.yaml", faults=["delete"], strict=True, jobs=1, second_replicas=["web"])
    assert (survival.world, survival.outcome, survival.status, bool(survival)) == ("sim", "degraded", 1, False)
    assert survival.assumed
    assert "namespace" not in (survival.folder / survival.flaws[0].patch).read_text()
    assert ElementTree.parse(survival.folder / "junit.xml").find("*/*/failure") is not None


@pytest.mark.fast
@pytest.mark.parametrize(
    ("objects", "words", "said"),
    [
        ([], [], "there is no application to try"),
        ([], ["k8s"], "k8s: there is no such file or folder"),
        (["title: no manifest"], ["."], "there is no manifest; Left out, because they are no manifests: app.yaml"),
        ([service(selector=None)], ["."], "no Service that could be asked, and no workload"),
        ([deployment(), service(app="wbe")], ["."], r"app.yaml:\d+: Service web can never answer: .* app=wbe"),
        ([deployment(), service()], [".", "--zones", "10"], "--zones: 10 is not possible"),
        ([deployment(), service()], [".", "--zones", "0"], "--zones.*0"),
        ([deployment(), service()], [".", "--zones", "3", "--nodes", "2"], "2 nodes cannot be in 3 zones"),
        ([deployment(), service()], [".", "--start-time", "wbe=5s"], "--start-time: there is no workload wbe"),
        ([deployment(), service()], [".", "--start-time", "soon"], "--start-time: "),
        ([], ["--cluster", "dev", "--nodes", "3"], "a running cluster has its own nodes"),
        ([deployment(), service()], [".", "--faults", "kil"], "there is no fault 'kil'; some of kill,"),
        ([deployment(), service()], [".", "--url", "http://wbe/"], "--url: the application has no Service wbe"),
        ([deployment(), service()], [".", "--url", "http://web:81/"], "--url: Service web has no port 81"),
        ([deployment(), service()], [".", "--skip", "wbe"], "--skip: there is no Service wbe"),
        ([deployment(), service()], [".", "--set", "a=b"], "--set: is for a Helm chart"),
        ([deployment(), service()], [".", "--within", "0"], "--within: 0 is not possible"),
        ([deployment(), service()], [".", "--out", "."], "is not empty"),
        ([deployment(), service()], [".", "--cluster", "dev"], "--cluster: takes the application from the cluster"),
        ([], ["--cluster", "dev"], "there is no cluster 'dev' here"),
    ],
)
def test_bad_input_is_refused_before_anything_is_written(objects, words, said, capsys):
    if objects:
        write("app.yaml", *objects)
    assert main(["survive", *words]) == 2
    assert re.search(said, capsys.readouterr().err)
    assert not Path(".capstan").exists()


@pytest.mark.parametrize(
    ("objects", "said"),
    [
        (
            [deployment(), service("web", {"port": 80, "targetPort": 81})],
            "Service web does not answer even without a fault",
        ),
        ([deployment(container={"command": ["false"]}), service()], "(?s)does not answer.*CrashLoopBackOff"),
    ],
    ids=["port", "crash"],
)
def test_an_application_that_does_not_work_gets_no_fault(objects, said, capsys):
    write("app.yaml", *objects)
    assert main(["survive", "app.yaml", "--world", "sim", "--jobs", "1"]) == 2
    assert re.search(said, capsys.readouterr().err)


@pytest.mark.fast
def test_a_round_of_the_gym_is_not_healed(capsys):
    write(".capstan/dev/cluster.json", json.dumps(asdict(ClusterSpec(runtime="container"))))
    write(".capstan/dev/gym.json", "{}")
    assert main(["survive", "--cluster", "dev"]) == 2
    assert "the gym's incident would spoil its runs; end the round first" in capsys.readouterr().err


def test_a_chart_is_rendered_with_its_values_and_without_its_tests(capsys):
    require_kubernetes("helm")
    hook = deployment("test") | {"metadata": {"name": "test", "annotations": {"helm.sh/hook": "test"}}}
    write("shop/Chart.yaml", CHART)
    write(
        "shop/templates/web.yaml",
        yaml.safe_dump(deployment(replicas="N")).replace(": N", ": {{ required `how many?` .Values.count }}"),
    )
    write("shop/templates/test.yaml", hook)
    (found,) = Sources(["shop"], settings=["count=3"]).read()
    assert (found.object["spec"]["replicas"], found.place_of("spec.replicas")) == (3, "shop/templates/web.yaml")
    assert main(["survive", "shop"]) == 2
    assert re.search(r"(?s)shop: it does not render.*how many\?", capsys.readouterr().err)


def test_a_kustomize_folder_is_rendered():
    require_kubernetes("kubectl")
    write("base/web.yaml", deployment())
    write("base/kustomization.yaml", {"resources": ["web.yaml"], "namePrefix": "eu-"})
    assert [each.object["metadata"]["name"] for each in Sources(["base"]).read()] == ["eu-web"]


def test_text_from_the_application_stays_text():
    hostile = "<img src=x> [a](b) | \x1b[2J\n# title"
    survival = Survival(
        "proc", 10.0, False, {"web": hostile}, {"kill": {"web": Cell(problem=hostile)}}, (), {}, (hostile,)
    )
    page = markdown.render(report_of(survival))
    assert not re.search(r"(?<!\\)[<\[]|\x1b|^# ", page, re.MULTILINE)
    assert "\x1b" not in terminal.details(report_of(survival), str, str)
    assert "<img src=x>" in ElementTree.fromstring(junit.render(report_of(survival))).find("*/*/error").get("message")
