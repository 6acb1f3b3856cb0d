"""Says how long a run has to go on until its checks can judge its end.

A check such as `replicas-reached` gives the cluster a time `within` which to react, so it cannot judge an object that
changed later than that before the end. Its finding then has `open_until`. The runner asks for that time while the run
goes on, so such a check has to work it out from the observed objects alone: reading the journal of real processes would
hold up the clients."""

from collections.abc import Iterable
from dataclasses import replace

from capstan.checkers import clusters
from capstan.checkers.checker import Check
from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.kubernetes.containers import longest_reconnect
from capstan.checkers.options import Options, resolve
from capstan.checkers.registry import CheckRequest, check_named
from capstan.history.members import of_cluster
from capstan.history.run import Run
from cluster.config import timers
from cluster.config.cluster_names import HUB
from cluster.config.spec import PROFILES

_PATIENCE = 60.0
"""The seconds for which a run waits besides the checks' own limits, at least. A cluster may never come to rest, and a
Job's time to live may be a day."""


def needing_quiet(requests: Iterable[CheckRequest]) -> list[CheckRequest]:
    return [each for each in requests if check_named(each.check).needs.quiet and each.expect != "unknown"]


def open_until(run: Run, requests: Iterable[CheckRequest]) -> float:
    """Returns the time from which these checks can judge what is worth waiting for, or 0 if nothing is open."""
    healed, _ = run.meta.phases["settle"]
    patience = max(_PATIENCE, 3 * longest_reconnect(run))
    latest = 0.0
    for request in requests:
        check = check_named(request.check)
        options = Options(resolve(check.options, request.options, request.place, run.meta))
        limit = healed + patience + 2 * options["within"]
        for part in _parts(run, check, options):
            finding = check.judge(part, options)
            latest = max([latest, *(time for time in finding.open_until if time <= limit)])
            if finding.outcome == "violated" and request.expect == "ok" and run.strikes and not check.needs.remembers:
                latest = max(latest, healed + _slower_recovery(run, check))
    return latest


def _slower_recovery(run: Run, check: Check) -> float:
    """Returns by how much the run's timers let a recovery take longer than those of the profile `fast`.

    What is wrong two seconds after healing may only wait for a Lease of 15 s to expire."""
    timing, delay = timing_of(run), check.options["within"].grows_with
    healed, _ = run.meta.phases["settle"]
    timing = replace(timing, queue_backoff_max=timers.longest_backoff(timing, healed))
    more = {name: timers.value_of(timing, name) - timers.value_of(PROFILES["fast"], name) for name in delay}
    return sum(count * max(0.0, more[name]) for name, count in delay.items())


def _parts(run: Run, check: Check, options: Options) -> list[Run]:
    names = clusters.judged_by(check, options, tuple(run.members), check.needs.kinds or ())
    return [of_cluster(run, name) for name in names if name in (HUB, *run.members)] if names else [run]
