"""Capstan's apiserver with its store in the simulator. Requests enter where the HTTPS server hands them in."""

import asyncio
import tempfile
import traceback
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import parse_qs

from bench._harness.kubernetes import SERVICE_RANGE
from cluster.apiserver.auth.attributes import AUTHENTICATED, UserInfo
from cluster.apiserver.auth.config import AuthConfig
from cluster.apiserver.component import Apiserver, Config
from cluster.apiserver.outbound.webhook_calls import unreachable
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import HttpRequest, StreamingResponse
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.pki.token_keys import new_signing_key
from cluster.sim import SimWorld
from cluster.topology import master_hosts
from store import member
from store.config import Config as StoreConfig
from tests.cluster.apiserver.rest import gadgets
from tests.differential.cases import Answer

ADMIN = UserInfo("kubernetes-admin", ("system:masters", AUTHENTICATED))
TIMING = PROFILES["kubernetes"]


async def _call_webhook(endpoint, body, seconds):
    """The simulator has no sockets, so the one webhook of `versions.py` is called directly."""
    return gadgets.answer(body) if gadgets.GROUP in str(body) else await unreachable(endpoint, body, seconds)


class Capstan:
    """A context in which an apiserver runs, with the admission plugins and roles that `capstan up` gives it."""

    def __enter__(self):
        self._world = SimWorld(0, keep_records=False)
        with tempfile.TemporaryDirectory() as folder:
            key = Path(folder, "sa.key")
            key.write_bytes(new_signing_key())
            self._world.run(self._start(AuthConfig(str(key))))
        # Kubernetes comes without a default class, which would be written into each claim.
        assert self.send("DELETE", "/apis/storage.k8s.io/v1/storageclasses/standard", {}, b"").is_success
        return self

    def __exit__(self, *_):
        with self._world:  # closes it, with the garbage collector off
            pass

    def send(self, method, url, headers, body):
        path, _, query = url.partition("?")
        values = parse_qs(query, keep_blank_values=True)
        first = {name: several[0] for name, several in values.items()}
        return self._world.run(self._handle(HttpRequest(method, path, first, headers, body, ADMIN, values, url)))

    def wait(self, what):
        """Yields again and again during two simulated minutes."""
        for pause in (0.05, 0.1, 0.25, 0.5, *[1] * 10, *[5] * 22):
            yield
            self._world.run(asyncio.sleep(pause))

    def start_controllers(self):
        # The simulated nodes renew no lease.
        timing = replace(TIMING, node_monitor_grace=1e6)
        for host in master_hosts(ClusterSpec(masters=1, timing=timing, profile="kubernetes"), 0)[1:]:
            self._world.run(self._world.start(host.name, host.machine, host.spec))

    def settle(self, look, is_expected):
        """Returns what `look` returns once that has stayed the same for 20 simulated seconds."""
        state, since = None, self._world.time()
        while state is None or self._world.time() < since + 20:
            self._world.run(asyncio.sleep(0.25 + self._world.time() - since))
            if (latest := look()) != state or latest is None:
                state, since = latest, self._world.time()
        return state

    async def _start(self, access):
        store = ("store-0",)
        self._world.add(store[0], "master-0", partial(member.run, config=StoreConfig(store)))
        config = Config(store, store[0], timing=TIMING, service_cidr=SERVICE_RANGE, access=access, disable_admission=())
        server = Apiserver(await self._world.join("apiserver-0", "master-0"), config, _call_webhook)
        self._running = asyncio.ensure_future(server.run())
        await server.pipeline.roles_ready.wait()
        self._handlers = Handlers(server, "127.0.0.1:6443")

    async def _handle(self, request):
        try:
            response = await self._handlers.handle(request)
            if isinstance(response, StreamingResponse):
                parts = []
                await response.run(parts.append)
                return Answer.parse(200, b"".join(parts), "")
            body = b"".join((response.body, *(response.chunks or ())))
        except Exception:
            return Answer(500, {"reason": "InternalError", "message": traceback.format_exc(-2)})
        return Answer.parse(response.status, body, response.headers.get("Warning", ""))
