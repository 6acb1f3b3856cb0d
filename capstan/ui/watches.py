"""Watches the API objects that the page shows, through an apiserver that still reaches the store."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from capstan.history.secrets.values import NOT_OF_HELM, Secrets
from capstan.ui.view.objects import KEPT
from capstan.ui.view.picture import HIDDEN, Picture
from cluster.api.meta import Object, parse_time
from cluster.base.errors import StatusError
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.config.spec import Timing

CHECK_SECONDS = 0.25
SILENT = "No news from any apiserver: pods and nodes are shown as they were last seen."


class Watches:
    """Watches a cluster for the page. It also watches the kinds in `_more`, and `_take` may get the changes instead."""

    def __init__(
        self,
        client: Client | None,
        picture: Picture,
        timing: Timing,
        now: Callable[[], float],
        _more: Sequence[str] = (),
        _take: Callable[..., None] | None = None,
        *,
        origin: float = 0.0,
        secrets: Secrets | None = None,
    ) -> None:
        """The origin is the wall time at which `now` was 0. The values of the objects are added to `secrets`."""
        self._secrets = secrets
        self._origin = origin
        self.cache = Cache()
        self._take = _take or picture.api_object
        self._client = client
        self._picture = picture
        self._now = now
        self._quiet = 1.5 + 2 * timing.leader_retry  # leaders renew their Leases all the time
        self._last_change = now()
        events = (event for key, event in picture.values.items() if key.startswith("event/"))
        self._shown = max((e["time"] for e in events if e["type"] in ("normal", "warning")), default=0.0)
        self._informers = {}
        if client is None:  # a cluster of added hosts alone has no API
            return
        if secrets is not None:  # they are not part of the picture, nor of the cache from which a draft is made
            self._informers["Secret"] = Informer(client, "Secret", scope=("", "", NOT_OF_HELM))
            self._informers["Secret"].skip_unreadable = True
            self._informers["Secret"].on_change(partial(self._learn, "Secret"))
        for kind in ("Node", "Lease", *KEPT, "Endpoints", "Event", *_more):
            scope = ("kube-system" if kind == "Lease" else "", "", "")
            self._informers[kind] = Informer(client, kind, scope=scope, cache=self.cache)
            self.cache.on_change(kind, partial(self._changed, kind))

    def _learn(self, kind: str, old: Object | None, new: Object | None) -> None:
        if self._secrets is None or new is None:
            return
        if old is None or "spec" not in new or old.get("spec") != new["spec"]:  # most changes are those of a status
            self._secrets.add_objects(kind, [new])

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if kind in KEPT:
            self._learn(kind, old, new)
        time = self._last_change = self._now()
        obj = new or old or {}
        if kind == "Event" and not self._informers[kind].has_synced:
            time = parse_time(obj.get("lastTimestamp") or obj["metadata"]["creationTimestamp"]) - self._origin
            if time <= self._shown:
                return
        self._take(time, kind, obj, gone=new is None)

    async def run(self) -> None:
        """An apiserver that is cut off keeps its watches open and silent."""
        client = self._client
        while client is not None:
            server, began = client.server, self._now()
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(self._watch(informer)) for informer in self._informers.values()]
                while server in self._promising(client) and self._now() - max(began, self._last_change) < self._quiet:
                    await asyncio.sleep(CHECK_SECONDS)
                    self._picture.put("silence", SILENT if self._now() - self._last_change > 2 * self._quiet else None)
                for task in tasks:
                    task.cancel()
            client.servers.fail_over(server)
            while client.server not in self._promising(client):
                client.servers.fail_over(client.server)

    async def _watch(self, informer: Informer) -> None:
        while True:
            with suppress(StatusError):  # a fault may let an apiserver answer anything
                await informer.run()
            await asyncio.sleep(self._quiet)

    def _promising(self, client: Client) -> list[str]:
        self._picture.renew()
        values, names = self._picture.values, list(client.servers.names)
        sides = (side for side in values.get("sides", ()) if side["tone"] != "fail")
        machines = [machine for side in sides for machine in side["machines"]]
        good = [{"machine": machine, "state": state} for machine in machines for state in ("running", HIDDEN)]
        return [name for name in names if values.get(f"host/{name}") in good] or names
