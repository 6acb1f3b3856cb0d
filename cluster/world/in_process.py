"""Clusters that are served inside this very process, as in a browser, which has neither sockets nor other processes."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Protocol


class InProcess(Protocol):
    async def connect(self, protocol: Any) -> None:
        """Does for an asyncio protocol what connecting to the control socket would."""

    def call(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the answer to a request that needs no time."""


IN_PROCESS: dict[Path, InProcess] = {}
"""The clusters of this process, by the path that their control socket would have."""
