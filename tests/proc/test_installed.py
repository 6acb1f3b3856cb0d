"""Capstan from a wheel of its sdist, in an environment without the checkout, in a folder whose path has a space."""

import json
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest

from capstan.campaign.dask_pool import source
from capstan.execution.recording.run_directory import load
from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster.base import compiled
from cluster.proc.process_table import root_processes
from tests.proc.harness import Shell
from tests.proc.test_shipped_scenarios import outcomes

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
BUILD = "from setuptools import build_meta; build_meta.build_{}('..')"
STORY = "minority-with-leader"


@dataclass(frozen=True, slots=True)
class Installed:
    """`folder`: where it is called. `programs`: the environment's."""

    folder: Path
    programs: Path

    def run(self, *words: str, status: int = 0) -> str:
        """What `capstan words...` printed."""
        done = _done([str(self.programs / "capstan"), *words], self.folder)
        assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout}\n{done.stderr}"
        assert "Traceback" not in done.stderr
        return done.stdout if status == 0 else done.stderr


def _done(command: Sequence[str], folder: Path) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    environment[compiled.VARIABLE] = compiled.PLAIN if compiled.obstacle() else ""  # compiling takes minutes
    environment["PATH"] = f"{Path(command[0]).parent}:{environment['PATH']}"
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def _build(kind: str, sources: Path) -> Path:
    """Builds an sdist or a wheel beside the sources, and deletes the sources."""
    built = _done([sys.executable, "-c", BUILD.format(kind)], sources)
    assert built.returncode == 0, built.stderr
    shutil.rmtree(sources)
    (archive,) = sources.parent.glob("*.whl" if kind == "wheel" else "*.tar.gz")
    return archive


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Installed:
    place = tmp_path_factory.mktemp("a place")
    # A copy: what earlier builds have left in the checkout would get into the wheel.
    ignored = shutil.ignore_patterns(".*", "__pycache__", "build", "dist", "*.egg-info")
    shutil.copytree(ROOT, place / "sources", symlinks=True, ignore=ignored)
    assert [path for path in place.rglob("*") if path.is_symlink()] == [], "Git for Windows checks out no links"
    subprocess.run(["tar", "xf", _build("sdist", place / "sources")], cwd=place, check=True)
    (unpacked,) = place.glob("capstan-*/")
    if not compiled.obstacle():  # so that the build finds them up to date
        shutil.copytree(ROOT / compiled.LIBRARY, unpacked / compiled.LIBRARY)
    wheel = _build("wheel", unpacked)
    venv.create(place / "env", symlinks=True)
    programs = place / "env" / "bin"
    pip = [sys.executable, "-m", "pip", "--python", str(programs / "python"), "--disable-pip-version-check"]
    done = _done([*pip, "install", "--quiet", "--no-index", "--no-deps", str(wheel)], place)
    assert done.returncode == 0, done.stderr
    # The dependencies of this environment, but not its link to the checkout: its own .pth files are not read from here.
    own = Path(sysconfig.get_path("purelib", vars={"base": str(place / "env")}))
    borrowed = dict.fromkeys(sysconfig.get_path(name) for name in ("purelib", "platlib"))
    (own / "dependencies.pth").write_text("\n".join(borrowed))
    (place / "work").mkdir()
    return Installed(place / "work", programs)


def test_nothing_comes_from_the_checkout(installed: Installed) -> None:
    code = (
        "import importlib.util, json;"
        "names = ('launch', 'capstan', 'cluster', 'nodes', 'store', 'bench', 'tests', 'scenarios');"
        "found = {name: importlib.util.find_spec(name) for name in names};"
        "print(json.dumps({name: spec and spec.origin for name, spec in found.items()}))"
    )
    done = _done([str(installed.programs / "python"), "-c", code], installed.folder)
    found = json.loads(done.stdout)
    there = {name for name, origin in found.items() if origin}
    assert there == {"launch", "capstan", "cluster", "nodes", "store"}
    assert all(Path(found[name]).is_relative_to(installed.programs.parent) for name in there)


def test_shipped_scenarios_are_listed(installed: Installed) -> None:
    stories = json.loads(installed.run("scenario", "list", "-o", "json"))
    more = {f"{each}/{file.stem}" for each in ("outages", "real") for file in ROOT.glob(f"scenarios/{each}/*.yaml")}
    assert {story["name"] for story in stories} == {file.stem for file in (ROOT / "scenarios").glob("*.yaml")} | more
    (folder,) = installed.programs.parent.glob("lib/*/site-packages/cluster/scenarios")
    for pattern in ("*.yaml", "real/*/client.py", "real/*/README.md"):
        assert len(list(folder.rglob(pattern))) == len(list((ROOT / "scenarios").rglob(pattern))) > 0
    assert [story["title"] for story in stories if "cannot be read" in story["title"]] == []
    assert installed.run("scenario", "show", STORY) == (ROOT / "scenarios" / f"{STORY}.yaml").read_text()


def test_the_shop_is_shipped_whole(installed: Installed) -> None:
    def contents(folder: Path) -> dict[Path, bytes]:
        found = (path.relative_to(folder) for path in folder.rglob("*") if path.is_file())
        return {path: (folder / path).read_bytes() for path in found if not {"__pycache__", ".capstan"} & {*path.parts}}

    (shop,) = installed.programs.parent.glob("lib/*/site-packages/cluster/scenarios/shop")
    assert contents(shop) == contents(ROOT / "scenarios/shop")
    assert Path("web/Dockerfile") in contents(shop)


def test_dask_takes_the_wheel_for_the_same_capstan(installed: Installed) -> None:
    ask = "from capstan.campaign.dask_pool import source; print(source())"
    assert _done([str(installed.programs / "python"), "-c", ask], installed.folder).stdout.strip() == source()


def test_a_scenario_gives_the_same_result_as_in_the_checkout(installed: Installed) -> None:
    said = installed.run("run", STORY, "--world", "sim", "--seed", "3", "--out", "in the sim", "--details")
    assert f"replay: capstan run {STORY} --world sim --seed 3" in said
    run, _ = load(installed.folder / "in the sim")
    assert run.meta.digest == simulate(files.load(STORY), 3).meta.digest
    assert "<script" in (installed.folder / "in the sim" / "report.html").read_text()


def test_labs_travel_in_the_wheel(installed: Installed) -> None:
    said = installed.run("lab", "start", "4", "--student", "ada")
    assert f"capstan lab check '{installed.folder}/lab-04-disks'" in said
    verified = installed.run("lab", "verify", "10", "--seeds", "1", "--sets", "1", "--no-mutants")
    assert "reference: full points" in verified
    (course,) = installed.programs.parent.glob("lib/*/site-packages/cluster/labs/course")
    shipped = [file for file in (ROOT / "labs").glob("[0-9]*/**/*.*") if file.suffix != ".pyc"]
    assert [file for file in shipped if not (course / file.relative_to(ROOT / "labs")).is_file()] == []


@pytest.mark.soak
def test_a_campaign_has_workers(installed: Installed) -> None:
    printed = json.loads(installed.run("run", STORY, "--seeds", "2", "--jobs", "2", "-o", "json"))
    assert printed["outcomes"] == {"holds": 2}


@pytest.mark.soak
def test_a_scenario_has_the_simulators_outcomes_on_real_processes(installed: Installed, tmp_path: Path) -> None:
    printed = json.loads(installed.run("run", STORY, "--world", "proc", "--out", "real", "-o", "json"))
    assert (printed["world"], printed["outcome"]) == ("proc", "holds")
    assert outcomes(printed) == outcomes(Shell(tmp_path).data("run", STORY, "--world", "sim", "--no-report"))
    cluster = installed.folder / "real" / "cluster"
    assert (root_processes(cluster), cluster.exists()) == ([], False)


@pytest.mark.soak
def test_the_engines_are_compared(installed: Installed) -> None:
    printed = json.loads(installed.run("cap", "--engines", "raft,eventual", "--seconds", "2", "-o", "json"))
    assert [engine["problems"] for engine in printed["engines"]] == [[], []]
    assert "capstan cap --engines raft,eventual" in Path(printed["page"]).read_text()


@pytest.mark.soak
def test_the_tour_passes(installed: Installed) -> None:
    data = json.loads(installed.run("tour", "-o", "json"))
    assert data["failed"] == []
    assert len(data["up"]["pids"]) == 19
    assert all(data["deployment"]["answers"].values())
    ledger = {(row["side"], row["what"]): row for row in data["cap"]["ledger"]}
    assert ledger["minority", "write"]["answered"] == 0
    assert ledger["minority", "serializable read"]["stale"] > 0
    assert ledger["majority", "write"]["answered"] > 0
    assert data["cap"]["linearizable"] == "ok"
    assert [s["name"] for s in data["failover"]["steps"] if s["seconds"] is None] == []
    assert ["web", "api", "db"] in data["survive"]["chains"]
    assert max(data["daemonset"]["most_per_node"].values()) == 1
    assert (data["down"]["left"], data["down"]["ports"], data["down"]["sockets"]) == ([], [], [])


@pytest.mark.parametrize(
    ("words", "printed"),
    [
        (("zoo", "--list"), "the planted bugs are part of the source tree's tests, and are not installed"),
        (("bench", "boot"), "the benchmarks are part of the source tree, and are not installed"),
        (("run",), "see `capstan run --help`"),
        (("run", "no-such"), "a name of `capstan scenario list`"),
    ],
)
def test_missing_parts_are_reported(words: tuple[str, ...], printed: str, installed: Installed) -> None:
    assert printed in installed.run(*words, status=2)


def test_the_wheel_has_the_compiled_cores_of_its_checkout(installed):
    ask = "from cluster import compiled; compiled.select('compiled'); import store.member; print(compiled.in_use())"
    done = _done([str(installed.programs / "python"), "-c", ask], installed.folder)
    assert done.stdout.strip() == str(not compiled.obstacle()), done.stderr
