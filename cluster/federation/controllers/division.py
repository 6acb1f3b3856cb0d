"""Divides replicas among clusters, by fixed weights or by the room that the clusters have."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction

from cluster.api import quantity
from cluster.api.meta import Object


class Unplaceable(Exception):
    """No placement exists. `reason` is that of the binding's condition Scheduled."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class Candidate:
    """A cluster that has passed the filters.

    `held` is its number of replicas so far, or None if it has no copy. `room` is the number that it could take
    besides. `tier` is 0 in the chosen group, and counts that group's overflowAffinities from 1."""

    name: str
    room: int
    held: int | None = None
    region: str = ""
    tier: int = 0

    @property
    def capacity(self) -> int:
        return self.room + (self.held or 0)


def room_in(cluster: Object, requests: Mapping[str, str]) -> int:
    """Returns how many more replicas with these requests fit into the sum of a cluster's nodes."""
    summary = (cluster.get("status") or {}).get("resourceSummary") or {}
    total, *taken = (quantity.resources(summary.get(part)) for part in ("allocatable", "allocated", "allocating"))
    needs = quantity.resources(requests) | {"pods": 1}
    fits = ((total.get(name, 0) - sum(each.get(name, 0) for each in taken)) // n for name, n in needs.items() if n > 0)
    return max(0, min(fits))


def by_weight(replicas: int, weights: Mapping[str, int], uid: str) -> dict[str, int]:
    """Divides by Webster's method: each replica goes to the cluster with the highest weight / (2 * replicas + 1).

    A tie goes to the cluster with fewer replicas, and then to the first or the last name, as the template's uid
    decides. So the odd replicas of many workloads do not all land in one cluster."""
    total = sum(weights.values())
    if not total:
        return {}
    order = sorted(weights, reverse=_is_odd(uid))
    # No cluster ends with less than this, and the loop is left with at most two rounds for each cluster.
    shares = {name: max(0, replicas - len(order)) * weights[name] // total for name in order}
    for _ in range(replicas - sum(shares.values())):
        shares[max(order, key=lambda name: (Fraction(weights[name], 2 * shares[name] + 1), -shares[name]))] += 1
    return shares


def _is_odd(uid: str) -> bool:
    """Returns the lowest bit of the uid's FNV-1a hash, which begins odd and is flipped by each odd byte."""
    return bool(uid) and sum(uid.encode()) % 2 == 0


def by_room(
    replicas: int, candidates: Sequence[Candidate], uid: str, *, aggregated: bool, afresh: bool = False
) -> dict[str, int]:
    """Divides by room, or with `aggregated` among as few clusters as possible. Raises Unplaceable if room is lacking.

    Replicas stay where they are, unless `afresh` is set: more are added by room, and fewer are taken away in
    proportion to what each cluster holds."""
    kept = {each.name: each.held for each in candidates if each.held}
    if afresh:
        kept, weights = {}, {each.name: each.capacity for each in candidates}
    elif sum(kept.values()) > replicas:
        kept, weights = {}, dict(sorted(kept.items()))
    else:
        weights = {each.name: each.room for each in candidates}
    missing = replicas - sum(kept.values())
    if sum(weights.values()) < missing:
        rooms = ", ".join(f"{name} for {room}" for name, room in sorted(weights.items()))
        raise Unplaceable("Unschedulable", f"{missing} more replicas are needed, but there is room in {rooms}")
    if aggregated:
        needed: dict[str, int] = {}
        for name in sorted(weights, key=lambda name: (name not in kept, -weights[name])):
            if sum(needed.values()) < missing:
                needed[name] = weights[name]
        weights = needed
    added = by_weight(missing, weights, uid)
    return {each.name: kept.get(each.name, 0) + added.get(each.name, 0) for each in candidates}
