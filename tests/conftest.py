"""Options and fixtures of every test: which lane, how many seeds, and whether golden files are rewritten.

Must not hold anything that only one folder needs.
"""

import fcntl
import gc
import os
import signal
import socket
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings, strategies

from capstan.cli.command_server import client as command_client
from cluster.base import compiled
from cluster.base.files import state_search
from cluster.proc.platform import can_fork_safely
from cluster.proc.sandbox import jail
from tests import examples, lanes

pytest_plugins = [
    "tests.accounts",
    "tests.mac.skips",
    "tests.pod_networks",
    "tests.skips",
    "tests.tiers",
    "tests.watchdog",
]
_INET_NTOP = socket.inet_ntop


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--lane", choices=lanes.LANES, help="run only the tests of this lane")
    parser.addoption("--seeds", type=int, default=3, help="how many seeds randomized tests run, costly ones too")
    parser.addoption("--rewrite", action="store_true", help="write what came out into the golden files")


def pytest_configure(config: pytest.Config) -> None:
    examples.is_soaking = lanes.asked_seeds(config) > 1
    settings.register_profile(
        "capstan",
        # Where the variable CI is set, Hypothesis starts from another profile, which refuses `--hypothesis-seed`.
        parent=settings.get_profile("default"),
        max_examples=examples.examples(100),
        # How fast a loaded machine draws examples decides no test.
        deadline=None,
        suppress_health_check=[HealthCheck.too_slow],
    )
    settings.load_profile("capstan")
    # A simulated cluster has about 100,000 objects. With a lower threshold, the collector goes through each world
    # as soon as it is closed, while the test still holds it, and then once more to free it.
    gc.set_threshold(400_000, 2, 5)
    # The tests' commands are forked from a process that has their imports already (tests/proc/command_server.py).
    os.environ[command_client.VARIABLE] = command_client.OFF
    # A test sees only the clusters of its own folder, and notes none in the home folder.
    os.environ[state_search.ROOT_VARIABLE] = os.devnull
    os.environ["CAPSTAN_OVERLOAD"] = "ignore"  # the tests keep the machine busy for each other
    if jail.unavailable():
        os.environ["CAPSTAN_UNCONFINED"] = "1"  # or `lab grade` would refuse the tests' own hand-ins
    if hasattr(config, "workerinput") and "jemalloc" in os.environ.get("LD_PRELOAD", ""):
        # The Makefile's allocator is for the workers only. The programs that tests start run as they do for a user.
        for name in ("LD_PRELOAD", "PYTHONMALLOC", "MALLOC_CONF"):
            os.environ.pop(name, None)
    # A shell has what it starts in the background ignore Ctrl-C, and so would the commands that are tried here.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(trylast=True)
def pytest_sessionstart() -> None:
    """At its first test, Hypothesis asks the collector what holds its random generator, and warns if it finds nothing.
    The collector does not see frozen objects, so that test has to come before any `gc.freeze`."""
    given(strategies.none())(lambda nothing: None)()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    if (lane := config.getoption("--lane")) and collection_path.match("test_*.py"):
        return lane not in lanes.lanes_of_file(collection_path.relative_to(lanes.ROOT).as_posix()) or None
    return None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, object, object]:
    """In a new checkout all workers would compile each file at the same time. So they take turns, and one does it."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        try:
            return (yield)
        finally:
            fcntl.flock(file, fcntl.LOCK_UN)  # a process that the import has forked would keep the lock


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Further seeds of a core's test run on compiled cores only: tests/sim/test_compiled.py shows that both agree."""
    for item in items:
        if item.nodeid.startswith(lanes.PLAIN):
            item.add_marker("plain")
        elif item.nodeid.startswith(lanes.CORE) and not (
            lanes.seed_of(item) or item.nodeid.startswith(lanes.COMPILED_ONLY)
        ):
            item.add_marker("core")
    if lane := config.getoption("--lane"):
        items[:] = _of_lane(lane, items)
    if lane == "proc":
        # Each worker takes whole files, so the long ones come first.
        seconds = lanes.durations(proc=True)
        items.sort(key=lambda item: -seconds.get(lanes.file_of(item), 1.0))
    if lane in ("plain", "pure"):
        # Files of long tests come first, so that no worker ends long after the others.
        seconds, count = lanes.durations(), Counter(map(lanes.file_of, items))
        items.sort(key=lambda item: -seconds.get(file := lanes.file_of(item), 1.0) / count[file])


def _of_lane(lane: str, items: list[pytest.Item]) -> Generator[pytest.Item]:
    importing = {file: lanes.lanes_of_file(file) for file in set(map(lanes.file_of, items))}
    for item in items:
        wanted = lanes.lanes_of_test({marker.name for marker in item.iter_markers()})
        if missed := wanted - importing[lanes.file_of(item)]:
            raise pytest.UsageError(
                f"{item.nodeid} belongs to the lane {min(missed)}, which does not import its file; "
                "write its marker in that file"
            )
        if wanted == {"plain", "pure"} and not compiled.in_use():
            wanted = {"plain"}  # without compiled cores, the second run would be the same
        if lane in wanted:
            yield item


def pytest_collection_finish() -> None:
    """Modules and ten thousand test items stay to the end: no collection of garbage needs to walk through them."""
    gc.collect()
    gc.freeze()


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """A test with an argument `seed` runs once for each, from 0: a failing one has its number in its name.

    `make test` has time for the first seed only."""
    if "seed" in metafunc.fixturenames:
        costly = metafunc.definition.get_closest_marker("costly")
        usual = costly.kwargs.get("seeds", 1) if costly else metafunc.config.getoption("--seeds")
        further = range(1, lanes.asked_seeds(metafunc.config) or usual)
        metafunc.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in further)])


@pytest.fixture(scope="module")
def forked_clusters(ordinary_account: None) -> Generator[None]:
    """Has the tests' command server fork the clusters that a file starts from Python, which saves a second for each.

    Tests of that start itself, or of what a cluster inherits, go without it."""
    if not can_fork_safely():
        yield
        return
    from cluster.supervisor import prefork
    from tests.proc.command_server import forking_clusters, server

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(prefork, "subprocess", forking_clusters(server().fileno()))
        yield


@pytest.fixture
def rewrite(request: pytest.FixtureRequest) -> bool:
    return bool(request.config.getoption("--rewrite"))


def pytest_runtest_setup() -> None:
    """Importing the benchmarks' pysyncobj replaces a function that psutil needs with one for Windows."""
    socket.inet_ntop = _INET_NTOP


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Generator[None]:
    """Sockets that a library leaves open are collected in the test that excuses them, not in one that comes later.
    What a file's tests leave in caches stays to the end, like the modules."""
    yield
    if item.get_closest_marker("filterwarnings"):
        gc.collect()
    if nextitem and nextitem.path != item.path and item.config.getoption("--lane") in ("plain", "pure"):
        gc.collect()
        gc.freeze()
