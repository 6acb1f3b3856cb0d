"""An operator that is a program of the user's machine, and finds the proxy through KUBECONFIG."""

from collections.abc import Sequence
from pathlib import Path

from cluster.api.meta import Object
from cluster.proc.process_group import ProcessGroup


class CommandOperator:
    """Starts and kills the program. `PodOperator` has the same methods."""

    ADVICE = "it has to use the cluster of KUBECONFIG"

    def __init__(self, argv: Sequence[str], config: Path, log: Path) -> None:
        self._argv, self._config, self._log = argv, config, log
        self._process: ProcessGroup | None = None

    async def start(self, port: int) -> None:
        # Inside of a pod, clients would prefer that cluster.
        env = {"KUBECONFIG": str(self._config), "KUBERNETES_SERVICE_HOST": "", "KUBERNETES_SERVICE_PORT": ""}
        self._process = ProcessGroup(self._argv, self._log, env)

    async def ending(self) -> str:
        return self._process.ending() if self._process else ""

    def pids(self) -> list[int]:
        return self._process.pids() if self._process else []

    def is_part(self, obj: Object) -> bool:
        return False

    async def kill(self) -> None:
        if self._process:
            self._process.kill()
            self._process = None

    async def close(self) -> None:
        await self.kill()
