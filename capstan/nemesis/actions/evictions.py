"""Evictions through the Eviction API, which disruption budgets may refuse: the action `evict`, and those of `drain`."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from capstan.execution.recording.observer import Observer
from capstan.history.fault_record import Eviction
from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from cluster.api.meta import deleting, key_of, name_of, namespace_of, uid_of
from cluster.api.policy.disruption import matches_pod
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.faults.rules import POD

Object = Mapping[str, Any]
_BUDGET = "PodDisruptionBudget"
TIMEOUT = 60.0
"""Seconds after which `evict` gives up, unless its entry has `within`."""
RETRY_INTERVAL = 0.5
"""Seconds until `evict` repeats a refused eviction. A longer time would miss the moments in which a budget has room."""


class Evictor:
    """Asks for the evictions of pods, and remembers how each has ended."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._pods: dict[str, Object] = {}
        self._refusals: dict[str, StatusError] = {}
        self._waited: set[str] = set()
        self.accepted: set[str] = set()
        """The uids of the pods that were evicted, or were gone when it was asked for."""
        self.refusal = ""
        """The reason that the API gave for its latest refusal."""

    async def ask(self, pod: Object) -> None:
        """Asks once for the eviction of a pod, unless that has been accepted."""
        if (uid := uid_of(pod)) in self.accepted:
            return
        self._pods[uid] = pod
        try:
            await self._client.evict(namespace_of(pod), name_of(pod))
        except StatusError as error:
            if error.reason != "NotFound":
                causes = error.details.get("causes")
                self.refusal = causes[0].get("message", error.message) if causes else error.message
                self._refusals[uid] = error
                if _is_by_budget(error):
                    self._waited.add(uid)
                return
        self.accepted.add(uid)
        self._refusals.pop(uid, None)

    async def ask_on_changes(self, observer: Observer, pods: Iterable[Object], end: float) -> None:
        """Asks for all evictions at once, and for each again when its budget has room, until the loop's time `end`."""
        await observer.watch_also(_BUDGET)
        await asyncio.gather(*(self._ask_on_changes(observer, pod, end) for pod in pods))

    async def _ask_on_changes(self, observer: Observer, pod: Object, end: float) -> None:
        loop, uid = asyncio.get_running_loop(), uid_of(pod)
        budgets = [each for each in observer.objects(_BUDGET, namespace_of(pod)) if matches_pod(each, dict(pod))]
        topics = [("Pod", name_of(pod)), *((_BUDGET, name_of(each)) for each in budgets)]

        def state() -> list[object]:
            return [current(observer, pod), *(_room(observer.object(_BUDGET, key_of(each))) for each in budgets)]

        while True:
            asked_at = state()
            await self.ask(pod)
            if uid not in self._refusals or loop.time() >= end:
                return
            if budgets and _is_by_budget(self._refusals[uid]):
                while state() == asked_at and loop.time() < end:
                    await observer.wait_change(end - loop.time(), topics)
            else:
                await asyncio.sleep(min(RETRY_INTERVAL, end - loop.time()))
            if current(observer, pod) is None:
                del self._refusals[uid], self._pods[uid]
                return

    def keep_only(self, existing: Iterable[Object]) -> None:
        """Forgets the refusals for pods that are not among these, because something else has removed them."""
        for uid in self._refusals.keys() - set(map(uid_of, existing)):
            del self._refusals[uid], self._pods[uid]

    def refused(self) -> list[Object]:
        return [pod for uid, pod in self._pods.items() if uid in self._refusals]

    async def outcomes(self) -> list[Eviction]:
        """Returns what came of each pod. The API names a budget only in a sentence, so the budgets are looked up."""
        budgets: list[Any] = []
        if self._refusals:
            with suppress(StatusError):  # an API that is away has refused for that reason
                budgets = (await self._client.list(_BUDGET))["items"]
        return [
            Eviction(
                key_of(pod),
                pod["spec"].get("nodeName", ""),
                uid in self.accepted,
                self._keepers(pod, budgets),
                had_to_wait=uid in self._waited and uid in self.accepted,
            )
            for uid, pod in self._pods.items()
        ]

    def _keepers(self, pod: Object, budgets: Iterable[Any]) -> tuple[str, ...]:
        error = self._refusals.get(uid_of(pod))
        covering = tuple(name_of(budget) for budget in budgets if error and matches_pod(budget, dict(pod)))
        by_budget = error is not None and (error.reason == "TooManyRequests" or len(covering) > 1)
        return covering if by_budget else ()


def _is_by_budget(error: StatusError) -> bool:
    return error.reason == "TooManyRequests" and bool(error.details.get("causes"))  # flow control names no cause


def _room(budget: Object | None) -> object:
    """Returns a value that changes whenever the budget might decide otherwise."""
    status = (budget or {}).get("status") or {}
    if status.get("disruptionsAllowed"):
        return budget
    return status.get("observedGeneration"), status.get("currentHealthy", 0) >= status.get("desiredHealthy", 0)


def current(observer: Observer, pod: Object) -> Object | None:
    """Returns a pod as it is now, or None if it is gone. A StatefulSet's next pod has the same name."""
    found = observer.object("Pod", key_of(pod))
    return found if found and uid_of(found) == uid_of(pod) else None


def watches_budgets(act: ActionContext) -> bool:
    """A single strike outside of a run has no watches, and polls."""
    return bool(act.arg("watch")) and act.observer.is_watching


async def _poll(evictor: Evictor, observer: Observer, waiting: list[Object], end: float) -> None:
    loop = asyncio.get_running_loop()
    while waiting:
        await asyncio.gather(*map(evictor.ask, waiting))
        if not evictor.refused() or loop.time() >= end:
            break
        await asyncio.sleep(min(RETRY_INTERVAL, end - loop.time()))
        evictor.keep_only(observer.objects("Pod"))  # a StatefulSet's next pod has the same name
        waiting = evictor.refused()


async def evict(act: ActionContext) -> ActionResult:
    """Evicts the pods that the targets mean now, and none of their successors."""
    loop, evictor = asyncio.get_running_loop(), Evictor(await act.context.client())
    chosen = await act.pods_to_remove()
    end = loop.time() + act.time_limit(TIMEOUT)
    known = (act.observer.object("Pod", name.removeprefix(POD)) for name in chosen)
    waiting: list[Object] = [pod for pod in known if pod and not deleting(pod)]
    if watches_budgets(act):
        await evictor.ask_on_changes(act.observer, waiting, end)
    else:
        await _poll(evictor, act.observer, waiting, end)
    evictions = tuple(await evictor.outcomes())
    by_name = {POD + each.pod: each for each in evictions}
    hits = [(name, *_evidence(by_name.get(name), evictor.refusal)) for name in chosen]
    name = f"evict {join_names(chosen)}"
    return ActionResult(name, chosen, (), act.plain_args(), hits=hits, evidence="done", evictions=evictions)


def _evidence(eviction: Eviction | None, refusal: str) -> tuple[str, int, int]:
    if eviction is None:
        return "was deleted otherwise", 0, 0
    if eviction.evicted:
        return "evicted", 1, 0
    return f"kept by the budget {' and '.join(eviction.budgets)}" if eviction.budgets else f"kept ({refusal})", 0, 1
