"""An election timeout that grows with the delays it observes, and is never shorter than the configured one.

On a calm machine every heartbeat arrives in time, and the configured timeout stands. On a loaded one
processes wait for the CPU for longer than that now and then, and a follower that took each such wait for a failure
would start needless elections. So the longest recent delay is remembered (a silence that ended, less the heartbeat that
was due anyway), and a silence counts as a failure only if it is `MARGIN` times as long. Delays of processes have a
heavy tail: the longest recent one predicts the next better than the mean and the deviation from which phi accrual
(Hayashibara and others, 2004) and Dynatune (Shiozaki and Nakamura, 2025) compute. The remembered delay shrinks while it
is calm. A silence longer than the cap was an outage and not a delay, and changes nothing: a member that was cut off or
stopped for long must not be slow to notice the next failure.

Why leases stay safe: a lease is counted from the configured timeout alone (leader.holds_lease), while a follower
promises, and waits, at least that long; a longer promise breaks none.
"""

from math import inf

from store.raft.config import Config

MARGIN = 4.0
"""A silence this many times as long as the longest recent delay is a failure."""
CALM_SECONDS = 20.0
"""After so long without a notable delay ..."""
FADING = 0.8
"""... the remembered one shrinks to this share: to half in a minute, to a tenth in three and a half."""


class AdaptiveTimeout:
    """All in seconds of the member's own clock. `least`: the least election timeout now. `longest`: how long a leader
    waits for a majority: while delays are observed, as long as the longest timeout that a follower may draw, so that
    the leader does not step down for a delay that its followers tolerate."""

    __slots__ = (
        "_before",
        "_cap",
        "_configured",
        "_delay",
        "_heartbeat",
        "least",
        "longest",
        "notable",
        "review_at",
        "term",
    )

    def __init__(self, config: Config) -> None:
        self._configured = config.election_seconds
        self._heartbeat = config.heartbeat_seconds
        self._cap = config.election_seconds * config.patience
        self._delay = 0.0
        self.least = self.longest = config.election_seconds
        self.term = 0
        """Of the leader that was last in contact."""
        self._before = (0, -inf)
        """The term of the leader before it, and the time of its last contact."""
        self.review_at = inf
        """When `decay` has something to do."""
        self.notable = inf
        """Silences up to this change nothing."""
        if config.patience > 1:
            self.notable = self._heartbeat + (self._configured - self._heartbeat) / (2 * MARGIN)

    def start_term(self, term: int, last_contact: float) -> None:
        """The leader of another term is in contact. The silence since the `last_contact` of the one before it was no
        delay."""
        self._before = (self.term, last_contact)
        self.term = term

    def last_contact_in(self, term: int) -> float:
        """Of the leader before the present one, if that is its term; else long ago."""
        return self._before[1] if term == self._before[0] else -inf

    def observe_silence(self, silence: float, now: float) -> None:
        """A member that was up all the time was silent for so long."""
        delay = silence - self._heartbeat
        if self.notable < silence <= self._cap and delay > self._delay:
            self.review_at = now + CALM_SECONDS
            self._remember(delay)

    def decay(self, now: float) -> None:
        """At `review_at` or later: it has been calm."""
        while self.review_at <= now:
            self.review_at += CALM_SECONDS
            self._remember(self._delay * FADING)
            if self.longest <= self._configured:
                self._delay, self.review_at = 0.0, inf

    def _remember(self, delay: float) -> None:
        self._delay = delay
        wanted = min(self._heartbeat + MARGIN * delay, self._cap)
        self.least = max(self._configured, wanted)
        self.longest = max(self._configured, 2 * wanted)
