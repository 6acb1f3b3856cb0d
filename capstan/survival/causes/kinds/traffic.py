"""Causes that lie in how a Service chooses among its pods."""

from collections.abc import Iterator

from capstan.survival.application.model import Service
from capstan.survival.causes.kinds.evidence import Case
from capstan.survival.causes.kinds.kind import Account, Kind, Mend, Mistake, Reading
from capstan.survival.causes.kinds.subject import Subject
from capstan.survival.trials import grounds

_PUBLISH = "publishNotReadyAddresses"
_POLICY = "internalTrafficPolicy"


def publishes_all(service: Service | None) -> bool:
    return service is not None and bool(service.spec.get(_PUBLISH))


class PublishesNotReady(Kind):
    key = "publishes-not-ready"
    trait = "a Service that sends requests to pods that are not ready"

    def harmed(self, case: Case) -> bool:
        return publishes_all(case.service) and not case.had_no_pod

    def _service(self, it: Subject) -> Service:
        return next(filter(publishes_all, it.setup.asked_services(it.ref)))

    def account(self, it: Subject) -> Account:
        service = self._service(it)
        sentence = f"The Service {service.name} has {_PUBLISH}, so it sends requests to pods that are not ready."
        return Account(sentence, service.ref, f"spec.{_PUBLISH}")

    def mend(self, it: Subject) -> Mend:
        service = self._service(it)
        advice = "Give the clients a Service without that field. Only members that look for each other need it."
        if it.nature or service.is_headless:
            return Mend.withheld(advice, "its pods may need this Service to find each other")
        condition = "No pod needs this Service before it is ready, as members that form a cluster do."
        cost = "While no pod is ready, the Service refuses connections."
        return Mend(advice, (it.patch({_PUBLISH: False}, service.ref),), condition, cost)


class LocalTrafficPolicy(Kind):
    key = "local-traffic-policy"
    trait = "a Service with internalTrafficPolicy: Local"

    def harmed(self, case: Case) -> bool:
        return case.is_local

    def account(self, it: Subject) -> Account:
        service = next(service for service in it.setup.asked_services(it.ref) if service.is_local)
        sentence = f"The Service {service.name} has {_POLICY}: Local, so the clients on a node get no answer while "
        sentence += "that node's own pod is away."
        return Account(sentence, service.ref, f"spec.{_POLICY}")

    def mend(self, it: Subject) -> Mend:
        advice = "For rollouts, give the DaemonSet maxSurge 1 and maxUnavailable 0. If any node's pod will do, use "
        advice += "the policy Cluster."
        return Mend.withheld(advice, "two pods on one node may clash over its ports and files")

    def read(self, reading: Reading) -> Iterator[Mistake]:
        for service in reading.application.services.values():
            if service.is_local and any(ref.kind != "DaemonSet" for ref in service.workloads):
                sentence = f"The Service {service.name} has {_POLICY}: Local, and its pods are no DaemonSet. Clients "
                sentence += "on a node without one of them get no answer; those of these runs were on no node."
                account = Account(sentence, service.ref, f"spec.{_POLICY}", (grounds.READ,))
                yield Mistake(account, "Unless each client runs beside such a pod, use the policy Cluster.")
