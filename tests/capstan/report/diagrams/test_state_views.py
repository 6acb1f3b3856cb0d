"""What a page gets of the states that hosts show."""

from dataclasses import replace

import orjson
import pytest

from capstan.history.run import Run
from capstan.history.secrets.values import MASK, Secrets
from capstan.report.diagrams import state_frames
from capstan.report.diagrams.state_texts import MAX_TEXT, cell_of
from capstan.report.diagrams.state_views import MOST_COLUMNS, MOST_FIELDS, STRUCK_SECONDS, StateViews
from capstan.ui.view.earlier_states import earlier_states
from capstan.ui.view.replay import history_of
from cluster.journal.records import frame
from cluster.journal.shown_states import STATE, difference_of
from tests.capstan.report.runs import store_run


class Hosts:
    def __init__(self, *secrets):
        known = Secrets()
        known.add_values(secrets)
        self.views, self.states, self.shown, self.records = StateViews(known, ["a"]), {}, {}, []

    def show(self, host, **values):
        old = self.states.get(host, {})
        self.states[host] = old | values
        self.note(host, STATE, difference_of(old, self.states[host]))

    def note(self, host, event, data):
        self.records.append((len(self.records) / 10, 0, host, 1, event, data))
        self.views.take(self.records[-1])

    def field(self, host, name):
        self.shown |= self.views.take_changes()
        return next(field for field in self.shown[host]["fields"] if field["name"] == name)

    def run(self):
        machines = {host: host for host in self.states}
        meta = replace(store_run().meta, added=("a",), machines=machines, seconds=len(self.records) / 10)
        return Run(meta, "", records=tuple(self.records))


def test_a_word_keeps_its_colour_on_all_hosts_and_other_words_get_others():
    hosts = Hosts()
    hosts.show("a-0", phase="prepare")
    first = hosts.field("a-0", "phase")["colour"]
    hosts.show("a-0", phase="accept")
    hosts.show("a-1", phase="prepare", peer="a-0")
    assert hosts.field("a-1", "phase")["colour"] == first != hosts.field("a-0", "phase")["colour"]
    assert "colour" not in hosts.field("a-1", "peer")
    for word in "one two three four five".split():
        hosts.show("a-0", phase=word)
    assert "colour" not in hosts.field("a-0", "phase")


def test_only_the_last_step_is_marked_and_a_crash_keeps_the_state():
    hosts = Hosts()
    hosts.show("a-0", term=1, votes=[])
    hosts.show("a-0", term=2)
    assert hosts.field("a-0", "term") == {"name": "term", "text": "2", "fresh": True, "was": "1"}
    hosts.show("a-0", votes=["a-0", "a-1"], ballot=[2, "a-0"])
    hosts.note("a-0", "crash", {})
    assert hosts.field("a-0", "term") == {"name": "term", "text": "2"}
    assert [hosts.field("a-0", name)["text"] for name in ("votes", "ballot")] == ["a-0, a-1", "[2, a-0]"]
    assert not hosts.shown["a-0"]["up"]


def test_an_overwritten_and_a_removed_item_keep_what_they_were():
    hosts = Hosts()
    hosts.show("a-0", log=[[1, "x"], [1, "y"], [1, "z"]], commit=1)
    hosts.show("a-0", log=[[1, "x"], [2, "w"]])
    row = hosts.field("a-0", "log")
    found = [(index, new and new["text"], fresh, was and was["text"]) for index, new, fresh, was in row["cells"]]
    assert found == [(1, "[1, x]", False, None), (2, "[2, w]", True, "[1, y]"), (3, None, True, "[1, z]")]
    assert (row["commit"], len(hosts.shown["a-0"]["fields"])) == (1, 1)


def test_a_negative_commit_index_commits_nothing():
    hosts = Hosts()
    hosts.show("a-0", log=["a"], commit=-1)
    assert hosts.field("a-0", "log")["commit"] == 0


def struck(hosts):
    cells = hosts.field("a-0", "log")["cells"]
    return {index: (was["text"], "committed" in was) for index, _, _, was in cells if was}


def test_a_struck_item_outlasts_later_changes_and_one_that_was_committed_before_a_restart_says_so():
    hosts = Hosts()
    hosts.show("a-0", log=["a", "b", "c"], commit=2)
    hosts.show("a-0", commit=0)
    hosts.show("a-0", log=["a"])
    hosts.show("a-0", log=["a", "d"], commit=2)
    assert hosts.field("a-0", "log")["hasCommitted"]
    hosts.show("a-0", log=["a", "d", "e", *range(100)])
    assert struck(hosts) == {2: ("b", True), 3: ("c", False)}
    hosts.views.take((STRUCK_SECONDS + 1, 0, "a-0", 1, STATE, {"set": {"term": 2}}))
    assert struck(hosts) == {2: ("b", True)}


def test_an_item_that_returns_or_is_compacted_or_is_committed_only_in_its_successor_is_no_lost_commit():
    hosts = Hosts()
    hosts.show("a-0", log=["a", "b", "c"], commit=2)
    hosts.show("a-0", log=["a", "b", "d"], commit=3)
    assert struck(hosts) == {3: ("c", False)}
    for log in ([], ["a", "b", "d"], [None, "b", "d"], [None, "b", "d", "e"]):
        hosts.show("a-0", log=log)
    assert struck(hosts) == {}


def test_long_logs_are_folded_around_their_first_disagreement_and_holes_disagree_with_nothing():
    hosts, log = Hosts(), list(range(3000))
    hosts.show("a-0", log=log)
    hosts.show("a-1", log=[None] * 100 + log[100:700] + [-1] + log[701:2000])
    first, second = ([cell[0] for cell in hosts.field(host, "log")["cells"]] for host in ("a-0", "a-1"))
    assert {701, 2000, 3000} <= set(first)
    assert len(first) == MOST_COLUMNS
    assert second == [index for index in first if index <= 2000]


def test_a_key_on_which_hosts_disagree_is_kept_among_many():
    hosts, values = Hosts(), {f"k{number}": 0 for number in range(500)}
    hosts.show("a-0", values=values)
    hosts.show("a-1", values=values | {"k400": 1})
    row = hosts.field("a-0", "values")
    assert (row["cells"][0][0], row["columns"]) == ("k400", 500)


def test_equal_items_are_equal_cells_and_a_leading_number_gives_the_colour():
    assert cell_of({"a": 1, "b": 2})["id"] == cell_of({"b": 2, "a": 1})["id"] != cell_of({"a": 2, "b": 1})["id"]
    cell = cell_of({"term": 2, "entry": "x=1"})
    assert (cell["head"], cell["rest"], cell["colour"]) == ("2", "x=1", cell_of([2, "y"])["colour"])


def test_huge_states_and_many_hosts_give_small_views():
    hosts, deep = Hosts(), "x"
    for _ in range(30):
        deep = [deep]
    hosts.show("a-0", text="é" * 100_000, deep=[deep], raw=b"\xff\x1b", nan=float("nan"), big=[1 << 63])
    hosts.show("a-0", **{f"n{number}": number for number in range(100)})
    assert len(hosts.field("a-0", "text")["text"]) == MAX_TEXT
    assert hosts.shown["a-0"]["more"] == 103 - MOST_FIELDS
    assert len(orjson.dumps(hosts.shown)) < 2000
    for number in range(1, 200):
        hosts.show(f"a-{number}", log=list(range(number, number + 40)))
    assert len(orjson.dumps(hosts.views.take_changes())) < 100_000


def test_secrets_are_masked_before_a_text_is_cut():
    hosts = Hosts("correct-horse-battery")
    hosts.show("a-0", password="tr0ub4dor", note="x" * (MAX_TEXT - 12) + " correct-horse-battery")
    hosts.show("a-0", log=[{"apikey": "k-12345678"}, [1, "correct-horse-battery"]])
    assert hosts.field("a-0", "password")["text"] == MASK
    assert not [word for word in (b"tr0ub", b"correct", b"k-123") if word in orjson.dumps(hosts.shown)]


def test_a_state_whose_beginning_is_lost_says_so():
    hosts = Hosts()
    hosts.note("a-0", STATE, {"set": {"term": 3}, "edit": {"log": {"at": 9, "cut": 0, "put": [1]}}})
    hosts.field("a-0", "term")
    assert hosts.shown["a-0"]["partial"]


def test_a_late_page_reads_the_states_up_to_where_it_follows_the_journal(tmp_path):
    hosts = Hosts()
    hosts.show("a-0", log=["state"])
    hosts.note("a-0", "decision", {"event": "state"})
    hosts.show("a-0", log=["state", "boot"])
    hosts.show("a-0", log=[])
    file, frames = tmp_path / "a-0.1", list(map(frame, hosts.records))
    file.write_bytes(b"".join(frames))
    (tmp_path / "a-0.2").write_bytes(frames[0])
    position = file.stat().st_size - 3
    assert earlier_states(tmp_path, {"a-0": 1}, {file.stat().st_ino: position}) == hosts.records[0:3:2]


@pytest.fixture
def counting():
    hosts = Hosts()
    for number in range(50):
        hosts.show("a-0", count=number)
    return hosts.run()


def test_a_report_has_the_last_changes_one_by_one(counting, monkeypatch):
    monkeypatch.setattr(state_frames, "MOST_VIEWS", 20)
    found = state_frames.state_frames(counting)
    counts = [int(found["pool"][view["fields"][0]]["text"]) for _, view in found["hosts"]["a-0"]]
    assert counts == [*range(0, 40, 4), *range(40, 50)]
    assert found["exactSince"] == 4.0


def test_a_replay_has_the_state_of_each_moment(counting):
    assert orjson.loads(history_of(counting).at(2.05)["state/a-0"])["fields"][0]["text"] == "20"
