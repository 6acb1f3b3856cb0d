"""Words each cause, finds its place in the user's manifests, and writes the patch that should mend it."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from cluster._base.config import Timing
from cluster._experiments.survival.application import BUDGET, CLAIM, Ref, Workload, pre_stop_sleep
from cluster._experiments.survival.diagnosis import Cause
from cluster._experiments.survival.nature import nature_of
from cluster._experiments.survival.setup import LAG, Setup
from cluster._experiments.survival.staging import (
    HOSTNAME,
    PREFERRED,
    REQUIRED,
    ZONE,
    ZONE_KEYS,
    node_requirements,
    pod_terms,
)
from cluster._kubernetes.api.meta import Object, deep_copy, name_of

PRE_STOP = 5
"""Seconds for which a mended pod goes on serving after its deletion has begun."""
_SHARED = {"storageClassName": "network", "accessModes": ["ReadWriteMany"]}


@dataclass(frozen=True, slots=True)
class Account:
    """A cause in words. It lies in the field `path` of the object `ref`, or in a program if there is no `ref`.
    `patches` are strategic merge patches, or new objects."""

    sentence: str
    advice: str = ""
    ref: Ref | None = None
    path: str = ""
    patches: tuple[Object, ...] = ()


class _Subject:
    """The workload of a cause, with what its patches are made of."""

    def __init__(self, setup: Setup, cause: Cause) -> None:
        self.setup, self.application = setup, setup.application
        self.workload: Workload = self.application.workloads[cause.workload]
        self.ref, self.other = cause.workload, cause.other or cause.workload
        self.title = self.application.title_of(self.ref)
        self.name, self.called = self.application.name_of(self.ref), self.application.name_of(self.other)
        self.index, self.port = self.application.serving_container(self.workload)
        self.container = self.workload.containers[self.index]
        self.nature = nature_of(self.application, self.workload)

    def path(self, field: str, index: int | None = None) -> str:
        """Returns the path of a field of a container, by default of the one that serves."""
        return f"{self.workload.pod_path}.containers[{self.index if index is None else index}].{field}"

    def patch(self, spec: Object, ref: Ref | None = None) -> Object:
        ref = ref or self.ref
        version = self.application.manifests[ref].object["apiVersion"]
        metadata = {"name": ref.name, "namespace": ref.namespace}
        return {"apiVersion": version, "kind": ref.kind, "metadata": metadata, "spec": spec}

    def pod_patch(self, pod: Object, **spec: Any) -> Object:
        return self.patch(pod if self.ref.kind == "Pod" else {**spec, "template": {"spec": pod}})

    def container_patch(self, fields: Object, **pod: Any) -> Object:
        return self.pod_patch({**pod, "containers": [{"name": self.container["name"], **fields}]})

    def spread(self) -> Object:
        """Returns the fields of a pod that keep the replicas apart, except those that it has."""
        stated = {each["topologyKey"] for each in self.workload.pod.get("topologySpreadConstraints") or ()}
        rule = {"maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": self.workload.spec["selector"]}
        rules = [{"topologyKey": key, **rule} for key in (ZONE, HOSTNAME) if key not in stated]
        return {"topologySpreadConstraints": rules} if rules else {}

    def second_replica(self) -> tuple[Object, ...]:
        if self.nature or self.workload.claim_names:
            return ()
        if (autoscaler := self.workload.autoscaler) is None:
            return (self.pod_patch(self.spread(), replicas=2) if self.spread() else self.patch({"replicas": 2}),)
        most = max(2, self.application.manifests[autoscaler].object["spec"]["maxReplicas"])
        scaled = self.patch({"minReplicas": 2, "maxReplicas": most}, autoscaler)
        return (scaled, self.pod_patch(self.spread())) if self.spread() else (scaled,)

    def probe(self) -> Object:
        """Returns a readiness probe that asks what the liveness probe asks, or what a real container has answered.
        It is empty if there is neither, because a probe that was guessed may never pass."""
        action = {k: v for k, v in self.container.get("livenessProbe", {}).items() if k in ("httpGet", "exec", "grpc")}
        questions = (self.setup.questions.get(each.ref) for each in self.application.services_of(self.ref))
        pages = [
            each.options for each in questions if each and each.protocol == "http" and "status" not in each.options
        ]
        if not action and pages and self.setup.is_real:
            action = {"httpGet": {"path": pages[0]["path"], "port": self.port}}
        return {**action, "periodSeconds": 2} if action else {}


def _one_replica(it: _Subject) -> Account:
    advice = "Run two replicas, in different zones."
    if it.nature:
        advice = f"There is no patch, because {it.nature.sign}. {it.nature.advice}"
    if autoscaler := it.workload.autoscaler:
        sentence = f"The autoscaler of {it.title} lets it shrink to one replica."
        return Account(sentence, advice, autoscaler, "spec.minReplicas", it.second_replica())
    return Account(f"{it.title} has one replica.", advice, it.ref, "spec.replicas", it.second_replica())


def _no_controller(it: _Subject) -> Account:
    return Account(f"{it.title} has no controller that would replace it.", "Make it a Deployment.", it.ref, "kind")


def _together(it: _Subject, keys: tuple[str, ...], where: str) -> Account:
    pod, removal, fields = it.workload.pod, dict[str, Any](), []
    if HOSTNAME in keys and pod.get("nodeName"):
        removal["nodeName"] = None
        fields.append("nodeName")
    for key, _, field in (each for each in node_requirements(pod) if each[0] in keys):
        fields.append(field)
        if field == "nodeSelector":
            removal.setdefault("nodeSelector", {})[key] = None
        else:
            removal.setdefault("affinity", {})["nodeAffinity"] = _untied_nodes(pod["affinity"]["nodeAffinity"], keys)
    if any(term["topologyKey"] in keys for term in pod_terms(pod, "podAffinity")):
        removal.setdefault("affinity", {})["podAffinity"] = _untied_pods(pod["affinity"]["podAffinity"], keys)
        fields.append("affinity.podAffinity")
    patch = removal | it.spread() if it.ref.kind != "Pod" else removal
    why = f"its {fields[0].rpartition('.')[2]} ties them there" if fields else "nothing keeps them apart"
    advice = f"{'Remove that, and spread' if fields else 'Spread'} the pods over nodes and zones."
    path = ".".join([it.workload.pod_path, *fields[:1]])
    patches = (it.pod_patch(patch),) if patch else ()
    return Account(f"All pods of {it.title} run {where}, because {why}.", advice, it.ref, path, patches)


def _untied_nodes(affinity: Object, keys: tuple[str, ...]) -> Object | None:
    """Returns the patch of a node affinity that drops its demands for these labels, and keeps all others."""

    def rest(term: Object) -> Object:
        kept = [each for each in term.get("matchExpressions") or () if each["key"] not in keys]
        return {name: each for name, each in (term | {"matchExpressions": kept}).items() if each}

    terms = [rest(each) for each in (affinity.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()]
    preferred = [
        each | {"preference": left} for each in affinity.get(PREFERRED) or () if (left := rest(each["preference"]))
    ]
    # A node has to meet only one of the terms, so one without demands admits all.
    return _kept_of(affinity, {"nodeSelectorTerms": terms} if terms and all(terms) else None, preferred)


def _untied_pods(affinity: Object, keys: tuple[str, ...]) -> Object | None:
    required = [each for each in affinity.get(REQUIRED) or () if each["topologyKey"] not in keys]
    preferred = [each for each in affinity.get(PREFERRED) or () if each["podAffinityTerm"]["topologyKey"] not in keys]
    return _kept_of(affinity, required, preferred)


def _kept_of(affinity: Object, required: object, preferred: object) -> Object | None:
    kept = {REQUIRED: required or None, PREFERRED: preferred or None}
    return {name: each for name, each in kept.items() if name in affinity} if required or preferred else None


def _attached_volume(it: _Subject) -> Account:
    claims = it.setup.exclusive_claims(it.workload)
    sentence = f"Only one node at a time can attach the claim {claims[0].name}, so a new pod of {it.title} waits "
    sentence += "for ever while the old one runs elsewhere, or is on a node that is lost."
    advice = "Use storage that several nodes can mount, if two pods may share the data; the patch names Capstan's "
    advice += "class for that. Otherwise use the strategy Recreate, and taint a lost node as out-of-service."
    return Account(sentence, advice, claims[0], "spec.accessModes", tuple(it.patch(_SHARED, each) for each in claims))


def _pinned_volume(it: _Subject) -> Account:
    sentence = f"A volume ties the pods of {it.title} to their node, so that they cannot start on another."
    advice = "Keep the data on storage that other nodes can reach. The patch names Capstan's class for that; take "
    advice += "your cluster's, and move the data, since an existing claim cannot be changed."
    claims = [Ref(CLAIM, it.ref.namespace, name) for name in it.workload.claim_names]
    if claims := [each for each in claims if each in it.application.manifests]:
        patches = tuple(it.patch(_SHARED, each) for each in claims)
        return Account(sentence, advice, claims[0], "spec.storageClassName", patches)
    templates = deep_copy(it.application.manifests[it.ref].object["spec"].get("volumeClaimTemplates") or [])
    for template in templates:
        template["spec"]["storageClassName"] = "network"
    patches = (it.patch({"volumeClaimTemplates": templates}),) if templates else ()
    return Account(sentence, advice, it.ref, "spec.volumeClaimTemplates", patches)


def _no_readiness_probe(it: _Subject) -> Account:
    sentence = f"{it.title} has no readiness probe, so its pods get requests while they cannot answer."
    patches = (it.container_patch({"readinessProbe": it.probe()}),) if it.probe() else ()
    return Account(sentence, "Add a readiness probe.", it.ref, it.path("readinessProbe"), patches)


def _shallow_probe(it: _Subject) -> Account:
    sentence = f"The readiness probe of {it.title} only connects, and the kernel accepts that for a program that hangs."
    probe = it.probe()
    patches = () if not probe else (it.container_patch({"readinessProbe": {"tcpSocket": None, **probe}}),)
    return Account(sentence, "Let the probe ask for an answer.", it.ref, it.path("readinessProbe"), patches)


def _no_graceful_shutdown(it: _Subject) -> Account:
    sentence = (
        f"The pods of {it.title} stop as soon as they are deleted, while requests still come for about {LAG:g} s."
    )
    grace, slept = it.workload.pod["terminationGracePeriodSeconds"], pre_stop_sleep(it.container)
    longer = {"terminationGracePeriodSeconds": max(30, 2 * slept)} if grace < 2 * PRE_STOP else {}
    if longer and slept > LAG:
        advice = "Give the pods a grace period that is longer than their preStop hook, which it cuts short."
        path = f"{it.workload.pod_path}.terminationGracePeriodSeconds"
        return Account(sentence, advice, it.ref, path, (it.pod_patch(longer),))
    old = (it.container.get("lifecycle") or {}).get("preStop") or {}
    advice = f"Go on serving for {PRE_STOP} s with a preStop hook, and finish open requests after SIGTERM."
    if command := (old.get("exec") or {}).get("command"):
        hook: Object = {"exec": {"command": ["sh", "-c", f"sleep {PRE_STOP}; {shlex.join(command)}"]}}
        advice += " The patch lets your hook sleep first, which needs sh in the image."
    else:
        hook = dict.fromkeys(old) | {"sleep": {"seconds": PRE_STOP}}
        advice += " The patch replaces the hook that you have." * ("httpGet" in old)
    patch = it.container_patch({"lifecycle": {"preStop": hook}}, **longer)
    return Account(sentence, advice, it.ref, it.path("lifecycle.preStop"), (patch,))


def _all_at_once(it: _Subject) -> Account:
    recreates = it.workload.spec["strategy"]["type"] == "Recreate"
    what, path = ("strategy Recreate", "type") if recreates else ("maxUnavailable", "rollingUpdate.maxUnavailable")
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}
    if it.nature:
        sentence = f"The {what} of {it.title} stops all old pods before a new one is ready."
        advice = f"There is no patch, because {it.nature.sign}. {it.nature.advice}"
        return Account(sentence, advice, it.ref, f"spec.strategy.{path}")
    advice = "Use a rolling update that starts each new pod first. Two versions then run side by side for a while"
    advice += ", on the same volume." if it.workload.claim_names else "."
    sentence = f"The {what} of {it.title} stops all old pods before a new one is ready."
    return Account(sentence, advice, it.ref, f"spec.strategy.{path}", (it.patch({"strategy": strategy}),))


def _one_at_a_time(it: _Subject, budget: Object) -> Object:
    old = dict.fromkeys(budget["spec"].keys() & {"minAvailable"})
    return it.patch(old | {"maxUnavailable": 1}, Ref.of(budget))


def _limit_of(budget: Object) -> str:
    return "spec.maxUnavailable" if "maxUnavailable" in budget["spec"] else "spec.minAvailable"


def _no_disruption_budget(it: _Subject) -> Account:
    advice = "Let a PodDisruptionBudget allow one eviction at a time."
    for budget in it.application.budgets(it.workload):
        sentence = f"The PodDisruptionBudget {name_of(budget)} lets drains evict all pods of {it.title} at once."
        return Account(sentence, advice, Ref.of(budget), _limit_of(budget), (_one_at_a_time(it, budget),))
    taken = Ref("PodDisruptionBudget", it.ref.namespace, it.ref.name) in it.application.manifests
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": f"{it.ref.name}-pods" if taken else it.ref.name, "namespace": it.ref.namespace},
        "spec": {"maxUnavailable": 1, "selector": it.workload.spec["selector"]},
    }
    sentence = f"No PodDisruptionBudget selects the pods of {it.title}, so drains evict them all at once."
    advice += " The patch is a new object, to be added to your manifests."
    used = [each for workload in it.application.workloads.values() for each in it.application.budgets(workload)]
    for idle in (each for each in it.application.objects(BUDGET, it.ref.namespace) if each not in used):
        sentence += f" The selector of the budget {name_of(idle)} matches no pods at all."
        return Account(sentence, f"Correct that selector. {advice}", Ref.of(idle), "spec.selector", (budget,))
    return Account(sentence, advice, it.ref, "", (budget,))


def _blocking_budget(it: _Subject) -> Account:
    first, *others = it.application.budgets(it.workload)
    if others:
        sentence = f"Several PodDisruptionBudgets select the pods of {it.title}, and Kubernetes evicts no such pod."
        return Account(sentence, "Keep one of them.", Ref.of(others[0]), "spec.selector")
    sentence = f"The PodDisruptionBudget {name_of(first)} allows no eviction of {it.title}, so no drain can end."
    is_single = it.workload.replicas == 1
    advice = "Allow one eviction at a time" + (", and run two replicas." if is_single else ".")
    patches = (_one_at_a_time(it, first), *(it.second_replica() if is_single else ()))
    return Account(sentence, advice, Ref.of(first), _limit_of(first), patches)


def _liveness(it: _Subject) -> Account:
    sentence = f"The liveness probe of {it.title} fails without {it.called}, so the kubelet restarts healthy pods."
    advice = "Let the liveness probe ask only about the process itself. The patch only connects to its port."
    index = next(at for at, each in enumerate(it.workload.containers) if "livenessProbe" in each)
    index = it.index if "livenessProbe" in it.container else index
    container = it.workload.containers[index]
    old = dict.fromkeys(container["livenessProbe"].keys() & {"httpGet", "exec", "grpc"})
    probe = {"name": container["name"], "livenessProbe": old | {"tcpSocket": {"port": it.port}}}
    patches = (it.pod_patch({"containers": [probe]}),) if index == it.index else ()
    return Account(sentence, advice, it.ref, it.path("livenessProbe", index), patches)


def _resolved_once(it: _Subject) -> Account:
    sentence = f"The program of {it.title} keeps the address of a pod of {it.called} after that pod has gone."
    advice = "Look the name up again after a failure, or call a Service that has a cluster IP, which stays."
    services = [each for each in it.application.services_of(it.other) if each.is_headless]
    if not services or it.other.kind == "StatefulSet":  # its pods have their names from that Service
        return Account(sentence, advice, it.ref, it.path("image"))
    patches = tuple(it.patch({"clusterIP": None}, each.ref) for each in services)
    return Account(sentence, advice, services[0].ref, "spec.clusterIP", patches)


def _in_program(sentence: str, advice: str) -> Callable[[_Subject], Account]:
    return lambda it: Account(sentence.format(it=it), advice, it.ref, it.path("image"))


def _inherent(sentence: str, advice: str = "") -> Callable[[_Subject], Account]:
    return lambda it: Account(sentence.format(it=it), advice)


@dataclass(frozen=True, slots=True)
class Kind:
    """One kind of cause. Without `is_flaw` it explains a harm that no manifest can prevent. Its patch is proved by
    the first fault of `proved_by` that has shown it. With a `gain`, which words what ceases, the patch has helped
    if the cause is gone, even if the Service still fails for another reason."""

    account: Callable[[_Subject], Account]
    proved_by: tuple[str, ...] = ()
    is_flaw: bool = True
    gain: str = ""


CAUSES: Mapping[str, Kind] = {
    "one-replica": Kind(_one_replica, ("power", "zone", "drain", "delete", "kill")),
    "no-controller": Kind(_no_controller),
    "one-node": Kind(lambda it: _together(it, (HOSTNAME,), "on one node"), ("power",)),
    "one-zone": Kind(lambda it: _together(it, ZONE_KEYS, "in one zone"), ("zone",)),
    "pinned-volume": Kind(_pinned_volume, ("drain",)),
    "attached-volume": Kind(_attached_volume, ("rollout", "power")),
    "no-readiness-probe": Kind(_no_readiness_probe, ("rollout", "delete")),
    "shallow-probe": Kind(_shallow_probe),
    "no-graceful-shutdown": Kind(_no_graceful_shutdown, ("rollout", "delete")),
    "recreate": Kind(_all_at_once),
    "max-unavailable": Kind(_all_at_once),
    "no-disruption-budget": Kind(_no_disruption_budget),
    "blocking-budget": Kind(_blocking_budget, gain="the budget let the pods go"),
    "liveness-asks-dependency": Kind(_liveness, ("away",), gain="no pod was restarted any more"),
    "address-resolved-once": Kind(_resolved_once, ("rollout",)),
    "call-without-timeout": Kind(
        _in_program(
            "The program of {it.title} waits for {it.called} longer than its own clients wait.",
            "Give that call a timeout of a second or two, and answer with an error or without that part.",
        )
    ),
    "no-reconnect": Kind(
        _in_program(
            "The program of {it.title} goes on failing after {it.called} is back.",
            "Open a new connection after a failure.",
        )
    ),
    "ends-without-dependency": Kind(
        _in_program(
            "The program of {it.title} ends when it cannot reach {it.called}.",
            "Let it keep running and try again, since each restart waits longer than the last.",
        )
    ),
    "node-timeout": Kind(
        _inherent(
            f"Kubernetes needs {Timing().node_monitor_grace:g} s to notice a lost node, and sends requests to its pods "
            "until then.",
            "Only retries in the clients hide that.",
        ),
        is_flaw=False,
    ),
    "probe-period": Kind(
        _inherent(
            "A pod that hangs gets requests until its readiness probe has failed often enough.",
            "A lower periodSeconds or failureThreshold shortens that.",
        ),
        is_flaw=False,
    ),
    "crash": Kind(
        _inherent(
            "A killed pod gets requests until its kubelet has reported it.", "Only retries in the clients hide that."
        ),
        is_flaw=False,
    ),
    "needs-dependency": Kind(_inherent("{it.name} needs {it.called} for its answers."), is_flaw=False),
    "needs-one-pod": Kind(_inherent("{it.name} stays with a pod of {it.called} that does not answer."), is_flaw=False),
    "needs-dns": Kind(
        _inherent(
            "Programs look up names while they answer.", "Keeping the last address on a failure would hide that."
        ),
        is_flaw=False,
    ),
    "needs-control-plane": Kind(_inherent("{it.name} needs the control plane for its answers."), is_flaw=False),
    "unexplained": Kind(
        _inherent("No known cause explains this.", "The report of its scenario has the failures and the pods' logs."),
        is_flaw=False,
    ),
}


def account_of(setup: Setup, cause: Cause) -> Account:
    return CAUSES[cause.kind].account(_Subject(setup, cause))
