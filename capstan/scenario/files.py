"""A scenario from a file of any format that is read: ours, Chaos Mesh's resources, Litmus's engines, Chaos Toolkit's
experiments and their journals.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from capstan.scenario import application, reader, stored, yaml_source
from capstan.scenario.importers import krkn
from capstan.scenario.model import DEFAULT_PROFILE, Scenario
from capstan.scenario.parse_context import OUTAGES, SHIPPED, CheckSchemas
from capstan.scenario.stored import MINIMAL as MINIMAL
from capstan.scenario.yaml_source import YamlPart
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.inputs import Inputs
from cluster.base.files.listing import matching
from cluster.base.program import command_line, program

TOPICS = {
    "cap": "minority-with-leader",
    "partition": "minority-with-leader",
    "failover": "node-lost-during-rollout",
    "daemonset": "daemonset-flapping-node",
}
"""The scenario to begin with, for the words that a reader of the README tries as names. The most similar name would
be about something else."""


def load(path: str | Path, known: CheckSchemas | None = None, addons: tuple[str, ...] = ()) -> Scenario:
    """The scenario in a file of any format, recognized by its content. UsageError (a FileError for what is in it) with
    all that is wrong. `known`, `addons`: as for `reader.read`."""
    file = find(path)
    return _parse_file(read_text(file), file, str(path), known, addons)


def _parse_file(text: str, file: Path, place: str, known: CheckSchemas | None, addons: tuple[str, ...]) -> Scenario:
    unstated = stored.unstated_of(file)
    if unstated in (None, stored.Unstated(DEFAULT_PROFILE, "drawn")):
        return parse(text, place, file.parent, known, addons)
    return stored.stating(parse(text, place, file.parent, known, addons, unstated=unstated))


def load_with_application(
    path: str,
    known: CheckSchemas,
    manifests: Sequence[str],
    url: str,
    at_least: float | None,
    *,
    own_cluster: bool,
    stand_ins: Sequence[str] = (),
    addons: tuple[str, ...] = (),
) -> Scenario:
    """Loads a scenario, and adds manifests and clients for a URL. Its text then holds all of that, so that the run's
    folder is enough to repeat or judge it. `own_cluster`: nothing else will be in the cluster."""
    file, placed = find(path), application.read_with_places(manifests)
    text, objects = read_text(file), tuple(obj for obj, _ in placed)
    scenario = _parse_resources(yaml_source.compose_all(text, path), text, path, objects, url)
    if scenario is None:
        scenario = application.with_objects(_parse_file(text, file, path, known, addons), objects)
    elif own_cluster and not scenario.shape.objects and (wanted := _selected_pods(scenario)):
        remedy = "bring the application along with -f MANIFEST, or name a running cluster with --cluster"
        remedy += "; for Capstan's own components, select `namespaces: [kube-system]`"
        raise UsageError(f"it selects the pods {wanted}, and a new cluster has none", place=path, remedy=remedy)
    elif unstated := stored.unstated_of(file):
        scenario = stored.stating(stored.as_it_ran(scenario, unstated))
    if not objects and not url and not stand_ins:
        return scenario
    scenario = replace(scenario, stand_ins=(*scenario.stand_ins, *stand_ins))
    scenario = replace(scenario, object_places=(*scenario.object_places, *placed))
    if scenario.shape.only != "cluster":
        option = "-f" if objects else "--url" if url else "--stand-in"
        text, remedy = (
            f"{path} runs the store alone, without pods",
            "leave it out, or take a scenario of a whole cluster",
        )
        raise UsageError(text, place=option, remedy=remedy)
    if url:
        scenario = application.with_clients(scenario, url, at_least, complete=own_cluster)
    from capstan.scenario import writer

    whole = writer.dump(scenario)
    reader.read(whole, f"{path} with its application", file.parent, known)
    return replace(scenario, text=whole)


def _selected_pods(scenario: Scenario) -> str:
    names = (each.name for each in scenario.steady.conditions if each.subject == "pods")
    return next((name for name in names if not name.startswith("kube-system/")), "")


def conversion_notes(scenario: Scenario) -> list[str]:
    """Returns what the reader of another tool's file has noted about the parts that it carried over only partly."""
    return re.findall(r"Note: (.+?)\.(?= Note: |$)", scenario.teaches) if scenario.teaches.startswith("Note: ") else []


def parse(
    text: str,
    place: str,
    folder: str | Path | None = None,
    known: CheckSchemas | None = None,
    addons: tuple[str, ...] = (),
    *,
    inputs: Inputs | None = None,
    unstated: stored.Unstated | None = None,
) -> Scenario:
    """Reads a text of any format. With `unstated` it is a stored scenario, which keeps the timers that it had."""
    if unstated is None:
        return _parse(text, place, folder, known, addons, inputs, DEFAULT_PROFILE)
    return stored.as_it_ran(_parse(text, place, folder, known, addons, inputs, unstated.profile), unstated)


def _parse(
    text: str,
    place: str,
    folder: str | Path | None,
    known: CheckSchemas | None,
    addons: tuple[str, ...],
    inputs: Inputs | None,
    profile: str,
) -> Scenario:
    parts = yaml_source.compose_all(text, place)
    if (scenario := _parse_resources(parts, text, place)) is not None:
        return scenario
    if len(parts) == 1 and _is_experiment(parts[0]):
        from capstan.scenario.importers.chaostoolkit import reader as chaostoolkit_reader

        return chaostoolkit_reader.read(text, place)
    for part in parts:
        krkn.refuse(part)
    return reader.read(text, place, folder, known, addons, inputs=inputs, profile=profile)


def _parse_resources(
    parts: Sequence[YamlPart], text: str, place: str, objects: Sequence[Mapping[str, Any]] = (), url: str = ""
) -> Scenario | None:
    """Reads a file of Chaos Mesh or Litmus. Returns None for any other."""
    groups = {
        (part.fields()["apiVersion"].text or "").partition("/")[0] for part in parts if "apiVersion" in part.fields()
    }
    if "chaos-mesh.org" in groups:
        from capstan.scenario.importers.chaosmesh import reader as chaosmesh_reader

        return chaosmesh_reader.read(text, place, objects, url)
    if "litmuschaos.io" in groups or ("argoproj.io" in groups and "litmuschaos" in text):
        from capstan.scenario.importers.litmus import reader as litmus

        return litmus.read(text, place, objects)
    return None


def _is_experiment(part: YamlPart) -> bool:
    """Chaos Toolkit's: what it, or the journal of one, cannot do without."""
    known = set(part.fields())
    return "capstan" not in known and ("method" in known or {"chaoslib-version", "experiment"} <= known)


def shipped() -> list[Path]:
    """Returns the files of the shipped scenarios that need no real software. The outages come last."""
    return [*matching(SHIPPED, "*.yaml"), *sorted(matching(OUTAGES, "*.yaml"), key=name_of)]


def name_of(file: Path) -> str:
    """Returns the name by which `run` takes a shipped file."""
    return str(file.relative_to(SHIPPED).with_suffix(""))


def is_outage(scenario: Scenario) -> bool:
    return Path(scenario.folder) == OUTAGES


def listed() -> dict[str, Path]:
    """Returns the files that `scenario list` shows, by the names that `run` takes. Those on real software come last."""
    return {name_of(file): file for file in (*shipped(), *matching(SHIPPED, "real/*.yaml"))}


def shelf() -> dict[str, Path]:
    """Returns the hunts in real systems by their names, such as real/etcd/weak."""
    found = sorted(file.relative_to(SHIPPED) for file in matching(SHIPPED, "real/*/*.yaml"))
    return {str(file.with_suffix("")): SHIPPED / file for file in found if "manifest" not in str(file)}


def find(path: str | Path) -> Path:
    """A file, or the shipped scenario of that name."""
    file = Path(path)
    if file.is_file():
        return file
    names = listed() | shelf()
    for folder in ("scale", "hunt", "operator"):  # these take minutes or need helm, so they are not listed
        names |= {f"{folder}/{file.stem}": file for file in matching(SHIPPED, f"{folder}/*.yaml")}
    if str(path) in names:
        return names[str(path)]
    if file.is_dir():
        raise UsageError("a folder, and no scenario", place=str(path), remedy=f"such as {path}/NAME.yaml")
    if first := TOPICS.get(str(path).lower().removesuffix("s")):
        remedy = f"for that subject, begin with {first!r}; `{program()} scenario list` has more"
        raise UsageError("there is no such scenario", place=str(path), remedy=remedy)
    near = yaml_source.suggest(file.stem, names) if names else ""
    remedy = near if near.startswith("did") else f"a file, or a name of `{program()} scenario list`"
    raise UsageError("there is no such scenario", place=str(path), remedy=remedy)


def run_command(
    file: str,
    world: str,
    seed: int,
    schedule: str = "",
    on: str = "",
    folder: Path | None = None,
    more: Sequence[str | Path] = (),
) -> str:
    """Returns the command line that repeats a run. `folder` is where its cluster or its images are, if it needs any.
    `more` are further options."""
    options = [*more, *(("--schedule", schedule) if schedule else ()), *(("--cluster", on) if on else ())]
    scenario = Path(file) if Path(file).is_file() else file
    return command_line("run", scenario, "--world", world, "--seed", str(seed), *options, folder=folder)
