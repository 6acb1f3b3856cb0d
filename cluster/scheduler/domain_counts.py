"""Counts of pods and nodes by topology domain, which follow each change, so that a decision reads no other pod.

A domain is one value of a node label, such as a zone or a host name.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from cluster.api.selectors import Selector
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.terms import Term

MAX_QUERIES = 1024
"""The number of queries whose counts are kept. One that was dropped costs a look at the pods that it selects."""

Label = tuple[str, str]
NodeTest = Callable[[NodeInfo], bool]


def tally(counts: dict[Any, int], key: Any, more: int) -> None:
    """Adds to a count, and removes it when it reaches 0."""
    if total := counts.get(key, 0) + more:
        counts[key] = total
    else:
        counts.pop(key, None)


class SelectorIndex[K: Hashable]:
    """Finds the few selectors that may match a pod, without a look at the others."""

    def __init__(self) -> None:
        self._keys: dict[Label | None, dict[K, None]] = {}
        """Each key stands under the labels of one of its requirements, or under None if it requires no value."""
        self._places: dict[K, list[Label | None]] = {}

    def add(self, key: K, selector: Selector) -> None:
        choices: list[list[Label | None]] = [
            [(required.key, value) for value in dict.fromkeys(required.values)]
            for required in selector.requirements
            if required.operator == "In"
        ]
        self._places[key] = min(choices, key=self._crowd) if choices else [None]
        for place in self._places[key]:
            self._keys.setdefault(place, {})[key] = None

    def _crowd(self, places: list[Label | None]) -> int:
        return sum(len(self._keys.get(place, ())) for place in places)

    def remove(self, key: K) -> None:
        for place in self._places.pop(key):
            del self._keys[place][key]
            if not self._keys[place]:
                del self._keys[place]

    def candidates(self, labels: Mapping[str, str]) -> list[K]:
        keys = self._keys
        return [key for place in (None, *labels.items()) for key in keys.get(place, ())] if keys else []


@dataclass(frozen=True, slots=True)
class Query:
    """The pods that a selector matches in some namespaces, by the value of their nodes' label `key`."""

    selector: Selector
    namespaces: frozenset[str]
    key: str
    with_deleting: bool = True
    nodes: Hashable = None
    """Queries are equal only if this is, so it must differ wherever `counts_node` does."""
    counts_node: NodeTest | None = field(default=None, compare=False)


@dataclass(slots=True)
class DomainCounts:
    """The answer to a query. `pods` has only the domains with a pod, and `sizes` how many of them have each count."""

    query: Query
    pods: dict[str, int] = field(default_factory=dict)
    sizes: dict[int, int] = field(default_factory=dict)

    def count(self, node: NodeInfo, pod: PodInfo, sign: int) -> None:
        query = self.query
        value = node.labels.get(query.key)
        if value is None or pod.namespace not in query.namespaces or (pod.deleting and not query.with_deleting):
            return
        if query.selector.matches(pod.labels) and (query.counts_node is None or query.counts_node(node)):
            before = self.pods.get(value, 0)
            tally(self.pods, value, sign)
            for size, more in ((before, -1), (before + sign, 1)):
                if size:
                    tally(self.sizes, size, more)


class QueryCounts:
    """The answers to the queries that were asked last."""

    def __init__(self) -> None:
        self._answers: dict[Query, DomainCounts] = {}
        self._index: SelectorIndex[int] = SelectorIndex()
        self._by_id: dict[int, DomainCounts] = {}

    def answer(self, query: Query, pods: Iterable[tuple[NodeInfo, PodInfo]]) -> DomainCounts:
        """Returns counts that later changes update in place. `pods` is read only if the query is new."""
        found = self._answers.pop(query, None)
        if found is None:
            if len(self._answers) >= MAX_QUERIES:
                oldest = id(self._answers.pop(next(iter(self._answers))))
                self._index.remove(oldest)
                del self._by_id[oldest]
            found = DomainCounts(query)
            for node, pod in pods:
                found.count(node, pod, 1)
            self._by_id[id(found)] = found
            self._index.add(id(found), query.selector)
        self._answers[query] = found
        return found

    def count(self, node: NodeInfo, pod: PodInfo, sign: int) -> None:
        for key in self._index.candidates(pod.labels):
            self._by_id[key].count(node, pod, sign)


class TermCounts:
    """Counts how often each distinct term of the pods on nodes occurs in each domain."""

    def __init__(self) -> None:
        self._domains: dict[Term, dict[str, int]] = {}
        self._index: SelectorIndex[Term] = SelectorIndex()

    def count(self, node: NodeInfo, terms: Iterable[Term], sign: int) -> None:
        for term in terms:
            value = node.labels.get(term.key)
            if value is None:
                continue
            domains = self._domains.get(term)
            if domains is None:
                domains = self._domains[term] = {}
                self._index.add(term, term.selector)
            tally(domains, value, sign)
            if not domains:
                del self._domains[term]
                self._index.remove(term)

    def candidates(self, pod: PodInfo) -> list[tuple[Term, dict[str, int]]]:
        """Returns the terms that select the pod, and maybe some more."""
        return [(term, self._domains[term]) for term in self._index.candidates(pod.labels)]


class WithEmptyDomains(Mapping[str, int]):
    """The counts of some domains, and 0 for all others."""

    def __init__(self, counts: Mapping[str, int], domains: Mapping[str, int]) -> None:
        self._counts = counts
        self._domains = domains

    def __getitem__(self, value: str) -> int:
        if value not in self._domains:
            raise KeyError(value)
        return self._counts.get(value, 0)

    def get(self, value: str, default: Any = None) -> Any:
        return self._counts.get(value, 0) if value in self._domains else default

    def __iter__(self) -> Iterator[str]:
        return iter(self._domains)

    def __len__(self) -> int:
        return len(self._domains)
