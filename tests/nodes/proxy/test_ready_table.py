"""The table of packed proxies has the addresses that a proxy's own table has, in every branch."""

from random import Random

from nodes.proxy.ready_table import SERVICE, SLICE, ReadyTable
from nodes.proxy.table import SERVICE_LABEL, ServiceTable


def history(rng, length):
    """Yields events, each with the objects of its kind and the ready addresses after it."""
    table, objects, ready = ServiceTable("", ""), {SERVICE: {}, SLICE: {}}, {}
    for revision in range(1, length + 1):
        kind, name = rng.choice((SERVICE, SLICE, SLICE)), rng.choice("abc")
        metadata = {"name": name, "namespace": "x", "resourceVersion": str(revision)}
        metadata["labels"] = {SERVICE_LABEL: rng.choice(("a", "a", "b", ""))}
        endpoints = [{"addresses": [ip], "conditions": {"ready": rng.random() < 0.7}} for ip in rng.sample("12345", 2)]
        obj = {"metadata": metadata, "spec": {}, "ports": [{"port": 80}], "endpoints": endpoints}
        old = objects[kind].pop(name, None)
        new = None if old and rng.random() < 0.25 else objects[kind].setdefault(name, obj)
        ready = ready | (table.service if kind == SERVICE else table.slice)(old, new).ready
        yield kind, "MODIFIED" if new else "DELETED", obj, list(objects[kind].values()), ready


def test_a_branch_that_lags_or_lists_again_has_the_addresses_of_its_own_revision(seed):
    events, shared, branches = list(history(Random(seed), 120)), ReadyTable(), {}

    def play(table, part, lists=False):
        known = {service: table.ready(service) for service in table.services()}

        def changed(service, before):
            assert known.get(service, []) == before
            known[service] = table.ready(service)

        table.on_change = changed
        for kind, type, obj, listed, ready in part:
            if lists:
                table.replace(kind, listed, int(obj["metadata"]["resourceVersion"]))
            else:
                table.apply(kind, type, obj)
            assert {s: ips for s, ips in known.items() if ips} == {s: ips for s, ips in ready.items() if ips}

    for at in range(0, len(events), 20):
        branches[at] = shared.branch()
        play(shared, events[at : at + 20])
    for at, branch in branches.items():
        assert shared.has_caught_up_with(branch)
        assert not branch.has_caught_up_with(shared)
        play(branch, events[at:], lists=at % 40 == 0)
        assert all(branch.ready(service) is shared.ready(service) for service in shared.services())


def test_branches_share_one_copy():
    shared = ReadyTable()
    for kind, type, obj, _, _ in history(Random(0), 30):
        shared.apply(kind, type, obj)
    one, other = shared.branch(), shared.branch()
    assert one._services.maps[0] == {}
    assert one._services.maps[1] is other._services.maps[1]
