"""No mutant of an experiment holds in the simulator, unless its details say how it differs. A sample of the mutants
runs; with more than one seed, all do."""

import json
from functools import cache

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster.base.errors import UsageError
from tests.scenarios.mutants import rule
from tests.scenarios.mutants.experiments import EXPERIMENTS, MANIFEST, manifest
from tests.scenarios.mutants.operators import mutants, sample

pytestmark = pytest.mark.slow

MUTANTS = mutants("sim")
SAMPLE = {str(mutant) for mutant in sample(MUTANTS, 10)}
SIMULATED = {each.name: each for each in EXPERIMENTS if each.world == "sim"}


def play(folder, document):
    """Returns the run and its verdict. Raises UsageError if the document is refused."""
    file = folder / "experiment.yaml"
    file.write_text(json.dumps(document.get("chaos", document)))
    manifests = [str(folder / name) for name in document.get("manifests", ())]
    scenario = files.load_with_application(
        str(file), CHECKS, manifests, document.get("url", ""), None, own_cluster=True
    )
    run = simulate(scenario, 0)
    return run, evaluate(run, scenario.checks)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("mutants")
    (path / MANIFEST).write_text(json.dumps(manifest("sim")))
    return path


@cache
def original(folder, name):
    run, verdict = play(folder, SIMULATED[name].document)
    rule.assert_right(run, verdict)
    return verdict


@pytest.mark.soak
@pytest.mark.parametrize("name", SIMULATED)
def test_an_experiment_is_violated(folder, name):
    assert original(folder, name).outcome == "violated"


@pytest.mark.soak(mutant=[mutant for mutant in MUTANTS if str(mutant) not in SAMPLE])
@pytest.mark.parametrize("mutant", MUTANTS, ids=str)
def test_a_mutant_gives_no_false_green(folder, mutant):
    try:
        run, verdict = play(folder, mutant.document)
    except UsageError:
        assert not mutant.is_equivalent
        return
    if mutant.is_equivalent:
        rule.assert_same(verdict, original(folder, mutant.experiment.name))
    rule.assert_no_false_green(run, verdict)
