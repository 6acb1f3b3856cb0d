"""What earlier releases offered goes on working, with a warning that names the new place.

`tests/surface.py` reads what a release offered from its source, and compares that with what can be imported today.
"""

import asyncio
import importlib
import inspect
import io
import json
import os
import re
import subprocess
import sys
import tarfile
from pathlib import Path
from random import Random

import click
import pytest

from cluster._legacy.paths import STAYING
from tests import surface

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[1]
RELEASES = ("140a2955", "bbb46362", "4ea8d34f", "264e5c23", "6f8253fc", "0ca710d", "7bdfb46")
"""The commits whose modules, names, arguments and commands go on working."""
PACKAGES = ("cluster", "store", "nodes", "bench", "launch.py")


def sources(release, paths=PACKAGES, suffixes=(".py",)):
    archive = subprocess.run(["git", "-C", str(ROOT), "archive", release, *paths], capture_output=True)
    if archive.returncode and subprocess.run(["git", "-C", str(ROOT), "cat-file", "-e", release]).returncode:
        pytest.skip(f"the history of this checkout does not reach back to {release}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        return {f.name: tar.extractfile(f).read().decode() for f in tar if f.isfile() and f.name.endswith(suffixes)}


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("release", RELEASES)
def test_every_module_name_member_and_argument_of_an_earlier_release(release):
    missing = surface.missing(sources(release, (*PACKAGES, "capstan") if release in RELEASES[:5] else PACKAGES))
    if missing:
        pytest.fail(
            f"{len(missing)} of {release} are missing (see cluster/_legacy/names.py):\n" + "\n".join(missing), False
        )


@pytest.mark.parametrize("release", RELEASES)
def test_every_command_and_option_of_an_earlier_release(release):
    """The file holds what `surface.commands` returned in a checkout of that release."""
    from cluster.cli.main import cli

    earlier = json.loads((ROOT / "tests" / "releases" / f"commands-{release}.json").read_text())
    missing = surface.missing_commands(earlier, surface.commands(cli))
    if missing:
        pytest.fail(f"{len(missing)} of {release} are missing:\n" + "\n".join(missing), False)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("cluster.errors", "cluster._base.errors"),
        ("cluster.rpc", "cluster._world.rpc"),
        ("cluster.world", "cluster._world"),
        ("cluster.api.core.kinds", "cluster._kubernetes.api.core.kinds"),
        ("cluster.controllers.manager", "cluster._kubernetes.controllers.manager"),
        ("cluster.experiments.runner", "cluster._experiments.execution.runner"),
        ("cluster._admin.results", "cluster._library.experiments.results"),
        ("cluster._entrances.admin.results", "cluster._library.experiments.results"),
        ("cluster._entrances.admin.healer", "cluster._library.injection.healer"),
        ("cluster._entrances.admin.doctor.finding", "cluster._library.doctor.finding"),
        ("cluster._entrances.admin.federation.handle", "cluster._entrances.python.federation_handle"),
        ("nodes.dns.records", "nodes._addons.dns.records"),
        ("nodes.kubelet.runtime", "nodes._runtime.interface"),
    ],
)
def test_an_old_path_names_the_module_in_its_wing_without_a_warning(old, new):
    module = importlib.import_module(old)
    assert module is importlib.import_module(new)
    assert module.__name__ == module.__spec__.name == new


def test_an_old_path_works_in_every_form_of_import():
    code = """
import importlib.util, sys, warnings
import cluster.rpc, nodes
from cluster.controllers import manager, plan
print(cluster.errors.__name__, nodes.kubelet.__name__, manager.__name__, plan.__name__)
print([importlib.util.find_spec(name) for name in ("cluster.never", "cluster.api.never", "cluster.labs.never")])
warnings.simplefilter("ignore")
from cluster.api import births
from nodes.kubelet import runtime
print(births is importlib.import_module("cluster.api.births") and runtime is sys.modules["nodes._runtime.interface"])
"""
    names = "cluster._base.errors nodes._kubelet cluster._kubernetes.controllers.manager cluster.controllers.plan"
    assert python(code, "plain").splitlines() == [names, "[None, None, None]", "True"]


def test_an_old_path_can_be_run_as_a_program():
    def run(module):
        command = [sys.executable, "-m", module, "--list"]
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, env=os.environ | {"CAPSTAN_CORES": ""})

    old, new = run("cluster.compiled.build"), run("cluster._base.compiled.build")
    assert (old.returncode, old.stderr, old.stdout) == (0, "", new.stdout)


def test_what_the_labs_and_the_manual_import_is_a_file_at_its_old_path():
    """Editors and type checkers do not see the finder's aliases."""
    files = [*ROOT.glob("labs/**/*.py"), *ROOT.glob("docs/**/*.md"), ROOT / "README.md"]
    text = "".join(file.read_text() for file in files)
    named = set(re.findall(r"^\s*(?:from|import) ((?:cluster|nodes)\.[\w.]+)", text, re.MULTILINE))
    assert {"cluster.labs.raft", "nodes.proxy.table"} <= named <= STAYING
    for name in STAYING:
        path = ROOT / name.replace(".", "/")
        assert Path(importlib.import_module(name).__file__) in (path.with_suffix(".py"), path / "__init__.py")


def test_a_class_has_its_old_members_whatever_was_imported_first():
    code = """
import warnings
warnings.simplefilter("ignore")
from cluster.experiments.cap import CapReport
from store.service import Service
print(*(hasattr(CapReport, name) for name in ("during", "short_of_consistent")))
print(callable(Service.watch), callable(Service.publish))
"""
    assert python(code, "plain") == "True True\nTrue True"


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

    assert strategy.__name__ == "cluster._kubernetes.apiserver.registry.strategy"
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


def test_an_adapter_warns_and_gets_only_calls_that_fit_it():
    from cluster.scheduler.terms import Term

    text = {"topologyKey": "zone"}
    with pytest.warns(DeprecationWarning, match="this form of Term.of is kept for older programs only") as caught:
        assert Term.of(text, "default") == Term.of(text, "default", {})
    assert [warning.filename for warning in caught] == [__file__]
    with pytest.raises(TypeError, match="'namespace' and 'labels'"):
        Term.of(text)
    with pytest.raises(TypeError, match="not iterable"):
        Term.of({"namespaces": 1}, "default", {})


def python(code, cores):
    done = subprocess.run(
        [sys.executable, "-c", code],
        cwd=ROOT,
        env=os.environ | {"CAPSTAN_CORES": cores},
        text=True,
        capture_output=True,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.parametrize("cores", ["plain", "compiled"])
def test_a_run_of_today_loads_no_adapter_and_old_names_do_not_disturb_it(cores):
    code = """
import sys, warnings
warnings.simplefilter("error", DeprecationWarning)
from cluster.experiments.runner import simulate
from cluster.scenario.model import ClusterShape, Scenario
import cluster.apiserver.component, cluster.scheduler.component, nodes.kubelet.component
scenario = Scenario("short.yaml", "short", "A short run", shape=ClusterShape(only="store"), seconds=1.0, settle=0.0)
print(simulate(scenario, 1).meta.complete, [name for name in sys.modules if "_legacy.adapters" in name])
warnings.simplefilter("ignore")
from store.raft.leading import tick
from store.segments import Segments
from store.storage import Storage
from store.upkeep import Upkeep
from store.waiting import Waiting
print(simulate(scenario, 1, tell=lambda time, line: None).meta.complete)
"""
    assert python(code, cores) == "True []\nTrue"


EARLIER = """
from dataclasses import dataclass
LIMIT = 1
def call(a, b=1, *, c=2): ...
async def wait(): ...
class Base:
    def inherited(self): ...
@dataclass
class Box(Base):
    size: int
    color: str = "red"
    def __post_init__(self):
        self.weight = 1
    @property
    def area(self): ...
    @classmethod
    def of(cls, text): ...
"""


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("c=2", "c=2, d=3", []),
        ("LIMIT", "MOST", ["LIMIT: the name is missing"]),
        ("c=2", "d=2", ["call: no keyword c"]),
        ("a, b=1, *,", "a, *, b=1,", ["call: b is no longer argument 2"]),
        ("a, b=1", "a, z=0, b=1", ["call: argument 2 was b and is z"]),
        ("b=1", "b", ["call: b is now required"]),
        ("c=2", "c=2, d", ["call: d is now required"]),
        ("async def", "def", ["wait: is no longer async"]),
        ("Box(Base)", "Box", ["Box.inherited: the method inherited is missing"]),
        ("weight", "mass", ["Box.weight: the attribute weight is missing"]),
        ("area", "surface", ["Box.area: the attribute area is missing"]),
        ("text", "words", ["Box.of: argument 1 was text and is words; no keyword text"]),
        (' = "red"', "", ["Box.__init__: color is now required"]),
    ],
)
def test_a_planted_break_is_listed(old, new, expected, tmp_path, monkeypatch):
    (tmp_path / "planted.py").write_text(EARLIER.replace(old, new))
    monkeypatch.syspath_prepend(tmp_path)
    try:
        assert surface.missing({"planted.py": EARLIER}) == [f"planted.{line}" for line in expected]
    finally:
        del sys.modules["planted"]


def test_a_planted_break_of_a_command_is_listed():
    def group(*parameters):
        return surface.commands(click.Group(commands=[click.Command("up", params=list(parameters))]))

    earlier = group(click.Option(["--name", "-n"]), click.Option(["--world"], type=click.Choice(["sim", "proc"])))
    today = group(click.Option(["--name"], required=True), click.Option(["--world"], type=click.Choice(["sim"])))
    assert surface.missing_commands(earlier, today) == [
        "capstan up -n: is missing",
        "capstan up --world: has lost 'choice proc'",
        "capstan up --name: is now required",
    ]
    assert surface.missing_commands(earlier, {"capstan": {}}) == ["capstan up: the command is missing"]
