"""What the page says of faults, clients and the past."""

import json

import pytest

from cluster.ui.history import History, difference
from cluster.ui.ledger import NO_ANSWER, READ, WRITE, Ledger
from cluster.ui.network import Fault
from cluster.ui.picture import KEPT_EVENTS, Picture
from cluster.world.faults import Partition
from cluster.world.journal import frame
from cluster.world.proc.journal_tail import JournalTail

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


def test_an_eventual_store_works_on_both_sides():
    assert [s["tone"] for s in cluster(Partition((M0,), (M1, M2)), engine="eventual").values["sides"]] == ["ok", "ok"]


def test_a_concealed_fault_leaves_no_trace():
    struck, healthy = cluster(Partition((M0,), (M1, M2, W0)), concealed=True), cluster()
    struck.records(1, [(1, 0, "store-0", 1, "drop", "raft.append", "store-1", 1, "f")])
    for picture in (struck, healthy):
        picture.count_traffic(1.0)
    assert struck.values == healthy.values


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
