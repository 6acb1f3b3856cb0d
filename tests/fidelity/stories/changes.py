"""Reduces a run's log to the changes that a user sees, under names that are the same in every run.

A pod is named after its workload and its node, with a number: `web@worker-0#2` is the second such pod since the story
began. A subject has aspects, such as a pod's readiness, and a change gives one aspect a new value.
"""

from collections import Counter, defaultdict
from typing import NamedTuple

from cluster.api import meta, views
from cluster.config.node_hosts import STATIC_PODS
from tests.fidelity.stories import containers
from tests.fidelity.stories.recorder import MIRROR
from tests.fidelity.stories.run import ELECTED, Step

_COUNTS = {
    "DaemonSet": (
        *("desiredNumberScheduled", "currentNumberScheduled", "numberReady"),
        *("updatedNumberScheduled", "numberAvailable", "numberMisscheduled"),
    ),
    "Deployment": ("replicas", "readyReplicas"),
    "StatefulSet": ("replicas", "readyReplicas"),
    "Job": ("active", "terminating", "failed", "succeeded"),
    "PodDisruptionBudget": ("currentHealthy", "disruptionsAllowed"),
}
_REASONS = (
    *("NodeNotReady", "NodeReady", "Rebooted", "SandboxChanged", "LeaderElection"),
    *("RegisteredNode", "RemovingNode", "NodeNotSchedulable", "TaintManagerEviction", "Shutdown"),
)
"""The Events that are compared. Those of an ordinary start or stop of a pod are compared in `orders.py`."""
CONTAINER = "Container"
"""The kind of the changes that are seen on a node itself. They have the name of the container's pod."""
_CALM = 8.0
"""A Service has recovered if no request fails for so many seconds."""


class Change(NamedTuple):
    """For the kinds `call` and `page`, `time` is how long the answer took."""

    time: float
    kind: str
    name: str
    aspect: str
    value: object
    before: object = False

    def __str__(self):
        return f"{self.time:6.1f} s  {self.kind} {self.name}: {self.aspect} = {self.value}"


class Recording(NamedTuple):
    """Its times are seconds since the story's beginning."""

    end: float
    steps: list
    changes: list

    @classmethod
    def from_data(cls, end, steps, changes):
        return cls(end, [Step(*step) for step in steps], [Change(*change) for change in changes])

    def __str__(self):
        lines = [(step.time, f"{step.time:6.1f} s  ## {step.text}") for step in self.steps]
        lines += [(change.time, str(change)) for change in self.changes]
        return "\n".join(text for _, text in sorted(lines, key=lambda line: line[0]))


def recording_of(log):
    def shifted(item):
        return item._replace(time=round(item.time - log.zero, 1))

    timed = [*_Objects(log).changes(), *_of_containers(log)]
    for service in dict.fromkeys(name for _, name, _ in log.service_answers):
        timed += _of_service(answer for answer in log.service_answers if answer[1] == service)
    timed += [Change(time, "watch", via, "ended", True) for time, via in log.watch_ends]
    within = sorted((change for change in timed if log.zero <= change.time <= log.end), key=lambda each: each.time)
    steps = [shifted(step._replace(lasted=round(step.lasted, 1))) for step in log.steps]
    return Recording(round(log.end - log.zero, 1), steps, [*map(shifted, within), *map(_of_answer, log.answers)])


def _of_answer(answer):
    request, value = answer.request, str(answer.outcome)
    if answer.outcome == "ok" and request.kind == "ConfigMap" and request.verb in ("get", "list"):
        maps = (each for each in answer.body.get("items", [answer.body]) if "value" in each["data"])
        value = " ".join([value, *sorted(f"{meta.name_of(each)}={each['data']['value']}" for each in maps)])
    kind = "page" if request.verb == "page" else "call"
    return Change(round(answer.seconds, 1), kind, f"{request} via {answer.via} at {answer.moment}", request.verb, value)


def _of_containers(log):
    names, before = _names_of_pods(log), {}
    for time, pods in containers.states(log.looks, log.zero):
        for uid, state in pods.items():
            for aspect, value in state.items():
                old = before.get(uid, {}).get(aspect) or False
                if value != old and (uid in names or time >= log.zero):
                    # The API may have forgotten a pod whose container still runs.
                    yield Change(time, CONTAINER, names.get(uid, "a deleted pod"), aspect, value, old)
        before = pods


def _of_service(answers):
    failed_at = None
    for time, name, is_answered in answers:
        if not is_answered:
            if failed_at is None:
                yield Change(time, "Service", name, "failing", True)
            failed_at = time
        elif failed_at is not None and time > failed_at + _CALM:
            yield Change(failed_at, "Service", name, "failing", False, before=True)
            failed_at = None


class _Objects:
    def __init__(self, log):
        self._log = log
        self._pods = _names_of_pods(log)
        self._addresses = defaultdict(set)
        self._reported = set()
        # A kubelet would start a killed program again at once, so the two sides hold it down in ways of their own.
        self._held = {f"{STATIC_PODS.get(kill.component)}-{kill.machine}" for kill in log.killed}
        earlier = (event.object for event in log.events if event.kind == MIRROR and event.time < log.zero)
        self._first_restarts = {meta.name_of(pod): _container(pod).get("restartCount", 0) for pod in earlier}

    def changes(self):
        """An aspect that is absent, 0 or empty has the value False."""
        states = defaultdict(dict)
        for event in self._log.events:
            if event.kind == "Event":
                yield from self._of_event(event)
            elif name := self._name(event.kind, event.object):
                key = meta.uid_of(event.object)
                old = states[key]
                new = old if event.type == "DELETED" else self._state(event.kind, event.object)
                states[key] = new = new if event.kind == MIRROR else new | {"exists": event.type != "DELETED"}
                for aspect in sorted(old | new):
                    value, before = new.get(aspect) or False, old.get(aspect) or False
                    if value != before:
                        yield Change(event.time, event.kind, name, aspect, value, before)

    def _of_event(self, event):
        """Only the first Event of a reason counts for each object, since repeated ones are merged."""
        about, reason = event.object["involvedObject"], event.object["reason"]
        if reason not in _REASONS or event.time < self._log.zero or event.type == "DELETED":
            return
        name = self._pod_called(about["name"], event.time) if about["kind"] == "Pod" else about["name"]
        if name and (name, reason) not in self._reported:
            self._reported.add((name, reason))
            yield Change(event.time, "Event", name, reason, True)

    def _pod_called(self, name, time):
        pods = (each.object for each in reversed(self._log.events) if each.kind == "Pod" and each.time <= time)
        return next((self._pods.get(meta.uid_of(pod)) for pod in pods if meta.name_of(pod) == name), None)

    def _name(self, kind, obj):
        name = meta.name_of(obj)
        if kind == "Pod":
            return self._pods.get(meta.uid_of(obj))
        if kind == MIRROR:
            return None if name in self._held else name
        if kind == "EndpointSlice":
            return obj["metadata"]["labels"]["kubernetes.io/service-name"]
        if kind == "Lease" and obj["metadata"]["namespace"] == "kube-system":
            return name if name.removeprefix("kube-") in ELECTED else None
        return name

    def _state(self, kind, obj):
        if kind == "Pod":
            return self._of_pod(obj)
        if kind == MIRROR:
            return self._of_mirror(obj)
        if kind == "Node":
            taints = {f"{t['key'].rpartition('/')[2]}:{t['effect']}": True for t in obj["spec"].get("taints") or ()}
            return {"Ready": _condition(obj, "Ready").get("status"), **taints}
        if kind == "Lease":
            return {"failovers": self._failovers(obj)}
        if kind == "EndpointSlice":
            return self._of_endpoints(obj.get("endpoints") or ())
        conditions = {
            name: _condition(obj, name).get("status") == "True" for name in ("Available", "Complete", "Failed")
        }
        return {name: obj.get("status", {}).get(name) for name in _COUNTS[kind]} | conditions

    def _failovers(self, lease):
        if not (transitions := lease["spec"].get("leaseTransitions")):
            return 0
        earlier = (event.object for event in self._log.events if event.time < self._log.zero)
        own = (each for each in earlier if meta.uid_of(each) == meta.uid_of(lease))
        return transitions - max(each["spec"].get("leaseTransitions") or 0 for each in own)

    def _of_mirror(self, pod):
        container = _container(pod)
        restarts = container.get("restartCount", 0) - self._first_restarts.get(meta.name_of(pod), 0)
        state = container.get("state", {})
        is_backing_off = state.get("waiting", {}).get("reason") == "CrashLoopBackOff"
        ended = state.get("terminated")
        if restarts or is_backing_off:
            ended = ended or container.get("lastState", {}).get("terminated")
        return {"restarts": restarts, "back-off": is_backing_off, "last exit": ended and f"{ended['exitCode']}"}

    def _of_pod(self, pod):
        status, container = pod["status"], _container(pod)
        ended = container.get("state", {}).get("terminated") or container.get("lastState", {}).get("terminated")
        addresses = self._addresses[meta.uid_of(pod)]
        addresses.update(filter(None, [status.get("podIP")]))
        disruption = _condition(pod, "DisruptionTarget")
        return {
            "bound": bool(views.pod_node(pod)),
            "ready": views.pod_ready(pod),
            "terminating": "deletionTimestamp" in pod["metadata"],
            "disruption": disruption.get("status") == "True" and disruption["reason"],
            "ended": status["phase"] in ("Succeeded", "Failed") and status["phase"],
            "shutdown": status.get("reason") in ("Terminated", "NodeShutdown") and status["reason"],
            "restarts": container.get("restartCount"),
            "failure": ended and ended["exitCode"] and f"{ended['exitCode']} {ended.get('reason')}",
            "new address": len(addresses) > 1,
        }

    def _of_endpoints(self, endpoints):
        """Those of the Service `kubernetes` are masters."""
        state = Counter()
        for endpoint in endpoints:
            if "targetRef" not in endpoint:
                state["masters"] += 1
            elif name := self._pods.get(endpoint["targetRef"]["uid"]):
                conditions = endpoint["conditions"]
                state[name] = next((each for each in ("ready", "terminating") if conditions.get(each)), "unready")
        return dict(state)


def _container(pod):
    return (pod.get("status", {}).get("containerStatuses") or [{}])[0]


def _condition(obj, type):
    return next((each for each in obj.get("status", {}).get("conditions") or () if each["type"] == type), {})


def _names_of_pods(log):
    last = {meta.uid_of(event.object): event for event in log.events if event.kind == "Pod"}
    names, counts = {}, Counter()
    for uid, event in last.items():
        if event.type != "DELETED" or event.time >= log.zero:
            name = f"{event.object['metadata']['labels']['app']}@{views.pod_node(event.object) or 'no node'}"
            counts[name] += 1
            names[uid] = f"{name}#{counts[name]}"
    return names
