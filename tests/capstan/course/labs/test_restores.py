"""The search of lab 13 tries each short order of snapshots and restores, and each beginning of a stored log."""

import pytest

from capstan.course.labs.process.client import SolutionProcess
from tests.capstan.course.labs.test_sweep import broken, solution

CACHED = {
    "class Server:": "class Server:\n    cache = None",
    "[number, self.execute(*operation)]": "[number, self.execute(*operation)]\n            self.cache = None",
    "return [self.data, self.sessions]": (
        "self.cache = self.cache or [dict(self.data), dict(self.sessions)]\n        return self.cache"
    ),
}
DROPPED_BY_RESTORE = {"self.data, self.sessions = state": "self.data, self.sessions, self.cache = *state, None"}
EMPTY_VALUES_LEFT_OUT = {
    "return [self.data, self.sessions]": "return [{k: v for k, v in self.data.items() if v}, self.sessions]"
}
MERGED = {"self.data, self.sessions = state": "self.data, self.sessions = self.data | state[0], state[1]"}
FIRST_ENTRY_UNCHECKED = {"snapshot.term for entry in stored.entries)": "snapshot.term for entry in stored.entries[1:])"}


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def test_a_cached_snapshot_must_not_outlive_a_restore(process):
    assert broken(solution(process, "13", CACHED), "restore.0.33") == ["state-in-snapshot"]
    assert broken(solution(process, "13", CACHED | DROPPED_BY_RESTORE), "restore.0.33") == []


@pytest.mark.parametrize("case", [1, 2, 3, 4])
def test_a_restore_must_remove_a_value_that_the_snapshot_leaves_out(process, case):
    order = f"replace.0.{case}"
    assert broken(solution(process, "13", EMPTY_VALUES_LEFT_OUT | MERGED), order) == ["state-in-snapshot"]
    assert broken(solution(process, "13", EMPTY_VALUES_LEFT_OUT), order) == []


def test_a_snapshot_may_contradict_the_first_stored_entry(process):
    assert broken(solution(process, "13", FIRST_ENTRY_UNCHECKED), "restart.7.26") == ["log-after-snapshot"]
    assert broken(solution(process, "13"), "restart.7.26") == []
