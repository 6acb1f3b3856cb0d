"""One thing that is wrong."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

from cluster.base.errors import UsageError
from cluster.config.name_ranges import FEW, ranges, summary


@dataclass(frozen=True, slots=True)
class Finding:
    """`level`: with an error the cluster, or a part of it, does not work. `lost`: "" for nothing. `fix`: what
    `doctor --fix` does; it never touches stored objects, nor a key that something depends on."""

    level: Literal["error", "warning"]
    area: str
    problem: str
    remedy: str
    lost: str = ""
    fix: Callable[[], object] | None = None
    host: str = field(default="", compare=False, repr=False)
    """The host whose name begins `problem`, if many hosts can have the same problem."""
    why: str = ""
    """The headline of `capstan why` about the problem, if that knows its cause."""

    @classmethod
    def of(cls, area: str, error: UsageError, remedy: str = "", fix: Callable[[], object] | None = None) -> Finding:
        problem = f"{error.place}: {error.args[0]}" if error.place else error.args[0]
        return cls("error", area, problem, remedy or error.remedy, fix=fix)

    def __str__(self) -> str:
        text = ("\n" if "\n" in self.problem else "; ").join(filter(None, (self.problem, self.lost, self.remedy)))
        return f"{text}\nWhy: {self.why}" if self.why else text


def summed_up(findings: Sequence[Finding]) -> list[Finding]:
    """Returns the findings with one in the place of all that differ only in their host, if there are many."""
    if sum(bool(each.host) for each in findings) <= FEW:
        return list(findings)
    groups: dict[object, list[Finding]] = {}
    for each in findings:
        alike = (each.problem.removeprefix(each.host), each.remedy.replace(f" {each.host}`", "`"))
        groups.setdefault(alike if each.host else id(each), []).append(each)
    return [_of_all(first, [first.host, *(each.host for each in rest)]) for first, *rest in groups.values()]


def _of_all(finding: Finding, hosts: Sequence[str]) -> Finding:
    if len(hosts) == 1:
        return finding
    problem = f"each of {len(hosts)} hosts ({summary(hosts)}){finding.problem.removeprefix(finding.host)}"
    remedy = finding.remedy.replace(f" {finding.host}`", f" {' '.join(ranges(hosts))}`")
    return replace(finding, problem=problem, remedy=remedy)
