"""Limits an explanation to its subject: the Services, pods and faults of the application that the clients asked."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from capstan.checkers.application import Application, application_of
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.validity.partition_sides import asks_pods
from capstan.history.record import Operation
from capstan.history.run import Run
from capstan.history.services import ServiceHistory

SYSTEM = "kube-system"


@dataclass(frozen=True, slots=True)
class Scope:
    """The part of a cluster that an explanation may name. `services` begins with those that were `asked`.

    If the run does not tell the `application`, all pods of the `namespaces` count, and if it does not tell these
    either, all pods."""

    asked: Sequence[ServiceHistory] = ()
    services: Sequence[ServiceHistory] = ()
    namespaces: Collection[str] | None = None
    application: Application | None = None

    def has(self, kind: str, key: str) -> bool:
        namespace, slash, _ = key.partition("/")
        if self.application and kind in ("Pod", "Node"):
            return key in (self.application.pods if kind == "Pod" else self.application.nodes | self.application.sites)
        return self.namespaces is None or not slash or namespace in self.namespaces

    def with_its_namespaces(self, histories: Sequence[ServiceHistory]) -> Scope:
        """Returns the scope with all pods and Services of its namespaces, other than the cluster's own."""
        if self.namespaces is None:
            return self
        namespaces = {*self.namespaces} - {SYSTEM} | {each.namespace for each in self.asked}
        more = [each for each in histories if each not in self.services and each.namespace in namespaces]
        return replace(self, services=[*self.services, *more], namespaces=namespaces, application=None)


def asks_application(run: Run) -> bool:
    return run.meta.asks_pods or any(is_of_application(run, operation) for operation in run.operations)


def is_of_application(run: Run, operation: Operation) -> bool:
    return asks_pods(run, operation)


def scope_of(run: Run, histories: Sequence[ServiceHistory], requests: Iterable[Operation] | None = None) -> Scope:
    """Returns the scope of the application that these requests went to, by default all of the run's."""
    sent = [each for each in (run.operations if requests is None else requests) if is_of_application(run, each)]
    # Folders of earlier releases have only the Service's name, without its namespace.
    wanted = {each.service or each.key.partition("/")[2] for each in sent if each.asks_service}
    asked = [history for history in histories if wanted & {history.key, history.key.partition("/")[2]}]
    others = [history for history in histories if history not in asked]
    application = application_of(run, sorted(set(map(workload_of, sent)))) if sent else None
    if application is None or application.unseen or not application.reached:
        return _by_namespaces(asked, others)
    namespaces = {key.partition("/")[0] for key in application.pods | application.services}
    return Scope(asked, _services_of(application, asked, others), namespaces, application)


def _services_of(
    application: Application, asked: Sequence[ServiceHistory], others: Sequence[ServiceHistory]
) -> list[ServiceHistory]:
    used = [each for each in others if each.key in application.services]
    # No connection passes through a headless Service, yet its endpoints tell when the members of a database were ready.
    direct = application.pods - {pod for each in (*asked, *used) for span in each.spans for pod in span.pods}
    return [*asked, *(each for each in others if any(span.pods & direct for span in each.spans)), *used]


def _by_namespaces(asked: Sequence[ServiceHistory], others: Sequence[ServiceHistory]) -> Scope:
    namespaces = {history.namespace for history in asked} or None
    near = [each for each in others if (each.namespace in namespaces if namespaces else each.namespace != SYSTEM)]
    return Scope(asked, [*asked, *near], namespaces)


def around(run: Run, namespaces: Iterable[str]) -> Scope:
    """Returns the scope of these namespaces, and of all that their pods have tried to reach."""
    ways = {(c.source.partition("/")[0], (c.pod or c.service).partition("/")[0]) for c in run.contacts}
    found = set(namespaces)
    while more := {to for source, to in ways if source in found and to} - found:
        found |= more
    return Scope(namespaces=found)
