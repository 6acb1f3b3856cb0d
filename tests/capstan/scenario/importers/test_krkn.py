"""A file of Krkn is not taken for a broken scenario."""

import pytest

from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from capstan.scenario.importers import krkn
from cluster.base.errors import UsageError


@pytest.mark.parametrize(
    ("text", "action"),
    [
        ("node_scenarios: [{actions: [node_reboot_scenario], node_name: a}]", "poweroff, restart"),
        ("- {id: kill-pods, config: {namespace_pattern: shop}}", "delete"),
        ("scenarios: [{name: a, container_name: web, action: 9}]", "kill"),
        ("{duration: 5, hog-type: memory}", "stress"),
        ("kraken: {chaos_scenarios: []}", "write a scenario"),
    ],
)
def test_its_kind_leads_to_our_actions(text, action):
    with pytest.raises(UsageError, match="a file of Krkn") as error:
        files.parse(text, "theirs.yaml")
    assert action in error.value.remedy


@pytest.mark.parametrize("text", ["{capstan: 1, zone_outage: {}}", "scenarios: [a]", "- {id: [a]}", "word"])
def test_other_files_keep_their_own_errors(text):
    with pytest.raises(UsageError) as error:
        files.parse(text, "mine.yaml")
    assert "Krkn" not in str(error.value)


def test_the_named_actions_exist():
    assert {action for actions in krkn.ACTIONS_BY_KIND.values() for action in actions} <= set(ACTIONS)
