"""Run scenarios under one seed after the other until a planted bug is found, or to show that healthy code is clean.

An exception does not count as found: the search goes on with the next seed. In healthy code it counts as a violation.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

import pytest

from tests.store.proof.random_run import Violation, run_seed
from tests.zoo.bug import Bug
from tests.zoo.bugs.store import PROOF
from tests.zoo.runner import run_scenario


@dataclass(frozen=True, slots=True)
class Found:
    """`seeds`: how many were tried; `crashes`: how many of them ended with an exception. `message` and `because`: what
    the check says."""

    bug: str
    check: str
    seed: int
    seeds: int
    crashes: int
    message: str
    because: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class NotFound:
    """`others`: findings of other checks, each as "check: message"."""

    bug: str
    seeds: int
    crashes: int
    others: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class FalseAlarm:
    """A violation or an exception in a run without a planted bug."""

    scenario: str
    seed: int
    check: str
    message: str


def find(bug: Bug, seeds: Iterable[int], *, early: bool = False) -> Found | NotFound:
    """Run the scenario of the bug until the check of the bug finds it. With `early` a run may end as soon as it has."""
    return _find_in_store(bug, seeds) if bug.scenario == PROOF else _find_in_cluster(bug, seeds, early)


def _find_in_cluster(bug: Bug, seeds: Iterable[int], early: bool) -> Found | NotFound:
    count = crashes = 0
    others: dict[str, str] = {}
    for seed in seeds:
        count += 1
        try:
            violated = run_scenario(bug.scenario, seed, bug, early=(bug.check,) if early else ()).violated
        except Exception as error:
            crashes += 1
            others.setdefault(type(error).__name__, str(error))
            continue
        if bug.check in violated:
            finding = violated[bug.check]
            return Found(bug.name, bug.check, seed, count, crashes, finding.summary, tuple(finding.because))
        for check, finding in violated.items():
            others.setdefault(check, finding.summary)
    return NotFound(bug.name, count, crashes, tuple(f"{name}: {message}" for name, message in others.items()))


def _find_in_store(bug: Bug, seeds: Iterable[int]) -> Found | NotFound:
    """The checks of tests/store/proof work while the run goes on, and the first violation ends it."""
    count = crashes = 0
    others: dict[str, str] = {}
    with pytest.MonkeyPatch.context() as patch:
        bug.install(patch)
        for seed in seeds:
            count += 1
            try:
                run_seed(seed)
            except Violation as violation:
                if violation.check == bug.check:
                    message = str(violation).removeprefix(f"{bug.check}: ")
                    return Found(bug.name, bug.check, seed, count, crashes, message, (message,))
                others.setdefault(violation.check, str(violation))
            except Exception as error:
                crashes += 1
                others.setdefault(type(error).__name__, str(error))
    return NotFound(bug.name, count, crashes, tuple(f"{name}: {message}" for name, message in others.items()))


def run_healthy(scenario: str, seed: int, *, early: Collection[str] = ()) -> FalseAlarm | None:
    """Run the scenario without a planted bug, and return the first violation. The checks named in `early` also judge
    the run while it goes on."""
    try:
        if scenario == PROOF:
            run_seed(seed)
            return None
        violated = run_scenario(scenario, seed, early=early).violated
    except Violation as violation:
        return FalseAlarm(scenario, seed, violation.check, str(violation))
    except Exception as error:
        return FalseAlarm(scenario, seed, "nothing is raised", f"{type(error).__name__}: {error}")
    for check, finding in violated.items():
        return FalseAlarm(scenario, seed, check, finding.summary)
    return None
