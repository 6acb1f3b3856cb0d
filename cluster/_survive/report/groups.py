"""Groups the findings by their cause, and the Services by their results, so that thirty read like three."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, get_args

from cluster._survive.causes.evidence import severity
from cluster._survive.causes.kinds import CAUSES
from cluster._survive.causes.kinds.kind import Category
from cluster._survive.phrases import listed
from cluster._survive.report.result import Finding, Role, Standing, Survival, Threat
from cluster._survive.trials.cells import Cell
from cluster._survive.trials.harm import Harm
from cluster._survive.trials.observation import JUDGE


@dataclass(frozen=True, slots=True)
class Group:
    """Findings of one cause, the weightiest first, of which a gate makes the same. `standing` is that of the first."""

    findings: tuple[Finding, ...]
    standing: Standing | None

    @property
    def first(self) -> Finding:
        return self.findings[0]

    @property
    def fails(self) -> bool:
        return self.standing is not None and self.standing.fails

    @property
    def sentence(self) -> str:
        names = list(dict.fromkeys(finding.workload or finding.object for finding in self.findings))
        if len(names) == 1:
            return self.first.sentence
        return f"{listed(names)} have {CAUSES[self.first.cause].trait}."


def groups_of(survival: Survival) -> list[Group]:
    """Returns what fails the gate, then what takes an entrance down, then the rest by its harm."""
    threatening = {threat.finding for threat in survival.threats}
    pairs: Iterable[tuple[Finding, Standing | None]] = survival.standings or (
        (each, None) for each in survival.findings
    )
    found: dict[object, list[tuple[Finding, Standing | None]]] = {}
    for finding, standing in sorted(pairs, key=lambda pair: _weight(survival, pair[0], pair[1], threatening)):
        kind = finding.cause if finding.object else finding.sentence
        found.setdefault((kind, standing and (standing.word, standing.fails)), []).append((finding, standing))
    return [Group(tuple(finding for finding, _ in own), own[0][1]) for own in found.values()]


def _weight(survival: Survival, finding: Finding, standing: Standing | None, threatening: set[str]) -> tuple[Any, ...]:
    passes = standing is None or not standing.fails
    is_accepted = standing is not None and standing.word == "accepted"
    is_old = standing is None or standing.word not in ("new", "worse")
    is_inherent = finding.category == "inherent"
    is_minor = bool(finding.services) and all(role_of(survival, name).is_minor for name in finding.services)
    is_hidden = any(incident.behind for incident in finding.incidents)
    harm = severity(finding.incidents[0]) if finding.incidents else ()
    matters = finding.is_fatal or finding.id in threatening
    return (
        passes,
        is_inherent,
        is_accepted,
        is_old,
        is_minor,
        not matters,
        is_hidden,
        harm,
        get_args(Category).index(finding.category),
    )


def role_of(survival: Survival, name: str) -> Role:
    return survival.roles.get(name) or Role(name, entrance=JUDGE if name == JUDGE else "")


def threats_by_chain(survival: Survival) -> list[list[Threat]]:
    """Returns the threats that come through one chain together, the worst first.

    Chains count as one if they part only at their last Service, and these Services have the same causes."""
    causes = {finding.id: finding.cause for finding in survival.findings}
    chains: dict[tuple[str, ...], list[Threat]] = {}
    for threat in survival.threats:
        chains.setdefault(threat.chain, []).append(threat)
    found: dict[object, list[Threat]] = {}
    for chain, threats in chains.items():
        kinds = frozenset(causes[threat.finding] for threat in threats)
        found.setdefault((chain[:-1], kinds) if len(chain) > 1 else chain, []).extend(threats)
    return list(found.values())


def in_order(survival: Survival) -> list[str]:
    """Returns the names of the Services: the entrances first, and among equals those that suffer most."""

    def weight(name: str) -> tuple[int, int]:
        return role_of(survival, name).rank, -sum(row[name].outcome == "down" for row in survival.table.values())

    return sorted(survival.services, key=weight)


def alike_services(survival: Survival) -> Iterator[tuple[list[str], dict[str, Cell]]]:
    """Yields the Services that have the same kind of result under every fault, with their worst cell for each."""
    found: dict[object, list[str]] = {}
    for name in in_order(survival):
        kinds = tuple(_kind_of(row[name]) for row in survival.table.values())
        found.setdefault((role_of(survival, name).rank, name == JUDGE, kinds), []).append(name)
    for names in found.values():
        yield names, {fault: max((row[name] for name in names), key=_length) for fault, row in survival.table.items()}


def _kind_of(cell: Cell) -> tuple[object, ...]:
    harm = cell.harm or Harm()
    return cell.outcome, harm.recovered, harm.blocks


def _length(cell: Cell) -> float:
    harm = cell.harm or Harm()
    return harm.silence if harm.outcome == "down" else harm.seconds
