"""Decides when the real machine is too busy for a cluster's timers, from how long its processes wait for a core.

The measure is the *wait ratio*, the time that they have waited divided by the time that they have run. It is about the
number of threads that are ahead of a process, however little that process has to do. A process that is paused, killed
or cut off does not wait for a core, so such faults cannot raise it. The simulator has no starvation.

A machine can also *stand still*, as a laptop does that sleeps. Its processes then neither run nor wait, and all their
timers expire together afterwards. The only sign of that is that the sample itself comes late.
"""

from typing import NamedTuple

STARVED = "starved"
"""The supervisor notes this event with the fields of a `Period`."""
STARVED_RATIO = 5.0
"""A cluster's own processes wake together and wait for each other, which must not lengthen a Lease. Eight busy
processes for each core give about 12."""
LEAST_WAIT = 0.1
"""Seconds of one sample, in all processes together. Less endangers no timer, whatever the ratio."""
CALM_SECONDS = 2.0
"""Starvation ends after so long without a starved sample. More would delay a failover after a brief load."""
NOTE_EVERY = 10.0
"""Seconds between the notes of a starvation that goes on."""
LEAST_STANDSTILL = 0.25
"""Seconds by which a sample is late. The shortest standstill that ends a Lease of the profile `fast` leaves so much."""


class Period(NamedTuple):
    """The processes were starved from `since` until this was noted. If it `goes_on`, another note follows.

    If the machine `stood_still` instead, that is for how many seconds at least."""

    since: float
    wait_ratio: float
    goes_on: bool
    stood_still: float = 0.0


class Starvation:
    """Turns samples into the present state, and into few notes."""

    def __init__(self, now: float) -> None:
        self.is_starved = False
        self._sampled_at = self._starved_at = self._noted_at = now
        self._ran = self._waited = 0.0
        self._wait_ratio = 0.0

    def observe(self, now: float, ran: float, waited: float, late: float = 0.0) -> Period | None:
        """Takes the seconds that all processes have run and waited since the last sample, and those by which this
        sample is late. Returns what to note."""
        began, self._sampled_at = self._sampled_at, now
        if late >= LEAST_STANDSTILL and ran + waited < late:
            return Period(began, self._wait_ratio, self.is_starved, round(late, 1))
        if ran > 0 and waited >= max(LEAST_WAIT, STARVED_RATIO * ran):
            self._starved_at = now
            self._ran += ran
            self._waited += waited
            if not self.is_starved:
                self.is_starved, self._noted_at = True, began
                return self._period(now)
        if not self.is_starved:
            return None
        self.is_starved = now - self._starved_at < CALM_SECONDS
        if self.is_starved and now - self._noted_at < NOTE_EVERY:
            return None
        return self._period(now)

    def _period(self, now: float) -> Period:
        if self._ran:  # the last period may have only calm samples
            self._wait_ratio = round(self._waited / self._ran, 1)
        since, self._noted_at = self._noted_at, now
        self._ran = self._waited = 0.0
        return Period(since, self._wait_ratio, self.is_starved)


def measurement_text(wait_ratio: float, stood_still: float = 0.0) -> str:
    if stood_still:
        return f"the cluster's processes did not run for at least {stood_still:g} s, as when a laptop sleeps"
    return f"the cluster's processes waited for a core {wait_ratio:.0f} times as long as they ran"
