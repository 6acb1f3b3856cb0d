"""The cause that shows only to clients that keep their connections."""

from __future__ import annotations

from cluster._survive.application.pod_timing import pre_stop_sleep
from cluster._survive.causes.kinds.evidence import SLACK, Case
from cluster._survive.causes.kinds.kind import Account, Kind, Mend
from cluster._survive.causes.kinds.subject import Subject
from cluster._survive.trials import grounds


class ClosesKeptConnections(Kind):
    key = "closes-kept-connections"
    category = "risk"
    trait = "pods that close kept connections without notice"

    def harmed(self, case: Case) -> bool:
        if not case.fault.replaces_pods or case.service is None:
            return False
        if not case.setup.options.stated(case.service.ref).keeps_alive:
            return False
        ends = (pod.end_of(case.server["name"]) for pod in case.leaving if not case.ended_early(pod, case.server))
        return any(case.failures_between(end - 3 * SLACK, end + SLACK) for end in ends)

    def account(self, it: Subject) -> Account:
        sentence = f"When a pod of {it.title} ends, it closes the connections that clients keep, and their next "
        sentence += "requests fail."
        if pre_stop_sleep(it.container):
            sentence += " Its preStop hook spares only the clients that open a connection for each request."
        assumes = (grounds.BUSY,) if it.setup.is_real else (grounds.BUSY, grounds.SIGTERM)
        return Account(sentence, it.ref, it.path("image"), assumes)

    def mend(self, it: Subject) -> Mend:
        advice = "After SIGTERM, let the program answer with `Connection: close` for some seconds before it ends, or "
        return Mend(f"{advice}let the clients repeat such a request.")
