"""Records the decisions of one controller: each write with its revision, and each wait when it begins and ends."""

import re
from collections.abc import Iterable, Sequence

from cluster.api import meta
from cluster.controllers.plan import Ask, Create, Object, Patch, Plan, Update, Write
from cluster.controllers.plan_executor import PlanFailed
from cluster.controllers.reasons import subject_at
from cluster.journal.decisions.values import Awaited, Decision, Saw, Trigger, record, subject_of
from cluster.world.host import Host

_REFUSALS = ("Forbidden", "Invalid", "BadRequest", "InternalError")
"""Admission, validation and webhooks refuse an object with these reasons."""
_MESSAGE_LENGTH = 160


class DecisionLog:
    """Each record has the fact `controller`, since one controller's decision does not end another one's wait."""

    def __init__(self, host: Host, controller: str) -> None:
        self._host = host
        self._controller = controller
        self._waits: dict[str, dict[str, Decision]] = {}
        """The noted waits of each key that has any, by their subjects."""

    def wrote(self, write: Write | Ask, stored: Object | None) -> None:
        """`stored` is the answer to the write, or None if that was lost."""
        decision = write.decision
        if decision is None and stored is not None and not _is_bookkeeping(write):
            facts = {"verb": type(write).__name__.lower(), "kind": stored["kind"]}
            decision = Decision(subject_of(stored["kind"], stored), "no-reason", facts)
        if decision is not None:
            self._record(decision, -1 if stored is None else meta.revision_of(stored))

    def succeeded(self, key: str, plan: Plan) -> None:
        """The plan's waits replace those of the key. A decision about a subject has ended its wait already."""
        if plan.waits is None or not (plan.waits or key in self._waits):
            return
        settled = {each.decision.subject for each in plan.actions if isinstance(each, Write) and each.decision}
        waits = {wait.subject: wait for wait in plan.waits if wait.subject not in settled}
        self._begin(key, list(waits.values()))
        for subject, wait in self._waits.pop(key, {}).items():
            if subject not in waits and subject not in settled:
                self._record(Decision(subject, "wait-ended", {"wait": wait.rule}))
        if waits:
            self._waits[key] = waits

    def failed(self, key: str, plan: Plan, failed: PlanFailed) -> None:
        """A plan that has failed ends no wait, because it may not have reached the write that is refused."""
        refusal = _refusal(failed)
        self._begin(key, [refusal] if refusal else plan.waits or ())

    def waiting_keys(self) -> set[str]:
        return set(self._waits)

    def forget(self, keys: Iterable[str]) -> None:
        for key in keys:
            self._waits.pop(key, None)

    def _begin(self, key: str, waits: Sequence[Decision]) -> None:
        for wait in waits:
            noted = self._waits.setdefault(key, {})
            if wait.subject not in noted or _content(noted[wait.subject]) != _content(wait):
                noted[wait.subject] = wait
                self._record(wait)

    def _record(self, decision: Decision, revision: int = 0) -> None:
        facts = {**decision.facts, "controller": self._controller}
        because = tuple(_up_to(revision, trigger) for trigger in decision.because)
        record(self._host, decision._replace(facts=facts, because=because, revision=revision))


def _up_to(revision: int, trigger: Trigger) -> Trigger:
    """The cache learns of the manager's own deletions ahead of its watch, so only the write is surely after one."""
    if isinstance(trigger, Saw) and trigger.aspects == ("removed",):
        return trigger._replace(revision=max(trigger.revision, revision))
    return trigger


def _content(wait: Decision) -> tuple[object, ...]:
    """Leaves out the revisions of what was seen, which rise with each write of a status."""
    return wait.rule, wait.facts, [trigger for trigger in wait.because if isinstance(trigger, Awaited)]


def _is_bookkeeping(write: Write | Ask) -> bool:
    """Statuses and annotations are written too often to note that they have no reason."""
    if isinstance(write, Patch):
        return "spec" not in write.patch
    return isinstance(write, Update) and (bool(write.subresource) or "spec" not in write.obj)


def _refusal(failed: PlanFailed) -> Decision | None:
    """Returns the wait of the owner whose new object the apiserver has refused."""
    write, error = failed.write, failed.error
    if not isinstance(write, Create) or error is None or error.reason not in _REFUSALS:
        return None
    owner = meta.controller_of(write.obj)
    if owner is None or write.decision is None:
        return None
    # Each attempt has another random name, which would make it another wait.
    message = re.sub(rf'\S* ?"{re.escape(meta.name_of(write.obj))}"', "it", error.message)
    if len(message) > _MESSAGE_LENGTH:
        message = f"{message[: _MESSAGE_LENGTH - 4]} ..."
    facts = {"kind": write.obj["kind"], "reason": error.reason, "message": message}
    blame = meta.dict_or_empty(error.details.get("blame"))  # a webhook may send any details
    facts |= {name: str(blame[name]) for name in ("field", "rule", "absent") if blame.get(name)}
    subject = subject_at(owner["kind"], meta.namespace_of(write.obj), owner["name"])
    return Decision(subject, "create-refused", facts, write.decision.because, waits=True)
