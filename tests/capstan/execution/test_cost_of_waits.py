"""A wait is evaluated when its own objects change, and does not read the run's history."""

from collections import Counter

import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.execution.conditions import evaluation as conditions
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from tests.capstan.survival.applications import deployment

WAITS = ("deployment web ready = 2", "pods part=shop+app=web ready = 2", "pods part=shop+app=web terminating = 0")


def evaluations(monkeypatch, other_pods):
    counts, value = Counter(), conditions.ConditionEvaluator.value
    objects = [deployment(name, 1, labels={"part": "shop", "app": name}) for name in ("web", "other")]
    scales = [
        {"scale": {"object": "deployment/other", "replicas": other_pods}, "after": "500ms"},
        {"scale": {"object": "deployment/web", "replicas": 2}, "after": "3s"},
    ]
    waits = [{"await": WAITS[0]}, {"sequence": [{"await": text} for text in WAITS[1:]]}]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, "objects": objects},
        "steadyState": ["pods ready >= 2"],
        "timeline": [{"cordon": "workers", "for": "100ms"}, {"wait": "200ms"}, {"parallel": [*waits, *scales]}],
        "duration": "4s",
        "settle": "0s",
        "checks": ["steady-state"],
    }
    with monkeypatch.context() as patch:
        patch.setattr(conditions.ConditionEvaluator, "value", lambda self, c: counts.update([c.text]) or value(self, c))
        patch.setattr(conditions, "unmatched", lambda *_: counts.update(["history"]) or "")
        run = simulate(read(yaml.safe_dump(document), "s.yaml", None, CHECKS), 0)
    assert [moment.outcome for moment in run.moments if moment.role == "await"] == ["ok"] * len(WAITS)
    return counts


@pytest.mark.slow
def test_the_changes_of_another_workload_cost_a_wait_nothing(monkeypatch):
    counts = evaluations(monkeypatch, other_pods=15)
    assert all(0 < counts[text] < 15 for text in WAITS), counts
    assert counts["history"] == 0
