"""Every planted bug is found by its check, and the same scenarios without a bug have no violation."""

from itertools import chain

import pytest

from tests.lanes import asked_seeds
from tests.zoo.bugs import ALL
from tests.zoo.bugs.store import PROOF
from tests.zoo.known_seeds import FIXED, KNOWN_SEEDS
from tests.zoo.search import Found, find, run_healthy

pytestmark = pytest.mark.slow

MORE_SEEDS = 12
"""Seeds to try when the recorded one does not find the bug any more."""
CLUSTER = [name for name, bug in ALL.items() if bug.scenario != PROOF]
"""tests/store/bugs finds those of the store."""
OF_RAFT = ("pre-vote-skipped",)
"""These patch a core, which only works on plain Python."""
RUNS = sorted({(ALL[name].scenario, KNOWN_SEEDS[name]) for name in CLUSTER} | set(FIXED))
CHEAP = "blackout caches departures expiry gentle lists names pods programs replication silences takeovers".split()
USUAL_RUNS = {min(run for run in RUNS if run[0] == scenario) for scenario in CHEAP} | set(FIXED)
"""Each cheap scenario runs once, and so does each seed that has shown an error. The soak has the rest of RUNS."""
SAFETY = frozenset(
    """
    addresses-distinct autoscaler-in-bounds autoscaler-shrinks-late bound-once bound-to-what-is claims-keep-volumes
    controllers-spare crash-backoff created-once cronjob-runs-once deletion-announced finalizers-held foreground-waits
    job-pods-counted-once no-overcommit nothing-new-on-not-ready-nodes one-holder-per-lease one-incarnation
    one-running-pod-per-identity one-writer-per-volume own-status placed-as-asked ports-distinct ready-after-probe
    replicas-not-exceeded rollout-available statefulset-in-order statefulset-partition status-apart taints-respected
    """.split()
)
"""Checks of what must never happen. Nothing later makes up for their violation, so a run with a bug ends there, unless
more seeds were asked for. The runs without a bug show that these checks do not object to an unfinished run as such."""


@pytest.mark.soak(
    name=[
        "stale-list",
        "watch-resumes-late",
        "bookmark-ahead",
        "delete-without-uid",
        "namespace-let-go",
        "no-expectations",
        "takes-over-at-once",
        "unready-first-kept",
        "endpoints-of-the-unready",
        "endpoints-of-the-ended",
        "toleration-seconds-ignored",
        "woken-leads-on",
        "goes-back-in-time",
        "finalizer-goes-first",
        "forbid-forgotten",
        "ttl-from-creation",
        "binding-not-resumed",
        "retain-ignored",
        "ephemeral-claim-unowned",
        "ephemeral-claim-not-awaited",
        "detached-in-use",
        "orphans-run-on",
        "endpoints-never-leave",
        "relist-not-told",
    ]
)
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.plain) if name in OF_RAFT else name for name in CLUSTER]
)
def test_the_check_finds_the_bug_and_explains_it(name: str, pytestconfig: pytest.Config) -> None:
    early = ALL[name].check in SAFETY and asked_seeds(pytestconfig) <= 1
    found = find(ALL[name], chain((KNOWN_SEEDS[name],), range(MORE_SEEDS)), early=early)
    assert isinstance(found, Found), f"run `launch.py zoo {name}`: {found}"
    assert found.check == ALL[name].check
    assert found.message
    assert found.because


@pytest.mark.parametrize(
    ("scenario", "number"), [pytest.param(*run, marks=() if run in USUAL_RUNS else pytest.mark.soak) for run in RUNS]
)
def test_no_violation_without_a_bug(scenario: str, number: int) -> None:
    assert run_healthy(scenario, number, early=SAFETY) is None
