"""`survive` on real containers, where programs call each other."""

import json

import pytest
import yaml

import capstan
from cluster.proc.sandbox import support
from tests.capstan.survival.applications import FLAWS, SHIPPED, flaws_by_namespace
from tests.capstan.survival.test_gate_mends import ON_CONTAINERS, assert_diff_passes_and_its_reverse_fails
from tests.proc.harness import Shell

pytestmark = pytest.mark.proc


@pytest.fixture
def shell(tmp_path, own_network):
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")
    return Shell(tmp_path)


def flaws(answer):
    return {(each["workload"].partition(".")[2], each["cause"]) for each in answer["findings"] if each["isFlaw"]}


@pytest.mark.soak(name=["liveness-asks-dependency", "address-resolved-once"])
@pytest.mark.parametrize(
    ("name", "fault", "helped"),
    [
        ("call-without-timeout", "away", None),
        ("liveness-asks-dependency", "away", True),
        ("address-resolved-once", "rollout", None),
    ],
)
def test_a_flaw_of_a_program_is_named_and_its_twin_has_none(name, fault, helped, shell):
    done = shell.attempt(
        "survive",
        str(SHIPPED / name),
        "--world",
        "proc",
        "--faults",
        fault,
        "--within",
        "3s",
        "--jobs",
        "1",
        "-o",
        "json",
    )
    answer = json.loads(done.out)
    assert (answer["world"], flaws(answer)) == ("proc", {(name, name)}), done.text
    assert answer["podNetwork"] == "private"
    assert (answer["findings"][0]["proof"] or {}).get("helped") is helped


@pytest.mark.soak
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", FLAWS)
def test_all_faults_on_real_containers_show_one_flaw_and_none_in_the_twin(name, tmp_path, shell):
    survival = capstan.survive(SHIPPED / name, directory=tmp_path)
    assert (survival.world, flaws_by_namespace(survival)) == ("proc", {name: {name}})
    assert "unexplained" not in [each.cause for each in survival.findings]


@pytest.mark.soak
@pytest.mark.parametrize("kind", ON_CONTAINERS)
def test_our_diff_passes_the_gate_and_taking_it_back_fails(kind, tmp_path, monkeypatch, shell):
    monkeypatch.chdir(tmp_path)
    objects, urls = list(yaml.safe_load_all((SHIPPED / "liveness-asks-dependency/flawed.yaml").read_text())), []
    if kind == "sidecar-ends-first":  # the catalog moves into the pods of the front
        objects, urls = objects[:4], ["http://front/health"]
        containers = objects[2]["spec"]["template"]["spec"]["containers"]
        containers[0]["env"][0]["value"] = "http://127.0.0.1/"
        containers.append({"name": "catalog", "image": "nginx:1.27"})
    assert_diff_passes_and_its_reverse_fails(kind, ON_CONTAINERS[kind], objects, world="proc", urls=urls)
