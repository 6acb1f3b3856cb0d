"""A scenario from a file of any format that is read: ours, Chaos Mesh's resources, Chaos Toolkit's experiments and
their journals.
"""

from __future__ import annotations

from pathlib import Path

from cluster.documents.reader import read_text
from cluster.errors import UsageError
from cluster.program import _command_line, program
from cluster.scenario import reader, yaml_source
from cluster.scenario.model import Scenario
from cluster.scenario.parse_context import SHIPPED, CheckSchemas
from cluster.scenario.yaml_source import YamlPart


def load(path: str | Path, known: CheckSchemas | None = None) -> Scenario:
    """The scenario in a file of any format, recognized by its content. UsageError (a FileError for what is in it) with
    all that is wrong. `known`: as for `reader.read`."""
    file = find(path)
    return parse(read_text(file), str(path), file.parent, known)


def parse(text: str, place: str, folder: Path | None = None, known: CheckSchemas | None = None) -> Scenario:
    parts = yaml_source.compose_all(text, place)
    if any(_is_chaos_mesh(part) for part in parts):
        from cluster.scenario.chaosmesh import reader as chaosmesh_reader

        return chaosmesh_reader.read(text, place)
    if len(parts) == 1 and _is_experiment(parts[0]):
        from cluster.scenario.chaostoolkit import reader as chaostoolkit_reader

        return chaostoolkit_reader.read(text, place)
    return reader.read(text, place, folder, known)


def _is_chaos_mesh(part: YamlPart) -> bool:
    version = part.fields().get("apiVersion")
    return version is not None and (version.text or "").startswith("chaos-mesh.org/")


def _is_experiment(part: YamlPart) -> bool:
    """Chaos Toolkit's: what it, or the journal of one, cannot do without."""
    known = set(part.fields())
    return "capstan" not in known and ("method" in known or {"chaoslib-version", "experiment"} <= known)


def shipped() -> list[Path]:
    """The files of the shipped scenarios, by name."""
    return sorted(SHIPPED.glob("*.yaml")) if SHIPPED.is_dir() else []


def find(path: str | Path) -> Path:
    """A file, or the shipped scenario of that name."""
    file = Path(path)
    if file.is_file():
        return file
    names = {file.stem: file for file in shipped()}
    names |= {f"scale/{file.stem}": file for file in SHIPPED.glob("scale/*.yaml")}  # minutes each: by name only
    if str(path) in names:
        return names[str(path)]
    if file.is_dir():
        raise UsageError("a folder, and no scenario", place=str(path), remedy=f"such as {path}/NAME.yaml")
    near = yaml_source.suggest(file.stem, names) if names else ""
    remedy = near if near.startswith("did") else f"a file, or a name of `{program()} scenario list`"
    raise UsageError("there is no such scenario", place=str(path), remedy=remedy)


def _run_command(file: str, world: str, seed: int, schedule: str = "", on: str = "", folder: Path | None = None) -> str:
    """Returns the command line that repeats a run. `folder` is where its cluster or its images are, if it needs any."""
    options = [*(("--schedule", schedule) if schedule else ()), *(("--on", on) if on else ())]
    scenario = Path(file) if Path(file).is_file() else file
    return _command_line("run", scenario, "--world", world, "--seed", str(seed), *options, folder=folder)
