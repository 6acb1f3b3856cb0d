"""The check that all clients of a workload find the same data after healing."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check, summarize
from capstan.checkers.clients.final_readers import READ_BY_ALL, FinalRead, FinalReaders, some_names
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.base.wording import counted

NAME = "replicas-agree"


@dataclass(frozen=True, slots=True)
class _Disagreement:
    """The final reads of one key in `groups` that agree, the largest first."""

    key: str
    groups: Sequence[Sequence[FinalRead]]
    has_elements: bool


def _check(run: Run, _: Options) -> Finding:
    finals = FinalReaders(run.operations)
    compared = {key: reads for key, reads in finals.answers.items() if len(reads) > 1}
    looked_at = sum(map(len, compared.values()))
    readers = {read.reader for reads in compared.values() for read in reads}
    found = [each for key, reads in compared.items() if (each := _compare(run, key, reads))]
    figures = {"readers": float(len(readers)), "keys": float(len(compared)), "differing": float(len(found))}
    if found:
        evidence = {"operations": [group[0].number for group in found[0].groups], "key": found[0].key}
        return replace(summarize(NAME, [*map(_describe, found)], looked_at, "final reads", evidence), figures=figures)
    if finals.silent:
        return Finding(NAME, "unknown", finals.describe_silence(), looked_at)
    if alone := next((reads[0].reader for reads in finals.answers.values() if len(reads) == 1), None):
        text = f"{alone} was the only final reader of its keys, so there is nothing to compare"
        return Finding(NAME, "unknown", f"{text}; give the workload a client for each replica", missing="data")
    if not compared:
        return nothing_to_check(NAME, "final reads of own clients", "for Capstan's store, use the check converged")
    summary = f"the final reads of {len(readers)} clients agree on {counted(len(compared), 'key')}"
    return Finding(NAME, "ok", summary, looked_at, figures=figures)


def _compare(run: Run, key: str, reads: Sequence[FinalRead]) -> _Disagreement | None:
    first = run.operations[reads[0].number]
    is_set = run.meta.own_clients.get(first.workload) == "set"
    groups: dict[Any, list[FinalRead]] = {}
    for read in reads:
        groups.setdefault(frozenset(read.value or ()) if is_set else read.value, []).append(read)
    if len(groups) == 1:
        return None
    return _Disagreement(key, sorted(groups.values(), key=len, reverse=True), is_set or first.kind == "txn")


def _describe(found: _Disagreement) -> str:
    sides = [(some_names([read.reader for read in group]), group[0].value) for group in found.groups]
    start = f'the final reads of "{found.key}" differ'
    if not found.has_elements:
        values = (f"{names} found {'nothing' if value is None else repr(value)}" for names, value in sides)
        return f"{start}: {'; '.join(values)}"
    everything = dict.fromkeys(element for _, value in sides for element in value or ())
    lacks = []
    for names, value in sides:
        held = set(value or ())
        if missing := [repr(element) for element in everything if element not in held]:
            lacks.append(
                f"{names} did not find {counted(len(missing), 'element')} that others did ({some_names(missing)})"
            )
    how = "in another order" if len(sides[0][1] or ()) == len(sides[1][1] or ()) else "not equally often"
    return f"{start}: " + ("; ".join(lacks) or f"{sides[1][0]} found the same elements as {sides[0][0]}, but {how}")


def _with_pods(check: Check, options: Options) -> Check:
    return replace(check, needs=replace(check.needs, pods_read=options["pods"]))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "After healing, the final reads of all clients of a workload return the same data.",
        _check,
        ("operations",),
        {"pods": Option("integer", "the fewest pods or hosts that the final reads must reach", 2, above=0)},
        about="store",
        needs=Needs(clients=READ_BY_ALL, stake="writes", sees_losses=False),
        vary=_with_pods,
        assumes_healing=True,
    )
}
