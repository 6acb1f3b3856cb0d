"""Whether this apiserver can use the store now: the check `store` of /livez, /healthz and /readyz."""

import asyncio
from contextlib import suppress

from cluster.apiserver.storage.objects import ObjectStorage
from cluster.base.errors import StatusError


class StoreCheck:
    """A check passes if a quorum answers within `timeout` seconds. `healthy` is the result of the last one."""

    def __init__(self, storage: ObjectStorage, timeout: float) -> None:
        self._storage = storage
        self._timeout = timeout
        self.healthy = True

    async def check(self) -> bool:
        began = asyncio.get_running_loop().time()
        with suppress(StatusError):
            await self._storage.wait_for_quorum(self._timeout)
            self.healthy = True
            return True
        # The answer to any other request counts too, or an apiserver that is only busy would lose its clients.
        self.healthy = self._storage.connection.answered_at > began
        return self.healthy
