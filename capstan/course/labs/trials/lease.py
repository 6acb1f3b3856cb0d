"""Two candidates for one Lease, with clocks that differ, a leader that is paused, and an answer that comes late.

A second trial shows one candidate a Lease that changes in all ways, and asks it just before and after each limit.
"""

from math import inf

from capstan.course.labs.shells import Object
from capstan.course.labs.shells.controller import EPOCH
from capstan.course.labs.shells.lease import LeaseShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects
from cluster.api.meta import micro_timestamp

SOURCE = "client-go, package leaderelection"
RULES = {
    "one-holder-per-lease": ("A leader has stopped before another takes its Lease", SOURCE),
    "lease-taken-over": ("A holder keeps its Lease, and one that is free or not renewed is taken", SOURCE),
    "lease-on-time": ("A candidate waits no longer, and leads no shorter, than the rules say", "the lab's text"),
}
DURATION, RENEW_DEADLINE, RETRY = 15.0, 10.0, 2.0
HOST, RIVALS = "manager-1", ("manager-0", "manager-10", "manager")
MOMENT = 0.125
_ROUNDING = 1e-6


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


class Candidate:
    """One candidate, with what the rules let it conclude from the Leases that it was shown.

    Both answers are right at the very moment at which a wait ends.
    """

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.leases = sim, Objects("Lease", "kube-system")
        self.duration, self.deadline = sim.rng.choice(((15, 10), (15, 10), (6, 4), (40, 25), (60, 20)))
        self._stamp = float(EPOCH + sim.rng.choice((-300, 0, 300)))
        self.boot()

    def boot(self) -> None:
        self._shell = self.sim.start(HOST, LeaseShell)
        self._shell.boot(HOST, float(self.duration), float(self.deadline))
        self._offset = self.sim.rng.choice((0, 3, 5000)) - self.sim.now
        self._seen: Object | None = None
        self.changed, self._sent, self._deposed = self.sim.now, -inf, False
        self._judge_leading(self._shell.leading_until())

    @property
    def holder(self) -> str:
        return str(self.leases.now["manager"]["spec"]["holderIdentity"]) if self.leases.now else ""

    def write(self, holder: str, step: float) -> Object:
        """Writes the Lease with a renewTime that is `step` seconds after the last one."""
        self._stamp += step
        spec = {"holderIdentity": holder, "leaseDurationSeconds": self.duration}
        return self.leases.put("manager", spec={**spec, "renewTime": micro_timestamp(self._stamp)})

    def disturb(self) -> None:
        rng, choice = self.sim.rng, self.sim.rng.random()
        if choice < 0.1:
            self.sim.scene(f"{HOST} restarts", "kill", 0)
            self.boot()
        elif choice < 0.2 and self.holder:
            self.sim.scene("a user deletes the Lease")
            self.leases.delete("manager")
        elif self.holder in RIVALS and choice < 0.7:
            step = rng.choice((2, 2, 0.25, -120))
            self.sim.scene(f"{self.holder} renews the Lease" + ", and its clock has gone back" * (step < 0))
            self.write(self.holder, step)
        else:
            rival = rng.choice([name for name in RIVALS if name != self.holder])
            self.sim.scene(f"{rival} takes the Lease")
            self.write(rival, rng.choice((-300, 0, 300)))

    def look(self) -> bool:
        """Returns whether the candidate would take the Lease now."""
        return self.show(self.leases.now.get("manager"))

    def outwait(self) -> None:
        """Asks the candidate now, and just before and after the Lease that it has seen runs out."""
        self.look()
        for margin in (-MOMENT, MOMENT):
            self.sim.run(max(0, self.changed + self.duration + margin - self.sim.now))
            self.look()

    def show(self, lease: Object | None) -> bool:
        """Returns whether the candidate would take this Lease, which is the answer to its read."""
        sim, holder = self.sim, lease["spec"]["holderIdentity"] if lease else ""
        if (lease and lease["spec"]) != (self._seen and self._seen["spec"]):
            self.changed = sim.now
        self._seen, self._deposed = lease, self._deposed or holder != HOST
        takes, waited = self._shell.may_take(lease, sim.now + self._offset), sim.now - self.changed
        if holder in RIVALS:
            text = f"the Lease of {holder}, which it has seen unchanged for {waited:g} s of {self.duration} s"
            early, late = takes and waited < self.duration, not takes and waited > self.duration
            sim.require(not early, "one-holder-per-lease", f"{HOST} takes {text}", "two managers write as leader")
            sim.require(not late, "lease-on-time", f"{HOST} does not take {text}", "no controller works")
        else:
            text = f"{HOST} does not take {'its own Lease' if lease else 'the Lease, although there is none'}"
            sim.require(takes, "lease-on-time", text, "no controller works")
        self._judge_leading(self._shell.leading_until())
        return takes

    def renew(self, delay: float) -> None:
        sent, written = self.sim.now, self.write(HOST, 2)
        self.sim.scene(f"{HOST} writes the Lease, and the answer takes {delay:g} s")
        self.sim.run(delay)
        self.answer(written, sent)

    def answer(self, written: Object, sent: float) -> None:
        self._seen, self._sent, self._deposed = written, sent, False
        self._judge_leading(self._shell.record_renewal(written, sent + self._offset, self.sim.now + self._offset))

    def _judge_leading(self, until: float) -> None:
        """A leader may stop early once it has seen that the Lease is no longer its own."""
        now = self.sim.now
        left, right = max(0, until - self._offset - now), max(0, self._sent + self.deadline - now)
        text = f"{HOST} leads for {left:g} s more "
        if self._sent > -inf:
            text += f"by a renewal that it sent {now - self._sent:g} s ago; the renew deadline is {self.deadline} s"
        else:
            text += "without a successful renewal"
        self.sim.require(left < right + _ROUNDING, "one-holder-per-lease", text, "two managers write as leader")
        self.sim.require(left > right - _ROUNDING or self._deposed, "lease-on-time", text, "no controller works")


def _cases(sim: Simulation) -> None:
    """Asks one candidate just before and after each limit. Times are multiples of 1/8 s, which floats add exactly."""
    candidate, rng = Candidate(sim), sim.rng
    duration, deadline = candidate.duration, candidate.deadline
    for _ in range(20):
        if rng.random() < 0.45:
            candidate.disturb()
        if candidate.look() and rng.random() < 0.6:
            delay = rng.choice((0.125, 0.125, 3, (deadline + duration) / 2, duration + 5))
            if rng.random() < 0.8:
                candidate.renew(delay)
            else:
                sim.scene(f"{HOST} writes the Lease, and the answer is lost")
                candidate.write(HOST, 2)
        limit = candidate.changed + rng.choice((deadline, duration, duration)) + rng.choice((-0.125, 0.125)) - sim.now
        sim.run(limit if limit > 0 and rng.random() < 0.6 else RETRY)


TRIALS = {"lease": lease, "lease-cases": _cases}
