"""Words what the faults did to the nodes of DaemonSets."""

from collections.abc import Iterator

from capstan.survival.phrases import distinct
from capstan.survival.report.harm_text import MARK, duration
from capstan.survival.report.result import Survival
from capstan.survival.trials.daemon_faults import BROKEN_ROLLOUT, LOST_NODE_ROLLOUT, PRESSURE, ROLLOUT
from capstan.survival.trials.grounds import NODES
from cluster.base.wording import counted, listed


def that_went_down(survival: Survival) -> list[str]:
    return distinct(name for _, name, cell in survival.nodes.cells if cell.outcome == "down")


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
        yield from _lack_sentences(survival)
    yield from _stall_sentences(survival)


def _lack_sentences(survival: Survival) -> Iterator[str]:
    """Says what was seen if no DaemonSet went down. Only two faults can then leave a node without its pod."""
    harms = [(fault, name, cell.harm) for fault, name, cell in survival.nodes.cells if cell.harm is not None]
    lacks = [(fault, name, harm) for fault, name, harm in harms if harm.nodes]
    if not lacks:
        yield f"No node lacked {_named(distinct(name for _, name, _ in harms))}."
    if passing := [(name, harm.seconds) for _, name, harm in lacks if harm.recovered]:
        names, longest = distinct(name for name, _ in passing), max(seconds for _, seconds in passing)
        yield f"Nodes lacked {_named(names)} for up to {duration(longest)} while a pod started."
    lasting = [(fault, harm.nodes) for fault, _, harm in lacks if not harm.recovered]
    if taken := [count for fault, count in lasting if fault == BROKEN_ROLLOUT]:
        yield f"A broken version took {counted(max(taken), 'node')} before its rollout stopped."
    if any(fault == PRESSURE for fault, _ in lasting):
        yield "A full disk evicted a DaemonSet's pod, as it does all ordinary pods."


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
    cells = [cell for _, _, cell in survival.nodes.cells]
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
