"""The scenarios for a thousand nodes, on six."""

import re

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.context import RunEnvironment, cluster_spec
from capstan.scenario import files
from capstan.scenario.parse_context import SHIPPED
from cluster.topology import ClusterPaths
from tests.scenarios.twins import objection, twin

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", sorted(f"scale/{file.stem}" for file in SHIPPED.glob("scale/*.yaml")))
def test_it_holds_unless_its_fault_misses(name):
    file = files.find(name)
    text = re.sub(r"\b(1000|900)\b", "6", file.read_text()).replace("999", "5")
    scenario = files.parse(text, name, file.parent, CHECKS)
    assert scenario.shape.workers == 6
    assert objection(scenario, 0) == ""
    assert objection(twin(scenario, "too_short"), 0)


@pytest.mark.parametrize(
    ("shape", "chosen"),
    [("workers: 300", (250, "simulated")), ("workers: 300, pack: 0", (0, "process")), ("pack: 2", (2, "simulated"))],
)
def test_a_scenario_may_choose_its_packs(shape, chosen):
    scenario = files.parse(
        f"{{capstan: 1, name: x, checks: [bound-once], cluster: {{profile: fast, {shape}}}}}", "x", SHIPPED, CHECKS
    )
    spec = cluster_spec(scenario, RunEnvironment("proc", folders=ClusterPaths()))
    assert (spec.pack, spec.runtime) == chosen


def test_delay_and_loss_hit_packed_proxies_in_the_simulator():
    text = """
    capstan: 1
    name: x
    cluster: {profile: fast, masters: 1, workers: 2, pack: 2}
    timeline:
    - {delay: 50ms, to: proxy-0, for: 2s}
    - {loss: 100%, to: proxy-1, for: 2s}
    checks: [faults-hit]
    """
    assert objection(files.parse(text, "x", SHIPPED, CHECKS), 0) == ""
