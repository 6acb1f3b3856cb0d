"""The pytest plugin with the fixture `capstan_cluster` (docs/reference/python.md).

pytest loads it in every project that has Capstan installed, so it imports nothing of `cluster`, `store` or `nodes`
until a test asks for a fixture: the project may have modules of these names.
"""

import shlex
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from capstan._exports import check_names

if TYPE_CHECKING:
    from capstan.testing.fixture import Cluster


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("capstan_up", "options of `capstan up` for the fixture capstan_cluster")


def pytest_exception_interact(call: pytest.CallInfo[object], report: pytest.CollectReport | pytest.TestReport) -> None:
    """Reports a test or a module that imports Capstan on Windows with the refusal alone, and without a traceback."""
    if sys.platform == "win32" and call.excinfo and (windows := sys.modules.get("cluster.base.windows")):
        errors = (call.excinfo.value, call.excinfo.value.__cause__)  # the collection of a module wraps the error
        if any(isinstance(error, ImportError) and str(error) == windows.REFUSAL for error in errors):
            report.longrepr = windows.REFUSAL


@pytest.fixture(scope="session")
def capstan_session(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The cluster of all tests, for fixtures that prepare it: what is there at `keep()` outlasts resets."""
    check_names()
    if sys.platform == "win32":
        from cluster.base.windows import REFUSAL

        pytest.fail(REFUSAL, pytrace=False)
    from capstan.testing.fixture import Cluster

    with Cluster(tmp_path_factory.mktemp("capstan"), shlex.split(pytestconfig.getini("capstan_up"))) as cluster:
        yield cluster


@pytest.fixture
def capstan_cluster(capstan_session: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A Kubernetes cluster with controllers and nodes, named by KUBECONFIG; healed and emptied after the test."""
    monkeypatch.setenv("KUBECONFIG", capstan_session.kubeconfig)
    yield capstan_session
    capstan_session.reset()
