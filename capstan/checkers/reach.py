"""Says, by the effects of faults, which hosts did not run and which could not reach each other."""

from collections.abc import Collection, Sequence

from capstan.checkers.fault_windows import Window, machine_of, merge_windows
from capstan.history.effects import NOT_RUNNING, Effect
from capstan.history.run import InjectedFault, Run


class Reach:
    """What one fault, or several at once, did to the hosts of a run. A time without an end lasts as long as the run."""

    def __init__(self, run: Run, *faults: InjectedFault) -> None:
        self._run = run
        self._on: dict[str, list[Effect]] = {}
        self._cuts: list[tuple[frozenset[str], frozenset[str]]] = []
        self._cut_during: list[Window] = []
        for effect in (effect for fault in faults for effect in fault.effects):
            if effect.kind == "cut":
                self._cuts.append((frozenset(effect.targets), frozenset(effect.receivers)))
                self._cut_during = [self._window(effect)]
            for name in (*effect.targets, *effect.receivers):
                self._on.setdefault(name, []).append(effect)

    @classmethod
    def at(cls, run: Run, time: float) -> Reach:
        """Returns what all the faults did that were in force at this time."""
        in_force = (fault for fault in run.strikes if any(each.since <= time < each.until for each in fault.effects))
        return cls(run, *in_force)

    def _window(self, effect: Effect) -> Window:
        return effect.since, min(effect.until, max(effect.since, self._run.meta.seconds))

    def effects_on(self, host: str) -> list[Effect]:
        """Returns the effects that name the host or its machine."""
        names = dict.fromkeys((host, machine_of(self._run, host)))
        return [effect for name in names for effect in self._on.get(name, ())]

    def absences(self, host: str) -> list[Window]:
        """Returns the times in which the host did not run."""
        return merge_windows(self._window(effect) for effect in self.effects_on(host) if effect.kind in NOT_RUNNING)

    def cut_windows(self) -> list[Window]:
        return list(self._cut_during)

    def loses_messages(self, sender: str, receiver: str) -> bool:
        """Returns whether all messages are lost. A cut between machines spares the hosts within one."""
        here, there = machine_of(self._run, sender), machine_of(self._run, receiver)
        for senders, receivers in self._cuts:
            if here == there and sender not in senders and receiver not in receivers:
                continue
            if is_among(senders, sender, here) and is_among(receivers, receiver, there):
                return True
        return False

    def are_apart(self, one: str, other: str) -> bool:
        """Returns whether no request gets an answer, since at least one direction is cut."""
        return one != other and (self.loses_messages(one, other) or self.loses_messages(other, one))

    def has_majority(self, host: str, members: Sequence[str], time: float) -> bool:
        """Returns whether the host runs at this time, and can exchange messages with a majority of the members."""
        reached = [member for member in members if self.runs(member, time) and not self.are_apart(host, member)]
        return self.runs(host, time) and 2 * len(reached) > len(members)

    def runs(self, host: str, time: float) -> bool:
        return not any(since <= time < until for since, until in self.absences(host))


def is_among(names: Collection[str], host: str, machine: str) -> bool:
    """No names stand for all hosts."""
    return not names or host in names or machine in names


def hosts_of(run: Run, component: str) -> list[str]:
    """Returns the hosts of a component such as "store" or "kubelet"."""
    return [host for host in run.meta.machines if host.rpartition("-")[0] == component]
