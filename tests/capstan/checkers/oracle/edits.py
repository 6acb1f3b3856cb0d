"""Plants violations in the stage's own clients, hosts and pods, where a graft would be counted together with them.

Each edit yields the options of a limit that the stage just keeps, and a run that exceeds it at the given place."""

import math
from dataclasses import replace
from operator import attrgetter, itemgetter

from capstan.history.record import NEVER, Turns
from tests.capstan.checkers.oracle import naive_cluster, naive_requests
from tests.capstan.checkers.oracle.application import AGENT
from tests.capstan.checkers.runs import note, strike

SLOW = 5.0
"""No answer and no election of a stage takes so many seconds."""


def _with_records(stage, *records):
    return replace(stage, records=tuple(sorted([*stage.records, *records], key=itemgetter(0))))


def _with_request(stage, tables, place, **fields):
    """Yields the stage with one more request of each workload, from a client on the side of the place."""
    for workload in ("http", "register"):
        rows = (row for row in tables.operations if row["workload"] == workload and row["side"] == place.side)
        time = place.start(0)
        extra = replace(stage.operations[next(rows)["index"]], start=time, turns=Turns(time), result=None, **fields)
        yield replace(stage, operations=tuple(sorted([*stage.operations, extra], key=attrgetter("start"))))


def refused_request(stage, tables, place):
    _, share = next(naive_requests.answered_share(tables))
    for run in _with_request(stage, tables, place, outcome="fail", end=place.start(0), error="Refused"):
        yield {"atLeast": share - 1e-9}, run
    yield from _silence(stage, tables, place)


def _silence(stage, tables, place):
    """All requests of one site get no answer for a while. Those of the other sites still do."""
    since = place.start(SLOW + 3)

    def is_lost(operation):
        return operation.site == place.machine and since <= operation.start < since + SLOW + 3

    # The cut itself silences a site for a while, so the plant has clients of its own.
    rows = (row for row in tables.operations if row["workload"] == "http" and row["outcome"] == "ok")
    sample, extra = stage.operations[next(rows)["index"]], []
    for site in ("worker-0", "worker-1"):
        for time in (second + since % 1 for second in range(math.floor(stage.meta.seconds - since % 1) + 1)):
            one = replace(sample, workload="planted", client=site, site=site, start=time, end=time, turns=None)
            extra.append(replace(one, outcome="fail", error="Refused") if is_lost(one) else one)
    operations = tuple(sorted([*stage.operations, *extra], key=attrgetter("start")))
    yield {"workload": "planted", "within": SLOW}, replace(stage, operations=operations)


def lost_request(stage, tables, place):
    found = naive_requests.requests(tables)
    percentile = 100 * sum(row["answered"] - row["due"] <= SLOW for row in found) / len(found)
    for run in _with_request(stage, tables, place, outcome="unknown", end=NEVER, error="Timeout"):
        yield {"percentile": percentile - 1e-6, "atMost": SLOW}, run


def extra_message(stage, tables, place):
    kubelet = place.machine.replace("worker", "kubelet")
    sent = (place.start(0), 0, kubelet, 1, "send", "planted", "apiserver-0", 10**9, 0, 30)
    yield {"kinds": "planted", "atMost": 0}, _with_records(stage, sent)


def _master(stage, place):
    [cut] = stage.strikes
    side = next(group for group in cut.groups if place.machine in group)
    return next(name for name in side if name.startswith("master-"))


def _won(time, host):
    return note(time, host, "role", {"term": 1000, "role": "leader", "leader": host})


def extra_election(stage, tables, place):
    elected = sum(row["election"] == "store" and row["role"] == "leader" for row in tables.roles)
    won = _won(place.start(0), _master(stage, place).replace("master", "store"))
    yield {"during": "all", "elected": elected}, _with_records(stage, won)


def late_election(stage, tables, place):
    """The store's leader is killed, and its successor comes late. The roles that were recorded meanwhile go."""
    since = place.start(SLOW + 1)
    until = since + SLOW + 0.5
    won = [row for row in tables.roles if row["election"] == "store" and row["role"] == "leader"]
    leader = [row["host"] for row in won if row["time"] < since][-1]
    successor = min({"store-0", "store-1", "store-2"} - {leader})
    kept = (each for each in stage.records if not (each[4] == "role" and since < each[0] < until))
    run = replace(stage, records=tuple(kept), strikes=(*stage.strikes, strike("kill", since, until, leader, id="p")))
    yield {"within": SLOW}, _with_records(run, note(since, leader, "crash"), _won(until - 0.1, successor))


def absent_agent(stage, tables, place):
    """The agent's container on the node ends, and begins again a little later than the limit allows."""
    _, longest = next(naive_cluster.longest_without_agent(tables))
    within = longest + 1
    since, kubelet = place.start(within + 0.1), place.machine.replace("worker", "kubelet")
    [ran] = (row for row in tables.containers if row["container"] == AGENT and row["machine"] == place.machine)
    assert ran["start"] < since < (ran["end"] or math.inf)
    container = f"{ran['uid']}/{AGENT}"
    ended = note(since, kubelet, "container", {"id": f"{container}/0", "state": "exited", "code": 1})
    began = note(since + within + 0.1, kubelet, "container", {"id": f"{container}/1", "state": "running"})
    yield {"within": within}, _with_records(stage, ended, began)


def write_of_a_standby(stage, tables, place):
    """The controller manager on the side of the place writes, or else another one if that leads."""
    time = place.start(0)
    won = [row for row in tables.roles if row["election"] == "kube-controller-manager" and row["role"] == "leader"]
    recent = {row["host"] for row in won if time - SLOW < row["time"] < time + SLOW}
    leader = [row["host"] for row in won if row["time"] < time][-1]
    near = _master(stage, place).replace("master", "controller-manager")
    host = next(
        each for each in (near, *(f"controller-manager-{n}" for n in range(3))) if each not in {leader, *recent}
    )
    write = {"kind": "Job", "key": "default/p", "revision": 10**6, "verb": "create", "message": [host, 1, 10**9]}
    yield {}, _with_records(stage, note(time, "apiserver-0", "write", write))


EDITS = {
    "one-holder-per-lease": write_of_a_standby,
    "availability": refused_request,
    "latency": lost_request,
    "messages": extra_message,
    "elections": extra_election,
    "failover": late_election,
    "daemonset-coverage": absent_agent,
}
