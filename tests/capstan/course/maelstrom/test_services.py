"""The services keep their promises and no more; the topologies."""

from random import Random

from capstan.course.maelstrom.services import SERVICES
from capstan.course.maelstrom.topologies import neighbours


def reads_after_writes(name, reader):
    service, seen = SERVICES[name](Random(1)), []
    for value in range(200):
        service("n0", {"type": "write", "key": ["k"], "value": value})
        seen.append(service(reader, {"type": "read", "key": ["k"]}).get("value", -1))
    return seen


def test_what_a_reader_sees():
    fresh = list(range(200))
    assert reads_after_writes("lin-kv", "n1") == reads_after_writes("seq-kv", "n0") == fresh
    sequential, eventual = reads_after_writes("seq-kv", "n1"), reads_after_writes("lww-kv", "n0")
    assert sorted(sequential) == sequential != fresh
    assert sorted(eventual) != eventual


def swap(old, new):
    return {"type": "cas", "key": "k", "from": old, "to": new}


READ = {"type": "read", "key": "k"}


def behind(seed):
    """Returns a seq-kv in which n1 has written 1, and n0 has then written 2."""
    service = SERVICES["seq-kv"](Random(seed))
    service("n1", {"type": "write", "key": "k", "value": 1})
    service("n0", {"type": "write", "key": "k", "value": 2})
    return service


def test_a_swap_that_changes_nothing_may_succeed_in_the_past():
    assert {behind(seed)("n1", swap(1, 1))["type"] for seed in range(20)} == {"cas_ok", "error"}


def test_a_write_that_changes_nothing_may_be_ordered_into_the_past():
    newest = set()
    for service in map(behind, range(20)):
        service("n1", {"type": "write", "key": "k", "value": 1})
        service("n2", {"type": "write", "key": "other", "value": 0})
        newest.add(service("n2", READ)["value"])
    assert newest == {1, 2}


def test_a_swap_that_changes_the_value_meets_the_newest_state():
    assert {behind(seed)("n1", swap(1, 5))["text"] for seed in range(20)} == {"current value 2 is not 1"}


def test_a_swap_confirms_a_stale_read_but_a_node_that_keeps_swapping_catches_up():
    for service in map(behind, range(20)):
        value = service("n1", READ)["value"]
        assert service("n1", swap(value, value))["type"] == "cas_ok"
        answers = [service("n1", swap(1, 1)) for _ in range(30)]
        assert answers[-1]["code"] == 22


def test_a_read_meets_one_of_the_last_32_states():
    service = SERVICES["seq-kv"](Random(0))
    for value in range(100):
        service("n0", {"type": "write", "key": "k", "value": value})
    assert {service(f"reader-{number}", READ)["value"] for number in range(500)} == set(range(68, 100))


def test_errors():
    service, cas = SERVICES["lin-kv"](Random(0)), {"type": "cas", "key": 1, "from": 0, "to": 5}
    requests = [cas, {**cas, "create_if_not_exists": True}, cas, {**cas, "key": "1"}, {"type": "read"}, {"type": []}]
    assert [service("n0", request).get("code") for request in requests] == [20, None, 22, 20, 12, 10]


def test_timestamps_grow():
    service = SERVICES["lin-tso"](Random(0))
    assert [service(node, {"type": "ts"})["ts"] for node in "aba"] == [0, 1, 2]


def test_topologies():
    found = {name: " ".join(map("".join, neighbours(name, "abcde").values())) for name in ("grid", "line", "tree3")}
    assert found == {"grid": "bd ace b ae bd", "line": "b ac bd ce d", "tree3": "bcd ae a a b"}
