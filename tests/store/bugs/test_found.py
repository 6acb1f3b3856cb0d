"""Every planted bug is found again, by its recorded seed or by one of some more."""

from itertools import chain, count, islice

import pytest

from tests.store.bugs import ALL
from tests.store.bugs.found import FOUND
from tests.store.proof.search import find_bug, seeds_with

MORE = 70
"""So many other seeds are tried if the recorded one has gone stale."""


@pytest.mark.slow
@pytest.mark.fast(name=["no-joint-configuration", "read-without-round"])
@pytest.mark.parametrize("name", FOUND)
def test_the_checks_find_it(name: str) -> None:
    _, seed, needs = FOUND[name]
    found_bug = find_bug(name, chain((seed,), islice(seeds_with(needs, count()), MORE)))
    assert found_bug is not None, f"run `python -m tests.store.proof --bugs {name}` and record what it says"


def test_no_bug_is_left_out() -> None:
    assert list(FOUND) == list(ALL)
