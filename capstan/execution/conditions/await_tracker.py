"""Follows the condition of each `await` from the fault before it, to tell whether it was ever false.

It sends no request, so a run is the same with and without it. What it cannot see counts as having been false.
"""

import asyncio
from collections.abc import Iterable, Sequence
from functools import partial

from capstan.execution.conditions.evaluation import CACHED_KINDS, ConditionEvaluator, names_targets
from capstan.execution.recording.observer import MANY_NODES, Observer
from capstan.history.run import AT_ONCE
from capstan.nemesis.targets import TargetResolver
from capstan.scenario.model import Condition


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
        self._due: dict[str, None] = {}
        """The texts of those that need another look."""
        self._subscribed: dict[str, int] = {}
        self._ends = 0
        self._changed = asyncio.Event()
        self._task: asyncio.Task[None] | None = None

    async def before_fault(self) -> None:
        for text, condition in self._awaited.items():
            if text in self._since:
                continue
            self._since[text] = self._log.now()
            if self._can_follow(condition):
                self._holding[text] = condition
                self._due[text] = None
        await self.look()
        if self._holding and self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._follow())

    async def look(self, *conditions: Condition) -> None:
        """Looks at these and at those whose objects have changed, or at all after a fault has ended containers."""
        due, self._due = self._due | dict.fromkeys(each.text for each in conditions), {}
        if self._ends != self._observer.ended.additions:
            self._ends = self._observer.ended.additions
            due = dict.fromkeys(self._holding)
        for text in due:
            if condition := self._holding.get(text):
                await self._look_at(condition)

    async def _look_at(self, condition: Condition) -> None:
        self._subscribe(condition)
        if any(map(self._evaluator.is_behind, self._parts(condition))):
            return  # the change with which the cache catches up brings another look
        if not await self._evaluator.holds(condition):
            self._holding.pop(condition.text, None)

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
        subscriptions, text = self._observer.subscriptions, condition.text
        parts = (part for part in self._parts(condition) if part.subject in CACHED_KINDS)
        topics = [topic for part in parts for topic in self._evaluator.topics(part)]
        subscriptions.remove(self._subscribed.get(text, 0))
        self._subscribed[text] = subscriptions.add(topics, partial(self._on_change, text))

    def _on_change(self, text: str) -> None:
        self._due[text] = None
        self._changed.set()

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
        return not names_targets(condition)

    def _is_normal(self, condition: Condition) -> bool:
        """Returns whether it holds in an unharmed cluster, and so did before the fault."""
        if condition.subject in ("steady", "store") and not condition.operator:
            return not condition.negated
        return condition in self._steady


def _only_grows(condition: Condition) -> bool:
    """A count of operations that has been reached before the fault stays so."""
    is_count = condition.subject == "operations" and condition.predicate not in ("answering", "failing")
    return is_count and condition.operator in (">", ">=") and not condition.negated
