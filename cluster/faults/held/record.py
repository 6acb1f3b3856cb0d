"""Knows which faults hold which hosts and clocks, and what follows from that. It changes nothing in a world."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Literal

from cluster.faults.held.owners import Owner, Sender

Stopped = Literal["down", "paused"]
State = Literal["running", "paused", "down"]


@dataclass(slots=True)
class Hold:
    """One fault's hold on one host. With a `borrower`, it is out of force until that run ends."""

    state: Stopped
    borrower: Owner | None = None


@dataclass(frozen=True, slots=True)
class Skew:
    """A wall clock that was off by `offset` seconds at the true time `since`, and runs at `rate` times true time."""

    offset: float = 0.0
    rate: float = 1.0
    since: float = 0.0

    @property
    def is_true(self) -> bool:
        return self.offset == 0 and self.rate == 1

    def at(self, now: float) -> Skew:
        """Returns the same clock as of a later time, with what it has gained meanwhile."""
        return Skew(self.offset + (now - self.since) * (self.rate - 1), self.rate, now)


@dataclass(slots=True, eq=False)
class HeldFault:
    """A fault that is more than its rules. Users know it by its `id`, such as h1, and requests by its `key`."""

    id: str
    key: str
    type: str
    since: float
    owner: Owner | None
    """The owner is None for a fault that an earlier supervisor has left."""
    holds: dict[str, Hold] = field(default_factory=dict)
    skews: dict[str, Skew] = field(default_factory=dict)
    drifts: dict[str, float] = field(default_factory=dict)
    """The rate of each machine's monotonic clock."""
    targets: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    """The rules by which it reaches containers. They begin and end with it."""
    wipes: bool = False
    is_loop: bool = False
    """Whether a client keeps the fault going, so that it ends with that client."""
    is_stored: bool = False
    """Whether the fault is in the cluster's store, so that only a client of the cluster can undo it."""
    is_due: bool = False
    """Whether the healer is to undo this stored fault once it has no client. Any other stays until it is healed."""
    holder: str = ""
    """The word under which it keeps nodes cordoned. Any client can end the cordon with it."""
    expires: float = 0.0
    client: object | None = None
    """The client that waits to undo it."""

    @property
    def needs_client(self) -> bool:
        return self.is_loop or self.is_stored

    @property
    def is_idle(self) -> bool:
        return not (self.holds or self.skews or self.drifts or self.needs_client)

    def hosts_in(self, state: Stopped) -> list[str]:
        """Returns the sorted hosts that it holds in this state, without those that a run has borrowed."""
        return sorted(name for name, hold in self.holds.items() if hold == Hold(state))


class FaultsInForce:
    """The faults that hold hosts and clocks, in the order in which they began."""

    def __init__(self) -> None:
        self._faults: dict[str, HeldFault] = {}
        self.begun = 0
        """The number of faults so far, with those that have ended."""

    def __iter__(self) -> Iterator[HeldFault]:
        return iter(list(self._faults.values()))

    def get(self, key: str) -> HeldFault | None:
        return self._faults.get(key)

    def add(self, key: str, type: str, owner: Owner | None, now: float) -> HeldFault:
        self.begun += 1
        fault = self._faults[key] = HeldFault(f"h{self.begun}", key, type, now, owner)
        return fault

    def fault_of(self, sender: Sender, type: str, target: str, now: float) -> HeldFault:
        """Returns the fault that a request names. One that names none gets a fault of this type for its target."""
        key = sender.key or f"{type} {target}"
        return self.get(key) or self.add(key, sender.type or type, sender.owner, now)

    def remove(self, fault: HeldFault) -> None:
        del self._faults[fault.key]

    # ── hosts ────────────────────────────────────────────────────────────────────────────────────────────────

    def wanted(self, host: str) -> State:
        """Returns the state that the faults in force leave to a host."""
        holds = [fault.holds[host] for fault in self._faults.values() if host in fault.holds]
        if Hold("down") in holds:
            return "down"
        return "paused" if Hold("paused") in holds else "running"

    def hold(self, fault: HeldFault, hosts: Collection[str], state: Stopped) -> None:
        for host in hosts:
            if fault.holds.get(host) != Hold("down"):  # a fault's own pause does not bring back what it has killed
                fault.holds[host] = Hold(state)

    def give_up(self, key: str, hosts: Collection[str], state: Stopped) -> None:
        """Ends one fault's holds of these hosts in a state."""
        if fault := self.get(key):
            for host in _held(fault, hosts, (state,)):
                del fault.holds[host]

    def overrule(self, owner: Owner | None, hosts: Collection[str], *states: Stopped) -> list[HeldFault]:
        """Ends all holds of these hosts in the states, and returns the faults that had one.

        An owner that borrows only sets the holds of others aside."""
        overruled = []
        for fault in self._faults.values():
            held = _held(fault, hosts, states)
            is_borrowed = owner is not None and owner.borrows and fault.owner is not owner
            for host in held:
                if is_borrowed:
                    fault.holds[host].borrower = owner
                else:
                    del fault.holds[host]
            if held:
                overruled.append(fault)
        return overruled

    def give_back(self, borrower: Owner) -> dict[HeldFault, list[str]]:
        """Puts the holds in force again that a run has set aside, and returns their hosts by fault."""
        returned: dict[HeldFault, list[str]] = {}
        for fault in self._faults.values():
            for host, hold in fault.holds.items():
                if hold.borrower is borrower:
                    hold.borrower = None
                    returned.setdefault(fault, []).append(host)
        return returned

    # ── clocks ───────────────────────────────────────────────────────────────────────────────────────────────

    def skew_of(self, machine: str, now: float) -> Skew:
        settings = [fault.skews[machine] for fault in self._faults.values() if machine in fault.skews]
        return settings[-1].at(now) if settings else Skew(since=now)

    def drift_of(self, machine: str) -> float:
        rates = [fault.drifts[machine] for fault in self._faults.values() if machine in fault.drifts]
        return rates[-1] if rates else 1.0

    def set_skew(self, sender: Sender, machine: str, skew: Skew, *, holds: bool) -> list[HeldFault]:
        """Replaces the sender's setting of a wall clock, or without a key all. Returns the faults that were overruled.

        True time is the end of a setting, unless a named fault `holds` the clock at it."""
        replaced = [fault for fault in self._replaced_by(sender) if fault.skews.pop(machine, None)]
        if not skew.is_true or (holds and sender.key):
            type = "clockJump" if skew.rate == 1 else "clockDrift"
            self.fault_of(sender, type, machine, skew.since).skews[machine] = skew
        return [] if sender.key else replaced

    def set_drift(self, sender: Sender, machine: str, rate: float, now: float, *, holds: bool) -> list[HeldFault]:
        """Does for the rate of a monotonic clock what `set_skew` does for a wall clock."""
        replaced = [fault for fault in self._replaced_by(sender) if fault.drifts.pop(machine, None)]
        if rate != 1 or (holds and sender.key):
            self.fault_of(sender, "clockDrift", machine, now).drifts[machine] = rate
        return [] if sender.key else replaced

    def _replaced_by(self, sender: Sender) -> list[HeldFault]:
        return [fault for fault in self._faults.values() if sender.key in ("", fault.key)]


def _held(fault: HeldFault, hosts: Collection[str], states: Collection[Stopped]) -> list[str]:
    return [host for host in hosts if host in fault.holds and fault.holds[host].state in states]
