"""Causes that lie in how a program calls another. Only real containers show them, and no manifest mends them."""

from typing import ClassVar

from capstan.survival.causes.kinds.evidence import Call
from capstan.survival.causes.kinds.kind import Account, Kind
from capstan.survival.causes.kinds.subject import Subject


class _InProgram(Kind):
    deed: ClassVar[str]
    """The rest of the sentence that begins "The program of X". {} stands for the dependency."""

    def account(self, it: Subject) -> Account:
        return Account(f"The program of {it.title} {self.deed.format(it.called)}.", it.ref, it.path("image"))


class CallWithoutTimeout(_InProgram):
    key = "call-without-timeout"
    trait = "a call without a timeout"
    deed = "waits for {} longer than its own clients wait"
    advice = "Give that call a timeout of a second or two, and answer with an error or without that part."

    def misled(self, call: Call) -> bool:
        # Later requests may queue behind these, or end when the dependency is back.
        first = [request for request in call.requests if 0.2 < request.due - call.caller.seen.since < 1.5]
        hung = [request for request in first if request.failure == "timeout"]
        return call.caller.fault_name == "away" and 2 * len(hung) > len(first)


class EndsWithoutDependency(_InProgram):
    key = "ends-without-dependency"
    trait = "a program that ends without its dependency"
    deed = "ends when it cannot reach {}"
    advice = "Let it keep running and try again, since each restart waits longer than the last."

    def misled(self, call: Call) -> bool:
        return call.caller.fault.withholds and call.was_restarted and not call.was_killed_by_probe


class AddressResolvedOnce(_InProgram):
    key = "address-resolved-once"
    trait = "a program that keeps the address of a pod that has gone"
    deed = "keeps the address of a pod of {} after that pod has gone"
    advice = (
        "Look the name up again after a failure, or call a Service that has a cluster IP, which stays. That has to "
        "be a new Service, because a headless one cannot be given an address."
    )

    def misled(self, call: Call) -> bool:
        # A caller that the fault replaces too recovers only because its new pods look the name up.
        return call.dials_a_gone_pod and (call.stayed_behind or call.was_replaced)


_NOTICE_SILENCE = (
    "A lost machine closes no connection, so give its calls a timeout, or its connections keepalives and "
    "TCP_USER_TIMEOUT. Open a new connection after one has failed."
)


class NoReconnect(_InProgram):
    key = "no-reconnect"
    trait = "a program that does not connect again"
    deed = "goes on failing after {} is back"
    advice = _NOTICE_SILENCE

    def misled(self, call: Call) -> bool:
        return call.stayed_behind and call.is_left_broken and not call.dials_a_gone_pod


class NeedsOnePod(_InProgram):
    key = "needs-one-pod"
    trait = "a program that stays with a pod that does not answer"
    category = "risk"
    deed = "stays with a pod of {} that does not answer, although others do"
    advice = _NOTICE_SILENCE

    def misled(self, call: Call) -> bool:
        return call.stayed_behind and not call.is_left_broken and not call.dials_a_gone_pod
