"""Makes each request of kube-dns and kube-ingress fail, and holds what they then lose against `NODE_REQUESTS`."""

import asyncio
import json
import re
from collections import defaultdict
from contextlib import asynccontextmanager, nullcontext

import aiohttp
import pytest
from dns.message import from_wire, make_query

from cluster.addons.ingress import CONTROLLER, OPTIONAL_KINDS
from cluster.client.node_requests import NODE_REQUESTS, Work
from cluster.sim import SimWorld
from nodes.addons.dns import api_watch, server
from nodes.addons.ingress import controller
from tests.zoo.objects import service

IN_PODS = [each for each in NODE_REQUESTS if each.sender in ("kube-dns", "kube-ingress")]
KINDS = {path.rpartition("/")[2]: kind for kind, path in controller.WATCHED.items()}


class Response:
    ok, status = True, 200

    def __init__(self, body):
        self._body = body
        self.content = self._no_events()

    async def json(self):
        return self._body

    async def text(self):
        return json.dumps(self._body)

    async def _no_events(self):
        """The revision expires, so that the client lists again."""
        await asyncio.sleep(1)
        yield json.dumps({"type": "ERROR"})


class Api:
    """Stands in for a session. It notes each request by its name in the list, and refuses the `failing` ones."""

    def __init__(self):
        self.objects, self.failing, self.sent, self.written = defaultdict(list), (), set(), []

    def get(self, url, **options):
        return self.request("GET", url)

    @asynccontextmanager
    async def request(self, method, url, json=None, **options):
        await asyncio.sleep(0.01)
        plural = re.sub(r"(services|gateways)/[\w-]+$", r"\1", url.partition("?")[0]).rpartition("/")[2]
        self.sent.add(name := f"{method} {plural}")
        if name in self.failing:
            raise aiohttp.ClientConnectionError
        if method != "GET":
            self.written.append(json["metadata"]["name"])
        kinds = {"apiVersion": "v1", "kind": f"{KINDS.get(plural, 'Other')}List"}
        discovery = {"resources": [{"kind": kind} for kind in OPTIONAL_KINDS]}
        yield Response({**kinds, **discovery, "metadata": {"resourceVersion": "1"}, "items": self.objects[plural]})


class Dns:
    def __init__(self, api, monkeypatch):
        self._api, self._responder = api, None

        async def serve(name_server, udp, tcp):
            self._responder = name_server._responder

        monkeypatch.setattr(server.NameServer, "serve", serve)

    def run(self):
        return server.run(None, None, (), log=False)

    def _resolves(self, name):
        return bool(
            from_wire(self._responder.respond(make_query(f"{name}.default.svc.cluster.local", "A").to_wire())).answer
        )

    def add(self, name):
        made = service(name)
        made["spec"] |= {"clusterIP": "127.77.128.9", "clusterIPs": ["127.77.128.9"]}
        self._api.objects["services"].append(made)

    def done(self, name):
        return {Work.ANSWERS: self._resolves("first"), Work.ROUTES: self._resolves(name)}


class Ingress:
    def __init__(self, api, monkeypatch):
        self._api = api
        annotations = {"ingressclass.kubernetes.io/is-default-class": "true"}
        api.objects["ingressclasses"] = [
            {"metadata": {"name": "c", "annotations": annotations}, "spec": {"controller": CONTROLLER}}
        ]

        async def listen(*_):
            self._listens = True

        monkeypatch.setattr(controller.IngressController, "_listen", listen)
        monkeypatch.setattr(controller, "backend_session", nullcontext)

    def run(self):
        self._controller, self._listens = controller.IngressController(), False
        return self._controller.run("127.0.0.1")

    def add(self, name):
        backend = {"service": {"name": name, "port": {"number": 80}}}
        rule = {"host": f"{name}.example", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
        metadata = {"name": name, "namespace": "default", "uid": name, "generation": 1}
        self._api.objects["ingresses"].append(
            {"metadata": metadata, "spec": {"ingressClassName": "c", "rules": [rule]}}
        )

    def done(self, name):
        is_known = self._listens and f"default/{name}" in self._controller._table.objects["Ingress"]
        return {Work.ANSWERS: self._listens, Work.ROUTES: is_known, Work.REPORTS: name in self._api.written}


@pytest.mark.parametrize("failing", IN_PODS, ids=lambda each: f"{each.sender}-{each.names[0]}")
def test_a_request_that_fails_costs_what_the_list_says(monkeypatch, failing):
    api, lost = Api(), []
    for module in (api_watch, controller):
        monkeypatch.setattr(module, "api_session", lambda agent: nullcontext(api))
        monkeypatch.setattr(module, "api_url", str)
    program = (Dns if failing.sender == "kube-dns" else Ingress)(api, monkeypatch)

    async def scenario():
        program.add("first")
        running = asyncio.create_task(program.run())
        await asyncio.sleep(7)
        assert all(program.done("first").values())
        api.failing = failing.names
        for name in ("running", "restarted"):
            if name == "restarted":
                running.cancel()
                running = asyncio.create_task(program.run())
            program.add(name)
            await asyncio.sleep(7)
            lost.append({work for work, is_done in program.done(name).items() if not is_done})
        running.cancel()

    with SimWorld(0) as world:
        world.run(scenario())
    assert api.sent <= {name for each in IN_PODS if each.sender == failing.sender for name in each.names}
    assert api.sent & {*failing.names}
    assert lost == [failing.loses, failing.loses | failing.after_restart]
