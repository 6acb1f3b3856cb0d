"""Faults of apiservers: slow or wrong answers, overload, a frozen cache, missing watch events. Each is a rule that the
apiserver applies itself (cluster/faults/api_faults.py)."""

from capstan.execution.context import OBSERVER
from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from cluster.base.errors import UsageError
from cluster.config.cluster_names import HUB, in_world, seen_from, split
from cluster.faults.rules import ApiFault
from cluster.topology import apiservers


def _is_apiserver(host: str) -> bool:
    return split(host)[1].startswith("apiserver-")


async def api(act: ActionContext) -> ActionResult:
    targets = await act.resolver.resolve(act.arg("targets"), act.rng, "hosts") if act.arg("targets") else ()
    if any(term.role == "cluster" for target in act.arg("targets") or () for term in target.included):
        targets = tuple(filter(_is_apiserver, targets)) or targets
    elif not targets and (act.context.spec.federation or act.context.cluster != HUB):
        targets = apiservers(act.context.spec)  # a rule without names would hit those of every cluster
    other = next((host for host in targets if not _is_apiserver(host)), "")
    if other:
        raise act.usage_error(f"{other} is not an apiserver", "targets such as apiserver-0 or apiserver-of:kubelet-1")
    way = act.arg("way")
    try:
        rule = ApiFault(
            src=targets,
            kinds=tuple(act.arg("kinds")),
            way=way,
            probability=act.arg("probability"),
            seconds=act.arg("by"),
            code=act.arg("code"),
            verbs=tuple(act.arg("verbs")),
            users=tuple(act.arg("users")),
            spares=(OBSERVER,),
        )
    except UsageError as error:
        raise act.usage_error(error.args[0], error.remedy) from None
    for cluster in act.context.hub.clusters():
        own = [seen_from(cluster.cluster, in_world(act.context.cluster, host)) for host in targets]
        await act.observer.hub.in_cluster(cluster.cluster).avoid_servers(own)
    rules = await act.install_rules([rule])
    filters = [f"{word} {join_names(act.arg(word))}" for word in ("verbs", "kinds", "users") if act.arg(word)]
    suffix = f" ({'; '.join(filters)})" if filters else ""
    name = f"{join_names(targets) or 'every apiserver'}: {way}{suffix}"
    return ActionResult(name, targets, (), act.plain_args(), rules, undo=act.undo_rules(rules))
