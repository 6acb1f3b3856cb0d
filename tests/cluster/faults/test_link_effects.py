"""Each rule says what it makes of a link, so the live page and a federation's status need no list of rules."""

import pytest

from capstan.ui.view.network import WORST_FIRST
from cluster.faults.rules import RULES, Link


@pytest.mark.parametrize("rule", RULES.values())
def test_a_rule_has_an_effect_that_the_page_can_draw_exactly_if_it_acts_on_traffic(rule):
    if rule().matches_traffic(Link("a", "worker-0", "b", "worker-1")):
        assert rule.LINK_EFFECT in WORST_FIRST
    else:
        assert not rule.LINK_EFFECT


@pytest.mark.parametrize(
    ("effect", "types"),
    [
        ("cut", "partition"),
        ("slow", "delay bandwidth latency"),
        ("lossy", "loss corrupt drop-nth"),
        ("faulty", "duplicate reorder reset half-open"),
    ],
)
def test_rules_that_harm_a_link_alike_have_one_effect(effect, types):
    assert {RULES[name].LINK_EFFECT for name in types.split()} == {effect}
