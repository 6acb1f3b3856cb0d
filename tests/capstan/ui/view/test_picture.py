"""What the page says of faults, clients and the past."""

import json

import pytest

from capstan.ui.view.history import History, difference
from capstan.ui.view.ledger import NO_ANSWER, READ, WRITE, Ledger
from capstan.ui.view.network import Fault
from capstan.ui.view.picture import KEPT_EVENTS, Picture
from cluster.faults.rules import Partition
from cluster.journal.records import frame
from cluster.proc.journal_tail import JournalTail

M0, M1, M2, W0 = "master-0", "master-1", "master-2", "worker-0"


def cluster(*rules, concealed=False, engine="raft"):
    picture = Picture(engine)
    picture.concealed = concealed
    picture.host(0, "kubelet-0", W0, "running")
    for n in range(3):
        picture.host(0, f"store-{n}", f"master-{n}", "running")
        picture.host(0, f"apiserver-{n}", f"master-{n}", "running")
        picture.member(0, f"store-{n}", role="follower" if n else "leader", term=1)
    picture.faults(1, [Fault("f", "the cut", "cut", rules)] if rules else [])
    picture.take_changes()
    return picture


@pytest.mark.parametrize(
    ("rule", "sides", "link"),
    [
        (Partition((M0,), (M1, M2, W0)), [(1, M0), (2, M1, M2, W0)], ("cut", "cut")),
        (Partition((M0,), (M1, M2)), [(1, M0), (2, M1, M2)], ("cut", "cut")),
        (Partition((M0,), (M1,), both=False), [(3, M0, M1, M2, W0)], ("cut", None)),
        (Partition((W0,), (M0, M1, M2)), [(0, W0), (3, M0, M1, M2)], (None, None)),
        (Partition(("store-0",), (M0, M1, M2, W0)), [(1,), (2, M0, M1, M2, W0)], ("partly cut", "partly cut")),
        (Partition((M0,), (M1, M2), kinds=("lease.*",)), [(3, M0, M1, M2, W0)], ("partly cut", "partly cut")),
    ],
)
def test_sides_and_links(rule, sides, link):
    values = cluster(rule).values
    assert [(len(side["members"]), *side["machines"]) for side in values["sides"]] == sides
    assert (values["links"].get(f"{M0} {M1}"), values["links"].get(f"{M1} {M0}")) == link


def test_a_leader_in_the_minority_is_not_called_the_leader():
    picture = cluster(Partition((M0,), (M1, M2, W0)))
    assert picture.values["headline"]["text"] == "master-0 is cut off. The store is electing a leader."
    assert "store-0 still takes itself for the leader" in picture.values["sides"][0]["text"]
    picture.records(2, [(2, 0, "store-2", 1, "role", {"role": "leader", "term": 2, "leader": "store-2"})])
    assert picture.take_changes()["headline"]["leader"] == "store-2"
    picture.host(3, "store-1", M1, "paused")
    assert "no majority" in picture.take_changes()["headline"]["text"]


def test_the_headline_names_every_side_that_is_cut_off():
    picture = cluster(Partition((W0,), (M0, M1, M2)), Partition((M2,), (M0, M1)))
    assert picture.values["headline"]["text"].startswith("worker-0, master-2 are cut off.")


def test_an_eventual_store_works_on_both_sides():
    assert [s["tone"] for s in cluster(Partition((M0,), (M1, M2)), engine="eventual").values["sides"]] == ["ok", "ok"]


def test_a_concealed_fault_leaves_no_trace():
    struck, healthy = cluster(Partition((M0,), (M1, M2, W0)), concealed=True), cluster(concealed=True)
    struck.records(1, [(1, 0, "store-0", 1, "drop", "raft.append", "store-1", 1, "f")])
    for picture in (struck, healthy):
        picture.count_traffic(1.0)
    assert struck.values == healthy.values


def test_a_concealed_process_looks_the_same_whether_it_is_dead_or_frozen():
    seen = []
    for state in ("running", "paused", "down"):
        picture = cluster(concealed=True)
        picture.host(2, "store-1", M1, state)
        picture.member(3, "store-1", role="silent")
        picture.take_changes()
        seen.append(picture.values)
    assert seen[0] == seen[1] == seen[2]
    assert seen[0]["headline"] == {
        "tone": "unknown",
        "text": "store-0 leads the store. store-1 does not answer.",
        "leader": "store-0",
    }


def commit(picture, now, *indexes):
    for number, index in enumerate(indexes):
        picture.member(now, f"store-{number}", commit=index)
    picture.take_changes()
    return picture.values["sides"][0]["title"], picture.values["headline"]["tone"]


def test_a_member_that_stays_behind_is_no_part_of_the_majority():
    picture = cluster()
    assert commit(picture, 10, 500, 100, 500) == ("Majority: 3 of 3 members", "ok")  # answers of different moments
    assert commit(picture, 14, 900, 600, 900) == ("Majority: 3 of 3 members", "ok")
    assert commit(picture, 18, 973, 600, 973) == ("Majority: 2 of 3 members", "unknown")
    assert picture.values["headline"]["text"] == "store-0 leads the store. store-1 lags behind."
    assert commit(picture, 19, 980, 980, 980) == ("Majority: 3 of 3 members", "ok")


@pytest.mark.parametrize(("src", "dst"), [(M0, M1), (M1, M0)])
def test_a_member_behind_a_one_way_cut_is_no_part_of_the_majority(src, dst):
    assert cluster(Partition((src,), (dst,), both=False)).values["sides"][0]["title"] == "Majority: 2 of 3 members"


def test_a_leader_without_followers_has_no_majority():
    picture = cluster()
    for name in ("store-1", "store-2"):
        picture.member(2, name, role="pre-candidate")
    assert commit(picture, 2) == ("No majority follows store-0: 1 of 3 members", "fail")


def test_what_a_new_page_finds_is_not_stamped_with_the_present():
    def times():
        return {e["text"]: (e["time"], e.get("past")) for key, e in picture.values.items() if key.startswith("event/")}

    picture, history, leads = Picture(), History(), "store-0 leads the store in term 2"
    theirs = [Fault("rule:a", "dated", since=40), Fault("rule:b", "undated")]
    picture.catching_up = True
    picture.member(100, "store-0", role="leader", term=2)
    picture.faults(100, theirs)
    picture.catching_up = False
    assert times() == {leads: (100, "before"), "dated": (40, "at"), "undated": (100, "before")}
    picture.date_election("store-0", 2, 88)
    picture.faults(101, [*theirs, Fault("click-1", "mine", origin="me")])
    history.add(101, picture.take_changes())
    assert list(history.marks) == [(101, "strike")]
    picture.lose_sight(102, healed="me")
    picture.faults(200, theirs)
    assert times() == {
        leads: (88, "at"),
        "dated": (40, "at"),
        "undated": (100, "before"),
        "mine": (101, None),
        "over: mine": (102, None),
    }


def test_traffic_is_summed_by_machines_and_direction():
    picture = cluster()
    arrived = [(1, 0, dst, 1, "deliver", "x", "store-0", 1, 1) for dst in ("store-1", "apiserver-1", "apiserver-0")]
    picture.records(1, [*arrived, (1, 0, "store-1", 1, "drop", "x", "store-0", 1, "f")])
    picture.count_traffic(0.5)
    assert picture.values["traffic"] == {"total": 6, "links": {f"{M0} {M1}": [4, 0, 2]}}


def test_a_flood_of_api_events_is_bounded_and_leaves_the_election():
    picture = cluster()
    for number in range(3 * KEPT_EVENTS):
        picture.api_object(2, "Event", {"reason": "Pulled", "message": number})
    types = [value["type"] for key, value in picture.values.items() if key.startswith("event/")]
    assert (types.count("election"), types.count("normal")) == (1, KEPT_EVENTS)


@pytest.mark.parametrize("shared", [0, 1])
def test_a_read_is_stale_only_after_a_newer_write_was_acknowledged(shared):
    ledger = Ledger()
    ledger.written(1, ledger.begin(0, M1, WRITE, "k"), "old", 5 * shared)
    write, during = ledger.begin(2, M1, WRITE, "k"), ledger.begin(2.5, M0, READ, "k")
    ledger.written(3, write, "new", 6 * shared)
    ledger.read(during, "old", 5 * shared)
    ledger.read(ledger.begin(4, M0, READ, "k"), "new", 6 * shared)
    ledger.read(ledger.begin(4, M0, READ, "k"), "old", 5 * shared)
    assert ledger.rows([M0]) == {READ: [2, 1, 0, 0]}
    ledger.restart(5)
    ledger.count(during, NO_ANSWER)
    assert ledger.rows([M0, M1]) == {}


def test_the_history_has_every_moment_of_the_last_half_hour():
    history = History()
    history.add(0, {"constant": 1})
    for second in range(2500):
        history.add(second, {"clock": second, "odd": second % 2 or None})
    assert history.since == 699
    assert history.at(1000.5) == {"constant": b"1", "clock": b"1000"}
    assert history.at(0) == {"constant": b"1", "clock": b"699", "odd": b"1"}
    assert difference(history.at(999), history.at(1000)) == {"clock": b"1000", "odd": b"null"}


def test_a_full_history_gives_up_its_oldest_part():
    history = History(max_bytes=100_000)
    for second in range(1000):
        history.add(second, {"text": f"{second:1000}"})
    assert 880 <= history.since <= 940
    assert int(json.loads(history.at(950)["text"])) == 950


def test_a_journal_is_followed_from_now_on_and_into_its_next_file(tmp_path):
    path, tail = tmp_path / "store-0.1", JournalTail()
    path.write_bytes(frame((1,)))
    tail.follow([path])
    with path.open("ab") as file:
        file.write(frame((2,)))
    path.rename(tmp_path / "store-0.1.old")
    path.write_bytes(frame((3,)))
    tail.follow([path])
    assert (tail.read(), tail.read()) == ([(2,), (3,)], [])
    tail.close()


def test_the_end_of_the_log_is_not_made_up_for_etcd():
    for engine, shown in (("raft", 0), ("etcd", None)):
        picture = cluster(engine=engine)
        picture.member(2, "store-0", last=0, commit=0)
        assert picture.members()["store-0"]["last"] == shown
