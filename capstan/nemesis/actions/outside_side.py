"""Puts OUTSIDE on a side of a cut. The data path knows by that name all that connects from beside the cluster.

No rule names it, so by itself it would reach all sides. It joins the side of `rest`, or else the side with most
workers, and loses the links that a machine there loses. A cut between pods alone leaves it out.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from capstan.history.effects import Names
from cluster.config.cluster_names import is_worker, split
from cluster.faults.rules import OUTSIDE, POD, Rule


def side_of_outside(sides: Sequence[Names], rest: int | None) -> int | None:
    """Returns the number of the side that the outside is on: `rest`, or else the side with the most workers.

    A tie goes to the side with the most names, and then to the last. A cut of pods without a worker returns None."""
    if rest is not None and sides[rest]:
        return rest
    names = [name for side in sides for name in side]
    if not names or (any(name.startswith(POD) for name in names) and not any(map(is_worker, names))):
        return None
    return max(range(len(sides)), key=lambda number: (sum(map(is_worker, sides[number])), len(sides[number]), number))


def covering_outside(rules: Sequence[Rule], sides: Sequence[Names], side: int, *, master_nodes: bool) -> list[Rule]:
    """A pod may be on several sides, so OUTSIDE goes beside a name that is on this side alone, if there is one."""
    own = {name for each in sides for name in each}
    elsewhere = {name for number, other in enumerate(sides) if number != side for name in other}
    beside = min(sides[side], key=lambda name: name in elsewhere)
    serving = {name for name in own if _may_serve(name, master_nodes=master_nodes)}
    return [covering for rule in rules for covering in _with_outside(rule, beside, own, serving)]


def _with_outside(rule: Rule, beside: str, own: Collection[str], serving: Collection[str]) -> Iterator[Rule]:
    """Yields the rules that also cut OUTSIDE off from what this one cuts `beside` off from, among the `own` names."""
    marked = rule
    for end, near, others in (("src", rule.src, rule.dst), ("dst", rule.dst, rule.src)):
        if beside not in near:
            continue
        far = tuple(name for name in others if name in own and name != beside)
        if not any(name in serving for name in far):
            # No request can meet this rule, but a node that the cut leaves out knows more than those of this end.
            marked = replace(marked, outside=(*marked.outside, f"beside-{end}"))
        elif far == others:
            marked = replace(marked, outside=(*marked.outside, f"with-{end}"))
        elif end == "src":
            yield replace(rule, src=(OUTSIDE,), dst=far, outside=())
        else:
            yield replace(rule, src=far, dst=(OUTSIDE,), outside=())
    yield marked


def _may_serve(name: str, *, master_nodes: bool) -> bool:
    """Returns whether a connection to a Service may lead to what a side names."""
    return name.startswith(POD) or is_worker(name) or (master_nodes and split(name)[1].startswith("master-"))
