"""Tells each wait of the changes that concern it, so that the cost of a change does not grow with their number."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from cluster.api.meta import labels_of, name_of
from cluster.api.pod_selectors import PodSelector

Topic = tuple[str, ...]
"""All changes as (), those of a (kind,), those of a (kind, name), or those of pods as ("Pod", label, value)."""
ANY_CHANGE: Sequence[Topic] = ((),)


def pod_topics(pod: Mapping[str, Any]) -> list[Topic]:
    return [("Pod",), *(("Pod", key, value) for key, value in labels_of(pod).items())]


def topics_of_change(kind: str, *versions: Mapping[str, Any] | None) -> Iterator[Topic]:
    for obj in filter(None, versions):
        yield kind, name_of(obj)
        yield from pod_topics(obj) if kind == "Pod" else [(kind,)]


def topics_of_pods(wanted: PodSelector, count: Callable[[Sequence[Topic]], int]) -> list[Topic]:
    """Returns topics of which every wanted pod has one. It takes those of the label that `count` finds the rarest."""
    if wanted.alternatives:
        return [topic for each in wanted.alternatives for topic in topics_of_pods(each, count)]
    listed = (each for each in wanted.labels.requirements if each.operator == "In")
    choices: list[list[Topic]] = [[("Pod", each.key, value) for value in each.values] for each in listed]
    return min(choices, key=count) if choices else [("Pod",)]


class Subscriptions:
    """Each subscriber is called once, at the next change with one of its topics, in the order of subscribing."""

    def __init__(self) -> None:
        self._subscribers: dict[int, tuple[Sequence[Topic], Callable[[], object]]] = {}
        self._by_topic: dict[Topic, set[int]] = {}
        self._latest = 0

    def add(self, topics: Sequence[Topic], callback: Callable[[], object]) -> int:
        """Returns the number that `remove` takes."""
        self._latest += 1
        self._subscribers[self._latest] = topics, callback
        for topic in topics:
            self._by_topic.setdefault(topic, set()).add(self._latest)
        return self._latest

    def remove(self, number: int) -> None:
        if subscriber := self._subscribers.pop(number, None):
            for topic in subscriber[0]:
                self._by_topic[topic].discard(number)

    def publish(self, topics: Iterable[Topic]) -> None:
        if not self._subscribers:
            return
        numbers = {number for topic in (*ANY_CHANGE, *topics) for number in self._by_topic.get(topic, ())}
        for number in sorted(numbers):
            _, callback = self._subscribers[number]
            self.remove(number)
            callback()
