"""The steps of a case, which are the same in every place, and the moments at which the cluster is looked at.

The simulator goes first. Processes get time until they show what it has shown, so a slow machine makes no difference.
"""

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field

from capstan.nemesis.ended_containers import is_ready
from cluster.base.errors import StatusError
from tests.conformance.worlds.cases import POD
from tests.conformance.worlds.views import OF_HOSTS, Viewer, hosts_of

SIMULATED_WAIT = 3.0
"""Seconds that the simulator gives a step. With the profile `kubernetes`, no back-off ends in that time."""
FIRST_MESSAGE = 30.0
"""Seconds in which every host sends a message."""
QUIET = 0.3
"""Seconds for which processes have to go on showing the same."""
DEPLOYMENT = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "idle", "namespace": "default"},
    "spec": {
        "replicas": 0,
        "selector": {"matchLabels": {"idle": "yes"}},
        "template": {
            "metadata": {"labels": {"idle": "yes"}},
            "spec": {"containers": [{"name": "c", "image": "nginx"}]},
        },
    },
}


def pod(name, node, labels):
    container = {
        "name": "c",
        "image": "nginx",
        "volumeMounts": [{"name": "data", "mountPath": "/usr/share/nginx/html"}],
    }
    spec = {"nodeName": node, "containers": [container], "volumes": [{"name": "data", "emptyDir": {}}]}
    metadata = {"name": name, "namespace": "default", "labels": labels}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata,
        "spec": spec | {"terminationGracePeriodSeconds": 1},
    }


@dataclass
class Outcome:
    """What one place has made of a case: a view after each step, and its words about what it could not do."""

    views: dict = field(default_factory=dict)
    words: list = field(default_factory=list)
    is_refused: bool = False
    has_oracle: bool = True
    """Without the simulator's view of the containers, nothing says when processes have finished reacting."""

    def refuse(self, words):
        self.words.append(words)
        self.is_refused = True

    def note(self, faults):
        """Takes what the evidence of a run or a strike says that its faults could not do."""
        for fault in faults:
            if fault.error:
                self.refuse(fault.error)
            self.words += [link.out_of_reach for link in fault.links if link.out_of_reach]

    def comparable(self, moment, other):
        """Returns a view without what one of two places has said that it cannot do, which concerns only containers."""
        view = self.views.get(moment, {})
        if self.is_refused or other.is_refused:
            return {}
        with_containers = all(each.has_oracle and not each.words for each in (self, other))
        return {what: view[what] for what in view if with_containers or what.startswith(OF_HOSTS)}


@dataclass(frozen=True)
class Begin:
    entry: dict
    name: str
    outcome: Outcome


@dataclass(frozen=True)
class End:
    name: str


class Script:
    """The steps of one case in one place. A step is a `Begin`, an `End`, or an async function of the context.

    `expected` is the simulator's outcome, for which processes wait for at most `patience` seconds at each look."""

    def __init__(self, case, expected, patience):
        self.outcome = Outcome(has_oracle=expected is None or not expected.words)
        self._case, self._expected, self._patience = case, expected, patience

    def steps(self):
        case = self._case
        for number, entry in enumerate(case.setup):
            yield Begin(entry, f"{id(self)}-setup-{number}", self.outcome)
        yield self._prepare
        for number, entry in enumerate(case.entries):
            yield Begin(entry, f"{id(self)}-{number}", self.outcome)
            yield lambda context, number=number: self._look_at_processes(context, f"fault {number + 1} has begun")
        for number in case.ends:
            yield End(f"{id(self)}-{number}")
            yield lambda context, number=number: self._look_at_processes(context, f"fault {number + 1} has ended")
        yield self._look_at_objects

    async def _prepare(self, context):
        for name, status in (await hosts_of(context)).items():
            assert status.state == "running", f"an earlier case has left {name} {status.state}"
        client = await context.client()
        with suppress(StatusError):
            await client.create(DEPLOYMENT)
        for old in (await self._again(lambda: client.list("Pod", "default")))["items"]:
            await self._remove(client, old["metadata"]["name"])
        await self._start(client, pod(POD, "worker-0", {"app": POD}))
        self._viewer = Viewer(context)
        await self._again(self._viewer.begin)

    async def _again(self, request, *, unless=()):
        """Repeats a request while the API is coming back."""
        async with asyncio.timeout(120):
            while True:
                try:
                    return await request()
                except StatusError as error:
                    if error.reason in unless:
                        return None
                await asyncio.sleep(0.1)

    async def _remove(self, client, name):
        await self._again(lambda: client.delete("Pod", name, "default", grace=0), unless=("NotFound",))

    async def _start(self, client, new):
        await self._again(lambda: client.create(new), unless=("AlreadyExists",))
        async with asyncio.timeout(120):
            while not is_ready(await self._again(lambda: client.get("Pod", new["metadata"]["name"], "default"))):  # noqa: ASYNC110
                await asyncio.sleep(0.1)

    async def _pass_kubelet(self, context):
        """Returns when the pod's kubelet has started another pod, and so has dealt with what came before."""
        if "kubelet-0" in await hosts_of(context):
            await self._start(await context.client(), pod("marker", "worker-0", {}))

    async def _look_at_processes(self, context, moment):
        if len(self._case.entries) > 1:
            await self._look(context, moment, self._viewer.processes)
            return
        if moment.endswith("begun"):
            await self._provoke(context)
            if "loseUnsynced" in self._case.actions:
                return  # it strikes and ends at a time of its own
        await self._look(context, moment, self._everything_in_reach)

    async def _everything_in_reach(self):
        """Includes the objects for a fault of a pod, whose end then waits for the kubelet's answer."""
        view = await self._viewer.processes_and_evidence()
        return view | (await self._viewer.objects() if self._case.name.endswith("on pod") else {})

    async def _provoke(self, context):
        """Gives a fault that waits for a write or a message something to meet."""
        if self._case.actions[0] == "disk":
            written = {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"generateName": "w-", "namespace": "default"},
            }
            with suppress(StatusError):
                await (await context.client()).with_timeout(1).create(written)
        if self._case.actions[0] == "killAfter":
            with suppress(TimeoutError):
                async with asyncio.timeout(FIRST_MESSAGE):
                    while await context.world.rules_in_force():  # noqa: ASYNC110
                        await asyncio.sleep(0.1)

    async def _look_at_objects(self, context):
        await self._pass_kubelet(context)
        view = self._viewer.ended_containers if len(self._case.entries) > 1 else self._viewer.objects
        self.outcome.words += await self._viewer.out_of_reach()
        await self._look(context, "afterwards", lambda: self._again(view))
        await self._look(context, "at last", self._viewer.processes)

    async def _look(self, context, moment, view):
        if context.environment.name == "sim":
            await asyncio.sleep(SIMULATED_WAIT if len(self._case.entries) == 1 else QUIET)
            self.outcome.views[moment] = await view()
            self.outcome.words += await self._viewer.out_of_reach()
            return
        loop = asyncio.get_running_loop()
        end, matches = loop.time() + self._patience, 0
        while matches < 2 and (matches or loop.time() < end):
            if moment in self.outcome.views:
                await asyncio.sleep(QUIET)
            self.outcome.views[moment] = await view()
            matches = 0 if any(differences(moment, self._expected, self.outcome)) else matches + 1


def differences(moment, first, second):
    """Yields what two outcomes show differently at a moment, with both values."""
    ours, theirs = first.comparable(moment, second), second.comparable(moment, first)
    for what in sorted(ours.keys() | theirs.keys()):
        if ours.get(what) != theirs.get(what):
            yield what, ours.get(what), theirs.get(what)
