"""The command `placement` on a federation's hub, which explains in which members an object is, and why."""

from collections.abc import Iterator, Sequence

from capstan.cli import output as out
from capstan.manifests.kinds import api_kind, resolve, with_type_meta
from cluster.api import meta
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.client.cache import Cache, Scope
from cluster.client.client import Client
from cluster.federation.api import names
from cluster.federation.controllers import claims, scheduling
from cluster.federation.controllers.explanation import Explanation, Member, explain
from cluster.federation.controllers.selection import BINDINGS

_STRATEGIES = {
    scheduling.DUPLICATED: "Each chosen cluster gets a whole copy",
    scheduling.STATIC: "Replicas are divided by static weights",
    scheduling.DYNAMIC: "Replicas are divided by the room in each cluster",
    scheduling.AGGREGATED: "Replicas go to as few clusters as have room for them",
}


async def explain_on_hub(client: Client, words: Sequence[str], namespace: str, failover: bool) -> Explanation:
    """Explains the object that the words name. Raises UsageError unless they name just one."""
    target, *more = await resolve(client, words) if len(words) > 1 or "/" in words[0] else [None]
    if target is None or more:
        remedy = "placement deployment/web; for a pod of a member, placement POD --cluster MEMBER"
        raise UsageError("name one object of the hub, with its kind", place=" ".join(words), remedy=remedy)
    template = await client.get(api_kind(target.kind), target.name, namespace if target.kind.namespaced else "")
    view = Cache()
    for kind in (names.CLUSTER, *claims.POLICIES, *claims.OVERRIDES, *BINDINGS, names.WORK):
        listed = await client.list(kind)
        view.track(kind, Scope())
        view.replace(kind, listed["items"], meta.revision_of(listed))
    return explain(view, with_type_meta(target.kind, template), failover)


def as_data(found: Explanation) -> Object:
    return {
        "object": found.template,
        "policy": found.policy,
        "claim": found.claim,
        "binding": found.binding,
        "strategy": found.strategy,
        "affinityName": found.group,
        "message": found.problem,
        "targets": found.targets,
        "afresh": found.afresh,
        "warnings": found.warnings,
        "clusters": [
            {
                "cluster": each.cluster,
                "ready": each.ready,
                "replicas": each.replicas,
                "weight": each.weight,
                "filter": each.filter,
                "reason": each.reason,
                "applied": each.applied,
                "appliedMessage": each.applied_message,
                "health": each.health,
                "eviction": each.eviction,
                "failover": each.failover,
            }
            for each in found.members
        ],
    }


def as_text(found: Explanation) -> Iterator[str]:
    yield f"{found.template} is placed on {scheduling.describe_targets(found.targets)}."
    yield from (f"{sentence}." for sentence in found.claim)
    if found.strategy:
        yield f"{_STRATEGIES[found.strategy]}{', in the group ' + found.group if found.group else ''}."
    if found.problem:
        yield f"{found.problem}."
    if found.members:
        by = "ROOM" if found.strategy in (scheduling.DYNAMIC, scheduling.AGGREGATED) else "WEIGHT"
        yield ""
        yield out.render_table(["CLUSTER", "READY", by, "REPLICAS", "COPY", "WHY NOT"], map(_row, found.members))
    if notes := list(_notes(found)):
        yield ""
        yield from notes


def _row(member: Member) -> list[object]:
    if member.applied:
        copy = ", ".join(filter(None, ("applied", member.health.replace("Unknown", "health unknown").lower())))
    else:
        copy = "not applied" if member.replicas is not None else "-"
    weight = "-" if member.weight is None else member.weight
    why = f"{member.filter}: {member.reason}" if member.filter else member.reason
    return [member.cluster, member.ready, weight, member.replicas or "-", copy, why]


def _notes(found: Explanation) -> Iterator[str]:
    for member in found.members:
        if member.failover:
            yield f"{member.cluster} {member.failover}."
        if member.ready != "True" and member.applied:
            yield f"The state of the copy in {member.cluster} is the last that the hub has seen."
        if member.applied_message and not member.applied:
            yield f"{member.cluster}: {member.applied_message}"
    if found.afresh != found.targets and not found.problem:
        yield (
            f"Scheduled afresh, it would go to {scheduling.describe_targets(found.afresh)}. For that, set "
            f"spec.rescheduleTriggeredAt of the binding {found.binding} to the present time."
        )
    yield from (f"Warning about its policy: {warning}." for warning in found.warnings)
