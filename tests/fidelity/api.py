"""A client of the real cluster. It keeps the objects that it watches, and every change of them."""

import asyncio
import json
import ssl
from contextlib import suppress

import httpx

from capstan.history.run import ObjectEvent
from cluster.api import meta
from cluster.api.kinds import KINDS
from tests.fidelity.kubernetes import SERVER

WATCHED = ("Node", "Pod", "Event", "EndpointSlice", "Deployment", "StatefulSet", "DaemonSet")
PATIENCE = 300.0
"""Seconds after which the real cluster counts as broken."""


def now():
    return asyncio.get_running_loop().time()


async def until(holds, what, seconds=PATIENCE):
    end = now() + seconds
    while not holds():
        assert now() < end, f"not within {seconds:g} s: {what}"
        await asyncio.sleep(0.1)


def path_of(kind, name="", namespace="default"):
    known = KINDS[kind]
    group = f"/apis/{known.api_version}" if known.group else "/api/v1"
    scope = f"/namespaces/{namespace}" if known.namespaced and namespace else ""
    return f"{group}{scope}/{known.plural}/{name}".rstrip("/")


class Api:
    """`objects` has those of each watched kind by name. `on_change` gets each ObjectEvent."""

    def __init__(self, token, authority):
        tls = ssl.create_default_context(cafile=authority)
        headers = {"Authorization": f"Bearer {token}"}
        self._http = httpx.AsyncClient(base_url=SERVER, verify=tls, headers=headers, timeout=30, trust_env=False)
        self.objects = {kind: {} for kind in WATCHED}
        self.events = []
        self.on_change = lambda event: None

    async def wait_until_served(self):
        end = now() + PATIENCE
        while now() < end:
            with suppress(httpx.TransportError):
                if (await self._http.get(path_of("ServiceAccount", "default"))).is_success:
                    return
            await asyncio.sleep(0.5)
        raise AssertionError("the control plane has not come up; its logs are in the folder master-0/log")

    async def create(self, obj):
        return _checked(await self._http.post(path_of(obj["kind"]), json=obj))

    async def patch(self, kind, name, patch, how="merge"):
        headers = {"Content-Type": f"application/{how}-patch+json"}
        return _checked(await self._http.patch(path_of(kind, name), content=json.dumps(patch), headers=headers))

    async def delete(self, kind, name):
        return _checked(await self._http.delete(path_of(kind, name)))

    async def evict(self, name):
        """Returns False if a budget forbids it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        response = await self._http.post(f"{path_of('Pod', name)}/eviction", json=eviction)
        if response.status_code == httpx.codes.TOO_MANY_REQUESTS:
            return False
        _checked(response)
        return True

    async def watch(self, kind):
        version = "0"
        while True:
            with suppress(httpx.TransportError):
                query = {"watch": "true", "resourceVersion": version}
                async with self._http.stream("GET", path_of(kind), params=query, timeout=None) as response:
                    async for line in response.aiter_lines():
                        version = self._take(kind, json.loads(line))
            await asyncio.sleep(0.5)

    def _take(self, kind, change):
        """Returns the version from which a new watch goes on."""
        if change.get("type") not in ("ADDED", "MODIFIED", "DELETED"):
            return "0"
        obj = change["object"]
        obj["metadata"].pop("managedFields", None)
        self.objects[kind][meta.name_of(obj)] = obj
        if change["type"] == "DELETED":
            del self.objects[kind][meta.name_of(obj)]
        self.events.append(ObjectEvent(now(), kind, change["type"], obj))
        self.on_change(self.events[-1])
        return obj["metadata"]["resourceVersion"]


def _checked(response):
    assert response.is_success, f"{response.request.method} {response.url.path}: {response.text}"
    return response.json()
