"""A change leads to the tests that can notice it, and to few others."""

import pytest

from tests.quick.change import base_of
from tests.quick.choice import Chooser
from tests.quick.jobs import next_job
from tests.quick.order import ordered
from tests.usage import checkout, record
from tests.usage.__main__ import stale_files
from tests.usage.record import Measured, Record, Row, rows_of

pytestmark = pytest.mark.slow

PRICES = "shop/prices.py"
ALL = {"cached", "cached_again", "cart", "child", "fixture", "fork", "sizes", "thread"}


def record_of(project):
    return Record.read(project.root / record.PATH)


def choice_of(project):
    return Chooser(project.root, record_of(project)).since(base_of(project.root))


def names(rows):
    return {row.file.removeprefix("tests/test_").removesuffix(".py") for row in rows}


def likely(choice):
    """Leaves out the one test that is taken only to import a changed module."""
    rows = [row for hit in choice.impact.hits if hit.weight > 0.02 for row in rows_in(hit, choice)]
    assert set(rows) <= set(choice.rows)
    assert len(set(choice.rows) - set(rows)) <= 1
    return names(rows)


def rows_in(hit, choice):
    return [choice.suite.rows[number] for number in record.bits_of(hit.rows)]


@pytest.mark.parametrize(
    ("path", "old", "new", "chosen"),
    [
        (PRICES, "return 1\n", "return 0\n", {"child"}),
        (PRICES, "return 2\n", "return 0\n", {"fork"}),
        (PRICES, "return 3", "return 0", {"fixture"}),
        (PRICES, "return int(", "return -int(", {"cached", "cached_again"}),
        ("shop/rates.txt", "19", "7", {"cached", "cached_again"}),
        (PRICES, "2 * number", "3 * number", {"sizes", "cart"}),
        (PRICES, "[double(1)]", "[double(2)]", {"sizes"}),
        ("shop/limits.py", "MOST = 3", "MOST = 2", {"cart"}),
        ("shop/limits.py", "MOST = 3\n", "", {"cart"}),
        (PRICES, "    def fits", "    def __len__(self):\n        return 0\n\n    def fits", {"cart"}),
        (PRICES, "def in_fork():\n    return 2\n", "", {"fork"}),
        (PRICES, "def unused():", "def unused(:", ALL),
        (PRICES, "def unused():", "print()\n\n\ndef unused():", ALL),
        (PRICES, "def in_fork():", '# why\ndef in_fork():\n    """What."""', set()),
        ("tests/test_fixture.py", "prices.in_fixture()", "0", {"fixture"}),
        ("tests/conftest.py", '"--lane"', '"--lane", help="a lane"', ALL),
        ("tests/tiers.py", "    tiers = {SLOW}", "    tiers = {FAST}", ALL),
        ("pyproject.toml", "timeout = 600", "timeout = 60", ALL),
    ],
    ids="killed-child fork shared-fixture cache data import-time table constant removed-constant new-method "
    "removed-function syntax statement comment fixture conftest plugin settings".split(),
)
def test_a_change_leads_to_its_users(project, path, old, new, chosen):
    project.replace(path, old, new)
    choice = choice_of(project)
    assert (likely(choice), choice.stale_rows) == (chosen, [])


def test_what_another_thread_runs_meanwhile_is_no_part_of_a_cached_function(project):
    known = record_of(project)
    assert (bool(known.users[f"{PRICES}::in_thread"]), f"{PRICES}::in_thread" in known.owners) == (True, False)
    assert known.owners[f"{PRICES}::tax"] == [f"{PRICES}::factor"]


def test_a_changed_or_new_test_comes_first_and_alone(project):
    project.replace("tests/test_fixture.py", "three == 3", "three != 4")
    project.write("tests/test_new.py", "def test_new():\n    pass\n")
    assert set(map(str, choice_of(project).rows)) == {
        "tests/test_fixture.py::test_second",
        "tests/test_new.py::test_new",
    }


def test_a_removed_file_of_tests_is_not_chosen(project):
    project.git("rm tests/test_cached.py")
    project.replace("shop/rates.txt", "19", "7")
    assert names(choice_of(project).rows) == {"cached_again"}


def test_what_no_test_uses_is_named(project):
    new = "def called():\n    return 3\n\n\ndef forgotten():\n    return 3\n\n\ndef in_fixture():\n    return called()"
    project.replace(PRICES, "def in_fixture():\n    return 3", new)
    project.replace(PRICES, "return 4", "return 5")
    project.write("notes.txt", "text")
    assert choice_of(project).impact.unused == ["notes.txt", f"{PRICES}::forgotten", f"{PRICES}::unused"]


def test_a_stale_record_finds_a_new_caller_and_a_renewal_runs_only_its_file(project, tmp_path):
    project.replace(PRICES, "def in_fork():\n    return 2", "def in_fork():\n    return 1 + in_child()")
    project.commit()
    project.git("branch --unset-upstream")
    project.replace(PRICES, "def in_child():\n    return 1", "def in_child():\n    return 0")
    choice = choice_of(project)
    assert (likely(choice), "fork" in names(choice.rows + choice.stale_rows)) == ({"child"}, True)

    project.git("stash")
    files = stale_files(project.root, record_of(project))
    assert "tests/test_fork.py" in files
    assert len(files) <= 2
    project.renew(tmp_path / "recording", record_of(project), *files)
    assert stale_files(project.root, record_of(project)) == []
    project.git("stash pop")
    assert likely(choice_of(project)) == {"child", "fork"}
    project.replace("shop/rates.txt", "19", "7")
    assert likely(choice_of(project)) == {"child", "fork", "cached", "cached_again"}


def test_a_function_that_is_newer_than_the_record_leads_to_the_tests_of_its_callers_first(project):
    new = "def inner():\n    return 7\n\n\ndef outer():\n    return inner()\n\n\ndef in_fork():\n    return outer() - 5"
    project.replace(PRICES, "def in_fork():\n    return 2", new)
    project.replace("shop/limits.py", "MOST = 3", "MOST = 4")
    project.write("tests/test_new.py", "from shop import prices\n\n\ndef test_new():\n    assert prices.outer() == 7\n")
    project.commit()
    project.git("branch --unset-upstream")
    project.replace(PRICES, "return 7", "return 8")
    assert likely(choice_of(project)) == {"fork", "new"}


def test_a_version_that_the_clone_lacks_counts_as_changed_throughout(project):
    known = record_of(project)
    known.versions[PRICES] = "0" * checkout.ID_LENGTH
    assert names(Chooser(project.root, known).since("HEAD").stale_rows) == ALL


def test_a_change_is_what_is_not_pushed_or_else_the_last_commit(project):
    assert base_of(project.root) == "HEAD~"
    for name in "ab":
        project.write(name, name)
        project.commit()
    project.write("c", "new")
    assert choice_of(project).change.files == ["a", "b", "c"]
    project.git("branch --unset-upstream")
    assert choice_of(project).change.files == ["c"]
    project.commit()
    assert choice_of(project).change.files == ["c"]


def test_the_likely_and_cheap_come_first_and_the_cases_of_a_test_are_spread():
    cases = [Row("a", f"test_it[{seed}]", 1, 1) for seed in range(2)]
    other, costly, unlikely = Row("b", "", 1, 1), Row("c", "", 30, 30), Row("d", "", 1, 1)
    chances = {unlikely: 0.01, costly: 1.0, other: 0.9, cases[0]: 1.0, cases[1]: 1.0}
    assert ordered(chances) == [cases[0], other, cases[1], costly, unlikely]


def test_a_job_takes_along_the_rows_that_share_its_costly_fixture_as_far_as_the_time_allows():
    first, cheap, costly = (Row("browser", name, 0, wall, 0, 60) for name, wall in [("a", 5), ("b", 20), ("c", 70)])
    waiting = [first, Row("other", "", 1, 1), costly, cheap]
    assert next_job(waiting, wanted=10, left=500) == [first, cheap]
    assert next_job(waiting, wanted=10, left=80) == [first]
    assert next_job(waiting, wanted=10, left=30) == [waiting[1]]


def test_cheap_tests_share_a_row_and_a_failed_one_gets_the_marks_of_its_file():
    def run(name, seconds, marks, is_partial=False):
        return Measured(name, "pure", is_partial, (seconds, 100.0, 0.0, 0.0), marks)

    cases = [run("test_a[0]", 5.0, 1), run("test_a[1]", 0.3, 2), run("test_a[2]", 0.3, 4)]
    rows = rows_of("file", [*cases, run("test_b", 0.1, 8), run("test_c", 0.1, 16), run("test_d", 2.0, 0, True)])
    found = {row.name: (row.wall, marks) for row, marks in rows.items()}
    assert found == {"test_a[0]": (5.0, 1), "test_a": (0.6, 6), "": (0.2, 24), "test_d": (2.0, 31)}
