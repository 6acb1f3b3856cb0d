"""placement: why a pod is on its node, or on none, as the scheduler's own filters and scores say it."""

from collections.abc import Iterator, Sequence

import click

from capstan.cli import output as out
from capstan.cli.kubectl.objects import namespace_options
from capstan.cli.kubectl.pods import find_pod
from capstan.cli.session import command
from capstan.connection.running_cluster import RunningCluster
from cluster.api.meta import Object
from cluster.api.scheduling.configuration import profiles_of
from cluster.api.scheduling.profiles import DEFAULT, scheduler_name
from cluster.base.errors import UsageError
from cluster.client.client import Client
from cluster.scheduler.cycle import kinds_needed
from cluster.scheduler.explain import Explanation, Listed, NodeExplanation, ahead, explain, snapshot_of
from cluster.scheduler.infos import PodInfo


@click.command("placement")
@click.argument("words", nargs=-1, required=True, metavar="POD|KIND/NAME")
@namespace_options
@out.as_json
@command
async def placement_command(words: tuple[str, ...], namespace: str, cluster: str, output: str) -> int:
    """Show why a pod is on its node, or on none.

    For each node it shows the scheduler's scores, or the filters that exclude the node and what would have to change.
    It describes the cluster as it is now, also for a pod that was scheduled long ago.

    On a federation's hub it shows in which members an object is: the policy that claims it, each member's weight and
    replicas or the filter that excludes it, the state of each copy, and why a copy does or does not fail over.

    \b
    placement web-0
    placement deployment/web -o json"""
    if len(words) > 2:
        raise UsageError("name one pod", place=" ".join(("placement", *words)), remedy="placement POD")
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        if (federation := running.spec.federation) is not None:
            from capstan.cli.kubectl import placement_on_hub as on_hub

            placed = await on_hub.explain_on_hub(client, words, namespace, federation.failover)
            print(out.to_json(on_hub.as_data(placed)) if output else "\n".join(on_hub.as_text(placed)))
            return 0
        pod = await find_pod(client, "/".join(words), namespace, silent=bool(output))
        profiles, name = profiles_of(running.spec.scheduler_config), scheduler_name(pod)
        found = explain(pod, snapshot_of(await _listed(client, pod)), profiles.get(name, DEFAULT))
        configured = bool(running.spec.scheduler_config)
    if output:
        print(out.to_json(as_data(found) | {"schedulerName": name, "hasProfile": name in profiles}))
        return 0
    headline, *details = as_text(found)
    if name not in profiles:
        details[:0] = [
            f"The scheduler leaves it alone, because it has no profile {name} (it has {', '.join(profiles)}).",
            "The filters and scores here are Kubernetes' defaults.",
        ]
    elif configured:
        details.insert(0, f"Its profile is {name}, with the strategy {profiles[name].strategy.type}.")
    print("\n".join((headline, *details)))
    return 0


async def _listed(client: Client, pod: Object) -> Listed:
    """The objects that the decision depends on."""
    listed = Listed()
    for kind in ("Node", "Pod"):
        listed.add(kind, (await client.list(kind))["items"])
    for kind in kinds_needed(PodInfo.of(pod), snapshot_of(listed)):
        listed.add(kind, (await client.list(kind))["items"])
    return listed


def as_data(found: Explanation) -> Object:
    return {
        "pod": found.pod,
        "node": found.node,
        "nominatedNode": found.nominated,
        "schedulingGates": list(found.gates),
        "best": list(found.best),
        "message": found.message,
        "preemption": {"node": found.preempted_node, "victims": list(found.victims)} if found.preempted_node else None,
        "nodes": [
            {
                "node": node.node,
                "fits": not node.refusals,
                "total": node.total,
                "scores": [{"plugin": s.plugin, "weight": s.weight, "score": s.score} for s in node.scores],
                "refusals": [{"filter": r.filter, "reason": r.reason, "remedy": r.remedy} for r in node.refusals],
            }
            for node in found.nodes
        ],
    }


def as_text(found: Explanation) -> Iterator[str]:
    yield _headline(found)
    if found.gates:
        yield f"The scheduler leaves it alone until its gates are removed: {', '.join(found.gates)}."
    if found.victims:
        yield f"On {found.preempted_node} it would preempt {', '.join(found.victims)}."
    fitting = sorted((node for node in found.nodes if not node.refusals), key=lambda node: (-node.total, node.node))
    if fitting:
        yield ""
        yield from _scores(fitting)
    refused = [(node.node, r.filter, r.reason, r.remedy) for node in found.nodes for r in node.refusals]
    if refused:
        yield ""
        yield out.render_table(["REFUSED", "FILTER", "REASON", "WHAT WOULD HAVE TO CHANGE"], refused)


def _headline(found: Explanation) -> str:
    best = " or ".join(found.best)
    if not found.node:
        return (
            f"{found.pod} has no node; it fits on {best} now." if best else f"{found.pod} fits nowhere: {found.message}"
        )
    if not best:
        return f"{found.pod} is on {found.node}. Scheduled again now, it would fit nowhere."
    if found.node in found.best:
        return f"{found.pod} is on {found.node}; no node is better for it now."
    return f"{found.pod} is on {found.node}. Scheduled again now, it would go to {best}."


def _scores(nodes: Sequence[NodeExplanation]) -> Iterator[str]:
    """A column for each score; the best node first."""
    columns = [f"{score.plugin} x{score.weight}" for score in nodes[0].scores]
    yield out.render_table(
        ["NODE", "TOTAL", *columns], [[n.node, n.total, *(s.score for s in n.scores)] for n in nodes]
    )
    second = next((node for node in nodes if node.total < nodes[0].total), None)
    if second is not None:
        gains = ", ".join(f"{name} {gain:+}" for name, gain in ahead(nodes[0], second).items())
        yield f"{nodes[0].node} is {nodes[0].total - second.total} ahead of {second.node}: {gains}."
