"""Finds the cuts that were probably meant to divide more than they did.

`master-0 | master-1` is no split brain if master-2 reaches both, and `isolate: kubelet-1` leaves the pods of that node
within reach. Either may be meant. So these are gaps only if the scenario shows no other purpose: it names no `tests`,
awaits no reaction, has no other fault, and its checks are of a kind that such a cut cannot put to the test.
"""

from collections.abc import Iterator, Sequence

from capstan.checkers.application import struck_targets
from capstan.checkers.checker import Check
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.fault_windows import fault_end, hitting, machine_of
from capstan.checkers.reach import Reach, hosts_of
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.run import InjectedFault, Run


def gaps(run: Run, checks: Sequence[Check]) -> Iterator[Gap]:
    faults = [fault for fault in hitting(run) if not fault.did("made leader")]
    judging = [check for check in checks if not check.of_experiment]
    if not faults or not judging or not all(fault.did("cut") for fault in faults) or _shows_a_purpose(run):
        return
    if run.meta.asks_pods:
        yield from _of_kubelets(run, faults, judging)
    else:
        yield from _of_members(run, faults, judging)


def _of_kubelets(run: Run, cuts: Sequence[InjectedFault], checks: Sequence[Check]) -> Iterator[Gap]:
    if all(check.needs.requests for check in checks) and all(_isolates_kubelets(run, cut) for cut in cuts):
        nodes = sorted(machine_of(run, name) for name in struck_targets(cuts[0]))
        yield gap("only-kubelet-cut", nodes=some_names(nodes))


def _of_members(run: Run, cuts: Sequence[InjectedFault], checks: Sequence[Check]) -> Iterator[Gap]:
    if any(check.about != "store" or check.needs.requests for check in checks):
        return
    if all(_bridging_members(run, cut) for cut in cuts):
        yield gap("cut-bridged", members=some_names(_bridging_members(run, cuts[0])))


def _shows_a_purpose(run: Run) -> bool:
    began = min(fault.since for fault in hitting(run))
    return bool(run.meta.tests) or any(m.role in ("await", "change") and m.time > began for m in run.moments)


def _isolates_kubelets(run: Run, cut: InjectedFault) -> bool:
    """A cut between a kubelet and the masters alone says that it means the control plane."""
    struck = struck_targets(cut)
    if not struck or not struck.issubset(hosts_of(run, "kubelet")):
        return False
    others = {name for side in cut.groups for name in side} - struck
    return not others or any(machine_of(run, name).startswith("worker-") for name in others)


def _bridging_members(run: Run, cut: InjectedFault) -> list[str]:
    """Returns the machines of the members that are on no side of a cut between others, if all have kept a majority."""
    members, reach = hosts_of(run, "store"), Reach(run, cut)
    middle = (cut.since + fault_end(cut, run)) / 2
    if not any(reach.are_apart(one, other) for one in members for other in members):
        return []
    if not cut.groups or not all(reach.has_majority(member, members, middle) for member in members):
        return []
    named = {machine_of(run, name) for side in cut.groups for name in side}
    return sorted({machine_of(run, member) for member in members} - named)
