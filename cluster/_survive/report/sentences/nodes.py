"""Words what the faults did to the nodes of DaemonSets."""

from collections.abc import Iterator

from cluster._survive.phrases import distinct, listed
from cluster._survive.report.harm_text import MARK
from cluster._survive.report.result import Survival
from cluster._survive.trials.daemon_faults import LOST_NODE_ROLLOUT, ROLLOUT
from cluster._survive.trials.grounds import NODES


def that_went_down(survival: Survival) -> list[str]:
    return distinct(name for row in survival.nodes.table.values() for name in row if row[name].outcome == "down")


def harm_sentences(survival: Survival) -> Iterator[str]:
    """Yields the part of the verdict that is about DaemonSets."""
    table = survival.nodes.table
    if not table:
        return
    tried = f"the {len(table)} faults{' of DaemonSets' if survival.table else ' tried'}"
    if down := that_went_down(survival):
        faults = sum(any(cell.outcome == "down" for cell in row.values()) for row in table.values())
        under = f"{faults} of {tried}" if len(table) > 1 else "the one fault tried"
        yield f"Nodes were left without {_named(down)} under {under}."
    elif survival.is_known(*survival.nodes.daemon_sets):
        names = _named(distinct(name for row in table.values() for name in row if row[name].harm is not None))
        if any(cell.harm and cell.harm.nodes for row in table.values() for cell in row.values()):
            yield f"Nodes lacked {names} only where no manifest prevents that."
        else:
            yield f"No node lacked {names}."
    yield from _stall_sentences(survival)


def _stall_sentences(survival: Survival) -> Iterator[str]:
    table, stuck = survival.nodes.table, _blocked(survival, ROLLOUT)
    if stuck:
        yield f"A rollout of {_named(stuck)} never reaches the nodes."
    if held := [name for name in _blocked(survival, LOST_NODE_ROLLOUT) if name not in stuck]:
        # A percentage allows more than one node in a larger cluster.
        sizes = [
            cell.harm.of_nodes for cell in table[LOST_NODE_ROLLOUT].values() if cell.harm and NODES in cell.assumes
        ]
        start = f"In a cluster of {sizes[0]} nodes, one" if sizes else "One"
        yield f"{start} lost node stops a rollout of {_named(held)}."


def _blocked(survival: Survival, fault: str) -> list[str]:
    return [name for name, cell in survival.nodes.table.get(fault, {}).items() if cell.harm and cell.harm.blocks]


def _named(titles: list[str]) -> str:
    names = listed([title.partition(" ")[2] for title in titles])
    return f"the DaemonSet {names}" if len(titles) == 1 else f"the DaemonSets {names}"


def legend(survival: Survival) -> str:
    cells = [cell for row in survival.nodes.table.values() for cell in row.values()]
    if not cells:
        return ""
    sentences = ["A cell says how many nodes lacked the ready pod, and for how long."]
    if not survival.table:  # otherwise the legend of the Services has said this
        sentences.insert(
            0, f"These runs were {'simulated' if survival.world == 'sim' else 'made with real containers'}."
        )
        if any(cell.assumes for cell in cells):
            sentences.append(f"A {MARK} marks what rests on an assumption.")
    return " ".join(sentences)
