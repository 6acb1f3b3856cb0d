"""The interface through which the faults in a cluster that outlasts a run are kept apart from the faults of others."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Protocol


class Custody(Protocol):
    """Knows what one run or program has changed in such a cluster, and what was in force before."""

    async def carry_out(self, action: Any, act: Callable[[], Awaitable[Any]]) -> Any:
        """Carries out an action by calling `act`, and takes its fault into custody.

        It takes an `ActionContext` and returns the `ActionResult`. Their module imports this one."""

    async def put_back(self) -> Sequence[str]:
        """Ends what is left of its own faults, and brings back those of others. Returns what could not be done."""
