"""What a user sees of a cluster, as flat tables without times. Counts are those since the beginning of a case."""

import re
from collections import Counter

from capstan.execution.context import OBSERVER
from cluster.api.placeholders import IMITATION
from cluster.faults.container_rules import KillContainer, PauseContainer, why_out_of_reach

DRAWN_SUFFIX = re.compile(r"(?<=stress-worker-0)-.*")
OF_HOSTS = ("state of", "boots of", "clock of", "held")
ON_CONTAINERS = ("killed", "paused", "under memory pressure")
"""The evidence that does not depend on what a container's program happens to do."""
SAME_EVIDENCE = {"under pressure": "under memory pressure"}
NODE_AGENTS = ("kubelet", "kube-proxy")
"""A controller's Events follow a new leader's election, and so may come during a later case."""
PERIODIC = ("NodeNotSchedulable", "NodeSchedulable")
"""A kubelet notices a cordon only if that is in force at one of its periodic reports."""
OF_PROGRAMS = (IMITATION,)
"""A simulated container runs no program, and so no imitation of one."""


async def hosts_of(context):
    """The balancer and the cloud have no counterpart in every place."""
    statuses = (await context.world.host_statuses()).items()
    return {name: status for name, status in statuses if status.machine.startswith(("master-", "worker-"))}


async def _clock_of(context, machine):
    true = (await context.host(OBSERVER, OBSERVER)).clock
    return round((await context.host(f"clock-of-{machine}", machine)).clock.now() - true.now())


class Viewer:
    """Looks at a cluster, and leaves out what had happened before `begin`."""

    def __init__(self, context):
        self._context = context

    async def begin(self):
        self._boots = {name: status.boot for name, status in (await hosts_of(self._context)).items()}
        self._earlier_rules = set(await self._context.world.fault_counts())
        self._earlier_events = await self._events(())

    async def _counts(self):
        counts = (await self._context.world.fault_counts()).items()
        return [row for rule, rows in counts if rule not in self._earlier_rules for row in rows]

    async def out_of_reach(self):
        return sorted({why for _, effect, _, _ in await self._counts() if (why := why_out_of_reach(effect))})

    async def processes(self):
        """Returns the states of hosts and clocks, the faults that hold them, and the rules for containers."""
        world, view = self._context.world, {}
        for name, status in (await hosts_of(self._context)).items():
            view[f"state of {name}"] = status.state
            view[f"boots of {name}"] = status.boot - self._boots.get(name, 0)
        for machine in ("master-0", "worker-0"):
            view[f"clock of {machine}"] = await _clock_of(self._context, machine)
        held = (await world.call("status"))["held"]
        view["held"] = sorted((row["type"], *row["hosts"]) for row in held if row["hosts"])
        rules = await world.rules_in_force()
        stopping = (rule for rule in rules if isinstance(rule, KillContainer | PauseContainer))
        view["rules that stop containers"] = sorted((rule.TYPE, *rule.src) for rule in stopping)
        return view

    async def processes_and_evidence(self):
        """Adds what the evidence says of containers. Under two faults that depends on the time between them."""
        counts = ((DRAWN_SUFFIX.sub("", label), effect, hits) for label, effect, hits, _ in await self._counts())
        hit = {(label, SAME_EVIDENCE.get(effect, effect)) for label, effect, hits in counts if hits}
        return await self.processes() | {"containers": sorted(each for each in hit if each[1] in ON_CONTAINERS)}

    async def _events(self, uids):
        """Counts the Events that kubelets and proxies have written about nodes, and about the pods with these uids."""
        found = Counter()
        for event in (await (await self._context.client()).list("Event"))["items"]:
            about, source = event["involvedObject"], event.get("source", {}).get("component")
            is_meant = about["kind"] == "Node" or about.get("uid") in uids
            if is_meant and source in NODE_AGENTS and event["reason"] not in (*PERIODIC, *OF_PROGRAMS):
                found[about["kind"], about["name"], event["reason"]] += event.get("count", 1)
        return found

    async def objects(self):
        """Returns the pods with their containers, the nodes, and the Events of both."""
        client, view = await self._context.client(), {}
        pods = (await client.list("Pod", "default", labels="app"))["items"]
        for pod in pods:
            name, status = pod["metadata"]["name"], pod["status"]
            view[f"phase of {name}"] = "Terminating" if pod["metadata"].get("deletionTimestamp") else status["phase"]
            view[f"conditions of {name}"] = _conditions(status)
            for container in status.get("containerStatuses", ()):
                ended = container.get("lastState", {}).get("terminated", {})
                view[f"container of {name}"] = next(iter(container["state"]))
                view[f"restarts of {name}"] = container["restartCount"]
                view[f"last exit of {name}"] = (ended.get("exitCode"), ended.get("reason"))
        for node in (await client.list("Node"))["items"]:
            name = node["metadata"]["name"]
            view[f"conditions of {name}"] = _conditions(node["status"])
            view[f"cordon of {name}"] = bool(node["spec"].get("unschedulable"))
        events = await self._events({pod["metadata"]["uid"] for pod in pods}) - self._earlier_events
        for (kind, name, reason), count in events.items():
            view[f"Event {reason} of {kind} {name}"] = count if reason == "Started" else True
        return view

    async def ended_containers(self):
        """Returns whether each pod's container has ended. How often it has depends on the time between two faults."""
        pods = (await (await self._context.client()).list("Pod", "default", labels="app"))["items"]
        return {f"container of {pod['metadata']['name']} has ended": _has_ended(pod) for pod in pods}


def _conditions(status):
    return sorted((each["type"], each["status"]) for each in status.get("conditions", ()))


def _has_ended(pod):
    containers = pod["status"].get("containerStatuses", ())
    return any(each["restartCount"] or "running" not in each["state"] for each in containers)
