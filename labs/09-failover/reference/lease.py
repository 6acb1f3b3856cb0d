"""Leader election by a Lease."""

from math import inf


class Candidate:
    def __init__(self, identity, lease_duration, renew_deadline):
        self.identity, self.lease_duration, self.renew_deadline = identity, lease_duration, renew_deadline
        self.lease, self.changed_at, self.until = None, 0, -inf

    def observe(self, lease, now):
        if lease != self.lease:
            self.lease, self.changed_at = lease, now

    def may_take(self, now):
        if self.lease is None or self.lease["spec"]["holderIdentity"] == self.identity:
            return True
        return now >= self.changed_at + self.lease_duration

    def record_renewal(self, lease, sent, now):
        self.until = sent + self.renew_deadline

    def leading_until(self):
        return self.until
