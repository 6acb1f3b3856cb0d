"""`lab verify` in a short form, and the product's own cores as solutions."""

from dataclasses import replace

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import Check, shipped_folders, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution
from capstan.course.labs.trials.registry import validate
from capstan.course.labs.verify import verify

pytestmark = pytest.mark.slow

LABS = [folder.name for folder in shipped_folders()]


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def test_each_lab_has_a_number_of_its_own():
    numbers = [int(name[:2]) for name in LABS]
    assert numbers[:11] == list(range(1, 12))
    assert len(set(numbers)) == len(numbers)


@pytest.mark.soak(
    name=["03-log", "04-disks", "05-reads", "12-kv", "13-snapshots", "14-members", "15-shards", "16-primary-backup"]
)
@pytest.mark.parametrize("name", LABS)
def test_the_lab_grades_fairly(name):
    lab = shipped_lab(name)
    validate(lab)
    assert len(lab.wrong) >= 5
    assert len(lab.questions) == (0 if lab.scenarios else 3)
    assert grading.ungraded(lab, "ada", "none").most == 100
    assert [text for good, text in verify(lab, seeds=8, sets=1) if not good] == []


@pytest.mark.fast(
    name=[
        "09-failover",
        "04-disks",
        "13-snapshots",
        "05-reads",
        "10-service",
        "01-once",
        "08-scheduler",
        "11-find-it",
        "06-cache",
        "12-kv",
    ]
)
@pytest.mark.parametrize("name", [name for name in LABS if not shipped_lab(name).scenarios])
def test_a_solution_for_other_parameters_fails(name, process):
    lab = shipped_lab(name)
    first, last = ({**lab.settings, **{key: values[at] for key, values in lab.parameters.items()}} for at in (0, -1))
    copied = Solution(lab, lab.files("reference", first), last, process, hidden=True)
    assert any(sim.failures for number in range(20) for sim in grading.play(copied, number))


OURS = {
    "cache": """
from cluster.client.cache import Cache as Ours, Scope
class Cache(Ours):
    def __init__(self):
        super().__init__()
        self.track("Pod", Scope("default"))
""",
    "lease": "from cluster.client.election import Candidate",
    "proxy": "from nodes.proxy.table import ServiceTable\nfrom nodes.proxy.balance import EndpointBalancer",
    "raft": """
from cluster.labs.raft import Ready
from store.raft.node import Node as Ours, Stored
class Node(Ours):
    def __init__(self, config, stored, rng, now):
        super().__init__(config, Stored(stored.hard, entries=stored.entries), rng, now)
        self.writing = []
    def ready(self):
        if r := super().ready():
            self.writing += [r] * r.must_sync
            return Ready(r.hard, r.entries, r.immediate, r.messages, r.committed, r.read_states)
    def advance(self, ready):
        super().advance(self.writing.pop(0))
""",
}


@pytest.mark.parametrize(("module", "trial"), [*((m, m) for m in ("cache", "lease", "proxy")), ("raft", "log-run")])
def test_the_seam_is_that_of_the_product(module, trial, process):
    imports = [line.split()[1] for line in OURS[module].splitlines() if line.startswith("from")]
    lab = replace(shipped_lab("1"), trials=[trial], imports=imports)
    solution = Solution(lab, {f"{module}.py": OURS[module]}, {"disks": True, "reads": True}, process)
    for number in range(5):
        (sim,) = grading.play(solution, number)
        assert (sim.error, sim.failures) == ("", {})
        assert sim.figures


def test_points_by_share():
    assert [grading.points_for(Check(8, 0.8), failed, 50) for failed in (0, 10, 11, 30, 50)] == [8, 8, 7, 4, 0]
    assert [grading.points_for(Check(8), failed, 50) for failed in (0, 1)] == [8, 0]


def test_hidden_seeds_depend_on_key_lab_and_student():
    one, two = shipped_lab("1"), shipped_lab("2")
    cases = [(one, b"k", "ada"), (one, b"k", "ada"), (one, b"l", "ada"), (two, b"k", "ada"), (one, b"k", "bob")]
    assert len({number for case in cases for number in grading.hidden_seeds(*case)}) == 4 * 200
