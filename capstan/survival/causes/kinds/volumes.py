"""Causes that lie in where a disk can be used. No patch touches a claim, because Kubernetes lets none be changed."""

from capstan.survival.application.disks import disks_of
from capstan.survival.application.model import Application, Ref, Workload
from capstan.survival.causes.kinds.evidence import Case
from capstan.survival.causes.kinds.kind import Account, Kind, Mend
from capstan.survival.causes.kinds.subject import Subject
from capstan.survival.trials import grounds


def is_pinned(case: Case) -> bool:
    """Returns whether a new pod found no node, while its disk belongs to one."""
    return case.is_stuck_for("FailedScheduling") and any(disk.reach == "node" for disk in case.disks)


def _place(it: Subject, claim: Ref, field: str) -> tuple[Ref, str]:
    if claim == it.ref:
        return it.ref, "spec.volumeClaimTemplates"
    if claim in it.application.manifests:
        return claim, field
    return it.ref, f"{it.workload.pod_path}.volumes"


class PinnedVolume(Kind):
    key = "pinned-volume"
    trait = "a disk that only one node reaches"

    def harmed(self, case: Case) -> bool:
        return case.struck_nodes_had_all and is_pinned(case)

    def blocked(self, case: Case) -> bool:
        return case.fault.progress == "drain" and is_pinned(case)

    def account(self, it: Subject) -> Account:
        claim = next(ref for ref, disk in disks_of(it.application, it.workload) if disk.reach == "node")
        sentence = f"A volume ties the pods of {it.title} to their node, so that they cannot start on another."
        ref, path = _place(it, claim, "spec.storageClassName")
        return Account(sentence, ref, path, grounds.disks_assumed(it.setup, it.workload))

    def mend(self, it: Subject) -> Mend:
        advice = "Unless the program replicates its data, copy it to a new claim that other nodes can reach."
        return Mend.withheld(advice, "the class of an existing claim cannot be changed")


class AttachedVolume(Kind):
    key = "attached-volume"
    trait = "a disk for which a rollout waits for ever"
    gain = "the rollout ended"
    ends_a_stall = True

    def blocked(self, case: Case) -> bool:
        is_waiting = case.fault.progress == "rollout" and case.is_stuck_for("FailedAttachVolume")
        return is_waiting and any(disk.is_exclusive for disk in case.disks)

    def may_block(self, application: Application, workload: Workload, fault: str) -> bool:
        is_exclusive = any(disk.is_exclusive for _, disk in disks_of(application, workload))
        return fault == "rollout" and workload.surges and is_exclusive

    def account(self, it: Subject) -> Account:
        claim = next(ref for ref, disk in disks_of(it.application, it.workload) if disk.is_exclusive)
        sentence = f"The rolling update of {it.title} waits for ever if its new pod gets another node. Only "
        sentence += f"one node at a time can attach the claim {claim.name}."
        return Account(sentence, it.ref, "spec.strategy", grounds.disks_assumed(it.setup, it.workload))

    def mend(self, it: Subject) -> Mend:
        advice = "Use the strategy Recreate, so that the old pod gives the disk up first."
        if why := it.why_unpatchable():
            return Mend.withheld(advice, why)
        patch = it.patch({"strategy": {"type": "Recreate", "rollingUpdate": None}})
        return Mend(advice, (patch,), cost="Every rollout then has an outage, until the new pod is ready.")
