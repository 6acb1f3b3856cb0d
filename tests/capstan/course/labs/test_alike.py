"""A solution that takes two alike things for the same loses points, and right ones do not."""

import pytest

from capstan.course.labs import grading, handout
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.rubrics import Terms
from capstan.course.labs.search import explore, sweep
from capstan.course.labs.search.plans import PLANS
from capstan.course.labs.submission import grade_submission, read_submission
from tests.capstan.course.labs.test_other_solutions import VARIANTS
from tests.capstan.course.labs.test_other_solutions import solution as other_solution
from tests.capstan.course.labs.test_sweep import solution

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


@pytest.fixture(autouse=True)
def only_alike_rows(monkeypatch):
    def is_alike(row):
        return row.word.startswith(("alike", "new", "twin")) and row.word not in ("news", "twins")

    monkeypatch.setattr(sweep, "PLANS", {name: list(filter(is_alike, rows)) for name, rows in PLANS.items()})


def remembered(value, key, memory="ctx.memory", before=""):
    return {before + value: f"{before}{memory}.setdefault({key}, {value})"}


OWN, POD_NAME = "vars(self)", '(pod["metadata"]["namespace"], pod["metadata"]["name"])'
EQUAL_COMMAND = remembered("self.execute(*operation)", "repr([number, operation])", OWN)
MISTAKES = {
    "an equal request of another client": (
        "1",
        "right-answer",
        remembered('self.execute(message["operation"])', "repr(message)", OWN),
    ),
    "the uid of a set": ("7", "quiet-when-done", remembered('daemonset["metadata"]["uid"]', "key")),
    "the node of a set's pod": (
        "7",
        "status-true",
        remembered('pod["spec"]["nodeName"]', POD_NAME, before="if "),
    ),
    "a waiting pod": (
        "8",
        "placed-as-asked",
        {"room = {}": "room, pod = {}, vars(self).setdefault(name_of(pod), pod)"},
    ),
    "a toleration": ("9", "evicted-by-the-rules", remembered("tolerates(pod)", POD_NAME, before=">= ")),
    "the node of a pod": ("9", "evicted-by-the-rules", remembered('pod["spec"]["nodeName"]', POD_NAME)),
    "the address of a Service": ("10", "proxies-follow", remembered('service["spec"]["clusterIP"]', "name", OWN)),
    "an equal command": ("12", "one-order", EQUAL_COMMAND),
    "an equal command under snapshots": ("13", "one-order", EQUAL_COMMAND),
    "an equal transaction": (
        "15",
        "strictly-serializable",
        {"= [number, results]": "= [number, vars(self).setdefault(repr([index, number, steps]), results)]"},
    ),
}


@pytest.mark.fast
@pytest.mark.parametrize("what", MISTAKES)
def test_what_is_remembered_by_name_or_content_is_found(process, what):
    number, rule, changes = MISTAKES[what]
    assert explore.search(solution(process, number, changes), 1).found.rule == rule


@pytest.mark.fast
def test_a_leader_that_takes_an_equal_write_for_a_copy_is_found(process):
    append = "self.log.append(Entry(self.term, len(self.log) + 1, data))"
    wrong = solution(process, "3", {append: f"if not data or self.log[-1].data != data: {append}"})
    (sim,) = grading.play(wrong, 0, trials=["log-cases"])
    assert "equal writes" in sim.failures["leader-appends"].sentence


@pytest.mark.fast
def test_a_member_that_takes_an_equal_vote_for_a_copy_is_found(process):
    wrong = solution(process, "2", shipped_lab("2").wrong["equal-vote-taken-for-a-copy"].replace)
    (sim,) = grading.play(wrong, 0, trials=["election-cases"])
    assert "two candidates in step" in sim.failures["requests-answered"].after


NEVER_REUSED = {
    "self.placed.pop(name_of(old or new), None)": "vars(self)[name_of(old or new)] = self.forget(old or new)",
    'elif new["spec"]': 'elif name_of(new) not in vars(self) and new["spec"]',
}


def test_a_folder_whose_text_called_names_unique_keeps_its_points_if_the_teacher_says_so(tmp_path):
    lab, folder = shipped_lab("8"), tmp_path / "mine"
    handout.start(lab, "ada", folder)
    for name, text in edited(lab.files("reference", lab.parameters_of("ada")), NEVER_REUSED, "test").items():
        (folder / name).write_text(text)

    def grade(version=None):
        terms = Terms(lab_version=version)
        return grade_submission(lab, read_submission(folder), "ada", [0], hidden=True, terms=terms)

    today = grade()
    identity = folder / "student.yaml"
    identity.write_text(identity.read_text().replace(f"lab_version: {lab.version}\n", ""))
    claimed, named = grade(), grade(1)
    assert today.points == claimed.points < named.points == 94
    assert "an earlier text of the lab, and --lab-version 1" in " ".join(claimed.notes)
    assert "an earlier text" not in " ".join(today.notes)


def assert_passes(right):
    outcome = explore.search(right, 1)
    assert (outcome.found, outcome.doubt) == (None, "")
    assert sum(outcome.cases.values())


@pytest.mark.fast
@pytest.mark.parametrize("number", ["6", "7", "8", "9", "10", "12", "13", "14", "15"])
def test_every_sweep_has_such_cases_and_the_reference_passes_them(process, number):
    assert_passes(solution(process, number))


@pytest.mark.parametrize(("name", "variant"), [(name, variant) for name in VARIANTS for variant in VARIANTS[name]])
def test_a_solution_of_another_design_passes(process, name, variant):
    assert_passes(other_solution(process, name, VARIANTS[name][variant]))


def test_a_pod_may_be_remembered_by_its_uid(process):
    right = solution(process, "9", remembered("tolerates(pod)", 'pod["metadata"]["uid"]', before=">= "))
    assert_passes(right)
    for seed in range(5):
        (sim,) = grading.play(right, seed, trials=["lost-nodes-varied"])
        assert (sim.error, sim.failures) == ("", {})
