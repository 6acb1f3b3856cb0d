"""The services keep their promises and no more; the topologies."""

from random import Random

from cluster._course.maelstrom.services import SERVICES
from cluster._course.maelstrom.topologies import neighbours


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
