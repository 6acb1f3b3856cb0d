"""This pytest plugin sorts the tests into three tiers by their markers, and `--tier NAME` runs one of them.

    fast    `make test`: a test without a marker of its tier, and one that is marked `fast`
    slow    the rest of `make test-all`: a test that is marked `slow`, or `proc`
    soak    `make soak`: a test that is marked `soak`

A marker with arguments holds only for the cases that have these parameters, as `soak(fault=["zone", "drain"])` does.
"""

import re

import pytest

from tests import lanes

FAST, SLOW, SOAK = TIERS = ("fast", "slow", "soak")
MARKERS = {"fast": FAST, "soak": SOAK, "slow": SLOW, "proc": SLOW}
"""Of several markers, the first in this order decides."""
WHOLE_FILE = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(proc|slow|soak)\b(?!\()", re.MULTILINE)


def tier_of(item):
    names = {marker.name for marker in item.iter_markers() if marker.name in MARKERS and _holds_for(marker, item)}
    return next((tier for name, tier in MARKERS.items() if name in names), FAST)


def tiers_of_file(text):
    """Returns the tiers that import a file. If that misses a test's tier, the collection of `slow` fails."""
    tiers = {SLOW}
    if "mark.fast" in text or not WHOLE_FILE.search(text):
        tiers.add(FAST)
    if "mark.soak" in text:
        tiers.add(SOAK)
    return tiers


def _holds_for(marker, item):
    return all(_parameters(item).get(name) in _listed(values) for name, values in marker.kwargs.items())


def _parameters(item):
    return item.callspec.params if hasattr(item, "callspec") else {}


def _listed(values):
    return values if isinstance(values, list) else [values]


def pytest_addoption(parser):
    parser.addoption("--tier", choices=TIERS, action="append", help="run only the tests of this tier; it may repeat")


def pytest_ignore_collect(collection_path, config):
    if (wanted := config.getoption("--tier")) and collection_path.match("test_*.py"):
        return tiers_of_file(collection_path.read_text()).isdisjoint(wanted) or None
    return None


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem():
    """Refuses a marker that names a case which its test does not have, since a renamed case would change its tier."""
    cases = yield
    if isinstance(cases, list) and cases:
        for marker in cases[0].own_markers:
            if marker.name in TIERS:
                _check_cases(marker, cases)
    return cases


def _check_cases(marker, cases):
    for name, values in marker.kwargs.items():
        present = [_parameters(case).get(name) for case in cases]
        for value in _listed(values):
            if value not in present and name != "seed":  # --seeds decides which seeds there are
                pytest.fail(f"{cases[0].originalname} has no case {name}={value!r}; correct its marker", pytrace=False)


def pytest_collection_modifyitems(config, items):
    if not (wanted := config.getoption("--tier")):
        return
    importing = {path: tiers_of_file(path.read_text()) for path in {item.path for item in items}}
    chosen, others = [], []
    for item in items:
        tier = tier_of(item)
        if tier not in importing[item.path]:
            raise pytest.UsageError(
                f"{item.nodeid} belongs to the tier {tier}, which does not import its file; "
                f"write its marker in {lanes.file_of(item)}"
            )
        (chosen if tier in wanted else others).append(item)
    config.hook.pytest_deselected(items=others)
    items[:] = chosen
