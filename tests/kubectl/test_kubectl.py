"""What people do with kubectl every day, done with the real one on a real cluster: every row of the table."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.kubectl.kubectl import Kubectl, cluster, minor_of
from tests.kubectl.row import Row, row
from tests.kubectl.rows_admission import ADMISSION
from tests.kubectl.rows_cluster import CLUSTER
from tests.kubectl.rows_current import CURRENT
from tests.kubectl.rows_identity import IDENTITY
from tests.kubectl.rows_jobs import JOB_WALK_THROUGH, JOBS
from tests.kubectl.rows_morekinds import MORE_KINDS
from tests.kubectl.rows_objects import OBJECTS
from tests.kubectl.rows_policykinds import POLICY_KINDS
from tests.kubectl.rows_statefulset import STATEFUL_SETS, WALK_THROUGH
from tests.kubectl.rows_workloads import WORKLOADS

pytestmark = pytest.mark.proc
ROOT = Path(__file__).resolve().parents[2]

STORIES: dict[str, tuple[Row, ...]] = {
    **CLUSTER, **OBJECTS, **WORKLOADS, **MORE_KINDS, **IDENTITY, **ADMISSION, **POLICY_KINDS, **CURRENT,
    **STATEFUL_SETS, **JOBS,
}  # fmt: skip


SINCE = (
    (r"^autoscale .*--memory", 34, ""),
    (r"^(exec|cp|run -i|run -it) ", 30, "before: SPDY"),
    (r"^auth whoami", 28, "before: an alpha of SelfSubjectReview"),
    (r"^explain", 27, "before: it needs all schemas in OpenAPI v2"),
    (r"^events |^api-resources --categories", 26, ""),
    (r"--validate=(warn|ignore)", 25, ""),
    (r"--subresource|^create token", 24, ""),
    (r"^describe job (sums|parts)", 23, "before: no ready pods or completed indexes"),
    (r"--for=jsonpath", 23, ""),
    (r"--for=delete", 22, "before: an error when it is gone already"),
    (r"^get cm more -o jsonpath", 26, "before: fields applied on the client stayed owned by that"),
    (r"--show-managed-fields|^get cm one -o json$", 21, ""),
    (r"^describe ingress|^drain ", 22, "before: other versions of Ingress and Eviction"),
)
"""(what of a command, the minor version of kubectl that has it, why)."""

STORY_SINCE = {
    "recent": 32,
    "protobuf": 27,
    "validation": 25,
    "limits": 25,
    "flows": 25,
    "versions": 26,
    "quotas": 23,
    "policies": 23,
    "batch": 25,
    "cronjobs": 25,
    "sets": 25,
    "budgets": 25,
    "walk-through-jobs": 25,
}
"""Before, kubectl validated by itself; before 1.25 it made CronJobs, budgets and autoscalers in beta versions."""


def since(each: Row) -> int:
    """The oldest kubectl (1.N) that can do it."""
    return max((minor for pattern, minor, _ in SINCE if re.search(pattern, each.command)), default=0)


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubectl]:
    with cluster(tmp_path_factory.mktemp("kubectl"), "--workers", "2", name="kubectl") as one:
        yield one
        logs = (one.shell.home / "log").glob("*.log")
        errors = [error for log in logs for error in re.findall("(?s)(?: ERROR |Traceback).{,3000}", log.read_text())]
        assert not errors, "\n".join(errors)  # such as why a process ended in the middle of the rows


def play(kubectl: Kubectl, story: str, rows: tuple[Row, ...]) -> None:
    """Checks the rows that this kubectl can run, in a namespace that is named after the story."""
    minor = minor_of(kubectl.path)
    if minor < STORY_SINCE.get(story, 0):
        pytest.skip(f"kubectl 1.{minor} has nothing of {story}")
    inside = kubectl.inside(story)
    for each in rows:
        if minor >= since(each):
            inside.check(each)
    if left_out := [each.command for each in rows if minor < since(each)]:
        pytest.skip(f"the other rows have passed, but kubectl 1.{minor} is too old for: {'; '.join(left_out)}")


@pytest.mark.soak(story=["looking", "nodes", "batch", "sets", "roles", "recent", "statefulsets", "jobs"])
@pytest.mark.parametrize("story", STORIES)
def test_every_command_shows_what_it_must(kubectl: Kubectl, story: str) -> None:
    play(kubectl, story, STORIES[story])


def test_a_kustomization(kubectl: Kubectl) -> None:
    """`apply -k` of a folder with a generator, which kubectl builds by itself."""
    inside = kubectl.inside("kustomized")
    folder = inside.folder / "kustomize"
    folder.mkdir()
    (folder / "kustomization.yaml").write_text(
        "namePrefix: my-\nconfigMapGenerator:\n- {name: settings, literals: [colour=red]}\n"
    )
    inside.check(row("kustomize kustomize", "name: my-settings-"))
    inside.check(row("apply -k kustomize", r"configmap/my-settings-\w+ created"))
    inside.check(row("delete -k kustomize", r'configmap "my-settings-\w+" deleted'))


@pytest.mark.soak
@pytest.mark.parametrize(("name", "rows"), [("statefulset", WALK_THROUGH), ("jobs", JOB_WALK_THROUGH)])
def test_the_walk_throughs_of_the_documentation(kubectl: Kubectl, name: str, rows: tuple[Row, ...]) -> None:
    text = (ROOT / "docs/course/kubernetes-lessons.md").read_text().partition(f"walk-through: {name}")[2]
    shown = re.findall("^kubectl (.*?)(?:  +#.*)?$", text.partition("<!-- end")[0], re.M)
    commands = iter(each.command for each in rows)
    assert len(shown) > 5
    assert all(command in commands for command in shown), "each must be one of the rows, in this order"
    if not (kubectl.folder / "scenarios").exists():
        (kubectl.folder / "scenarios").symlink_to(ROOT / "scenarios")
    play(kubectl, f"walk-through-{name}", rows)


def test_a_watch_shows_every_change_and_nothing_else(kubectl: Kubectl) -> None:
    inside = kubectl.inside("watched")
    inside.check(row("create configmap c --from-literal=a=0"))
    watch = inside.start("get", "cm", "c", "-w", "--no-headers", "--output-watch-events")
    try:
        assert watch.stdout is not None
        assert re.match("ADDED +c +1 ", watch.stdout.readline())
        inside.check(row('patch cm c --type merge -p \'{"data":{"b":"1"}}\''))
        assert re.match("MODIFIED +c +2 ", watch.stdout.readline())
        inside.check(row("delete cm c"))
        assert re.match("DELETED +c +2 ", watch.stdout.readline())
    finally:
        watch.kill()
        watch.communicate()
