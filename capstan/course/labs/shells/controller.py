"""Around a `reconcile(view, key, ctx) -> Plan`, with the view and the context that the product's controllers get."""

from dataclasses import dataclass, replace
from random import Random
from typing import Any

from capstan.course.labs.shells import Object, Shell
from cluster.client.cache import Cache, Scope
from cluster.config.spec import Timing
from cluster.controllers import plan
from cluster.controllers.controller import Context
from cluster.controllers.plan import Create, Update

EPOCH = 1_900_000_000
"""The controller's wall clock at the start."""


@dataclass(frozen=True, slots=True)
class Delete:
    """The product's, as it arrives."""

    kind: str
    namespace: str
    name: str
    uid: str = ""
    propagation: str = ""
    grace: int | None = None


class ControllerShell(Shell):
    def boot(self, module: str, seed: int) -> None:
        self._reconcile, self._rng, self._timing = self.load(module).reconcile, Random(seed), Timing()
        self._memory: Object = {}
        self._offset = 0.0

    def set_wall_clock(self, offset: float) -> None:
        """Makes `ctx.now` wrong by so many seconds. `ctx.monotonic` does not jump."""
        self._offset = offset

    def reconcile(self, key: str, now: float, objects: dict[str, list[Object]]) -> list[Create | Update | Delete]:
        view = Cache()
        for kind, listed in objects.items():
            view.track(kind, Scope())
            view.replace(kind, listed, 0)
        context = Context(EPOCH + now + self._offset, self._timing, self._rng, now, memory=self._memory)
        return [_with_text_as_uid(action) for action in self._reconcile(view, key, context).actions]


def _with_text_as_uid(action: Any) -> Any:
    """Returns the action, in which `uid=None` has become the empty uid that it stands for."""
    if isinstance(action, plan.Delete) and not action.uid:
        return replace(action, uid="")
    return action
