"""`survive` on real containers, where programs call each other."""

import json

import pytest

import capstan
from cluster._world.proc.sandbox import support
from tests.cluster.survive.applications import FLAWS, SHIPPED, flaws_by_namespace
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
        "survive", str(SHIPPED / name), "--faults", fault, "--within", "3s", "--jobs", "1", "-o", "json"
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
