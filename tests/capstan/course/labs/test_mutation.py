"""Tests the mutants of `lab verify`, on the shipped labs and on a teacher's."""

import zlib
from pathlib import Path

import pytest

from capstan.course.labs import definition, harmless
from capstan.course.labs.definition import shipped_folders, shipped_lab
from capstan.course.labs.mutation import CPU_SECONDS, SEEDS, Mutation
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.trials.registry import TRIALS
from tests.capstan.course.labs.folders import change, drop_search

pytestmark = pytest.mark.slow

LABS = [folder.name for folder in shipped_folders()]
SAMPLE = 4


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(CPU_SECONDS) as started:
        yield started


@pytest.mark.parametrize("name", LABS)
def test_no_entry_of_harmless_is_stale(name):
    assert list(Mutation(shipped_lab(name)).stale()) == []


@pytest.mark.soak(name=["05-reads", "12-kv", "13-snapshots", "14-members", "15-shards"])
@pytest.mark.fast(name=["08-scheduler", "10-service", "09-failover", "11-find-it"])
@pytest.mark.parametrize("name", LABS)
def test_a_sample_of_mutants_loses_points(name, process):
    """The bar allows a few survivors, of which a sample may meet one. The next test plays all mutants."""
    mutation = Mutation(shipped_lab(name))
    # The order depends on each mutant alone, so an edit of the reference leaves most of the sample as it is.
    drawn = sorted(mutation.mutants, key=lambda mutant: zlib.crc32(f"{mutant.place}{mutant.new}".encode()))
    left = [mutant for mutant in drawn if mutant not in mutation.harmless][:SAMPLE]
    for seeds in (1, SEEDS):
        if len(left) > 1:
            left = [mutant for mutant in left if not mutation.play(mutant, process, seeds)]
    assert len(left) <= 1, list(map(str, left))


@pytest.mark.soak
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("name", [name for name in LABS if name != "11-find-it"])  # its reference has no Python
def test_all_mutants_together_meet_the_bar(name, lab):
    assert f"the bar is {95 if shipped_lab(name).scenarios else 98} %" in lab(f"verify {name} --mutants-only")


def test_a_mutant_that_only_the_search_catches_is_no_survivor(lab):
    lab("new mine --template 10")
    reference = "mine/reference/proxy.py"
    change(reference, 'in obj["endpoints"]:', "in entries(obj):")
    # Without its first `return`, only the last copy of an entry counts. No seed lists one twice in a slice.
    last_copies = "{entry['addresses'][0]: entry for entry in obj['endpoints']}.values()"
    helper = f"def entries(obj):\n    if obj:\n        return obj['endpoints']\n    return {last_copies}\n\n\n"
    change(reference, "class ServiceTable:", f"{helper}class ServiceTable:")
    Path("mine/harmless.yaml").unlink()
    mutation = Mutation(definition.find_lab("mine"))
    (mutant,) = [m for m in mutation.mutants if m.old == "return obj['endpoints']" and m.new == "pass"]
    with SolutionProcess(CPU_SECONDS) as process:
        assert mutation.play(mutant, process, 1) is None
    Path("left.yaml").write_text(harmless.as_entries([mutant]))
    assert "1 caught by a rule" in lab("verify mine --mutants-only --mutant-seeds 1 --survivors left.yaml")


@pytest.fixture
def verify(lab):
    """Runs `lab verify` on a copy of lab 6 in the folder `mine`."""
    lab("new mine --template 6")
    drop_search("mine")
    change("mine/lab.yaml", "[cache, cache-orders]", "[cache]")
    return lambda options, status=0: lab(f"verify mine --mutants-only --mutant-seeds 1 {options}", status)


@pytest.mark.fast
def test_only_a_lab_with_harmless_yaml_must_reach_the_bar(verify):
    Path("mine/harmless.yaml").unlink()
    assert "survived: cache.py:33: `self.ahead = {name" in verify("--only advance")
    Path("mine/harmless.yaml").touch()
    assert "0 harmless, 4 survived; the bar is 98 %" in verify("--only advance", 1)


@pytest.mark.fast
def test_survivors_are_played_again_until_they_have_a_reason(verify):
    Path("mine/harmless.yaml").write_text("")
    verify("--only advance --survivors left.yaml", 1)
    assert "4 of 55 mutants: 0 caught by a rule" in verify("--survivors left.yaml", 1)
    change("left.yaml", "why: ''", "why: It saves memory.")
    assert "would overwrite the reasons" in verify("--survivors left.yaml", 2)
    Path("mine/harmless.yaml").write_text(Path("left.yaml").read_text())
    assert "0 of 55 mutants" in verify("--survivors left.yaml")
    assert "4 harmless, 0 survived; only a run of all mutants can reach the bar" in verify("--only advance")


CAUGHT = "- {place: cache.py Cache.list, old: return list(self.objects.values()), new: [pass], why: None.}"


@pytest.mark.parametrize(
    ("entries", "status", "text"),
    [
        (CAUGHT, 1, "-> `pass` is caught: does not fit the lab"),
        (CAUGHT.replace("[pass]", "[return]"), 1, "Cache.list has no mutant"),
        ("- {place: cache.py Cache.lost, labs: ['6']}", 1, "Cache.lost has no mutants"),
        ("- {place: cache.py Cache.list, labs: ['6']}", 1, "is left for lab 6 to catch"),
        ("- {place: cache.py, labs: [nowhere]}", 2, "harmless.yaml: no lab 'nowhere'"),
        ("- {place: cache.py, why: All is well.}", 2, "`why` goes with `old` and `new`"),
        ("place: cache.py", 2, "not a list"),
    ],
)
def test_a_wrong_entry_fails(verify, entries, status, text):
    Path("mine/harmless.yaml").write_text(entries)
    assert text in verify("--only Cache.list", status)


def test_a_later_lab_judges_what_this_one_cannot(verify):
    change("mine/lab.yaml", " changes-reported: 22,", "")
    Path("mine/harmless.yaml").write_text("")
    assert "survived: cache.py:25: `self.callback(old, new)` -> `pass`" in verify("--only set --survivors left.yaml", 1)
    Path("mine/harmless.yaml").write_text("- {place: cache.py Cache.set, old: 'self.callback(old, new)', labs: ['6']}")
    assert "; lab 06-cache caught 1;" in verify("--survivors left.yaml", 1)


def test_a_reference_that_loses_points_proves_nothing(verify):
    change("mine/reference/cache.py", "return self.revision", "return self.revision + 1")
    assert "FAIL no mutants: the unchanged cache.py loses points" in verify("", 1)


def test_a_trial_that_raises_is_a_fault_of_the_grader_and_no_catch(verify, monkeypatch):
    monkeypatch.setitem(TRIALS, "cache", lambda sim: 1 / 0)
    text = verify("--only Cache.list", 1)
    assert "FAIL a trial raises ZeroDivisionError('division by zero') with cache.py:52" in text
    assert "0 of 55 mutants" in text


def test_a_share_is_judged_over_the_public_seeds(verify):
    change("mine/lab.yaml", "resumes-in-place: 16}", "resumes-in-place: {points: 16, share: 0.5}}\npublic: 3")
    change("mine/reference/cache.py", "return self.revision", "return self.revision + 0")
    assert "2 caught by a rule, 1 only by a crash, 0 harmless, 1 survived" in verify("--only last_sync")


def test_a_lab_changes_its_own_files_and_variants_but_not_inherited_ones(verify):
    Path("mine/reference/mail").mkdir()
    Path("mine/reference/cache.py").rename("mine/reference/mail/cache.py")
    Path("mine/harmless.yaml").unlink()
    change("mine/lab.yaml", "hours: 4", "extends: 06-cache")
    assert Mutation(definition.find_lab("mine")).sources.keys() == {"mail/cache.py"}
    assert "1 only by a crash, 0 harmless, 0 survived" in verify("--only Cache.list")


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ("--only Cash", "there are some in: cache.py revision_of, "),
        ("--no-mutants", "do not go with"),
        ("1 --only Cache", "are for one lab"),
        ("--survivors mine/harmless.yaml", "would overwrite"),
        ("--survivors mine/lab.yaml", "not a list"),
        ("--survivors no/left.yaml", "its folder does not exist"),
    ],
)
def test_bad_options_are_refused(verify, options, text):
    assert text in verify(options, 2)
