"""Records that a host cannot get its requests served, by the apiservers or by the store's members.

This links a silence through the store to its cause: a kubelet waits for its apiserver, which waits for its member of
the store, which waits for a majority.
"""

from typing import Literal, Protocol

from cluster.base.errors import StatusError
from cluster.journal.decisions.values import Decision, Earlier, Silence, record
from cluster.world.host import Address, Host

_SUBJECT = "leader:store"
FAILING = Earlier("", _SUBJECT, "requests-fail")

Symptom = Literal["silent", "refusing", "leaderless", "storeless"]


class Caller(Protocol):
    """An `Rpc`, which lies in a higher layer."""

    host: Host


class _Failure:
    def __init__(self, symptom: Symptom, kinds: str, since: float) -> None:
        self.symptom = symptom
        self.kinds = kinds
        self.since = since


def symptom_of(error: StatusError) -> Symptom:
    if error.details.get("storeFailed"):
        return "storeless"
    if error.reason in ("NotLeader", "NoQuorum"):
        return "leaderless"
    return "refusing" if error.definite else "silent"


class FailedRequests:
    """Notes each symptom of each server once, however often a request is repeated, until one is served again."""

    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self._failures: dict[Address, _Failure] = {}
        self._noted: set[tuple[Address, Symptom]] = set()
        self.is_failing = False

    def failed(self, server: Address, symptom: Symptom, kind: str, seconds: float) -> None:
        """The request of this `kind` was sent `seconds` ago."""
        if (server, symptom) in self._noted:
            return
        now = self._caller.host.clock.monotonic()
        self.is_failing = True
        self._noted.add((server, symptom))
        self._failures[server] = _Failure(symptom, f"{kind}*", now - seconds)
        failures = sorted(self._failures.items())
        symptoms = {name: failure.symptom for name, failure in failures}
        silences = tuple([Silence(name, failure.kinds, round(now - failure.since, 3)) for name, failure in failures])
        wait = Decision(_SUBJECT, FAILING.rule, {"servers": symptoms}, silences, waits=True)
        record(self._caller.host, wait)

    def served_locally(self, server: Address, kind: str) -> None:
        """A request that needs no leader says nothing about the failures of other kinds."""
        if all(failure.kinds == f"{kind}*" for failure in self._failures.values()):
            self.served(server)

    def served(self, server: Address) -> None:
        if not self.is_failing:
            return
        self.is_failing = False
        self._noted.clear()
        self._failures.clear()
        record(self._caller.host, Decision(_SUBJECT, "requests-served", {"server": server}, (FAILING,)))
