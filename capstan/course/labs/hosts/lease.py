"""Leader election in which a student's candidate says when to take the Lease, and how long it leads (lab 9)."""

import asyncio
from dataclasses import replace
from math import inf
from typing import Any

from capstan.course.labs.hosts.seam import Seam
from capstan.course.labs.shells import Object
from capstan.course.labs.shells.lease import LeaseShell
from cluster.api import meta
from cluster.api.coordination.holder import holder_of
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.election import Candidate, Elector
from cluster.config.spec import Timing
from cluster.world.host import Host

LEAST_DURATION = 3.0
"""The shortest Lease, in seconds. The lab's Lease does not grow under load, so a shorter one would be lost."""
ROUNDING = 0.001
"""Seconds by which right solutions may differ."""


class StudentCandidate(Candidate):
    until = -inf

    def leading_until(self) -> float:
        return -inf if self.leading_since is None else self.until


class StudentElector(Elector):
    """Reads the Lease before each renewal, as the lab's shell does."""

    candidate: StudentCandidate

    def __init__(self, seam: Seam, client: Client, host: Host, name: str, timing: Timing, *sizes: Any) -> None:
        factor = 1.0 if timing.is_lease_set else max(1.0, LEAST_DURATION / timing.leader_lease)
        duration, deadline = factor * timing.leader_lease, factor * timing.leader_renew_deadline
        self._seam, self._shell = seam, LeaseShell(seam.load)
        super().__init__(client, host, name, replace(timing, leader_lease=duration, leader_renew_deadline=deadline))

    def _new_candidate(self, identity: str) -> StudentCandidate:
        duration, deadline = self._timing.leader_lease, self._timing.leader_renew_deadline
        self._seam.ask(self._shell.boot, identity, duration, deadline)
        return StudentCandidate(identity, duration, deadline)

    def _may_write(self) -> bool:
        """The lab asks for more than client-go gives: the solution's own deadline holds after a pause too."""
        return self._host.clock.monotonic() < self.candidate.leading_until()

    async def _try_acquire_or_renew(self) -> bool:
        now, candidate = asyncio.get_running_loop().time, self.candidate
        try:
            if not self._may_take(await self._read(), now()):
                return False
            sent, write = now(), self._client.update if candidate.observed else self._client.create
            lease = await write(candidate.next_lease(self._name, self._host.clock.now()))
        except StatusError:
            return False
        self._record_renewal(lease, sent, now())
        return True

    def _may_take(self, lease: Object | None, now: float) -> bool:
        candidate, seam = self.candidate, self._seam
        candidate.observe(lease, now)
        holder, unchanged = candidate.holder, now - candidate.observed_at
        takes = seam.ask(self._shell.may_take, _shown(lease) if lease and holder else None, now)
        waits = -inf if holder in ("", candidate.identity) else candidate.lease_duration - unchanged
        if takes and waits > ROUNDING:
            text = f"takes the Lease of {holder_of(lease)} after {unchanged:.3f} s without a change"
            seam.broken("one-holder-per-lease", f"{text}, although it lasts {candidate.lease_duration:g} s")
        if not takes and waits < -ROUNDING:
            state = f"has not changed for {unchanged:.3f} s" if waits > -inf else "is its own" if holder else "is free"
            seam.broken("lease-taken-over", f"leaves a Lease alone that {state}", "no controller works")
        return takes

    def _record_renewal(self, lease: Object, sent: float, now: float) -> None:
        candidate = self.candidate
        until = self._seam.ask(self._shell.record_renewal, _shown(lease), sent, now)
        text = f"leads for {until - sent:.3f} s from the sending of its renewal, not for {candidate.renew_deadline:g} s"
        if until > sent + candidate.renew_deadline + ROUNDING:
            self._seam.broken("one-holder-per-lease", text)
        if until <= sent:
            self._seam.broken("lease-taken-over", text, "no controller works")
        candidate.record_renewal(lease, sent, now)
        candidate.until = until


def _shown(lease: Object) -> Object:
    own = {"name": meta.name_of(lease), "namespace": meta.namespace_of(lease), "uid": meta.uid_of(lease)}
    metadata = own | {"resourceVersion": str(meta.revision_of(lease))}
    return {"kind": "Lease", "metadata": metadata, "spec": {"renewTime": "", **lease["spec"]}}
