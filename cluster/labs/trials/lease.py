"""Two candidates for one Lease, with clocks that differ, a leader that is paused, and an answer that comes late."""

from __future__ import annotations

from cluster.api.meta import micro_timestamp
from cluster.labs.shells import Object
from cluster.labs.shells.controller import EPOCH
from cluster.labs.shells.lease import LeaseShell
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects

SOURCE = "client-go, package leaderelection"
RULES = {
    "one-holder-per-lease": ("A leader has stopped before another takes its Lease", SOURCE),
    "lease-taken-over": ("A holder keeps its Lease, and one that is free or not renewed is taken", SOURCE),
}
DURATION, RENEW_DEADLINE, RETRY = 15.0, 10.0, 2.0


class Manager:
    """`until`: the true time up to which it would write as leader. `delay`: of the answer to its next renewal."""

    def __init__(self, sim: Simulation, name: str, leases: Objects, managers: list[Manager]) -> None:
        self.sim, self.name, self.delay = sim, name, 0.01
        self._leases, self._managers, self._offset = leases, managers, sim.rng.uniform(0, 1000)
        self._shell = sim.start(name, LeaseShell)
        self._shell.boot(name, DURATION, RENEW_DEADLINE)
        self.until = self._shell.leading_until() - self._offset
        sim.later(sim.rng.uniform(0, RETRY), self._try)

    @property
    def leads(self) -> bool:
        return self.sim.now < self.until

    def _try(self) -> None:
        sim, now = self.sim, self.sim.now + self._offset
        if self._shell.may_take(self._leases.now.get("manager"), now):
            spec = {"holderIdentity": self.name, "renewTime": micro_timestamp(EPOCH + now)}
            sim.later(self.delay, self._answered, self._leases.put("manager", spec=spec), now)
            self.delay = 0.01
        else:
            sim.later(RETRY * sim.rng.uniform(1, 1.2), self._try)

    def _answered(self, lease: Object, sent: float) -> None:
        sim, now = self.sim, self.sim.now + self._offset
        self.until = self._shell.record_renewal(lease, sent, now) - self._offset
        for other in self._managers:
            text = f"{self.name} leads by a renewal that it sent {now - sent:.1f} s ago,"
            text += f" while {other.name} leads for {other.until - sim.now:.1f} s more"
            both = other is not self and other.leads and self.leads
            sim.require(not both, "one-holder-per-lease", text, "two managers write as leader")
        sim.later(RETRY, self._try)


def lease(sim: Simulation) -> None:
    leases = Objects("Lease", "kube-system")
    managers: list[Manager] = []
    managers += [Manager(sim, f"manager-{number}", leases, managers) for number in range(2)]
    sim.scene("two managers start, with clocks that differ")
    sim.run(2 * RETRY)
    standby, leader = sorted(managers, key=lambda manager: manager.leads)
    saw = "no controller works"
    sim.insist(leader.leads, "lease-taken-over", f"{leader.name} and {standby.name} leave a free Lease alone", saw)
    stopped = sim.run(DURATION + 2 * RETRY, lambda: not leader.leads)
    sim.insist(not stopped, "lease-taken-over", f"{leader.name} does not renew its own Lease in time", saw)
    since, leader.delay = sim.now, DURATION + 5 * RETRY
    sim.scene(f"{leader.name} is paused for {leader.delay:g} s between its next renewal and the answer", "pause")
    taken = sim.run(leader.delay, lambda: standby.leads)
    sim.insist(taken, "lease-taken-over", f"{standby.name} has not taken over after {sim.now - since:.0f} s", saw)
    sim.figures["leaderless"] = round(sim.now - leader.until, 1)
    sim.run(DURATION)


TRIALS = {"lease": lease}
