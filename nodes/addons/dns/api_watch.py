"""Follows one kind from inside a pod: over HTTPS, with its service account. Faults reach it as they reach any pod."""

import asyncio
import json
import os
import ssl
from pathlib import Path
from random import Random

import aiohttp

from cluster.api.meta import Object, key_of
from cluster.base.backoff import Backoff
from cluster.client.cache import Callback
from nodes.network.ports import local_port

ACCOUNT = "var/run/secrets/kubernetes.io/serviceaccount"
BACKOFF = Backoff(0.05, 2.0)
WATCH_SECONDS = 20
"""The apiserver ends each watch after this, so a longer silence is a dead connection."""
TIMEOUT = aiohttp.ClientTimeout(connect=3, sock_read=WATCH_SECONDS + 3)
LARGEST_EVENT = 4 * 1024 * 1024


class ApiWatch:
    """`path`: such as /api/v1/services. `changed(old, new)` is called as by an informer. `fields`: a selector.
    `agent`: the program's name. A kind that is not served has no objects."""

    def __init__(self, path: str, changed: Callback, fields: str = "", agent: str = "kube-dns") -> None:
        self.synced = asyncio.Event()
        self._url = api_url(path)
        self._params = {"fieldSelector": fields} if fields else {}
        self._agent = agent
        self._changed = changed
        self._objects: dict[str, Object] = {}
        self._revision = ""

    async def run(self) -> None:
        """For ever. While no apiserver answers, what is known stays."""
        delays, reported = BACKOFF.delays(Random()), ""
        while True:
            try:
                async with api_session(self._agent) as session:
                    if not self._revision:
                        await self._list(session)
                    await self._watch(session)
                delays, reported = BACKOFF.delays(Random()), ""
            except (aiohttp.ClientError, OSError, ValueError) as error:
                if isinstance(error, aiohttp.ClientResponseError):
                    self._revision = ""
                    if error.status == 404:
                        self._replace([])
                if type(error).__name__ != reported:
                    reported = type(error).__name__
                    print(f"cannot watch {self._url}: {reported}: {error}")
            await asyncio.sleep(next(delays))

    async def _list(self, session: aiohttp.ClientSession) -> None:
        async with session.get(self._url, params=self._params) as response:
            listed = await response.json()
        self._revision = listed["metadata"]["resourceVersion"]
        type_meta = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
        self._replace([{**type_meta, **item} for item in listed["items"]])

    def _replace(self, items: list[Object]) -> None:
        found = {key_of(each): each for each in items}
        for key in {*self._objects, *found}:
            self._set(key, found.get(key))
        self.synced.set()

    async def _watch(self, session: aiohttp.ClientSession) -> None:
        query = f"watch=true&allowWatchBookmarks=true&timeoutSeconds={WATCH_SECONDS}&resourceVersion={self._revision}"
        async with session.get(f"{self._url}?{query}", params=self._params) as response:
            async for line in response.content:
                event = json.loads(line)
                if event["type"] == "ERROR":
                    self._revision = ""
                    return
                if event["type"] != "BOOKMARK":
                    self._set(key_of(event["object"]), None if event["type"] == "DELETED" else event["object"])
                self._revision = event["object"]["metadata"]["resourceVersion"]

    def _set(self, key: str, new: Object | None) -> None:
        old = self._objects.pop(key, None)
        if new is not None:
            self._objects[key] = new
        if old != new:
            self._changed(old, new)


def api_url(path: str) -> str:
    port = local_port(int(os.environ["KUBERNETES_SERVICE_PORT"]))
    return f"https://{os.environ['KUBERNETES_SERVICE_HOST']}:{port}{path}"


def api_session(agent: str) -> aiohttp.ClientSession:
    """The files are read each time, because the kubelet renews them."""
    account = Path.home() / ACCOUNT
    return aiohttp.ClientSession(
        headers={"Authorization": f"Bearer {(account / 'token').read_text()}", "User-Agent": agent},
        connector=aiohttp.TCPConnector(ssl=ssl.create_default_context(cafile=account / "ca.crt")),
        timeout=TIMEOUT,
        raise_for_status=True,
        read_bufsize=LARGEST_EVENT,
    )
