"""A container's file `spec` as a plain dict, as at 6f8253fc. Today it is a `Kept`."""

from pathlib import Path
from typing import Any

from cluster._world.wire import WireError, pack, unpack
from nodes._runtime.container_files import SPEC
from nodes._runtime.interface import ContainerKey, ContainerSpec, RuntimeFailure


class ContainerFiles:
    def prepare(self: Any, spec: ContainerSpec, program: dict[str, Any]) -> Path:
        work: Path = self.prepare(spec)
        try:
            (self.of(spec.key) / SPEC).write_bytes(pack(program))
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error
        return work

    def read_program(self: Any, key: ContainerKey) -> dict[str, Any]:
        try:
            data = unpack((self.of(key) / SPEC).read_bytes())
        except OSError, WireError:
            return {}
        return data if isinstance(data, dict) else {}
