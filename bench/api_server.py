"""One apiserver with its store of three, as OS processes, and nothing else of the cluster; for `bench api`."""

import asyncio
from pathlib import Path
from typing import Any

from capstan.lifecycle.boot import folders, proc_config
from capstan.lifecycle.certificates import ADMIN, PKI, make_identities
from capstan.lifecycle.options.subnets import free_subnet
from cluster.config.addresses import API_PORT
from cluster.config.spec import ClusterSpec
from cluster.proc.launch import down, launch
from cluster.proc.world import ProcWorld
from cluster.topology import placements

SERVER = "apiserver-0"
SUBNET = 0
"""0 chooses a free subnet, so that the benchmark can run beside other clusters."""


class ApiServer:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._world: ProcWorld | None = None
        self.place: dict[str, Any] = {}
        """Where it listens, and the files with which a client signs in, as `api_load` takes them."""

    async def start(self) -> None:
        down(self._folder, wipe=True)
        spec = ClusterSpec(masters=3, workers=1, subnet=SUBNET or free_subnet(str(self._folder)))
        world = self._world = launch(self._folder, proc_config(spec))
        make_identities(self._folder, spec)
        placed = [
            p for p in placements(spec, folders(self._folder, world)) if p.component == "store" or p.name == SERVER
        ]
        await asyncio.gather(*(world.start(p.name, p.machine, p.spec) for p in placed))
        (https,) = (p.spec.config["https"] for p in placed if p.name == SERVER)
        pki = self._folder / PKI
        files = {"ca": pki / "ca.crt", "cert": pki / f"{ADMIN}.crt", "key": pki / f"{ADMIN}.key"}
        self.place = {"host": https["address"], "port": API_PORT, **{name: str(file) for name, file in files.items()}}

    async def pid(self) -> int:
        assert self._world is not None, "not started"
        return int((await self._world.status())["hosts"][SERVER]["pid"])

    async def stop(self) -> None:
        if self._world is not None:
            await self._world.close()
            self._world = None
        down(self._folder, wipe=True)
