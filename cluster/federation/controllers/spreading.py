"""Chooses, among the clusters that have passed the filters, as many as a policy's spreadConstraints ask for."""

from collections.abc import Iterable, Iterator, Sequence

from cluster.api.meta import Object
from cluster.federation.controllers.division import Candidate, Unplaceable

_HAS_COPY, _PER_REPLICA = 100, 1000
"""These weights make a region's room for a replica count for more than the copies that it has already."""


def ranked(candidates: Iterable[Candidate]) -> list[Candidate]:
    """Returns the clusters with a copy first, so that nothing moves without need, and then those with most room."""
    return sorted(candidates, key=lambda each: (each.tier, each.held is None, -each.capacity, each.name))


def spread(candidates: list[Candidate], constraints: Sequence[Object], replicas: int, divided: bool) -> list[Candidate]:
    """Returns the chosen ones of the ranked candidates. Raises Unplaceable if there are too few, or too small ones."""
    limits = {
        each["spreadByField"]: (each.get("minGroups") or 1, each.get("maxGroups") or len(candidates))
        for each in constraints
    }
    least, most = limits.get("cluster", (1, len(candidates)))
    _require(least, "clusters", [each.name for each in candidates])
    if "region" in limits:
        regions = _regions(candidates, limits["region"], least, replicas, divided)
        rest = ranked(each for region in regions for each in region[1:])
        return [region[0] for region in regions] + rest[: max(0, most - len(regions))]
    chosen, rest = candidates[:most], candidates[most:]
    if not divided:
        return chosen
    for at in reversed(range(len(chosen))):
        if _capacity(chosen) < replicas and rest:
            largest = max(range(len(rest)), key=lambda index: rest[index].capacity)
            if rest[largest].capacity > chosen[at].capacity:
                chosen[at], rest[largest] = rest[largest], chosen[at]
    if _capacity(chosen) < replicas:
        message = f"the best {len(chosen)} of the clusters have room for {_capacity(chosen)} of {replicas} replicas"
        raise Unplaceable("SchedulerError", message)
    return chosen


def _require(least: int, what: str, found: Sequence[str]) -> None:
    if len(found) < least:
        fitting = f"{len(found)} {'fits' if len(found) == 1 else 'fit'} ({', '.join(sorted(found))})"
        message = f"spreadConstraints ask for at least {least} {what}, but only {fitting}"
        raise Unplaceable("SchedulerError", message)


def _capacity(clusters: Iterable[Candidate]) -> int:
    return sum(each.capacity for each in clusters)


def _regions(
    candidates: list[Candidate], limits: tuple[int, int], least_clusters: int, replicas: int, divided: bool
) -> list[list[Candidate]]:
    """Returns the clusters of the regions with the best scores that together have enough clusters."""
    least, most = limits
    members: dict[str, list[Candidate]] = {}
    for each in candidates:
        members.setdefault(each.region, []).append(each)
    _require(least, "regions", list(members))
    share, counted = -(-replicas // least), max(least, least_clusters)
    scores = {
        region: _divided_score(clusters, share, counted) if divided else _duplicated_score(clusters, replicas)
        for region, clusters in members.items()
    }

    def size(regions: Sequence[str]) -> int:
        return sum(len(members[region]) for region in regions)

    def sufficient(taken: list[str], left: list[str]) -> Iterator[list[str]]:
        if len(taken) >= least and size(taken) >= least_clusters:
            yield sorted(taken, key=lambda region: (-scores[region], region))
        elif len(taken) < most:
            for at, region in enumerate(left):
                yield from sufficient([*taken, region], left[at + 1 :])

    order = sorted(members, key=lambda region: (len(members[region]), -scores[region], region))
    choices = sorted(sufficient([], order), key=lambda each: (-sum(scores[region] for region in each), -size(each)))
    if not choices:
        raise Unplaceable("SchedulerError", f"no {most} of the regions have {least_clusters} clusters together")
    best = min((each for each in choices if each == choices[0][: len(each)]), key=len)
    return [members[region] for region in best]


def _locality(clusters: Sequence[Candidate]) -> int:
    return sum(_HAS_COPY for each in clusters if each.held is not None) // max(1, len(clusters))


def _duplicated_score(clusters: list[Candidate], replicas: int) -> int:
    large = [each for each in clusters if each.capacity >= replicas]
    return len(large) * _PER_REPLICA + _locality(large)


def _divided_score(clusters: list[Candidate], share: int, counted: int) -> int:
    while counted < len(clusters) and _capacity(clusters[:counted]) < share:
        counted += 1
    return min(share, _capacity(clusters)) * _PER_REPLICA + _locality(clusters[:counted])
