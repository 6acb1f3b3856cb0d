"""Planted bugs and scenarios name each other and checks that exist; every component has some bugs."""

from collections import Counter

import pytest

from capstan.checkers.registry import CHECKS
from tests.architecture.source import ROOT, Module
from tests.zoo.bugs import ALL
from tests.zoo.bugs.store import PROOF
from tests.zoo.known_seeds import KNOWN_SEEDS
from tests.zoo.runner import run_scenario
from tests.zoo.scenarios import SCENARIOS


def unknown_checks() -> list[str]:
    """Checks that a bug or a scenario names and that do not exist (tests/store/proof has its own)."""
    named = {bug.check for bug in ALL.values() if bug.scenario != PROOF}
    named |= {request.check for scenario in SCENARIOS.values() for request in scenario.checks}
    return sorted(named - set(CHECKS))


def test_every_bug_has_a_known_seed() -> None:
    assert set(KNOWN_SEEDS) == set(ALL)


def test_every_component_has_bugs() -> None:
    count = Counter(bug.component for bug in ALL.values())
    assert len(ALL) >= 60
    assert all(count[component] >= 5 for component in ("store", "apiserver", "controllers", "scheduler", "kubelet"))
    assert count["proxy"] >= 2


def test_the_scenario_of_a_bug_requests_its_check() -> None:
    assert unknown_checks() == []
    for bug in ALL.values():
        assert bug.scenario == PROOF or bug.check in {r.check for r in SCENARIOS[bug.scenario].checks}, bug.name


def test_every_scenario_has_a_bug() -> None:
    assert {bug.scenario for bug in ALL.values()} == {*SCENARIOS, PROOF}


@pytest.mark.slow
def test_nothing_that_is_installed_imports_the_tests() -> None:
    paths = [path for top in ("capstan", "cluster", "store", "nodes", "bench") for path in (ROOT / top).rglob("*.py")]
    suspects = [Module(p.relative_to(ROOT).as_posix(), text) for p in paths if "tests" in (text := p.read_text())]
    assert suspects
    for module in suspects:
        assert not [name for name, _ in module.imports if name.partition(".")[0] == "tests"], module.where


@pytest.mark.slow
def test_the_same_seed_gives_the_same_run() -> None:
    first, second = run_scenario("names", 3), run_scenario("names", 3)
    assert first.digest == second.digest
    assert first.run.events == second.run.events
    assert first.digest != run_scenario("names", 4).digest
