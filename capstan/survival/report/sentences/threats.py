"""Words what takes each entrance down."""

from collections.abc import Iterator

from capstan.survival.phrases import distinct, grouped
from capstan.survival.report.entrances import chains_from
from capstan.survival.report.harm_text import MARK, harm_clause
from capstan.survival.report.result import Survival, Threat
from cluster.base.wording import listed


def entrance_lines(survival: Survival) -> Iterator[str]:
    """Yields what the table does not show: the other Services whose outages can reach each entrance."""
    indirect = grouped((threat for threat in survival.threats if threat.chain[1:]), lambda threat: threat.chain[0])
    needs = {name: tuple(distinct(threat.chain[-1] for threat in threats)) for name, threats in indirect.items()}
    mark = MARK if survival.world == "sim" else ""
    for needed, names in grouped(needs, needs.__getitem__).items():
        which = "it" if len(needed) == 1 else "any of them"
        subject = f"entrance {names[0]} needs" if len(names) == 1 else f"entrances {listed(names)} need"
        yield f"The {subject} {listed(needed)}, so requests can fail there while {which} is down{mark}."
    yield from _of_the_spared(survival)


def _of_the_spared(survival: Survival) -> Iterator[str]:
    roles, threatened = survival.roles, {threat.chain[0] for threat in survival.threats}
    spared = [name for name, role in roles.items() if role.entrance and name not in threatened]
    known = [name for name in spared if survival.is_known(*chains_from(name, roles))]
    if threatened and known:  # otherwise the headline says so
        mark = MARK if any(roles[name].ground == "assumed" for name in known) else ""
        yield f"No fault that was tried took {listed(known)} down{mark}."
    needed = (name for entrance in spared for name in chains_from(entrance, roles))
    if unasked := distinct(other for name in needed for other in roles[name].unasked):
        yield f"Nothing is known of {listed(unasked)}, which an entrance may need."


def threat_text(survival: Survival, threat: Threat) -> str:
    """Returns a sentence such as "When a pod of db hangs, web stays down (web -> api -> db).", and then its cause."""
    cause = next(finding.sentence for finding in survival.findings if finding.id == threat.finding)
    mark = MARK if threat.assumes or threat.incident.assumes else ""
    chain = f" ({' -> '.join(threat.chain)})" if threat.chain[1:] else ""
    return f"When {threat.incident.moment}, {harm_clause(threat.chain[0], threat.incident.harm)}{mark}{chain}. {cause}"
