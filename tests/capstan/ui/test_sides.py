"""What the page says of the values that clients write and read on the sides of a cut, and after its healing."""

import json

import pytest

from capstan.execution.runner import simulate
from capstan.scenario import files
from capstan.ui.clients import value_of, writer_of
from capstan.ui.view.ledger import LOCAL_READ, NO_ANSWER, READ, REFUSED, WRITE
from capstan.ui.view.network import Fault
from capstan.ui.view.replay import history_of
from cluster.faults.rules import Partition
from tests.capstan.ui.view.test_picture import M0, M1, M2, W0, cluster

CUT = Partition((M1,), (M0, M2, W0))


class Story:
    """A picture in which master-1 is cut off. Each request takes a tenth of a second, and none overlap."""

    def __init__(self, engine="eventual"):
        self.picture, self.now = cluster(CUT, engine=engine), 1.0

    def begin(self, machine, row):
        self.now += 0.2
        return self.picture.ledger.begin(self.now - 0.1, machine, row, "k")

    def write(self, machine, value):
        request = self.begin(machine, WRITE)
        self.picture.ledger.written(self.now, request, value, 0)

    def fail(self, machine, outcome):
        self.picture.ledger.count(self.begin(machine, WRITE), outcome, "never")

    def read(self, of_majority, of_minority, row=READ):
        for machine, value in ((M0, of_majority), (M1, of_minority)):
            self.picture.ledger.read(self.begin(machine, row), value, 0)

    def faults(self, *faults):
        self.now += 0.2
        self.picture.faults(self.now, faults)

    def shown(self, key):
        self.picture.take_changes()
        return self.picture.values.get(key)


@pytest.fixture
def diverged():
    story = Story()
    story.write(M0, "a1")
    story.read("a1", None)
    story.write(M1, "b2")
    story.read("a1", "b2")
    story.write(M0, "a3")
    story.read("a3", "b2")
    return story


def test_the_sides_write_in_turn_and_so_do_the_clients_of_a_side():
    writers = [writer_of(turn, [M0, M1, M2], [[W0], [M1], [M0, M2]]) for turn in range(5)]
    assert [value_of(machine, n) for n, machine in enumerate(writers, 1)] == ["m1#1", "m0#2", "m1#3", "m2#4", "m1#5"]
    assert [writer_of(turn, [M0, M1, M2], [[M0], [M1]]) for turn in range(3)] == [M0, M1, M2]


def test_sides_with_stale_answers_show_their_values_and_are_not_ok(diverged):
    minority, majority = diverged.shown("sides")
    assert minority["answers"][READ] == {"outcome": "stale", "value": "b2"}
    assert majority["answers"][READ] == majority["answers"][WRITE] == {"outcome": "answered", "value": "a3"}
    assert (minority["tone"], majority["tone"]) == ("unknown", "unknown")
    assert diverged.shown("headline")["text"].startswith("master-1 is cut off. The sides disagree")


def test_a_write_is_called_lost_only_once_all_read_the_same_and_until_the_next_fault(diverged):
    diverged.faults()
    diverged.read("a3", "b2")
    assert "agreed" not in diverged.shown("healed")
    diverged.read("a3", "a3")
    diverged.write(M0, "a4")
    diverged.read("a4", "a4")
    assert diverged.shown("healed")["agreed"] == {"survivor": "a3", "lost": ["b2"], "moreLost": 0}
    assert diverged.shown("sides")[0]["tone"] == "ok"
    diverged.faults(Fault("g", "a pause", "", ()))
    assert diverged.shown("healed") is None


def test_an_older_value_that_wins_displaces_the_newer_writes_too(diverged):
    diverged.faults()
    diverged.read("b2", "b2")
    assert diverged.shown("healed")["agreed"]["lost"] == ["a1", "a3"]


def test_two_faults_that_heal_one_after_the_other_keep_the_outcome(diverged):
    diverged.faults(Fault("g", "another cut", "cut", (Partition((W0,), (M0, M1, M2)),)))
    diverged.faults()
    diverged.read("a3", "a3")
    assert diverged.shown("healed")["agreed"]["lost"] == ["b2"]


def test_a_new_write_before_the_reads_agree_leaves_the_question_open(diverged):
    diverged.faults()
    diverged.write(M0, "a4")
    diverged.read("a4", "a4")
    assert diverged.shown("healed")["text"] == "New writes hide whether a write of the cut was lost."


def test_a_write_that_the_winning_side_has_read_is_not_lost():
    story = Story()  # as with a cut that passes messages from master-1
    story.write(M1, "b1")
    story.read("b1", "b1")
    story.write(M0, "a2")
    story.read("a2", "b1")
    story.faults()
    story.read("a2", "a2")
    assert story.shown("healed")["title"] == "The clients agree again"


def test_a_healing_that_the_page_learns_of_late_does_not_make_raft_lose_a_write():
    story = Story("raft")
    story.write(M0, "a1")
    story.read("a1", None, LOCAL_READ)
    story.write(M1, "b2")
    story.faults()
    story.read("b2", "b2")
    story.read("b2", "b2", LOCAL_READ)
    assert story.shown("healed")["agreed"]["lost"] == []


def test_raft_loses_nothing_and_the_side_that_refused_is_named():
    story = Story("raft")
    story.fail(M0, REFUSED)
    story.fail(M1, NO_ANSWER)
    story.write(M0, "a1")
    story.fail(M1, REFUSED)
    story.read("a1", None, LOCAL_READ)
    assert story.shown("sides")[0]["answers"][WRITE] == {"outcome": "refused", "value": "never"}
    story.faults()
    story.read("a1", None, LOCAL_READ)  # its member has not caught up yet
    story.read("a1", "a1")
    healed = story.shown("healed")
    assert healed["title"] == "No acknowledged write was lost"
    assert healed["text"] == "During the cut, the side of master-1 took no write: 1 refused, 1 without an answer."


def test_an_eventual_store_without_members_is_not_said_to_lack_a_majority():
    story = Story()
    for n in range(3):
        story.picture.host(2, f"store-{n}", f"master-{n}", "down")
    assert [side["title"] for side in story.shown("sides")] == ["No member answers: 0 of 3 members"] * 2
    assert story.shown("headline")["text"].endswith("No member of the store answers: nothing can be changed.")


RUN = """
capstan: 1
name: cut
cluster: {profile: fast, only: store, engine: eventual}
workloads:
- {type: register, clients: 3, at: masters, keys: 1}
timeline:
- wait: 1s
- {isolate: master-1, for: 2s}
- wait: 4s
checks: [converged]
"""


@pytest.mark.slow
def test_the_replay_of_a_run_shows_that_the_sides_disagree_and_what_was_lost():
    run = simulate(files.parse(RUN, "cut.yaml"), 0)
    history, cut = history_of(run), run.strikes[0]
    during, after = ({k: json.loads(v) for k, v in history.at(cut.until + t).items()} for t in (-0.1, 1))
    assert "The sides disagree" in during["headline"]["text"]
    assert len({side["answers"][READ]["value"] for side in during["sides"]}) == 2
    agreed = after["healed"]["agreed"]
    site_of = {str(each.value): each.site for each in run.operations if each.kind == "write"}
    assert site_of[agreed["survivor"]] == M1
    assert agreed["lost"]
    assert M1 not in [site_of.get(value) for value in agreed["lost"]]
    assert after["healed"]["title"].startswith("At least")  # no read on master-1 came after the others' last writes
