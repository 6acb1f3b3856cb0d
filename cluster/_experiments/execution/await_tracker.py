"""Follows the condition of each `await` from the fault before it, to tell whether it was ever false.

It sends no request, so a run is the same with and without it. What it cannot see counts as having been false.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence

from cluster._experiments.execution.conditions import CACHED_KINDS, ConditionEvaluator
from cluster._experiments.execution.observer import MANY_NODES, Observer
from cluster._experiments.execution.targets import TargetResolver
from cluster._experiments.history.run import AT_ONCE
from cluster._experiments.scenario.model import Condition


class AwaitTracker:
    """A condition is followed from the first fault after its latest `await` to the end of its next one."""

    def __init__(self, observer: Observer, awaited: Iterable[Condition]) -> None:
        self._observer = observer
        self._log = observer.context.log
        self._steady = observer.context.scenario.steady.conditions
        self._evaluator = ConditionEvaluator(observer, TargetResolver(observer))
        self._awaited = {condition.text: condition for condition in awaited}
        self._since: dict[str, float] = {}
        self._holding: dict[str, Condition] = {}
        """The followed conditions that have held at every look, by their text."""
        self._kinds: set[str] = set()
        self._changed = asyncio.Event()
        self._task: asyncio.Task[None] | None = None

    async def before_fault(self) -> None:
        for text, condition in self._awaited.items():
            if text in self._since:
                continue
            self._since[text] = self._log.now()
            if self._can_follow(condition):
                self._holding[text] = condition
                self._subscribe(condition)
        await self.look()
        if self._holding and self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._follow())

    async def look(self) -> None:
        for text, condition in list(self._holding.items()):
            if any(map(self._evaluator.is_behind, self._parts(condition))):
                continue  # the change with which the cache catches up brings another look
            if not await self._evaluator.holds(condition):
                self._holding.pop(text, None)

    def end_wait(self, condition: Condition) -> bool:
        """Returns whether the condition, if it holds now, has done so ever since before a fault."""
        since = self._since.pop(condition.text, None)
        has_held = self._holding.pop(condition.text, None) is not None
        if since is None:
            return False
        if self._can_follow(condition):
            return has_held and not any(gap.until >= since for gap in self._log.gaps)
        return self._is_normal(condition) and self._log.now() - since < AT_ONCE

    def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()

    async def _follow(self) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            await self.look()

    def _subscribe(self, condition: Condition) -> None:
        for part in self._parts(condition):
            kind = CACHED_KINDS.get(part.subject)
            if kind and kind not in self._kinds:
                self._kinds.add(kind)
                self._observer.cache.on_change(kind, lambda old, new: self._changed.set())

    def _parts(self, condition: Condition) -> Sequence[Condition]:
        return self._steady if condition.subject == "steady" else (condition,)

    def _can_follow(self, condition: Condition) -> bool:
        return all(_only_grows(part) or self._is_in_cache(part) for part in self._parts(condition))

    def _is_in_cache(self, condition: Condition) -> bool:
        cache = self._observer.cache
        if CACHED_KINDS.get(condition.subject) not in cache.kinds() or condition.query or condition.cluster:
            return False
        if condition.subject == "lease":
            return False  # it expires without any change
        if cache.count("Node") > MANY_NODES:
            return False  # a look at each change would cost too much
        names_role = ":" in f"{condition.name}{condition.where}{condition.value}"
        return not names_role and not (condition.subject == "nodes" and condition.name)

    def _is_normal(self, condition: Condition) -> bool:
        """Returns whether it holds in an unharmed cluster, and so did before the fault."""
        if condition.subject in ("steady", "store") and not condition.operator:
            return not condition.negated
        return condition in self._steady


def _only_grows(condition: Condition) -> bool:
    """A count of operations that has been reached before the fault stays so."""
    is_count = condition.subject == "operations" and condition.predicate not in ("answering", "failing")
    return is_count and condition.operator in (">", ">=") and not condition.negated
