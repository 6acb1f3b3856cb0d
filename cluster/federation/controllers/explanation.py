"""Explains where a template of the hub is and why, with the detector's and the scheduler's own functions."""

from collections.abc import Iterator
from dataclasses import dataclass

from cluster.api import meta, views
from cluster.api.kinds import kind_key
from cluster.api.meta import Object
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import claims, namespaces, policy_warnings, scheduler, scheduling, works
from cluster.federation.controllers.copy_health import is_finished_job
from cluster.federation.controllers.scheduling import Decision, describe_taint
from cluster.federation.controllers.selection import binding_kind, binding_name

_FINISHED = "Finished"


@dataclass(frozen=True, slots=True)
class Member:
    """One cluster's part in a placement.

    `replicas` is None unless the cluster is a target. `filter` names the filter that excludes it. `weight` is a static
    weight or its room. `applied` and `health` are the hub's last knowledge of the copy, and `eviction` is its task.
    `failover` says what becomes of a copy in a member that is in trouble."""

    cluster: str
    ready: str
    replicas: int | None
    weight: int | None
    filter: str
    reason: str
    applied: bool
    applied_message: str
    health: str
    eviction: Object | None
    failover: str


@dataclass(frozen=True, slots=True)
class Explanation:
    """A template's placement. `claim` has sentences on the policies, and `problem` says why it is not scheduled.

    `afresh` is the placement that it would get if it were scheduled without regard to where it is."""

    template: str
    policy: str
    claim: list[str]
    binding: str
    strategy: str
    group: str
    problem: str
    targets: dict[str, int]
    afresh: dict[str, int]
    members: list[Member]
    warnings: list[str]


def explain(view: View, template: Object, failover: bool) -> Explanation:
    """The view needs the clusters, the propagation and override policies, the bindings and the Works."""
    namespace, clusters = meta.namespace_of(template), view.list(names.CLUSTER)
    policy = claims.claimant(view, template)
    binding = view.get(binding_kind(namespace), namespace, binding_name(template))
    if binding is not None and binding["spec"]["resource"].get("uid") != meta.uid_of(template):
        binding = None
    spec = binding["spec"] if binding else {}
    decision = afresh = Decision("", "")
    problem = f"It has no binding yet; see the Events of {_title(template)}" if policy and not binding else ""
    if binding is not None and "placement" in spec:
        decision = afresh = scheduling.schedule(binding, clusters, failover=failover)
        if not scheduler.is_due(binding, clusters):
            afresh = scheduling.schedule(binding, clusters, failover=failover, afresh=True)
        problem = _problem(binding, decision)
    required = {each["name"]: 0 for user in spec.get("requiredBy", ()) for each in user.get("clusters", ())}
    if _goes_everywhere(template):
        required = dict.fromkeys(map(meta.name_of, clusters), 0)
    targets = required | scheduling.targets_of(spec)
    if binding is not None and is_finished_job(template):
        made = view.by_index(names.WORK, works.binding_of, meta.key_of(binding))
        targets = {name: count for name, count in targets.items() if name in map(works.cluster_of, made)}
        problem = "It has finished, and is not run again in any cluster"
        decision = afresh = Decision(_FINISHED, "")
    found = policy_warnings.problems(view, policy, failover) if policy else ()
    return Explanation(
        template=_title(template),
        policy=claims.title(policy) if policy else "",
        claim=list(_claim(view, template, policy, spec)),
        binding=meta.name_of(binding) if binding else "",
        strategy=scheduling.strategy_of(spec["placement"]) if "placement" in spec else "",
        group=(binding or {}).get("status", {}).get("schedulerObservingAffinityName", ""),
        problem=problem,
        targets=targets,
        afresh=required | afresh.targets if afresh.reason == scheduling.SUCCESS else targets,
        members=[_member(view, binding, each, decision, targets, failover) for each in clusters] if binding else [],
        warnings=[each.message for each in found if each.reason != "NothingSelected"],
    )


def _goes_everywhere(template: Object) -> bool:
    return kind_key(template) == "Namespace" and namespaces.goes_everywhere(template)


def _title(template: Object) -> str:
    return f"{template['kind']} {meta.key_of(template)}"


def _problem(binding: Object, decision: Decision) -> str:
    if why := scheduler.left_alone(binding):
        return f"It is not scheduled, because {why}"
    condition, status = meta.condition(binding, "Scheduled"), binding.get("status", {})
    if condition is None or status.get("schedulerObservedGeneration") != meta.generation_of(binding):
        return f"The scheduler has not seen its latest change yet. {decision.message}"
    return "" if condition["status"] == "True" else str(condition["message"])


def _claim(view: View, template: Object, policy: Object | None, spec: Object) -> Iterator[str]:
    candidates = claims.candidates(view, template)
    if policy is not None:
        yield f"{claims.title(policy)} claims it"
        if claims.is_lazy(policy):
            yield "That policy is Lazy, so a change of it takes effect with the template's next change"
        for other in (each for each in candidates if each is not policy):
            yield f"{claims.title(other)} selects it too, but {_loses(other, policy, template, candidates)}"
    elif why := claims.never_placed(template):
        yield f"No policy can claim it: {why}"
    elif candidates:
        yield f"{claims.title(candidates[0])} selects it, but waits for {claims.awaited(view, candidates[0], template)}"
    else:
        yield "No policy selects it" + ("; it stays where its last policy put it" if "placement" in spec else "")
        yield from _near_misses(view, template)
    if _goes_everywhere(template):
        yield "A namespace goes to every member without a policy"
    if users := [each["name"] for each in spec.get("requiredBy", ())]:
        yield f"As a dependency it goes with the bindings {', '.join(users)}"


def _loses(other: Object, policy: Object, template: Object, candidates: list[Object]) -> str:
    if candidates.index(other) < candidates.index(policy):
        return "came later, and takes nothing from another policy without a higher priority and preemption: Always"
    if other["kind"] != policy["kind"]:
        return "a PropagationPolicy comes first"
    if other["spec"].get("priority") != policy["spec"].get("priority"):
        return "has a lower priority"
    exact = claims.selects(other, template) == claims.selects(policy, template)
    return "its name comes later in the alphabet" if exact else "with a less exact selector"


def _near_misses(view: View, template: Object) -> Iterator[str]:
    """Yields a sentence for each selector of the template's kind, in whatever spelling of its API group."""
    for policy in (each for kind in claims.POLICIES for each in view.list(kind)):
        for selector in (each for each in policy["spec"]["resourceSelectors"] if each["kind"] == template["kind"]):
            spaces = {meta.namespace_of(policy), selector.get("namespace", "")} - {"", meta.namespace_of(template)}
            if kind_key(selector) != kind_key(template):
                yield f"{claims.title(policy)} has apiVersion {selector['apiVersion']}, not {template['apiVersion']}"
            elif spaces:
                yield f"{claims.title(policy)} selects in the namespace {min(spaces)}"
            elif selector.get("name"):
                yield f"{claims.title(policy)} selects the name {selector['name']}"
            else:
                yield f"{claims.title(policy)} selects other labels"


def _member(
    view: View,
    binding: Object,
    cluster: Object,
    decision: Decision,
    targets: dict[str, int],
    failover: bool,
) -> Member:
    name, spec = meta.name_of(cluster), binding["spec"]
    refusal = decision.refusals.get(name) if name not in targets else None
    copies = binding.get("status", {}).get("aggregatedStatus", ())
    copy: Object = next((each for each in copies if each["clusterName"] == name), {})
    task = next((each for each in spec.get("gracefulEvictionTasks", ()) if each["fromCluster"] == name), None)
    made = view.by_index(names.WORK, works.binding_of, meta.key_of(binding))
    if task is not None:
        fate = _eviction(task)
    elif any(works.cluster_of(work) == name and meta.deleting(work) for work in made):
        fate = "has not confirmed that its copy is removed. The copy may run on until the member is in reach"
    elif name in scheduling.targets_of(spec) and decision.reason != _FINISHED:
        fate = _failover(spec, cluster, view.list(names.CLUSTER), failover)
    else:
        fate = ""
    return Member(
        cluster=name,
        ready=names.readiness(cluster) or "Unknown",
        replicas=targets.get(name),
        weight=decision.weights.get(name),
        filter=refusal.filter if refusal else "",
        reason=refusal.reason if refusal else "" if name in targets else _gets_none(name, spec, decision),
        applied=copy.get("applied", False),
        applied_message=copy.get("appliedMessage", ""),
        health=copy.get("health", ""),
        eviction=task,
        failover=fate,
    )


def _gets_none(name: str, spec: Object, decision: Decision) -> str:
    if "placement" not in spec:
        return "nothing there depends on it"
    if decision.reason == _FINISHED:
        return "the Job has finished"
    if name in decision.targets:
        return "it fits, and gets its share at the next scheduling"
    if decision.weights.get(name) == 0 and spec.get("replicas"):
        is_static = scheduling.strategy_of(spec["placement"]) == scheduling.STATIC
        return "its weight is 0" if is_static else "it has no room"
    if decision.reason == "SchedulerError":
        return "it fits, but spreadConstraints cannot be met"
    if decision.reason != scheduling.SUCCESS:
        return "it fits, but there is no room for all replicas"
    return "it fits, but no replica is left for it"


def _eviction(task: Object) -> str:
    since = f" since {task['creationTimestamp']}" if "creationTimestamp" in task else ""
    if task.get("purgeMode") == "Directly":
        fate = "is removed before its replacement starts, which needs the member to be in reach"
    elif task.get("suppressDeletion"):
        fate = "stays until suppressDeletion is set to false in the binding"
    else:
        fate = "stays until its replacement is healthy or the grace period ends"
    return f"is being evicted{since} ({task.get('message') or task['reason']}). Its copy {fate}"


def _failover(spec: Object, cluster: Object, clusters: list[Object], failover: bool) -> str:
    """Returns why a copy will or will not be evicted from a member that is not Ready or has a NoExecute taint."""
    taints = [taint for taint in views.taints(cluster) if taint["effect"] == "NoExecute"]
    if not taints and names.readiness(cluster) == "True":
        return ""
    state = f"has the taint {', '.join(map(describe_taint, taints))}" if taints else "is not Ready"
    if not failover:
        return f"{state}, but nothing fails over: the federation was started without --failover"
    if not taints:
        return f"{state}, but nothing fails over: it has no NoExecute taint; see `kubectl get clustertaintpolicies`"
    tolerations = spec.get("placement", {}).get("clusterTolerations", ())
    seconds = min(scheduling.tolerated_for(tolerations, taint) for taint in taints)
    if seconds == float("inf"):
        return f"{state}, but nothing fails over: the policy's clusterTolerations have no tolerationSeconds for it"
    if not any(names.readiness(each) == "True" for each in clusters):
        return f"{state}, but nothing fails over while no member is Ready"
    if seconds > 0:
        return f"{state}. Its copy is evicted when the policy's toleration of {seconds:g} seconds has run out"
    return f"{state}. Its copy is waiting for its turn to be evicted"
