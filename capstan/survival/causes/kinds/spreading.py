"""Causes that lie in all pods being in one place."""

from collections.abc import Sequence
from typing import ClassVar

from capstan.survival.application import placement
from capstan.survival.application.model import field_at
from capstan.survival.application.placement import HOSTNAME, PREFERRED, REQUIRED, REVISION, ZONE_KEYS
from capstan.survival.causes.kinds.evidence import Case
from capstan.survival.causes.kinds.kind import Account, Kind, Mend
from capstan.survival.causes.kinds.subject import ROLLS_OUT, Subject
from capstan.survival.causes.kinds.volumes import is_pinned
from capstan.survival.trials import grounds
from cluster.api.meta import Object
from cluster.base.wording import listed


class _Together(Kind):
    keys: ClassVar[Sequence[str]]
    where: ClassVar[str]

    def _is_demanded(self, case: Case) -> bool:
        """Returns whether the pods ask for one node or zone, by its name or by labels that no other has."""
        pod = case.workload.pod
        if self._has_one_place(case):
            return True
        if HOSTNAME in self.keys and pod.get("nodeName"):
            return True
        return any(demand.key in self.keys and len(demand.values) == 1 for demand in placement.demands(pod))

    def _has_one_place(self, it: Subject | Case) -> bool:
        """Returns whether the user's cluster has no second node, or zone, that the pods may use."""
        topology = it.setup.stage.topology
        pool = topology.pool_of(it.workload.pod) if topology else []
        return len(pool) == 1 or (HOSTNAME not in self.keys and len({node.zone for node in pool}) == 1)

    def account(self, it: Subject) -> Account:
        if self._has_one_place(it):
            sentence = f"All pods of {it.title} run {self.where}, because no other has the labels that they ask for."
            return Account(sentence, it.ref, it.workload.pod_path)
        ties = _ties(it.workload.pod, self.keys)
        if not ties and placement.drifts_in_rollouts(it.workload):
            return self._account_of_drift(it)
        if not ties:
            sentence = f"All pods of {it.title} ran {self.where}, because nothing requires them to stay apart."
            return Account(sentence, it.ref, it.workload.pod_path, grounds.cluster_assumed(it.setup, grounds.ZONES))
        field = next(iter(ties))
        sentence = f"All pods of {it.title} run {self.where}, because its {field.rpartition('.')[2]} ties them there."
        return Account(sentence, it.ref, f"{it.workload.pod_path}.{field}")

    def _account_of_drift(self, it: Subject) -> Account:
        sentence = (
            f"All pods of {it.title} ran {self.where}. Its spread constraints lack matchLabelKeys, so in a rollout "
            "they count the old pods too, and can let the new ones end up together."
        )
        assumes = grounds.cluster_assumed(it.setup, grounds.ZONES)
        return Account(sentence, it.ref, f"{it.workload.pod_path}.topologySpreadConstraints", assumes)

    def mend(self, it: Subject) -> Mend:
        if self._has_one_place(it):
            return Mend.withheld("Add a node with those labels elsewhere.", "no manifest can add a node")
        ties = _ties(it.workload.pod, self.keys)
        tying = listed([field.rpartition(".")[2] for field in ties])
        advice = (
            f"Untie the pods in their {tying}, and spread them." if ties else "Spread the pods over nodes and zones."
        )
        if not ties and placement.drifts_in_rollouts(it.workload):
            advice = f"Add `matchLabelKeys: [{REVISION}]` to each of its spread constraints."
            if it.has_ambiguous_spread():
                return Mend.withheld(advice, "a patch cannot name one of two constraints with the same topologyKey")
        if why := _why_not_move(it, is_tied=bool(ties)):
            return Mend.withheld(advice, why)
        fields = it.spread()
        for field, removal in ties.items():
            outer, _, inner = field.partition(".")
            fields[outer] = {**fields.get(outer, {}), inner: removal} if inner else removal
        if not fields:
            return Mend.withheld(
                "Enforce its spread constraints with DoNotSchedule.", "that can keep pods from starting"
            )
        condition = "Nothing that the pods need is only there, such as hardware or a licence." if ties else ""
        cost = f"Traffic between zones may be charged. {ROLLS_OUT}" if len(it.setup.stage.zones) > 1 else ROLLS_OUT
        return Mend(advice, (it.pod_patch(fields),), condition, cost)


class OneNode(_Together):
    key = "one-node"
    trait = "all pods on one node"
    keys = (HOSTNAME,)
    where = "on one node"

    def harmed(self, case: Case) -> bool:
        if not case.struck_nodes_had_all or is_pinned(case):
            return False
        if case.workload.replicas == 1:
            return self._is_demanded(case)
        return len({pod.node for pod in case.serving(case.seen.since)}) == 1

    def blocked(self, case: Case) -> bool:
        is_waiting = case.fault.progress == "drain" and case.is_stuck_for("FailedScheduling")
        return is_waiting and bool(_ties(case.workload.pod, self.keys)) and not is_pinned(case)


class OneZone(_Together):
    key = "one-zone"
    trait = "all pods in one zone"
    keys = ZONE_KEYS
    where = "in one zone"

    def harmed(self, case: Case) -> bool:
        if not case.struck_nodes_had_all or case.fault.aim != "zones":
            return False
        if case.workload.replicas == 1:
            return self._is_demanded(case)
        return len({pod.node for pod in case.serving(case.seen.since)}) > 1


def _why_not_move(it: Subject, *, is_tied: bool) -> str:
    """Returns why no patch may move its pods elsewhere, or ""."""
    if why := it.why_not_restart():
        return why
    if is_tied and it.nature:
        return it.nature.sign
    if is_tied and any(field_at(each, "securityContext").get("privileged") for each in it.workload.lasting_containers):
        return "a privileged pod may use a device of its node"
    if any("hostPath" in volume for volume in it.workload.pod.get("volumes") or ()) or it.workload.has_claims:
        return "its volumes may be why the pods are there"
    return ""


def _ties(pod: Object, keys: Sequence[str]) -> dict[str, Object | None]:
    """Returns each field that draws the pods to one place, with the patch that removes just that."""
    ties: dict[str, Object | None] = {}
    if HOSTNAME in keys and pod.get("nodeName"):
        ties["nodeName"] = None
    for demand in placement.demands(pod):
        if demand.key not in keys or len(demand.values) > 1:
            continue
        if demand.field == "nodeSelector":
            ties[demand.field] = {key: None for key in pod["nodeSelector"] if key in keys}
        else:
            ties[demand.field] = _untied_nodes(placement.affinity(pod, "nodeAffinity"), keys)
    if any(term["topologyKey"] in keys for term in placement.pod_terms(pod, "podAffinity")):
        ties["affinity.podAffinity"] = _untied_pods(placement.affinity(pod, "podAffinity"), keys)
    return ties


def _untied_nodes(affinity: Object, keys: Sequence[str]) -> Object | None:
    """Returns the patch of a node affinity that drops its demands for these labels, and keeps all others."""
    terms = [_without(term, keys) for term in (affinity.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()]
    # A node has to meet only one of the terms, so one without demands admits all.
    required = {"nodeSelectorTerms": terms} if terms and all(terms) else None
    preferred = []
    for weighted in affinity.get(PREFERRED) or ():
        if rest := _without(weighted["preference"], keys):
            preferred.append(weighted | {"preference": rest})
    return _kept_of(affinity, required, preferred)


def _without(term: Object, keys: Sequence[str]) -> Object:
    rest = {name: value for name, value in term.items() if name != "matchExpressions"}
    if kept := [expression for expression in term.get("matchExpressions") or () if expression["key"] not in keys]:
        rest["matchExpressions"] = kept
    return rest


def _untied_pods(affinity: Object, keys: Sequence[str]) -> Object | None:
    required = [term for term in affinity.get(REQUIRED) or () if term["topologyKey"] not in keys]
    preferred = [term for term in affinity.get(PREFERRED) or () if term["podAffinityTerm"]["topologyKey"] not in keys]
    return _kept_of(affinity, required, preferred)


def _kept_of(affinity: Object, required: object, preferred: object) -> Object | None:
    if not required and not preferred:
        return None
    kept = {REQUIRED: required or None, PREFERRED: preferred or None}
    return {name: terms for name, terms in kept.items() if name in affinity}
