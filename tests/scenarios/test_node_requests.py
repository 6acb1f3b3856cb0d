"""Makes each request of a node fail, and holds what the node then loses against `NODE_REQUESTS`.

Each case is a cluster whose node has every kind of work to do. It does that work twice: once with the programs that
ran before the failure, and once after their restart. tests/nodes/addons/test_requests.py has the programs in pods.
"""

import ast
import asyncio
import re
from contextlib import suppress
from dataclasses import replace
from fnmatch import filter as matching
from pathlib import Path

import pytest

from cluster.api.core.volume_views import discarded_disks
from cluster.api.views import pod_restarts
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.node_requests import NODE_REQUESTS, ON_PODS, Work
from cluster.config.node_hosts import kubelet_of
from cluster.faults.container_rules import KillContainer
from cluster.faults.rules import POD, Partition
from cluster.journal.records import SEND
from cluster.topology import configured, worker_hosts
from nodes.kubelet.https.access import Access, Credentials
from nodes.runtime.simulated.volumes import SimulatedVolumes
from tests.scenarios.clusters import STEADY, run_with_timing
from tests.zoo.objects import config_map, pod, service
from tests.zoo.workloads.volumes import CLAIM, VOLUME, claim, mounting

ROOT = Path(__file__).resolve().parents[2]
MANUAL = ROOT / "docs/reference/without-api.md"
HOSTS = {"kubelet": ("kubelet-0", kubelet_of("master-0")), "kube-proxy": ("proxy-0",)}
ON_BUS = [each for each in NODE_REQUESTS if each.sender in HOSTS]
(REVIEWS,) = (each for each in ON_BUS if Work.SCRAPES in each.after_restart)
TIMING = replace(
    STEADY,
    volume_refresh=1.0,
    control_plane_probe=2.0,
    node_monitor_grace=3600.0,
    leader_lease=60.0,
    leader_renew_deadline=40.0,
    leader_retry=10.0,
)
"""No node is called lost and no apiserver is restarted, since that would take all work away."""
ROUND = 4.0
PHASES = ("running", "restarted")
MIRROR = ("Pod", "kube-scheduler-master-0", "kube-system")


def secret(name):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "default"}}


def needing(name):
    """Returns a pod with variables from a ConfigMap and a volume with a Secret and a token, after these two."""
    sources = [{"secret": {"name": name}}, {"serviceAccountToken": {"path": "token"}}]
    made = mounting(name, {"projected": {"sources": sources}}, nodeName="worker-0")
    made["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": name}}]
    return [config_map(name), secret(name), made]


def policy(name):
    metadata, spec = {"name": name, "namespace": "default"}, {"podSelector": {"matchLabels": {"app": name}}}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}


class Node:
    """Gives a node its work, and sees what it does. `files` are all that it has put into volumes."""

    def __init__(self, cluster, files):
        self.world, self.spec, self.client, self.files = cluster.world, cluster.spec, cluster.client, files

    async def create(self, *objects):
        for obj in objects:
            await self.client.create(obj)

    async def find(self, kind, name, namespace="default"):
        with suppress(StatusError):
            return await self.client.get(kind, name, namespace)
        return {}

    async def prepare(self):
        proxy = worker_hosts(self.spec, "worker-0")[1]
        self.world.configure(proxy.name, configured(proxy.spec, simulated_path=True))
        await self.world.restart(proxy.name)
        await self.create(policy("first"), config_map("files"), secret("files"), claim("growing"))
        for source in ({"configMap": {"name": "files"}}, {"secret": {"secretName": "files"}}):
            await self.create(mounting(f"reads-{min(source).lower()}", source, nodeName="worker-0"))
        await self.create(mounting("growing", "growing", nodeName="worker-0"))
        for phase in PHASES:
            await self.create(*needing(f"crashing-{phase}"), pod(f"leaving-{phase}", nodeName="worker-0"))
            await self.create(pod(f"plain-{phase}", nodeName="worker-0"), claim(f"used-{phase}"))
            await self.create(mounting(f"user-{phase}", f"used-{phase}", nodeName="worker-0"))
        await asyncio.sleep(2)
        for phase in PHASES:
            await self.client.delete("Pod", f"user-{phase}", "default")
        await asyncio.sleep(2)

    def has_started(self, name, since):
        notes = (note for note in self.world.notes("container") if note[0] > since)
        return any(note[5].get("pod") == f"default/{name}" for note in notes)

    async def kubelet_work(self, phase):
        """Returns for each kind of work whether it was done."""
        client, since, size = self.client, self.world.time(), f"{PHASES.index(phase) + 2}Gi"
        for name in (f"crashing-{phase}", f"plain-{phase}"):
            await self.world.fault(KillContainer(src=(f"{POD}default/{name}",), keep_down=False), duration=0.1)
        await self.create(*needing(f"new-{phase}"), claim(f"disk-{phase}"))
        await self.create(mounting(f"disk-{phase}", f"disk-{phase}", nodeName="worker-0"))
        for kind in ("ConfigMap", "Secret"):
            await client.patch(kind, "files", {"data": {f"{kind}-{phase}": ""}}, namespace="default")
        await client.patch(
            CLAIM, "growing", {"spec": {"resources": {"requests": {"storage": size}}}}, namespace="default"
        )
        await client.delete("Pod", f"leaving-{phase}", "default", grace=1)
        released = (await client.delete(CLAIM, f"used-{phase}", "default"))["spec"]["volumeName"]
        await client.patch("Node", "worker-0", {"status": {"capacity": {"pods": "7"}}}, subresource="status")
        with suppress(StatusError):
            await client.delete(*MIRROR, grace=0)
        lease = await self.find("Lease", "worker-0", "kube-node-lease")
        await asyncio.sleep(ROUND)
        events = (await client.list("Event", "default", fields=f"involvedObject.name=plain-{phase}"))["items"]
        plain = await self.find("Pod", f"plain-{phase}")
        node = await self.find("Node", "worker-0", "")
        discarded = [name for each in (await client.list("Node"))["items"] for name in discarded_disks(each)]
        done = {
            Work.RESTARTS: self.has_started(f"crashing-{phase}", since),
            Work.STARTS: self.has_started(f"new-{phase}", since),
            Work.MOUNTS: self.has_started(f"disk-{phase}", since),
            Work.REFRESHES: {f"ConfigMap-{phase}", f"Secret-{phase}"} <= self.files,
            Work.RESIZES: (await self.find(CLAIM, "growing"))["status"]["capacity"] == {"storage": size},
            Work.REMOVALS: not await self.find("Pod", f"leaving-{phase}"),
            Work.POD_STATUS: pod_restarts(plain) > 0 or not plain["status"]["containerStatuses"][0]["ready"],
            Work.EVENTS: sum(event["count"] for event in events) > 3,  # its first start has made three
            Work.MIRRORS: bool(await self.find(*MIRROR)),
            Work.RELEASES: not await self.find(VOLUME, released, "") and released not in discarded,
            Work.NODE_STATUS: node["status"]["capacity"]["pods"] != "7",
            Work.HEARTBEATS: await self.find("Lease", "worker-0", "kube-node-lease") != lease,
        }
        with suppress(StatusError):
            await client.delete("Lease", "worker-0", "kube-node-lease")
        for _ in range(8):  # a kubelet reads its Lease only after five renewals have failed
            await asyncio.sleep(1)
            done[Work.NEW_LEASE] = bool(await self.find("Lease", "worker-0", "kube-node-lease"))
            if done[Work.NEW_LEASE]:
                break
        if lease and not done[Work.NEW_LEASE]:
            kept = ("name", "namespace", "ownerReferences")
            await client.create({**lease, "metadata": {key: lease["metadata"][key] for key in kept}})
        return done

    async def proxy_work(self, phase):
        since = self.world.time()
        await self.create(service(phase), policy(phase))
        await asyncio.sleep(ROUND)
        programs = [note[5] for note in self.world.notes("program") if note[0] > since]
        return {
            Work.ROUTES: any(f"default/{phase}" in str(program["set"]) for program in programs),
            Work.POLICIES: any(f"default/{phase}" in str(program["objects"]) for program in programs),
        }

    def sent(self, sender):
        """Returns the names of all requests that it has sent to an apiserver."""
        records = (r for r in self.world.network.records if r[4] == SEND and r[2] in HOSTS[sender])
        return {r[5] for r in records if r[6].startswith("apiserver-") and not r[5].startswith("stream.")}


def outcome(monkeypatch, sender, failing):
    """Returns the work that is lost in each phase, and the requests that were sent."""
    files, lost, sent = set(), [], set()
    monkeypatch.setattr(SimulatedVolumes, "set_up", lambda self, uid, volume: files.update(volume.files or ()))

    async def scenario(cluster):
        node = Node(cluster, files)
        await node.prepare()
        if failing:
            kinds = tuple(pattern for name in failing for pattern in (name, f"{name}.*"))
            await cluster.world.fault(Partition(src=HOSTS[sender], dst=("apiserver-0",), kinds=kinds))
        for phase in PHASES:
            for host in HOSTS[sender] if phase == "restarted" else ():
                await cluster.world.restart(host)
                await asyncio.sleep(0.5)
            done = await (node.kubelet_work if sender == "kubelet" else node.proxy_work)(phase)
            lost.append({work for work, is_done in done.items() if not is_done})
        sent.update(node.sent(sender))

    run_with_timing(scenario, TIMING, masters=1, workers=1, master_nodes=True)
    return lost, sent


def listed(sender):
    return {name for each in NODE_REQUESTS if each.sender == sender for name in each.names}


@pytest.mark.slow
@pytest.mark.parametrize("sender", HOSTS)
def test_a_node_with_the_api_does_all_its_work_with_the_listed_requests(monkeypatch, sender):
    lost, sent = outcome(monkeypatch, sender, ())
    assert lost == [set(), set()]
    # Only a real kubelet has a port to scrape, and it reads a pod only when a write has failed.
    assert sent - {"pod.get"} == listed(sender) - {*REVIEWS.names, "pod.get"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "failing", [each for each in ON_BUS if each is not REVIEWS], ids=lambda each: f"{each.sender}-{each.names[0]}"
)
def test_a_request_that_fails_costs_what_the_list_says(monkeypatch, failing):
    lost, sent = outcome(monkeypatch, failing.sender, failing.names)
    assert sent <= listed(failing.sender)
    assert sent & {*failing.names}
    assert lost == [failing.loses, failing.loses | failing.after_restart]


def test_the_reviews_of_a_scraper_outlast_an_outage_but_no_restart():
    class Api:
        is_up, now, asked = True, 0.0, set()

        def monotonic(self):
            return self.now

        async def review(self, kind, spec):
            self.asked.add(f"{kind.lower()}.create")
            if not self.is_up:
                raise StatusError("Timeout", "no answer")
            return {"allowed": True, "authenticated": True, "user": {"username": "prometheus", "groups": []}}

    def lost(access):
        try:
            access.check("GET", "/metrics", Credentials(token="t")).send(None)
        except StopIteration:
            return set()
        except StatusError:
            return {Work.SCRAPES}

    api = Api()
    running = Access(api, api, "worker-0")
    assert not lost(running)
    api.is_up, api.now = False, 60.0
    assert [lost(running), lost(Access(api, api, "worker-0"))] == [REVIEWS.loses, REVIEWS.after_restart]
    assert api.asked == {*REVIEWS.names}


def requests_in(source):
    """Yields a pattern for the name of each request that the source makes through a client or an informer."""
    verbs = {"update": "renew", "create_token": "token", "review": "create", "event": "create", "add": "watch"}
    for call in ast.walk(ast.parse(source)):
        if not (isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute)):
            continue
        owner, verb = ast.unparse(call.func.value), call.func.attr
        is_of_client = re.search(r"client(\.with_timeout\(.*\))?$", owner) and verb in vars(Client)
        if (is_of_client and verb != "with_timeout") or (owner.endswith("informers") and verb == "add"):
            first = call.args[0] if call.args else None
            kind = first.value.lower() if isinstance(first, ast.Constant) else "*"
            parts = [f"-{each.value.value}" for each in call.keywords if each.arg == "subresource"]
            yield f"{kind}.{verbs.get(verb, verb)}{''.join(parts)}"


@pytest.mark.parametrize(("sender", "folder"), [("kubelet", "kubelet"), ("kube-proxy", "proxy")])
def test_the_source_makes_no_request_that_is_not_listed(sender, folder):
    """This finds those on a path that no run takes."""
    found = {each for file in (ROOT / "nodes" / folder).rglob("*.py") for each in requests_in(file.read_text())}
    assert "service.watch" in found or "pod.watch" in found
    assert {pattern for pattern in found if not matching(listed(sender), pattern)} == set()


def test_a_planted_request_is_found():
    (pattern,) = requests_in('await context.client.get("RuntimeClass", name)')
    assert not matching(listed("kubelet"), pattern)


def in_words(lost):
    if lost >= ON_PODS:
        return ", ".join(["all work on pods", *(work.value for work in Work if work in lost - ON_PODS)])
    return ", ".join(work.value for work in Work if work in lost) or "nothing"


def test_the_manual_has_the_list(rewrite):
    rows = ["| program | what it asks for | cached | lost while that fails | also lost after its restart |"]
    rows.append("| --- | --- | --- | --- | --- |")
    for each in NODE_REQUESTS:
        both = each.loses | each.after_restart
        further = in_words(both - (each.loses - ON_PODS) if both >= ON_PODS else each.after_restart)
        cached = "yes" if each.is_cached else "no"
        rows.append(f"| {each.sender} | {each.purpose} | {cached} | {in_words(each.loses)} | {further} |")
    table = "\n" + "\n".join(rows) + "\n\n"
    text = re.sub(r"(?s)(?<=<!-- requests -->\n).*(?=<!-- end of requests)", table, MANUAL.read_text())
    if rewrite:
        MANUAL.write_text(text)
    assert rows[-1] in text
    assert MANUAL.read_text() == text, "pytest --rewrite tests/scenarios/test_node_requests.py"
