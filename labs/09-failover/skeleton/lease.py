"""Leader election by a Lease. README.md has the rules. All times are of this host's clock."""

from math import inf


class Candidate:
    def __init__(self, identity, lease_duration, renew_deadline):
        self.identity, self.lease_duration, self.renew_deadline = identity, lease_duration, renew_deadline

    def observe(self, lease, now):
        """The Lease as it was just read, or None."""

    def may_take(self, now):
        return False

    def record_renewal(self, lease, sent, now):
        """The write that was sent at `sent` has succeeded."""

    def leading_until(self):
        return -inf
