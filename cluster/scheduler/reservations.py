"""Volumes that were chosen for pods on their way to a node, until the watch shows them bound."""

from dataclasses import dataclass, field

from cluster.api import meta
from cluster.api.views import Object


@dataclass(frozen=True, slots=True)
class VolumePlan:
    """What binds a pod's claims once it has a node: volumes that exist, and claims for which one is to be made."""

    existing: tuple[tuple[Object, Object], ...] = ()
    """(claim, volume)."""
    provisioned: tuple[Object, ...] = ()

    @property
    def claims(self) -> tuple[Object, ...]:
        return *(claim for claim, _ in self.existing), *self.provisioned


@dataclass(slots=True)
class Reservations:
    """Plans that are being carried out, with the chosen node, by the key of their pod."""

    plans: dict[str, tuple[str, VolumePlan]] = field(default_factory=dict)

    def nodes(self) -> dict[str, str]:
        """For each claim the node that was chosen."""
        return {meta.key_of(claim): node for node, plan in self.plans.values() for claim in plan.claims}

    def volumes(self) -> dict[str, str]:
        """For each volume the claim that gets it."""
        pairs = (pair for _, plan in self.plans.values() for pair in plan.existing)
        return {meta.name_of(volume): meta.key_of(claim) for claim, volume in pairs}

    def drop(self, pod: str, plan: VolumePlan) -> None:
        """The plan is carried out, or given up."""
        if pod in self.plans and self.plans[pod][1] is plan:
            del self.plans[pod]
