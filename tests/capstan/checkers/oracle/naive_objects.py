"""Measures how long the controllers and kubelets took for an object, from the table `events` and the manifests."""

import math

from tests.capstan.checkers.oracle.application import JOB, LOST_NODE, WEB
from tests.capstan.checkers.oracle.naive_cluster import last, stretches


def _spares_masters(tables):
    """These checks leave out the time in which faults have disturbed the control plane, and the tables lack that."""
    targets = [name for row in tables.injected for name in row["targets"].split()]
    is_elsewhere = all(name.startswith(("worker-", "kubelet-", "proxy-", "pod/")) for name in targets)
    return is_elsewhere and tables.has_only(
        "kill", "pause", "restart", "poweroff", "cordon", "drain", "evict", "objects"
    )


def _spares_nodes(tables):
    """The same holds for the time in which a kubelet was away."""
    of_pods = all(name.startswith("pod/") for row in tables.injected for name in row["targets"].split())
    return _spares_masters(tables) and (of_pods or tables.has_only("cordon", "drain", "evict", "objects"))


def _first_times(rows, **values):
    """Returns for each uid the time of its first row with these values."""
    return {row["uid"]: row["time"] for row in reversed(rows) if values.items() <= row.items()}


def _template(tables, pod):
    return tables.manifest(pod["name"].partition("/")[2].partition("-")[0])["spec"]["template"]["spec"]


def _own_pods(tables):
    return [row for row in tables.changes_of("Pod") if row["name"].startswith("default/")]


def longest_dead_endpoint(tables):
    """An endpoint is dead if its pod is not ready, or if its node was lost since the pod last changed."""
    pods, nodes = _own_pods(tables), tables.changes_of("Node")
    slices = [row for row in tables.changes_of("EndpointSlice") if row["name"].startswith(f"default/{WEB}-")]
    times, lengths = [tables.seconds, *(row["time"] for row in pods + nodes + slices)], []
    if not _spares_masters(tables) or tables.has_shutdown:
        return
    for uid in {uid for row in slices for uid in row["readyPods"]}:

        def is_dead(time, uid=uid):
            if uid not in last(slices, time).get("readyPods", ()):
                return False
            pod = last(pods, time, uid=uid)
            then, now = (last(nodes, at, name=pod["machine"]) for at in (pod["time"], time))
            later = next((row for row in nodes if row["name"] == now["name"] and row["time"] > time), now)
            has_said_so = "not-ready" in str(now["taints"] or later["taints"])  # the taint follows the condition
            is_lost = then["ready"] and not now["ready"] and not has_said_so
            return not pod["ready"] or pod["state"] == "Terminating" or is_lost

        lengths += stretches(times, is_dead)
    if lengths:
        yield {}, max(lengths)


def latest_eviction(tables):
    """Takes runs whose only fault is a power cut. The measure is how long after its toleration a pod was evicted."""
    if len(tables.faults) != 1 or not (_spares_masters(tables) and tables.has_only("poweroff")):
        return
    pods, taint, late = _own_pods(tables), f"{LOST_NODE[1]}:NoExecute", []
    for uid, deleted in _first_times(pods, state="Terminating").items():
        # An eviction begins with a condition, which is the last change before the deletion.
        pod = last(pods, math.nextafter(deleted, 0), uid=uid)
        tainted = [
            row["time"] for row in tables.changes_of("Node") if row["name"] == pod["machine"] and taint in row["taints"]
        ]
        if tainted and pod["owner"].startswith("Job/"):
            return  # the check times it too, but the tables do not say whether it was evicted or had ended
        if tainted and not tables.has_shutdown:
            own = [each for each in _template(tables, pod)["tolerations"] if each["key"] == LOST_NODE[1]]
            usual = tables.document["cluster"]["timers"]["default-toleration-seconds"]
            since = max(tainted[0], _first_times(pods, machine=pod["machine"])[uid])
            late.append(pod["time"] - since - (own[0].get("tolerationSeconds", math.inf) if own else usual))
    if late:
        yield {"slack": 0}, max(0, *late)


def latest_removal(tables):
    """How long after its grace period a deleted pod was still there."""
    pods = [row for row in _own_pods(tables) if not row["owner"].startswith("Job/")]
    marked, gone = _first_times(pods, state="Terminating"), _first_times(pods, event="DELETED")
    graces = {row["uid"]: _template(tables, row)["terminationGracePeriodSeconds"] for row in pods}
    if marked and _spares_nodes(tables):
        yield {}, max(0, *(gone.get(uid, tables.seconds) - since - graces[uid] for uid, since in marked.items()))


def longest_orphan(tables):
    """How long a container still ran when its pod was gone."""
    gone = _first_times(tables.changes_of("Pod"), event="DELETED")
    runs = [row for row in tables.containers if row["uid"] in gone]
    if runs and _spares_nodes(tables):
        yield {}, max(0, *((row["end"] or tables.seconds) - max(row["start"], gone[row["uid"]]) for row in runs))


def latest_expiry(tables):
    """The last change of a Job before its deletion is its end."""
    rows = tables.changes_of("Job")
    if rows and rows[-1]["event"] == "DELETED" and _spares_masters(tables):
        marked = [row["time"] for row in rows if rows[-1]["time"] - row["time"] < 0.5]
        ended = max(row["time"] for row in rows if row["time"] < marked[0])
        yield {}, max(0, marked[0] - ended - tables.manifest(JOB)["spec"]["ttlSecondsAfterFinished"])
