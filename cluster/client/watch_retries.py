"""Decides when a reflector tries again, and whether it resumes its watch or lists anew, by client-go's rules.

    Rule 1: a watch that has worked and ends is resumed at once.
    Rule 2: a watch that is refused is resumed after a back-off. A client of several apiservers stands for one behind a
            balancer, which accepts the connection and closes it; client-go repeats such a request every second.
    Rule 3: a watch that gets 429 is repeated ten times, a second apart, and then resumed after a back-off.
    Rule 4: a connection outlasts a short silence, since HTTP/2 pings after 30 s and waits 15 s for the answer. A stream
            of the bus breaks sooner, so resuming it stands for TCP's retransmission. A longer silence is an error.
    Rule 5: after any other error the reflector backs off and lists anew.
    Rule 6: client-go takes its first list from an apiserver's cache, and ours needs the store. So the back-off does not
            grow when the store has not answered that list in time.

The times are those of the profile `kubernetes`. They shrink with the keep-alive of watches.
"""

from dataclasses import dataclass
from math import inf
from random import Random
from typing import NamedTuple

from cluster.base.backoff import Backoff
from cluster.config.spec import Timing

_BROKEN = ("StreamBroken", "ServiceUnavailable", "Timeout")
EXPIRED = ("Expired", "Compacted")
_REPEATS_OF_429 = 10
_STREAM_SILENCE = 15.0
"""Seconds of silence that break a stream of the bus."""
_SILENT_ATTEMPTS = 2
"""Together with the stream that broke first, so many silent ones make up the 45 s of rule 4."""


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    second: float
    """How long one second of the rules lasts."""
    backoff: Backoff
    """Each wait is drawn between its delay and twice that."""
    reset_after: float
    """The back-off begins anew when none has begun for so many seconds."""
    relists: bool = True
    """If false, the reflector lists anew only when its revision has expired."""

    @staticmethod
    def of_component(timing: Timing) -> RetryPolicy:
        second = timing.watch_keepalive / Timing().watch_keepalive
        return RetryPolicy(second, Backoff(0.8 * second, 30 * second), 120 * second)


class Attempt(NamedTuple):
    """A watch that has ended. `reason` is that of its error, or "" if there was none."""

    reason: str
    seconds: float
    has_advanced: bool
    """Whether an event or a bookmark has brought a later revision."""


class Retry(NamedTuple):
    after: float
    relist: bool = False


class WatchRetries:
    """The failures of one reflector so far. `now` is a time of its monotonic clock."""

    def __init__(self, policy: RetryPolicy, apiservers: int, rng: Random) -> None:
        self._policy = policy
        self._apiservers = apiservers
        self._rng = rng
        self._failures = 0
        self._failed_at = -inf
        self._silent = 0
        self._throttled = 0

    def after_failed_list(self, now: float) -> Retry:
        return Retry(self._back_off(now), relist=True)

    def after_first_list_timed_out(self) -> Retry:
        return Retry(self._policy.backoff.delay(1), relist=True)

    def after_watch(self, attempt: Attempt, now: float) -> Retry:
        second = self._policy.second
        self._count(attempt)
        if attempt.reason in EXPIRED:
            return Retry(self._back_off(now), relist=True)
        if attempt.reason == "TooManyRequests":
            may_repeat = self._throttled % (_REPEATS_OF_429 + 1) != 0
            return Retry(second if may_repeat else self._back_off(now))
        if self._silent >= _SILENT_ATTEMPTS or attempt.reason not in ("", *_BROKEN):
            return Retry(self._back_off(now), self._policy.relists)
        if attempt.has_advanced or attempt.seconds >= second:
            return Retry(0.0)
        if self._apiservers > 1:
            return Retry(second / self._apiservers)
        return Retry(self._back_off(now))

    def _count(self, attempt: Attempt) -> None:
        self._throttled = self._throttled + 1 if attempt.reason == "TooManyRequests" else 0
        limit = _STREAM_SILENCE * self._policy.second
        was_silent = attempt.reason == "StreamBroken" and not attempt.has_advanced and attempt.seconds >= limit
        self._silent = self._silent + 1 if was_silent else 0

    def _back_off(self, now: float) -> float:
        if now - self._failed_at > self._policy.reset_after:
            self._failures = 0
        self._failures, self._failed_at = self._failures + 1, now
        return self._policy.backoff.delay(self._failures) * self._rng.uniform(1.0, 2.0)
