"""A candidate that keeps deadlines, and stops leading as soon as it sees that the Lease is no longer its own."""


class Candidate:
    def __init__(self, identity, lease_duration, renew_deadline):
        self.identity, self.lease_duration, self.renew_deadline = identity, lease_duration, renew_deadline
        self.record, self.free_at, self.until = None, 0.0, 0.0

    def observe(self, lease, now):
        record = lease and (lease["spec"]["holderIdentity"], lease["spec"]["renewTime"])
        if record is None:
            self.free_at, self.until = now, 0.0
        elif record[0] == self.identity:
            self.free_at = now
        elif record != self.record:
            self.free_at, self.until = now + self.lease_duration, 0.0
        self.record = record

    def may_take(self, now):
        return now >= self.free_at

    def record_renewal(self, lease, sent, now):
        self.until = sent + self.renew_deadline

    def leading_until(self):
        return self.until
