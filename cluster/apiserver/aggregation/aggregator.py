"""Follows the APIServices: checks their servers, keeps their lists of resources, and writes the condition Available.

Each apiserver checks from its own master, and the last one to write wins. So the condition flaps while one master is
cut off from a server, as it does in Kubernetes.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress

from cluster.api.kinds import KINDS
from cluster.api.meta import Object, key_of, name_of, timestamp
from cluster.apiserver.aggregation import api_services
from cluster.apiserver.aggregation.api_services import API_SERVICE, Availability, group_version_of
from cluster.apiserver.aggregation.discovery import RemoteApi, in_order, read_resources
from cluster.apiserver.aggregation.identity import authentication_config_map, identity_headers
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.auth.attributes import MASTERS, UserInfo
from cluster.apiserver.call import Call
from cluster.apiserver.outbound.backends import DEADLINE_EXCEEDED, Backend, CallFailed
from cluster.apiserver.outbound.messages import Request, read_json
from cluster.apiserver.parts import ServerParts
from cluster.apiserver.registry.strategy import NO_CHANGE, PreparedWrite, finish_update
from cluster.apiserver.storage.broadcaster import CacheWatcher, Codec
from cluster.apiserver.storage.watch_cache import Selection
from cluster.base.errors import StatusError
from cluster.pki.names import CA, FRONT_PROXY_CA

CHECK_INTERVAL, RETRY_INTERVAL = 10.0, 2.0
"""The seconds after a check that has passed, and after one that has failed. A change of the endpoints ends the wait."""
LOOK_INTERVAL = 0.25
CHECK_TIMEOUT, MAX_CHECKED = 5.0, 5
"""An API is available if one of this many endpoints answers within these seconds."""
MAX_DISCOVERY_BYTES = 1 << 20
_USER = UserInfo("system:kube-aggregator", (MASTERS,))
_TYPES = Codec("type", lambda type, obj: type.encode(), lambda obj: b"")


class Aggregator:
    def __init__(self, server: ServerParts) -> None:
        self._server = server
        self._resources: dict[str, Sequence[Object]] = {}
        """The result of each APIService's last check, if that has passed."""
        self._followed: set[str] = set()
        self._changed = asyncio.Event()

    def api_service_for(self, path: str) -> Object | None:
        """Returns the APIService to whose server a request for this path goes."""
        if not path.startswith("/apis/") or not self._followed or len(words := path.split("/", 4)) < 4:
            return None
        found = self._get(f"{words[3]}.{words[2]}")
        return found if found and api_services.is_forwarded(found) and found["spec"]["group"] == words[2] else None

    def remote_apis(self) -> list[RemoteApi]:
        """Returns the forwarded group versions in the order of discovery."""
        found = []
        for each in filter(api_services.is_forwarded, self._server.admission.sources.all(API_SERVICE)):
            spec, resources = each["spec"], self._resources.get(name_of(each))
            priorities = spec["groupPriorityMinimum"], spec["versionPriority"]
            found.append(RemoteApi(spec["group"], spec["version"], *priorities, resources))
        return in_order(found)

    def kind_of(self, api_service: Object, resource: str) -> str:
        rows = self._resources.get(name_of(api_service), ())
        return next((str(row["responseKind"]["kind"]) for row in rows if row["resource"] == resource), "")

    async def run(self) -> None:
        """Runs for ever. Each APIService has a task of its own, so a server that hangs holds up no other."""
        server = self._server
        watcher = CacheWatcher(API_SERVICE, Selection(), self._on_events, lambda _: self._changed.set(), _TYPES)
        server.broadcaster.add(watcher)
        async with asyncio.TaskGroup() as group:
            while True:
                self._changed.clear()
                await server.cacher.ready()
                for name in sorted(set(map(name_of, server.admission.sources.all(API_SERVICE))) - self._followed):
                    self._followed.add(name)
                    group.create_task(self._follow(name))
                await self._changed.wait()

    def _on_events(self, events: list[bytes]) -> None:
        if b"ADDED" in events:
            self._changed.set()

    def _get(self, name: str) -> Object | None:
        return self._server.admission.sources.find(API_SERVICE, name)

    async def _follow(self, name: str) -> None:
        loop = asyncio.get_running_loop()
        while (api_service := self._get(name)) is not None:
            seen = self._to_check(api_service)
            found = seen if isinstance(seen, Availability) else await self._check(api_service, seen)
            if found != api_services.PASSED:
                self._resources.pop(name, None)
            is_settled = await self._write(api_service, found) and found.status == "True"
            due = loop.time() + (CHECK_INTERVAL if is_settled else RETRY_INTERVAL)
            while loop.time() < due and self._is_unchanged(api_service, seen):  # noqa: ASYNC110
                await asyncio.sleep(LOOK_INTERVAL)
        self._followed.remove(name)
        self._resources.pop(name, None)

    def _is_unchanged(self, api_service: Object, seen: list[Backend] | Availability) -> bool:
        now = self._get(name_of(api_service))
        return now is not None and _is_same(now, api_service) and self._to_check(now) == seen

    def _to_check(self, api_service: Object) -> list[Backend] | Availability:
        """Returns the servers to ask, or the result if that needs no call."""
        if not api_services.is_forwarded(api_service):
            return api_services.BUILT_IN if api_service["spec"].get("service") else api_services.LOCAL
        try:
            return api_services.backends_of(api_service, self._server.admission.sources)[:MAX_CHECKED]
        except CallFailed as error:
            return api_services.failed(error)

    async def _check(self, api_service: Object, backends: Sequence[Backend]) -> Availability:
        found = await asyncio.gather(*(self._discover(api_service, backend) for backend in backends))
        return api_services.PASSED if api_services.PASSED in found else found[0]

    async def _discover(self, api_service: Object, backend: Backend) -> Availability:
        spec, path = api_service["spec"], f"/apis/{group_version_of(api_service)}"
        headers = (("Host", backend.address), ("Accept", "application/json"), *identity_headers(_USER))
        try:
            async with asyncio.timeout(CHECK_TIMEOUT):
                response = await self._server.send(backend, Request("GET", path, headers, repeatable=True))
                document = await read_json(response, MAX_DISCOVERY_BYTES)
            self._resources[name_of(api_service)] = read_resources(document, spec["group"], spec["version"])
        except (CallFailed, TimeoutError) as error:
            text = (
                f"failing or missing response from https://{backend.address}{path}: {str(error) or DEADLINE_EXCEEDED}"
            )
            return Availability("False", api_services.FAILED_CHECK, text)
        return api_services.PASSED

    async def _write(self, checked: Object, found: Availability) -> bool:
        """Returns False if the store has not taken the condition."""
        name, now = name_of(checked), timestamp(self._server.host.clock.now())

        def change(old: Object) -> PreparedWrite:
            new = api_services.with_availability(old, found, now)
            return finish_update(old, new) if new != old and _is_same(old, checked) else NO_CHANGE

        try:
            if change(self._get(name) or checked) is not NO_CHANGE:
                await self._server.verbs.change_status(KINDS[API_SERVICE], name, self._call(), change, "status")
        except StatusError:
            return False
        return True

    async def publish_authorities(self, read_certificate: Callable[[str], str]) -> None:
        """Keeps the ConfigMap extension-apiserver-authentication as the cluster's certificates are, for ever."""
        server = self._server
        await server.wait_until_ready()
        while True:
            with suppress(OSError, StatusError):  # another apiserver was first, or the next turn mends it
                wanted = authentication_config_map(read_certificate(CA), read_certificate(FRONT_PROXY_CA))
                found = server.admission.sources.find("ConfigMap", key_of(wanted))
                if found is None:
                    await server.verbs.create(KINDS["ConfigMap"], self._call(object=wanted))
                elif found.get("data") != wanted["data"]:
                    await server.verbs.update(KINDS["ConfigMap"], self._call(object={**found, "data": wanted["data"]}))
            await asyncio.sleep(CHECK_INTERVAL)

    def _call(self, **args: Object) -> Call:
        deadline = asyncio.get_running_loop().time() + self._server.config.timing.request_timeout
        return Call(Arguments({"fieldManager": "kube-apiserver", **args}), deadline)


def _is_same(one: Object, other: Object) -> bool:
    return (one["metadata"]["uid"], one["spec"]) == (other["metadata"]["uid"], other["spec"])
