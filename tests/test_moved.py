"""The modules and names of an earlier release can still be imported, with a warning that names the new place."""

import ast
import asyncio
import importlib
import inspect
import subprocess
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

ROOT = Path(__file__).resolve().parents[1]
RELEASE = "7bdfb46"
"""The commit whose modules and names go on working."""
TEXTS = {"cluster.cli.session.ANEW"}
"""Texts that were constants, and now name the program as it was called."""
PROMETHEUS_FORMAT = {
    *(f"cluster.apiserver.rest.metering.{name}" for name in ("Sample", "by_kind", "family", "plain")),
    *(f"cluster.apiserver.rest.ownprocess.{name}" for name in ("PAGE", "TICK", "families")),
}
"""prometheus_client writes the format now."""


def git(*arguments: str) -> str:
    return subprocess.run(["git", "-C", str(ROOT), *arguments], capture_output=True, text=True, check=True).stdout


def public_names(source: str) -> Iterator[str]:
    for node in ast.parse(source).body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.Assign):
            yield from (n.id for target in node.targets for n in ast.walk(target) if isinstance(n, ast.Name))
        elif isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name):
            yield node.target.id


def test_every_module_and_public_name_of_the_earlier_release():
    if subprocess.run(["git", "-C", str(ROOT), "cat-file", "-e", RELEASE], capture_output=True).returncode:
        pytest.skip(f"the history of this checkout does not reach back to {RELEASE}")
    missing = []
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        for path in git("ls-tree", "-r", "--name-only", RELEASE, "cluster", "store", "nodes").split():
            if not path.endswith(".py") or path.endswith("__main__.py"):
                continue
            name = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
            module = importlib.import_module(name)
            for public in public_names(git("show", f"{RELEASE}:{path}")):
                if not public.startswith("_") and not hasattr(module, public):
                    missing.append(f"{name}.{public}")
    assert set(missing) <= TEXTS | PROMETHEUS_FORMAT


def test_a_program_for_old_paths_is_warned(monkeypatch):
    monkeypatch.delitem(sys.modules, "cluster.history.checks", raising=False)
    with pytest.warns(DeprecationWarning, match=r"cluster.history.checks is now cluster.checkers.registry"):
        module = importlib.import_module("cluster.history.checks")
    with pytest.warns(DeprecationWarning, match=r"judge is now cluster.checkers.registry.evaluate"):
        assert inspect.unwrap(module.judge) is importlib.import_module("cluster.checkers.registry").evaluate


def test_a_module_that_stays_has_its_old_names():
    from cluster.scenario import model

    with pytest.warns(DeprecationWarning, match="Target"):
        assert model.Atom is model.TargetTerm
    with pytest.raises(AttributeError, match="has no attribute 'never'"):
        model.never  # noqa: B018


def test_a_module_that_became_a_package_has_its_submodules_and_its_old_names():
    import cluster.apiserver.registry as package
    from cluster.apiserver.registry import strategy  # no warning: a test run turns it into an error

    assert strategy.__name__ == "cluster.apiserver.registry.strategy"
    with pytest.warns(DeprecationWarning, match="check_preconditions"):
        assert package.check_preconditions is strategy.check_preconditions


def test_a_run_takes_the_old_names_of_its_arguments():
    from cluster.experiments.context import RunEnvironment
    from cluster.experiments.runner import simulate
    from cluster.scenario.model import ClusterShape, Scenario

    scenario = Scenario("short.yaml", "short", "A short run", shape=ClusterShape(only="store"), seconds=1.0, settle=0.0)
    with pytest.warns(DeprecationWarning, match="'began' of RunEnvironment.__init__ is now 'started_at'"):
        environment = RunEnvironment(began="2026-01-01T00:00:00Z")
    lines = []
    with pytest.warns(DeprecationWarning, match="of simulate is now '(environment|on_progress)'"):
        run = simulate(scenario, 1, venue=environment, tell=lambda time, line: lines.append(line))
    assert run.meta.complete
    assert run.meta.began == "2026-01-01T00:00:00Z"
    assert "phase timeline" in lines


def test_faults_take_the_old_name_of_their_duration():
    from cluster.world.faults import Loss
    from cluster.world.sim import SimWorld

    with SimWorld(1) as world:
        with pytest.warns(DeprecationWarning, match="'lasting' of SimWorld.fault is now 'duration'"):
            world.run(world.fault(Loss(id="f1", probability=1.0), lasting=2.0))
        assert world.network.rules.rules[0].expires == world.time() + 2.0


def test_a_client_takes_the_old_name_of_excluded_kinds():
    from cluster.client.client import Client

    class Rpc:
        async def call(self, server, kind, body, timeout):
            return {"items": [], "excluded": body["but"]}

    client = Client(Rpc(), ("apiserver-0",), timeout=1.0)
    with pytest.warns(DeprecationWarning, match="'but' of Client.list_all is now 'exclude'"):
        listed = asyncio.run(client.list_all(but=("Pod",)))
    assert listed["excluded"] == ["Pod"]


def test_a_check_and_a_partition_take_the_old_names_of_their_arguments():
    from cluster.checkers.registry import validate_request
    from cluster.experiments.nemesis import partitions
    from cluster.scenario.model import CheckSpec

    with pytest.warns(DeprecationWarning, match="'asked' of validate_request is now 'request'"):
        validate_request(asked=CheckSpec("", "linearizable"))
    with pytest.warns(DeprecationWarning, match="'dice' of halves is now 'rng'"):
        assert partitions.halves("abcd", dice=Random(1)) == partitions.halves("abcd", rng=Random(1))


def test_a_class_that_stays_has_its_old_methods_attributes_and_arguments():
    from store.raft.config import Config
    from store.raft.node import Node, Role, Stored

    node = Node(Config("a", ("a",)), Stored(), Random(0), 0.0)
    with pytest.warns(DeprecationWarning, match="'held_up' of Node.tick is now 'was_stalled'"):
        node.tick(10.0, held_up=False)
    assert node.role is Role.LEADER
    ready = node.ready()
    with pytest.warns(DeprecationWarning, match="Ready.early is now immediate"):
        assert ready.early is ready.immediate
    with pytest.warns(DeprecationWarning, match="Node.durable is now advance"):
        assert node.durable == node.advance
