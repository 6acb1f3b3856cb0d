"""Pairs each new pod with the loss or the scaling that had left room for it.

A controller only counts, and does not know which pod it replaces. So the writes of each owner's pods are replayed in
the order of their revisions, and a new pod fills the oldest vacancy.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from capstan.why.indexes.changes import Write, kind_of
from cluster.journal.decisions.values import Aspect

LOSSES: tuple[Aspect, ...] = ("deleting", "ended", "removed")
_WITH_PLACES = ("StatefulSet", "DaemonSet")


@dataclass(slots=True)
class Vacancy:
    """Room for so many `pods`, which the write `opened_by` has made."""

    opened_by: Write
    pods: int = 1


@dataclass(slots=True)
class _Account:
    owner: str
    wanted: int | None = None
    """It is None for an owner without replicas."""
    active: int = 0
    vacancies: deque[Vacancy] = field(default_factory=deque)
    places: dict[str, Write] = field(default_factory=dict)
    """The last loss of each pod of a StatefulSet, and on each node of a DaemonSet."""
    relabelled: Write | None = None
    """The last change of a pod's labels. If it has made the owner release that pod, no write records that."""

    def scale(self, write: Write, wanted: int) -> None:
        self.wanted = wanted
        room = max(0, wanted - self.active)
        kept: deque[Vacancy] = deque()
        for vacancy in (*self.vacancies, Vacancy(write, room)):
            if pods := min(room, vacancy.pods):
                kept.append(Vacancy(vacancy.opened_by, pods))
                room -= pods
        self.vacancies = kept

    def fill(self) -> Write | None:
        if not self.vacancies:
            return None
        oldest = self.vacancies[0]
        oldest.pods -= 1
        if not oldest.pods:
            self.vacancies.popleft()
        return oldest.opened_by


class Ledger:
    """`place_of` returns the place that the creator of a pod has named, or ""."""

    def __init__(self, writes: Iterable[Write], place_of: Callable[[Write], str]) -> None:
        self.room_for: dict[Write, Write] = {}
        """Maps the creation of a pod to the loss of another one, or to the scaling of its owner."""
        self._place_of = place_of
        self._accounts: dict[str, _Account] = {}
        self._counted_in: dict[str, _Account] = {}
        """The account in which each pod counts, by uid."""
        self._lost: set[str] = set()
        self._losses: dict[str, list[Write]] = {}
        self._replaced_at: dict[Write, float] = {}
        for write in writes:
            if kind_of(write.change.subject) == "Pod":
                self._enter_pod(write)
            else:
                self._enter_owner(write)

    def unreplaced(self, owner: str, at: float) -> list[Write]:
        """Returns the losses that no pod had made up for by that time, the latest first."""
        return [loss for loss in reversed(self._losses.get(owner, ())) if self.is_unreplaced(loss, at)]

    def is_unreplaced(self, write: Write, at: float) -> bool:
        return write.time <= at < self._replaced_at.get(write, -math.inf)

    def _enter_owner(self, write: Write) -> None:
        change = write.change
        if "created" in change.aspects and change.subject in self._accounts:
            del self._accounts[change.subject]  # it was that of an earlier owner with this name
        if type(replicas := change.aspects.get("spec")) is int:
            self._account(change.subject).scale(write, replicas)

    def _enter_pod(self, write: Write) -> None:
        change = write.change
        if change.uid in self._lost:
            return
        before = self._counted_in.get(change.uid)
        after = before if before and before.owner == change.owner else self._account(change.owner)
        # An owner goes by its uid, so it has lost a pod whose reference keeps only the name.
        if write.touches(LOSSES) or (before is after and write.touches(("owner",))):
            self._lost.add(change.uid)
            if before is None:  # the pod is older than the record
                after.active += 1
            self._lose(before or after, write)
        elif before is not after:
            self._counted_in[change.uid] = after
            if before is not None:
                self._lose(before, write)
            self._gain(after, write)
        elif write.touches(("labels",)):
            after.relabelled = write

    def _account(self, owner: str) -> _Account:
        if owner not in self._accounts:
            self._accounts[owner] = _Account(owner, wanted=None if owner else 0)  # a bare pod is not replaced
        return self._accounts[owner]

    def _lose(self, account: _Account, write: Write) -> None:
        owner = account.owner
        account.active -= 1
        if account.wanted is not None and account.active >= account.wanted:
            return  # it was one too many
        self._losses.setdefault(owner, []).append(write)
        self._replaced_at[write] = math.inf
        if kind_of(owner) in _WITH_PLACES:
            account.places[write.change.node if kind_of(owner) == "DaemonSet" else write.change.subject] = write
        else:
            account.vacancies.append(Vacancy(write))

    def _gain(self, account: _Account, write: Write) -> None:
        account.active += 1
        if "created" not in write.change.aspects:
            return
        room = account.places.pop(self._place_of(write) or write.change.subject, None) or account.fill()
        room = room or self._release(account)
        if room is not None:
            self.room_for[write] = room
            self._replaced_at[room] = write.time

    def _release(self, account: _Account) -> Write | None:
        """An owner that makes more pods than it wants has released the one whose labels were changed."""
        write = account.relabelled
        if write is None or write.change.uid in self._lost or account.active <= (account.wanted or math.inf):
            return None
        account.relabelled = None
        account.active -= 1
        self._counted_in[write.change.uid] = self._account("")
        self._account("").active += 1
        return write
