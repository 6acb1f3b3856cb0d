"""Around a candidate with the methods of the one in cluster/client/election.py."""

from capstan.course.labs.shells import Object, Shell


class LeaseShell(Shell):
    def boot(self, identity: str, lease_duration: float, renew_deadline: float) -> None:
        self._candidate = self.load("lease").Candidate(identity, lease_duration, renew_deadline)

    def may_take(self, lease: Object | None, now: float) -> bool:
        self._candidate.observe(lease, now)
        return bool(self._candidate.may_take(now))

    def record_renewal(self, lease: Object, sent: float, now: float) -> float:
        self._candidate.record_renewal(lease, sent, now)
        return self.leading_until()

    def leading_until(self) -> float:
        until: float = self._candidate.leading_until()
        return until
