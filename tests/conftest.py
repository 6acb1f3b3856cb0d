"""Options and fixtures of every test: how many seeds, and whether golden files are rewritten.

Must not hold anything that only one folder needs.
"""

from __future__ import annotations

import gc
import signal
from collections.abc import Generator

import pytest
from hypothesis import HealthCheck, settings

# How fast a loaded machine draws examples decides no test.
settings.register_profile("capstan", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("capstan")

PLAIN = ("tests/cluster/labs/", "tests/store/bugs/", "tests/store/raft/test_bugs.py", "tests/test_moved.py")
CORE = (
    "tests/store/test_",
    "tests/store/mvcc/",
    "tests/store/proof/",
    "tests/conformance/",
    "tests/sim/test_drift",
    "tests/sim/test_killed",
    "tests/sim/test_world",
    "tests/cluster/test_rpc",
    "tests/cluster/test_wire",
)
"""`make coverage` runs raft's own tests on plain Python."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--seeds", type=int, default=10, help="how many seeds randomized tests run")
    parser.addoption("--rewrite", action="store_true", help="write what came out into the golden files")


def pytest_configure(config: pytest.Config) -> None:
    """A shell has what it starts in the background ignore Ctrl-C, and so would the commands that are tried here."""
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Further seeds of a core's test run on compiled cores only: tests/sim/test_compiled.py shows that both agree."""
    for item in items:
        seed = getattr(getattr(item, "callspec", None), "params", {}).get("seed", 0)
        if item.nodeid.startswith(PLAIN):
            item.add_marker("plain")
        elif item.nodeid.startswith(CORE) and not seed:
            item.add_marker("core")


def pytest_collection_finish() -> None:
    """Modules and ten thousand test items stay to the end: no collection of garbage needs to walk through them."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(20_000, 10, 10)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """A test with an argument `seed` runs once for each, from 0: a failing one has its number in its name."""
    if "seed" in metafunc.fixturenames:
        seeds = int(metafunc.config.getoption("--seeds"))
        is_costly = metafunc.definition.get_closest_marker("costly")
        metafunc.parametrize("seed", range(max(1, seeds // 5) if is_costly else seeds))


@pytest.fixture
def rewrite(request: pytest.FixtureRequest) -> bool:
    return bool(request.config.getoption("--rewrite"))


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, None, None]:
    """Sockets that a library leaves open are collected in the test that excuses them, not in one that comes later."""
    yield
    if item.get_closest_marker("filterwarnings"):
        gc.collect()
