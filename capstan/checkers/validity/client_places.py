"""Says by which rule the clients of a run were put on the sides of its partitions, and where they were."""

from collections.abc import Iterator, Sequence

from capstan.checkers.checker import Places
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.fault_windows import cuts_of, fault_end, machine_of, overlaps
from capstan.checkers.validity.chances import span_of
from capstan.checkers.validity.partition_sides import (
    WITHOUT_MACHINE,
    asks_pods,
    has_only_hosts,
    is_isolation,
    listed_sides,
    side_of_client,
)
from capstan.history.effects import Names
from capstan.history.record import FINAL_MODE, Operation
from capstan.history.run import InjectedFault, Run
from cluster.base.wording import capitalized, counted
from cluster.config.cluster_names import split
from cluster.faults.rules import POD

_DEALT = "Clients without `at` are dealt out over the sides that have what they ask."
_ISOLATED = "An isolation cuts its targets off from the clients of pods without `at`."
_CONTROL_PLANE = "Only the control plane was cut, so no request had to cross the cut."
_MOST_CUTS = 8


def places_of(run: Run, *, only_control_plane: bool) -> Places | None:
    """Returns None unless a client asked during a cut. With `only_control_plane`, no request could cross any."""
    rules: dict[str, None] = {}
    where: list[str] = []
    remarks = dict.fromkeys([_CONTROL_PLANE] if only_control_plane else ())
    cuts = list({cut.groups: cut for cut in cuts_of(run)}.values())
    for cut in cuts[:_MOST_CUTS]:
        window = [(cut.since, fault_end(cut, run))]
        during = (o for o in run.operations if o.mode != FINAL_MODE and overlaps(span_of(o), window))
        clients = list({(o.client, o.site): o for o in during}.values())
        if not clients:
            continue
        for client in clients:
            if cut.place_of(client.client):
                rules[_ISOLATED if is_isolation(cut) and asks_pods(run, client) else _DEALT] = None
        sentence = _where(run, cut, clients)
        where.append(f"During `{cut.name}`, {sentence}." if cuts[1:] else f"{capitalized(sentence)}.")
        remarks.update(dict.fromkeys(_bridges(run, cut)))
        remarks.update(dict.fromkeys(_beside_hosts(run, cut, clients)))
    if where and cuts[_MOST_CUTS:]:
        where.append(f"The report has the sides of {counted(len(cuts) - _MOST_CUTS, 'more partition')}.")
    return Places(tuple(rules), tuple(where), tuple(remarks)) if where else None


def _where(run: Run, cut: InjectedFault, clients: Sequence[Operation]) -> str:
    """Returns a clause such as "the clients were with master-0 and worker-1, and none with worker-0"."""
    by_workload: dict[str, set[Names | None]] = {}
    for client in clients:
        by_workload.setdefault(workload_of(client), set()).add(side_of_client(run, cut, client))
    by_place: dict[str, list[str]] = {}
    for workload, sides in by_workload.items():
        by_place.setdefault(_place(cut, sides), []).append(workload)
    if len(by_place) == 1:
        clauses = [f"the clients were {next(iter(by_place))}"]
    else:
        clauses = [f"the clients of {some_names(names)} were {place}" for place, names in by_place.items()]
    served = {side for sides in by_workload.values() for side in sides}
    # A client of pods is of no use on a side of masters alone, and one of the store may well be.
    of_pods = all(asks_pods(run, client) for client in clients)
    empty = [side for side in cut.groups if side not in served and (not of_pods or _may_have_pods(side))]
    return "; ".join(clauses) + (f", and none with {listed_sides(empty)}" if empty and served != {None} else "")


def _place(cut: InjectedFault, sides: set[Names | None]) -> str:
    served = [side for side in cut.groups if side in sides]
    if not served:
        return "on no side, and reached all"
    place = "on every side" if len(served) == len(cut.groups) else f"with {listed_sides(served)}"
    return f"{place}, except those that reached all" if None in sides else place


def _may_have_pods(side: Names) -> bool:
    return any(name.startswith(POD) or _role(name) == "worker" for name in side)


def _bridges(run: Run, cut: InjectedFault) -> Iterator[str]:
    """Yields a sentence if the cut divides masters or workers, and leaves others of them out."""
    named = {machine_of(run, name) for side in cut.groups for name in side}
    for role in ("master", "worker"):
        divided = [side for side in cut.groups if any(_role(name) == role for name in side)]
        clusters = {split(name)[0] for side in divided for name in side}
        machines = {each for each in run.meta.machines.values() if _role(each) == role and split(each)[0] in clusters}
        if len(divided) > 1 and (left_out := sorted(machines - named)):
            yield f"The partition left out {some_names(left_out)}, which reached all sides."


def _beside_hosts(run: Run, cut: InjectedFault, clients: Sequence[Operation]) -> Iterator[str]:
    """Yields a sentence for each side that seems to have clients of the store, because they share its machines."""
    if all(has_only_hosts(run, side) for side in cut.groups):
        return  # such a cut is aimed at the links between servers
    sites = {client.site for client in clients if not asks_pods(run, client)}
    for side in cut.groups:
        if has_only_hosts(run, side) and any(machine_of(run, host) in sites for host in side):
            yield f"No client with `at` was on the side of {listed_sides([side])}, {WITHOUT_MACHINE}."


def _role(machine: str) -> str:
    return split(machine)[1].rpartition("-")[0]
