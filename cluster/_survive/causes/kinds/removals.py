"""The cause that only a baseline can show: a Service has lost its pods, and is still wanted."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._survive.application import request_kinds
from cluster._survive.application.calls import named_hosts
from cluster._survive.application.model import Application, Ref
from cluster._survive.application.routes import other_ways_in, routes_of
from cluster._survive.causes.kinds.kind import Account, Kind, Mistake, Reading
from cluster._survive.trials import grounds

_ADVICE = "Give it pods again, or remove what leads to it. If that is meant, accept this finding."


class ServiceIsGone(Kind):
    """Without a baseline it would be no flaw, since an autoscaler or another team may provide the pods."""

    key = "service-is-gone"
    trait = "a way to a Service that is gone"

    def read(self, reading: Reading) -> Iterator[Mistake]:
        application = reading.application
        for wanted, owner in dict.fromkeys(_wishes(application) if reading.earlier else ()):
            if f"{wanted.name}.{wanted.namespace}" not in reading.earlier or not (state := _loss(reading, wanted)):
                continue
            why = "it is open to the outside" if owner == wanted else f"{application.title_of(owner)} still names it"
            account = Account(f"Service {wanted.name} {state}, and {why}.", owner, assumes=(grounds.COMPLETE,))
            yield Mistake(account, _ADVICE, is_fatal=True, detail="" if owner == wanted else wanted.name)


def _wishes(application: Application) -> Iterator[tuple[Ref, Ref]]:
    """Yields each Service that requests are meant to reach, with the object that says so."""
    yield from other_ways_in(application)
    # A route to a Service that does not exist has a cause of its own.
    routes = (route for route in routes_of(application) if route.service in application.services)
    yield from ((route.service, route.owner) for route in routes)
    for service in application.services.values():
        if service.spec["type"] in ("LoadBalancer", "NodePort"):
            yield service.ref, service.ref
    for workload in application.workloads.values():
        yield from ((ref, workload.ref) for ref in named_hosts(application, workload))


def _loss(reading: Reading, ref: Ref) -> str:
    service = reading.application.services.get(ref)
    if service is None:
        return "was removed"
    if service.workloads or request_kinds.is_skipped(service, reading.options.skipped):
        return ""
    # A selector that matches nothing has a cause of its own.
    return "has no pods any more" if reading.application.behind(ref) else ""
