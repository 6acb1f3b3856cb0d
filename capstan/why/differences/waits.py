"""Follows the waits that components have recorded about an object, to a field or to the object that is awaited."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from capstan.why.answer import Step
from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, Part, derived
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import Place, missing, place_of, root_at, template_of
from capstan.why.differences.quotas import has_room, stuck_in_quota
from capstan.why.indexes.changes import ObjectHistory, kind_of
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.objects import Object, subject
from capstan.why.obstacles import instant
from capstan.why.states.hosts import awaiting_role
from capstan.why.words import title
from cluster.api import meta
from cluster.journal.decisions.values import Awaited

_WEBHOOKS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
_SETTINGS: Mapping[str, tuple[str, str]] = {
    "rollout-paused": ("spec.paused", "{it} is paused"),
    "rollout-on-delete": ("spec.updateStrategy.type", "the strategy OnDelete of {it} leaves old pods to you"),
    "rollout-partitioned": (
        "spec.updateStrategy.rollingUpdate.partition",
        "{it} updates no pod below its partition {partition}",
    ),
    "rollout-awaits-min-ready": (
        "spec.minReadySeconds",
        "a pod of {it} is available only when it has been ready for {seconds} s",
    ),
    "suspended": ("spec.suspend", "{it} is suspended"),
    "cron-missed": ("spec.startingDeadlineSeconds", "{it} skips a Job that is over {seconds} s late"),
    "cron-forbidden": ("spec.concurrencyPolicy", "{job} still runs, and {it} forbids a second Job beside it"),
}
"""Maps each wait that a setting asks for to that field, and to the words for it."""
_TIMESTAMP_STEP = 1.0
"""The API's timestamps have whole seconds."""


def recorded_waits(inquiry: Inquiry, obj: Object, wants: str, has: str, count: int = 1) -> list[Part]:
    """Returns the parts behind each wait about the object that holds."""
    parts = []
    for wait in inquiry.causes.indexes.decisions.holding(subject(obj), inquiry.at):
        link = inquiry.causes.waiting(wait, instant(inquiry.at))
        found = _behind(inquiry, obj, wait, Part(wants, has, [link]), link)
        own = f"{has}, and a new one is refused" if wait.decision.rule == "create-refused" else has
        parts += [replace(part, wants=wants, has=own, count=count) for part in found]
    return parts


def _behind(inquiry: Inquiry, obj: Object, wait: Noted, part: Part, link: Link) -> list[Part]:
    decision = wait.decision
    if decision.rule == "create-refused":
        return [_outdated_refusal(inquiry, obj, wait, part) or _refusal(inquiry, obj, decision.facts, part)]
    triggers = [trigger for trigger in decision.because if isinstance(trigger, Awaited)][:MAX_ALIKE]
    awaited = inquiry.parts_of(inquiry.objects.named(trigger.subject) for trigger in triggers)
    awaited = [replace(each, links=[*each.links, link]) for each in awaited]
    if decision.rule not in _SETTINGS or any(not each.is_under_way for each in awaited):
        return awaited or [part]
    place, (field, words) = place_of(inquiry, obj), _SETTINGS[decision.rule]
    root = root_at(inquiry, place, field, words.format_map({**decision.facts, "it": place}))
    outage = _outage_at_due_time(inquiry, obj, decision.facts) if decision.rule == "cron-missed" else []
    return [_with_root(part, root, outage)]


def _with_root(part: Part, root: Link, beside: Sequence[Link] = ()) -> Part:
    """The root explains the part alone, unless it has done harm only together with a fault behind `beside`."""
    if beside:
        return replace(part, links=[*beside, *part.links], root=root, is_beside_fault=True)
    return replace(part, root=root, is_certain=True)


def _outage_at_due_time(inquiry: Inquiry, cronjob: Object, facts: Mapping[str, Any]) -> list[Link]:
    """Returns why no controller manager worked from when the skipped Job was due until its deadline."""
    due = _on_clock_of_record(inquiry, cronjob, facts["due"])
    if due is None:
        return []
    last_chance = min(due + max(0.0, facts["seconds"] - _TIMESTAMP_STEP), inquiry.at)
    work = f"start the Job that was due at {facts['due']}"
    at_first = awaiting_role(inquiry.causes, "controller-manager", work, subject(cronjob), due)
    at_last = awaiting_role(inquiry.causes, "controller-manager", work, subject(cronjob), last_chance)
    return at_last if at_first else []


def _on_clock_of_record(inquiry: Inquiry, obj: Object, timestamp: str) -> float | None:
    """Converts a time of the API, up to a second late. The object's creation is known on both clocks."""
    wall, created = meta.parse_time(timestamp), meta.parse_time(obj["metadata"]["creationTimestamp"])
    if created <= inquiry.at:  # a running cluster's record counts from 1970 too
        return wall
    creation = inquiry.causes.indexes.changes.last(subject(obj), meta.revision_of(obj), "created")
    return None if creation is None else creation.time + wall - created


def _outdated_refusal(inquiry: Inquiry, owner: Object, wait: Noted, part: Part) -> Part | None:
    """A refusal is recorded until the controller's next attempt, which may come long after the obstacle has gone."""
    facts = wait.decision.facts
    obstacle = facts.get("absent") or facts.get("rule", "")
    history = inquiry.causes.indexes.changes.named(obstacle, inquiry.at)
    if history is None or not _is_gone(inquiry, owner, facts, history):
        return None
    text = f"tries again after its back-off, since {title(obstacle)} is no longer in the way of a new {facts['kind']}"
    step = Step(inquiry.at, wait.host, text, "awaits-retry", wait.decision.subject, waits=True)
    change = history.latest(inquiry.at)
    context = [*part.links, *inquiry.causes.written(change if change.time > wait.time else None)]
    return replace(part, links=[derived(step)], context=context)


def _is_gone(inquiry: Inquiry, owner: Object, facts: Mapping[str, str], obstacle: ObjectHistory) -> bool:
    if facts.get("absent"):
        return obstacle.exists(inquiry.at)
    if not obstacle.exists(inquiry.at):
        return True
    is_of_quota = kind_of(obstacle.subject) == "ResourceQuota" and facts["kind"] == "Pod" and not facts.get("field")
    quota = inquiry.objects.named(obstacle.subject) if is_of_quota else None
    return quota is not None and has_room(inquiry, owner, quota)


def _refusal(inquiry: Inquiry, owner: Object, facts: Mapping[str, str], part: Part) -> Part:
    """Admission names the field that it has refused, and the object by whose rule it did."""
    is_pod = facts["kind"] == "Pod"
    place = template_of(inquiry, owner) if is_pod else place_of(inquiry, owner)
    field, rule = facts.get("field", "") if is_pod else "", facts.get("rule", "")
    if facts.get("absent"):
        return missing(inquiry, place, field, facts["absent"], part.has, part.links)
    why = facts["message"].removeprefix("it is forbidden: ")
    refused = f"a new {'pod' if is_pod else facts['kind']} of {place}"
    text = f"{title(rule) or 'the apiserver'} refuses {refused}: {why}"
    if kind_of(rule) == "ResourceQuota" and not field:
        quota = inquiry.objects.named(rule) or _stand_in(rule)
        root = root_at(inquiry, Place(quota), "spec.hard", text, subject(place.owner))
        return _with_root(part, root, stuck_in_quota(inquiry, owner, quota) if is_pod else ())
    if rule or field:
        return _with_root(part, root_at(inquiry, place, field, text, rule))
    return _by_webhook(inquiry, facts, refused, part) or part


def _by_webhook(inquiry: Inquiry, facts: Mapping[str, str], refused: str, part: Part) -> Part | None:
    """Kubernetes' error has no field for the webhook, and only quotes its name."""
    for configuration in (each for kind in _WEBHOOKS for each in inquiry.objects.list(kind)):
        for number, hook in enumerate(configuration.get("webhooks") or ()):
            if f'webhook "{hook["name"]}"' not in facts["message"]:
                continue
            name, beside = f"the webhook {hook['name']} of {Place(configuration)}", list[Link]()
            text = f"{name} refuses {refused}: {facts['message']}"
            if facts["reason"] == "InternalError":
                text = f"{name} cannot be called, and its failurePolicy Fail then refuses {refused}"
                reference = hook["clientConfig"].get("service") or {}
                service = inquiry.objects.get("Service", reference.get("namespace", ""), reference.get("name", ""))
                if service is not None and (lacks := inquiry.parts_of([service])):
                    text += f" ({inquiry.compare(service).text})"
                    beside = [link for each in lacks for link in (*each.links, *filter(None, [each.root]))]
            return _with_root(part, root_at(inquiry, Place(configuration), f"webhooks[{number}]", text), beside)
    return None


def _stand_in(name: str) -> Object:
    """A run has no objects of some kinds, but a root needs only the name."""
    kind, *namespace, own = name.split("/")
    return {"kind": kind, "metadata": {"name": own, "namespace": "".join(namespace)}}


def named_or_stand_in(inquiry: Inquiry, name: str) -> Object:
    return inquiry.objects.named(name) or _stand_in(name)
