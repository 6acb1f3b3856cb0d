"""Words what takes each entrance down."""

from collections.abc import Iterator, Sequence

from cluster._survive.causes.kinds import CAUSES
from cluster._survive.phrases import distinct, grouped, listed
from cluster._survive.report.entrances import chains_from
from cluster._survive.report.harm_text import MARK, harm_text
from cluster._survive.report.result import Survival, Threat


def entrance_lines(survival: Survival) -> Iterator[str]:
    """Yields what takes each entrance down, and then the entrances that nothing did."""
    roles = survival.roles
    if len(roles) < 2:
        return
    for threats in threats_by_chain(survival):
        yield threat_text(survival, threats)
    threatened = {threat.chain[0] for threat in survival.threats}
    if spared := [name for name, role in roles.items() if role.entrance and name not in threatened]:
        mark = MARK if any(roles[name].ground == "assumed" for name in spared) else ""
        needed = (name for entrance in spared for name in chains_from(entrance, roles))
        unasked = distinct(other for name in needed for other in roles[name].unasked)
        gap = f" But nothing is known of {listed(unasked)}, which may be needed for an answer." if unasked else ""
        yield f"No fault that was tried took {listed(spared)} down.{mark}{gap}"


def threats_by_chain(survival: Survival) -> list[list[Threat]]:
    """Returns the threats that come through one chain together, the worst first.

    Chains count as one if they part only at their last Service, and these Services have the same causes."""
    causes = {finding.id: finding.cause for finding in survival.findings}
    found: dict[object, list[Threat]] = {}
    for chain, threats in grouped(survival.threats, lambda threat: threat.chain).items():
        kinds = frozenset(causes[threat.finding] for threat in threats)
        found.setdefault((chain[:-1], kinds) if len(chain) > 1 else chain, []).extend(threats)
    return list(found.values())


def threat_text(survival: Survival, threats: Sequence[Threat]) -> str:
    """Returns a sentence such as "web needs api needs db, which has one pod", with the worst harm."""
    causes = {finding.id: finding.cause for finding in survival.findings}
    traits = distinct(CAUSES[causes[threat.finding]].trait for threat in threats)
    worst = threats[0]
    ends = distinct(threat.chain[-1] for threat in threats)
    subject = " needs ".join([*worst.chain[:-1], listed(ends)])
    if len(worst.chain) > 1:
        subject += ", each of which" if len(ends) > 1 else ", which"
    mark = MARK if worst.assumes or worst.incident.assumes else ""
    harm = harm_text(worst.incident.harm)
    return f"{subject} has {listed(traits)}. When {worst.incident.moment}: {harm}{mark}."
