"""What every kind has: conditions, Events, the objects that it owns, and finalizers that keep it after its deletion."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import islice

from capstan.why.answer import Step
from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Part, derived
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, container_of, place_of, root_at, root_at_volumes
from capstan.why.differences.waits import named_or_stand_in, recorded_waits
from capstan.why.indexes.changes import ObjectHistory
from capstan.why.indexes.objects import Object, subject
from capstan.why.states.objects import object_state
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.kinds import KINDS
from cluster.api.placeholders import IMITATION
from cluster.base.wording import counted, listed

_GOOD = ("Ready", "Available", "Accepted", "Programmed", "Established", "Synced", "Healthy", "Reconciled", "Succeeded")
_BAD = ("Failed", "Degraded", "Stalled", "Error", "ReplicaFailure")
"""Conditions of other types are not judged, since only their controller knows which value is the good one."""
_OWN_FINALIZERS = ("kubernetes.io/", "batch.kubernetes.io/", "service.kubernetes.io/", "foregroundDeletion", "orphan")
_MAX_OWNED = 50
_MESSAGE_LENGTH = 200


def compare_any(inquiry: Inquiry, obj: Object) -> Comparison:
    name = title(subject(obj))
    descendants = inquiry.causes.indexes.changes.descendants(subject(obj), inquiry.at)
    conditions = meta.list_or_empty(meta.dict_or_empty(obj.get("status")).get("conditions"))
    bad = [each for each in map(meta.dict_or_empty, conditions) if _is_bad(each)]
    said = [reported(inquiry, obj, each) for each in bad] or recorded_waits(inquiry, obj, "to go on", "a wait")
    if not conditions and not descendants:
        said = said or warnings(inquiry, obj)
    parts = _of_owned(inquiry, obj, descendants, said)
    if bad:
        return Comparison(f"{name} has the condition {bad[0]['type']}={bad[0].get('status')}", parts or said)
    if parts:
        return Comparison(f"Not all that {name} owns is as wanted", parts)
    if said or obj["kind"] in KINDS or obj.get("status") or descendants:
        return Comparison(f"{name} waits" if said else f"{name} exists", said)
    # Whether a custom kind should have a controller, only its author knows.
    untouched = Part("a controller", "no trace of one", is_remark=True)
    return Comparison(f"No controller has written a status for {name}, or made an object for it", [untouched])


def _of_owned(inquiry: Inquiry, obj: Object, descendants: Iterable[ObjectHistory], said: list[Part]) -> list[Part]:
    """Returns the differences of what the object owns, each followed by what its controller has said."""
    direct = (each.subject for each in descendants if each.latest(inquiry.at).change.owner == subject(obj))
    parts = inquiry.parts_of(map(inquiry.objects.named, islice(direct, _MAX_OWNED)))
    reports = [link for each in said for link in each.links]
    return [replace(part, links=[*part.links, *reports]) for part in parts]


def compare_template(inquiry: Inquiry, obj: Object) -> Comparison:
    """A federation's hub runs no pods. Its workloads stand for copies in the members, whose counts it adds up."""
    wanted = meta.dict_or_empty(obj.get("spec")).get("replicas")
    if type(wanted) is not int:
        return compare_any(inquiry, obj)
    ready = meta.dict_or_empty(obj.get("status")).get("readyReplicas") or 0
    text = f"{title(subject(obj))} has {ready} of {counted(wanted, 'pod')} ready in the members"
    if ready >= wanted:
        return Comparison(text)
    words = "cannot look into a member; ask there, with `--cluster NAME`"
    step = Step(inquiry.at, "the hub", words, "in-members", subject(obj))
    return Comparison(text, [Part("ready pods", "fewer", (), count=wanted - ready)], [derived(step)])


def _is_bad(condition: Object) -> bool:
    is_true = condition.get("status") == "True"
    return condition.get("type") in (_BAD if is_true else _GOOD)


def reported(inquiry: Inquiry, obj: Object, condition: Object) -> Part:
    """Returns a part without a root, which quotes one of the object's conditions."""
    said = f"{condition.get('type')}={condition.get('status')}"
    details = ": ".join(str(condition[key])[:_MESSAGE_LENGTH] for key in ("reason", "message") if condition.get(key))
    text = f"reports {said}" + (f" ({details})" if details else "")
    step = Step(inquiry.at, "its controller", text, "condition", subject(obj), dict(condition), waits=True)
    return Part(f"another {condition.get('type')}", said, [derived(step)])


def warnings(inquiry: Inquiry, obj: Object) -> list[Part]:
    """Returns a part without a root for the object's latest Event, if that is a warning."""
    if "events" not in inquiry.memory:
        events = sorted(inquiry.objects.list("Event"), key=meta.revision_of)
        inquiry.memory["events"] = {(each.get("involvedObject") or {}).get("uid"): each for each in events}
    event = inquiry.memory["events"].get(meta.uid_of(obj))
    if event is None or event.get("type") != "Warning" or event.get("reason") == IMITATION:
        return []
    source = (event.get("source") or {}).get("component") or event.get("reportingComponent") or "its controller"
    facts = {"reason": event.get("reason"), "message": str(event.get("message"))[:_MESSAGE_LENGTH]}
    step = Step(
        inquiry.at, source, "warns {reason} ({message})".format_map(facts), "event", subject(obj), facts, waits=True
    )
    return [Part("no warning", str(event.get("reason")), [derived(step)])]


def compare_terminating(inquiry: Inquiry, obj: Object) -> Comparison:
    state, wants, has = object_state(inquiry.causes, subject(obj), inquiry.at), "to be gone", "a deletion that goes on"
    text, rules = f"{title(subject(obj))} stays Terminating", {link.step.rule for link in state.waits}
    place = place_of(inquiry, obj) if obj["kind"] == "Pod" else Place(obj)
    foreign = [each for each in meta.finalizers_of(obj) if not each.startswith(_OWN_FINALIZERS)]
    if "awaits-kubelet" in rules:
        return Comparison(text, [Part(wants, has, state.waits)])
    if "pod-stopping" in rules:
        return Comparison(text, [_stopping(inquiry, obj, place, Part(wants, has, state.waits, is_certain=True))])
    if foreign:
        words = f"{title(subject(obj))} has the finalizer {listed(foreign)}, which nothing has removed"
        in_template = place.prefix and foreign[0] in str(place.owner["spec"])
        root = root_at(inquiry, place if in_template else Place(obj), "metadata.finalizers", words)
        return Comparison(text, [Part(wants, has, state.waits, root, is_certain=True)])
    if manager := inquiry.without_manager(f"finish the deletion of {title(subject(obj))}", obj):
        return Comparison(text, [Part(wants, has, manager)])
    if parts := _of_contents(inquiry, obj) or _of_users(inquiry, obj):
        return Comparison(text, [replace(part, links=[*part.links, *state.waits[:1]]) for part in parts])
    parts = recorded_waits(inquiry, obj, wants, has)
    rest = Part(wants, has, state.waits)
    return Comparison(state.text, parts or [rest if state.waits else inquiry.pending(rest, "controller-manager", obj)])


def _stopping(inquiry: Inquiry, pod: Object, place: Place, part: Part) -> Part:
    grace = pod["metadata"].get("deletionGracePeriodSeconds")
    for number, container in enumerate(views.containers(pod)):
        if (container.get("lifecycle") or {}).get("preStop"):
            text = f"{container_of(place, container)} has a preStop hook, and up to {grace} s to end"
            return replace(part, root=root_at(inquiry, place, f"spec.containers[{number}].lifecycle.preStop", text))
    text = f"a container of {place} has not ended yet, and has a grace period of {grace} s"
    return replace(part, root=root_at(inquiry, place, "spec.terminationGracePeriodSeconds", text))


def _of_contents(inquiry: Inquiry, namespace: Object) -> list[Part]:
    if namespace["kind"] != "Namespace":
        return []
    changes, inside = inquiry.causes.indexes.changes, f"/{meta.name_of(namespace)}/"
    histories = (changes.named(name, inquiry.at) for name in changes.by_subject if inside in name)
    left = [
        each for each in histories if each is not None and each.exists(inquiry.at) and each.last(inquiry.at, "deleting")
    ]
    objects = []
    for history in left[: MAX_ALIKE * 3]:
        found = named_or_stand_in(inquiry, history.subject)
        ending = {"deletionTimestamp": "-", "finalizers": history.value(inquiry.at, "deleting")}
        objects.append({**found, "metadata": {**ending, **found["metadata"]}})
    parts = inquiry.parts_of(objects)
    return [part for part in parts if not part.is_under_way] or parts


def _of_users(inquiry: Inquiry, claim: Object) -> list[Part]:
    """A claim that is in use is kept until its pod is gone."""
    in_use = inquiry.causes.indexes.decisions.last(subject(claim), inquiry.at, "claim-in-use")
    pod = in_use and inquiry.objects.get("Pod", meta.namespace_of(claim), in_use.decision.facts["pod"])
    if not pod or meta.deleting(pod):
        return inquiry.parts_of([pod]) if pod else []
    place = place_of(inquiry, pod)
    root = root_at_volumes(inquiry, place, f"{meta.name_of(pod)} still uses it", subject(claim))
    return [Part("to be gone", "a pod that uses it", (), root, is_certain=True)]
