"""Measures what the cluster did, from the tables of its hosts, objects and messages, and the manual's words."""

import math
from itertools import pairwise

from tests.capstan.checkers.oracle.application import AGENT, WEB

ROLES = {"store": "store", "kube-scheduler": "scheduler", "kube-controller-manager": "controller-manager"}
"""Each election, and the kind of the hosts that take part in it."""
MOST_MESSAGES = 4000
"""The table of messages costs more than the run itself, so it is made only for short journals."""


def stretches(times, holds):
    """Returns the lengths of the stretches in which something holds, which can change only at these times."""
    lengths = [0.0]
    for since, until in pairwise(sorted(set(times))):
        if holds((since + until) / 2):
            lengths[-1] += until - since
        else:
            lengths.append(0.0)
    return lengths


def last(rows, time, **values):
    """Returns the last row up to this time that has these values, or an empty one."""
    return next((row for row in reversed(rows) if row["time"] <= time and values.items() <= row.items()), {})


# ── messages ──


def _messages(tables):
    if tables.records <= MOST_MESSAGES * 2 and not tables.document["cluster"].get("skipRoutine"):
        yield {}, tables.messages
        yield {"from": "kubelet"}, [row for row in tables.messages if row["sender"].startswith("kubelet-")]


def message_count(tables):
    return ((options, len(rows)) for options, rows in _messages(tables))


def message_bytes(tables):
    return ((options, sum(row["bytes"] for row in rows)) for options, rows in _messages(tables))


# ── elections ──


def _elections(tables):
    """Yields for each role the rows before the first fault, and those from then on."""
    for role in ROLES if tables.injected else ():
        since, rows = tables.injected[0]["start"], [row for row in tables.roles if row["election"] == role]
        yield {"role": role, "during": "aftermath"}, since, rows


def _entries(rows, since, role):
    """Returns the rows in which a host has taken a role, or has taken it anew in another term."""
    return [row for row in rows if row["role"] == role and row["time"] >= since]


def _of_store(count):
    return lambda tables: ((o, count(since, rows)) for o, since, rows in _elections(tables) if o["role"] == "store")


campaigns = _of_store(lambda since, rows: len({(r["host"], r["term"]) for r in _entries(rows, since, "candidate")}))
pre_votes = _of_store(lambda since, rows: len(_entries(rows, since, "pre-candidate")))
terms = _of_store(
    lambda since, rows: len({r["term"] for r in rows} - {r["term"] for r in rows if r["time"] < since} - {0})
)


def elected(tables):
    return ((options, len(_entries(rows, since, "leader"))) for options, since, rows in _elections(tables))


def changes(tables):
    for options, since, rows in _elections(tables):
        leaders = pairwise(_entries(rows, 0, "leader"))
        yield options, sum(new["time"] >= since and new["host"] != old["host"] for old, new in leaders)


def _leaderless(tables):
    """The tables do not say whom a fault of the network keeps from whom, so runs with one have no measure."""
    if not tables.has_only("kill", "pause", "poweroff", "restart", "cordon", "drain", "objects"):
        return
    hosts = [row for row in tables.events if row["kind"] == "host" and row["event"] != "role"]
    for options, since, rows in _elections(tables):
        kind = ROLES[options["role"]]
        others = {row["name"].rpartition("-")[0] for row in hosts if row["event"] in ("crash", "pause")} - {kind}
        if others & {"store", "apiserver"} or (kind == "store" and _loses_majority(tables, hosts)):
            continue

        def has_none(time, rows=rows):
            won = last(rows, time, role="leader")
            state = last(hosts, time, name=won["host"])
            ended = [row for row in hosts if row["name"] == won["host"] and won["time"] < row["time"] <= time]
            is_gone = state["event"] == "pause" or any(row["event"] in ("crash", "exit") for row in ended)
            return is_gone or last(rows, time, host=won["host"])["role"] != "leader"

        times = [since, tables.seconds, *(row["time"] for row in rows + hosts if row["time"] > since)]
        yield options, stretches(times, has_none)


def _loses_majority(tables, hosts):
    struck = {row["name"] for row in hosts if row["event"] in ("crash", "pause") and row["name"].startswith("store-")}
    return len(struck) > 1


def time_without_leader(tables):
    return ((options, sum(lengths)) for options, lengths in _leaderless(tables))


def longest_without_leader(tables):
    return ((options, max(lengths)) for options, lengths in _leaderless(tables))


# ── failovers ──


def failover(tables):
    """Takes runs with one fault, because the tables do not say which of several has caused what."""
    if len(tables.faults) != 1 or not tables.has_only("kill", "poweroff", "isolate", "partition", "pause"):
        return
    for fault in tables.injected:
        if fault["action"] in ("kill", "poweroff"):
            yield from _of_leaders(tables, fault)
        if not tables.has_shutdown and len(tables.document["timeline"]) == 1:  # a change replaces pods too
            yield from _of_lost_pods(tables, fault)


def _of_leaders(tables, fault):
    for role in ROLES:
        won = [row for row in tables.roles if row["election"] == role and row["role"] == "leader"]
        later = [row["time"] for row in won if fault["start"] < row["time"] < fault["end"]]
        if later and last(won, fault["start"])["host"] in fault["targets"].split():
            yield {"role": role}, later[0] - fault["start"]


def _of_lost_pods(tables, fault):
    """The longest time from the last renewal of a lost node until a successor of each of its pods is an endpoint."""
    pods = [row for row in tables.changes_of("Pod") if row["name"].startswith(f"default/{WEB}-")]
    unready = {row["name"] for row in tables.changes_of("Node") if row["time"] > fault["start"] and not row["ready"]}
    lost = {row["uid"] for row in pods if row["time"] <= fault["start"] and row["machine"] in unready}
    evicted = {row["uid"]: row["machine"] for row in pods if row["state"] == "Terminating"}
    successors = [row["uid"] for row in pods if row["event"] == "ADDED" and row["time"] > fault["start"]]
    slices = tables.changes_of("EndpointSlice")
    served = [min((row["time"] for row in slices if uid in row["readyPods"]), default=math.inf) for uid in successors]
    renewals = [last(tables.events, fault["end"] - 1e-6, name=f"kube-node-lease/{node}") for node in evicted.values()]
    if lost and lost == set(evicted) and len(served) == len(lost) and all(renewals) and max(served) < math.inf:
        yield {"workload": WEB}, max(time - row["time"] for time, row in zip(served, renewals, strict=True))


# ── DaemonSets ──


def longest_without_agent(tables):
    """The longest time in which a node was switched on, and no container of the agent ran there and was ready."""
    agent = tables.manifest(AGENT)
    if not agent or any(map(_leaves_no_trace, tables.faults)):
        return
    has_probe = "readinessProbe" in agent["spec"]["template"]["spec"]["containers"][0]
    pods, nodes = tables.changes_of("Pod"), tables.changes_of("Node")
    created, lengths = tables.changes_of("DaemonSet")[0]["time"], []
    for node in {row["name"] for row in nodes}:
        runs = [row for row in tables.containers if row["machine"] == node and row["container"] == AGENT]
        works = [(_ready_at(row, pods) if has_probe else row["start"], row["end"] or math.inf) for row in runs]
        off = [(row["start"], row["end"]) for row in tables.injected if _is_off(node, row)]
        since = max(created, min(row["time"] for row in nodes if row["name"] == node))
        times = [time for span in works + off for time in span if since < time < tables.seconds]

        def lacks(time, spans=works + off):
            return not any(begins <= time < ends for begins, ends in spans)

        lengths += stretches([since, tables.seconds, *times], lacks)
    yield {}, max(lengths)


def _leaves_no_trace(fault):
    """The tables lack which taints an agent tolerates, when its container was paused, and when these cut the power."""
    is_paused = fault["action"] == "pause" and AGENT in fault["targets"]
    return is_paused or fault["action"] in ("taint", "leave", "loseUnsynced")


def _is_off(node, fault):
    return fault["action"] == "poweroff" and node in fault["targets"].split()


def _ready_at(run, pods):
    reports = (row for row in pods if row["uid"] == run["uid"] and row["restarts"] == run["attempt"])
    return min(
        (row["time"] for row in reports if row["readyContainers"] and row["time"] >= run["start"]), default=math.inf
    )
