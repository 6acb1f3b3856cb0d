"""Each test is in one tier, the promises are in the first, its packages are pinned, and the soak can be resumed."""

import re

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from cluster.base.libraries import clone_project
from tests.lanes import ROOT
from tests.test_lanes import project as project
from tests.test_lanes import python

MIXED = """
def test_cheap(seed): pass
@M.proc
def test_real(): pass
@M.slow
@M.fast(name="a")
@M.soak(name=["a", "c"], size=2)
@M.parametrize("name, size", [("a", 2), ("b", 2), ("c", 1), ("c", 2)])
def test_cases(name, size): pass
"""
LONG = """
import os, pathlib, signal
pytestmark = M.soak
@pytest.fixture(autouse=True)
def noted(request):
    with open("ran", "a") as ran:
        print(request.node.name, file=ran)
@pytest.fixture
def leak():
    yield
    assert not os.path.exists("broken")
def test_a(): pass
def test_b(leak): pass
def test_c():
    if os.path.exists("stop"):
        try:
            os.kill(os.getppid(), signal.SIGINT)
            for _ in range(6000):  # a signal that comes just before a sleep is handled only after it
                time.sleep(0.1)
        except KeyboardInterrupt:  # as a command does that runs in this process
            assert False
def test_d(): pytest.skip("no server")
"""


def write(project, name, text):
    """`M` stands for pytest's markers, so that this file is not taken for one that has them."""
    (project / f"tests/test_{name}.py").write_text("import pytest, time\n" + text.replace("M.", "pytest.mark."))


def collected(folder, *options):
    return re.findall(r"::test_(\S+)", python(folder, "pytest", "-q", "--co", *options)[1])


@pytest.mark.slow
def test_markers_put_each_case_into_one_tier(project):
    write(project, "mixed", MIXED)
    write(project, "whole", "pytestmark = M.slow\ndef test_whole(): pass\n@M.fast\ndef test_promise(): pass")
    assert {tier: collected(project, "--tier", tier) for tier in ("fast", "slow", "soak")} == {
        "fast": ["cheap[0]", "cases[a-2]", "promise"],
        "slow": ["cheap[1]", "cheap[2]", "real", "cases[b-2]", "cases[c-1]", "whole"],
        "soak": ["cases[c-2]"],
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "said"),
    [
        (MIXED.replace('name="a"', 'name="z"'), "test_cases has no case name='z'"),
        ("@getattr(pytest.mark, 'soak')\ndef test_it(): pass", "belongs to the tier soak, which does not import"),
    ],
    ids=["stale", "hidden"],
)
def test_a_marker_that_would_not_do_what_it_says_stops_the_run(text, said, project):
    write(project, "wrong", text)
    status, printed = python(project, "pytest", "--tier", "slow")
    assert (status != 0, said in printed) == (True, True), printed


@pytest.mark.slow
def test_the_promises_are_in_make_test_and_no_shipped_scenario_waits_for_the_soak():
    shipped = "a_shipped_scenario_has_its_expected_outcome"
    files = "proc/test_tour proc/test_readme proc/test_getting_started test_docs scenarios/test_shipped_scenarios"
    paths = [f"tests/{file}.py" for file in [*files.split(), "architecture/test_layers", "fidelity/test_simulator"]]
    scenarios = "minority-with-leader split-brain master-lost node-lost-during-rollout daemonset-flapping-node"
    assert set(collected(ROOT, "--tier", "fast", *paths)) >= {
        "all_expectations_hold_on_real_processes_and_a_second_tour_does_not_disturb_them",
        "the_three_experiments_print_what_the_readme_shows",
        *(f"own_manifests_give_what_the_readme_shows[{name}]" for name in ("cap", "daemonset", "shop")),
        "the_whole_page_works_without_kubectl",
        "each_folder_imports_only_lower_layers",
        *(f"{shipped}[0-{name}]" for name in scenarios.split()),
    }
    long = collected(ROOT, "--tier", "soak", *paths)
    assert long
    assert [name for name in long if name.startswith((shipped, "all_cells"))] == []


@pytest.mark.slow
def test_the_soak_goes_on_with_what_has_not_passed(project):
    def soak(*words):
        (project / "ran").write_text("")
        status, text = python(project, "tests.soak", *words)
        return status, "".join(re.findall(r"test_(\w)", (project / "ran").read_text())), text

    write(project, "long", LONG)
    write(project, "short", "def test_short(): assert False")
    for name in ("broken", "stop"):
        (project / name).touch()
    status, ran, text = soak()
    assert (status, ran) == (130, "abc"), text
    assert "not run: 2 in tests/test_long.py\nOf 4 tests: 1 passed, 1 failed, 0 skipped, 2 not run." in text
    assert "test_b has failed" in (project / "build/soak/test_long-pure.log").read_text()
    (project / "stop").unlink()
    assert soak()[:2] == (1, "bcd")
    (project / "broken").unlink()
    assert soak("--left")[:2] == (0, "")
    status, ran, text = soak()
    assert (status, ran, "skipped: 1 in tests/test_long.py" in text) == (0, "bd", True)
    (project / "build/soak/completed").write_text("an earlier commit")
    assert soak()[:2] == (0, "abcd")


def test_every_requirement_has_a_pin_that_meets_it():
    pins = list(map(Requirement, re.findall(r"(?m)^\w.*", (ROOT / "tests/constraints.txt").read_text())))
    declared = clone_project()
    lines = sum(declared["optional-dependencies"].values(), declared["dependencies"])
    for requirement in map(Requirement, lines):
        if requirement.name != "capstan":
            named = [pin for pin in pins if pin.name == canonicalize_name(requirement.name)]
            if "darwin" in str(requirement.marker):  # an Intel Mac has bounds and pins of its own
                intel_mac = {"sys_platform": "darwin", "platform_machine": "x86_64"}
                is_for_it = requirement.marker.evaluate(intel_mac)
                named = [pin for pin in named if pin.marker.evaluate(intel_mac) == is_for_it]
            versions = [str(pin.specifier).removeprefix("==") for pin in named]
            assert list(requirement.specifier.filter(versions)) == versions != [], f"{requirement}: make constraints"
