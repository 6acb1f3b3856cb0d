"""Reads the scenario of a trial, and says which of its checks can earn points by themselves.

A check is *self-reported* if it judges what the student's hosts show or decide, since they could make that up. It earns
its points only while the trial's other checks have theirs. So does a limit on messages, which silence would meet.
"""

import ast
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from string import Template
from typing import Any

from capstan.checkers import message_counts
from capstan.checkers.measures import labels_of
from capstan.checkers.registry import CHECKS
from capstan.course.labs.definition import Lab
from capstan.course.labs.scenarios import documents
from capstan.course.labs.scenarios.fields import ScenarioTrials, Trial
from capstan.course.labs.scenarios.handed_out import entry_points, needed_by, runs_marked_lines
from capstan.course.labs.scenarios.marks import BEGIN, END
from capstan.scenario import reader, stored, writer
from capstan.scenario.model import CheckSpec, Scenario
from capstan.scenario.workloads import own_programs
from capstan.scenario.workloads.own_client import program_words
from cluster.base.errors import UsageError
from cluster.base.files.inputs import Inputs
from cluster.config.added_hosts import rule_name


@dataclass(frozen=True, slots=True)
class Prepared:
    """A trial for one student. `files` are the lab's, and `rules` has the name in grades of each check."""

    trial: Trial
    scenario: Scenario
    text: str
    """The scenario for the solution's process. That opens no files, so this text has their contents within it."""
    files: Mapping[str, str]
    kinds: list[str]
    """The kinds of hosts that are the student's."""
    rules: list[str]
    grounded: list[str]
    """The rules that earn points by themselves."""

    def statement(self, rule: str) -> str:
        """Returns what a rule demands. That of a function is the first paragraph of its docstring."""
        check = self.scenario.checks[self.rules.index(rule)]
        if check.check == message_counts.NAME:
            return message_counts.limits_in_words(check.options)
        file, _, name = str(check.options.get("run", "")).rpartition(":")
        statements = ast.parse(self.files.get(Path(file).name, "")).body
        function = next((each for each in statements if isinstance(each, ast.FunctionDef) and each.name == name), None)
        text = (function and ast.get_docstring(function)) or CHECKS[check.check].doc
        text = " ".join(text.partition("\n\n")[0].split()).removesuffix(".")
        limits = ", ".join(f"{name}: {value}" for name, value in check.options.items())
        return f"{text}, with {limits}" if limits and not file else text


def trials_of(lab: Lab) -> ScenarioTrials:
    assert lab.scenarios is not None
    return lab.scenarios


def prepared(lab: Lab, name: str, parameters: Mapping[str, Any] | None = None) -> Prepared:
    """A public trial has only the files that students get, so that it runs alike on their machines."""
    trials, trial = trials_of(lab), trials_of(lab).trials[name]
    files = lab.files("reference" if trial.hidden else "skeleton", parameters or lab.parameters_of(""))
    if trial.file not in files:
        raise UsageError(f"there is no {trial.file}", place=str(lab.folder / "reference"))
    try:
        scenario, text = _read(files[trial.file], str(_folder_of(lab) / trial.file), lab.kept.inputs)
    except UsageError as error:
        _require_parameters(lab, files[trial.file], error)
        raise
    names = check_names(scenario)
    _require_points(trial, names, str(lab.folder / "lab.yaml"))
    kinds = [kind for kind in scenario.shape.add if kind not in trials.given]
    checks = dict(zip(names, scenario.checks, strict=True))
    grounded = [name for name in names if is_grounded(checks[name], kinds) and not trial.points[name].self_reported]
    rules = [trial.rules[name] for name in names]
    return Prepared(trial, scenario, text, files, kinds, rules, [trial.rules[name] for name in grounded])


def _folder_of(lab: Lab) -> Path:
    return lab.folder / ("reference" if lab.has_reference else "skeleton")


@lru_cache(maxsize=64)
def _read(text: str, path: str, shared: Inputs) -> tuple[Scenario, str]:
    """A lab has drawn phases and Kubernetes' timers only if it says so, since an existing one must keep its grades."""
    inputs = documents.TrialInputs(shared)
    scenario = reader.read(text, path, Path(path).parent, CHECKS, inputs=inputs, profile=stored.EARLIER.profile)
    scenario = stored.stating(stored.as_it_ran(scenario, stored.EARLIER))
    needs_files = scenario.object_places or documents.opened_by(scenario)  # shipped manifests are in no record
    return scenario, writer.dump(scenario) if needs_files else scenario.text


def public_documents(lab: Lab, parameters: Mapping[str, Any]) -> dict[str, str]:
    """Returns the samples, manifests and the like that a student gets, apart from those that the skeleton has."""
    found: dict[str, str] = {}
    for trial in lab.scenarios.public() if lab.scenarios else ():
        found |= documents.documents_of(prepared(lab, trial.name, parameters).scenario, _folder_of(lab))
    skeleton = lab.files("skeleton", parameters)
    return {name: text for name, text in found.items() if name not in skeleton}


def require_portable(lab: Lab) -> None:
    """Raises UsageError if a trial needs a file from outside of the lab. Such a lab still works on this machine."""
    for name in lab.scenarios.trials if lab.scenarios else ():
        for parameters in lab.variants():
            documents.require_portable(prepared(lab, name, parameters).scenario, _folder_of(lab))


def _require_parameters(lab: Lab, text: str, error: UsageError) -> None:
    """A `$` may also be meant for a shell, so a name that is left is mentioned only if the scenario is refused."""
    known = lab.parameters_of("")
    unfilled = [name for name in Template(text).get_identifiers() if name not in known]
    if unfilled:
        has = f"it has {', '.join(known)}" if known else "add it under `parameters`"
        problem = f"{error.args[0]}; lab.yaml has no parameter for ${unfilled[0]}"
        raise UsageError(problem, place=error.place, remedy=has) from None


def check_names(scenario: Scenario) -> list[str]:
    """Returns a different name for each check: that of its function, or else of its type."""
    names, seen = [], Counter[str]()
    for check in scenario.checks:
        name = rule_name(check.options) if check.options.get("run") else check.check
        seen[name] += 1
        names.append(name if seen[name] == 1 else f"{name}-{seen[name]}")
    return names


def is_grounded(check: CheckSpec, students_kinds: list[str]) -> bool:
    """Returns whether the check judges only what clients, given hosts or the cluster have recorded."""
    if check.check not in own_programs.RULE_CHECKS:
        return check.check != message_counts.NAME and not CHECKS[check.check].of_experiment
    stated = check.options.get("hosts") or ()
    kinds = [kind.strip() for kind in stated.split(",")] if isinstance(stated, str) else stated
    return bool(kinds) and set(kinds).isdisjoint(students_kinds)


def needs_of(lab: Lab, rule: str) -> list[str]:
    """Returns the rules without whose points this one earns none."""
    trial = trials_of(lab).trial_of(rule)
    assert trial is not None
    grounded = prepared(lab, trial.name).grounded
    return [] if rule in grounded else grounded


def misses_students_records(lab: Lab, rule: str) -> bool:
    """Returns whether the rule is an own check whose file reads tables from which the student's hosts are left out."""
    trial = trials_of(lab).trial_of(rule)
    assert trial is not None
    each = prepared(lab, trial.name)
    check = each.scenario.checks[each.rules.index(rule)]
    if check.check != own_programs.CHECK or rule not in each.grounded:
        return False
    nodes = ast.walk(ast.parse(each.files[Path(check.options["run"].rpartition(":")[0]).name]))
    return any(isinstance(node, ast.Constant) and node.value in ("decisions", "states") for node in nodes)


def _require_points(trial: Trial, names: list[str], place: str) -> None:
    if not names:
        raise UsageError(f"{trial.file} has no `checks`", place=place, remedy="state them, such as [linearizable]")
    if unknown := trial.points.keys() - names:
        raise UsageError(
            f"{trial.file} has no check {min(unknown)!r}", place=place, remedy=f"it has {', '.join(names)}"
        )
    if unpaid := set(names) - trial.points.keys():
        remedy = "give it some under `points`, or take it out of the scenario"
        raise UsageError(f"the check {min(unpaid)} of {trial.file} has no points", place=place, remedy=remedy)


def validate(lab: Lab) -> None:
    """Raises UsageError for what would make the lab unfair, hand its solution out, or keep a trial from running."""
    trials, place = trials_of(lab), str(lab.folder / "lab.yaml")
    all_prepared = [prepared(lab, name) for name in trials.trials]
    for each in all_prepared:
        for problem, remedy in (*scenario_problems(each.scenario, each.files), *_trial_problems(each)):
            raise UsageError(problem, place=each.scenario.place, remedy=remedy)
    kinds = list(dict.fromkeys(kind for each in all_prepared for kind in each.scenario.shape.add))
    unknown = set(trials.given).difference(kinds)
    if unknown and lab.has_reference:  # a package lacks the kinds of the hidden trials
        remedy = f"some of {', '.join(kinds)}"
        raise UsageError(f"no trial has hosts {min(unknown)!r}", place=f"{place}: given", remedy=remedy)
    public = [rule for each in all_prepared if not each.trial.hidden for rule in each.grounded]
    if lab.requires not in public:
        problem = "`requires` must name a check of a public trial that earns points by itself"
        raise UsageError(problem, place=place, remedy=f"one of {', '.join(public)}")
    _require_figures(lab, all_prepared, f"{place}: questions")
    if lab.has_reference:
        _require_marks(lab)


def _require_figures(lab: Lab, all_prepared: list[Prepared], place: str) -> None:
    """Only a run shows which figures a check has, so `lab verify` judges the rest of each name."""
    public = [each for each in all_prepared if not each.trial.hidden]
    checks = [f"{each.trial.name}/{label}." for each in public for label in labels_of(each.scenario.checks)]
    for name in lab.questions:
        if not name.startswith(tuple(checks)):
            remedy = f"a figure's name begins with one of {' '.join(checks)} and `lab verify` lists them"
            raise UsageError(f"no public trial has the figure {name!r}", place=place, remedy=remedy)


def scenario_problems(scenario: Scenario, files: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yields what keeps a scenario from being a trial, each with its remedy."""
    if not scenario.shape.add:
        yield "it has no hosts of its own for a student to write", "add them under `cluster.add`"
    if "sim" not in scenario.worlds or any(each.runs_program for each in scenario.workloads):
        yield "it needs real processes, and a lab runs in the simulator", "let own hosts be the clients"
    if scenario.states_folder:
        yield "a trial has no `folder`", "put its files beside it, and leave out that field"
    if not all(isinstance(program, str) for _, program in own_programs.programs(scenario)):
        yield "a trial starts no program", "write its checks and generators in Python, as FILE.py:FUNCTION"
    if scenario.controls or scenario.choices:
        yield (
            "a trial has no `controls` and no `choices`",
            "those of one solution do not fit another, so leave them out",
        )
    if scenario.nemesis is not None and scenario.nemesis.fields.get("addChecks"):
        yield "checks that a nemesis adds would have no points", "state them under `checks`, and leave out `addChecks`"
    for file in program_words(scenario):
        if file.removeprefix("./") not in files:
            yield f"{file} does not lie beside it", "a lab has all its files in one folder"


def _trial_problems(each: Prepared) -> Iterator[tuple[str, str]]:
    if not each.kinds:
        yield "all its kinds of hosts are given", "take the student's kind out of `given` in lab.yaml"
    if not each.grounded:
        remedy = "check what a workload's clients see, or what hosts record whose kind is under `given` in lab.yaml"
        yield "its checks judge only messages, or what the student's hosts say of themselves", remedy
    if each.trial.search and each.scenario.nemesis is None:
        yield "a search needs to know which faults are allowed", "add a `nemesis`, or leave out `search` in lab.yaml"
    for check, points in zip(each.scenario.checks, map(each.trial.points.get, check_names(each.scenario)), strict=True):
        if points and points.self_reported and check.check != own_programs.CHECK:
            yield f"only an own check can be `self_reported`, and not {check.check}", "leave that field out"


def students_files(lab: Lab) -> list[str]:
    """Returns the files of the reference that the student's hosts run."""
    trials, files = trials_of(lab), lab.files("reference", lab.parameters_of(""))
    return needed_by((file for file, _ in entry_points(files, trials, trials.trials.values())), files)


def _require_marks(lab: Lab) -> None:
    if (folder := lab.folder / "skeleton").exists():
        remedy = "remove it, and mark the solution's lines in the folder reference"
        raise UsageError("a lab of scenarios gets its skeleton from its marks", place=str(folder), remedy=remedy)
    trials, parameters = trials_of(lab), lab.parameters_of("")
    files, skeleton = lab.files("reference", parameters), lab.files("skeleton", parameters)
    for file, function in entry_points(files, trials, trials.trials.values()):
        if file in files and not runs_marked_lines(file, function, files):
            problem = f"nothing is marked in `{function}` or in what it uses, so students would get the solution"
            remedy = f"put the lines that students write between a line `{BEGIN}` and a line `{END}`"
            remedy += ", or name its kind under `given` in lab.yaml"
            raise UsageError(problem, place=str(lab.folder / "reference" / file), remedy=remedy)
    known = entry_points(files, trials, trials.public())
    if unknown := set(entry_points(files, trials, trials.trials.values())).difference(known):
        file, function = min(unknown)
        remedy = "name its kind under `given` in lab.yaml, or use it in a public trial too"
        raise UsageError(f"only a hidden trial asks students for {function}", place=file, remedy=remedy)
    for trial in trials.trials.values():
        if trial.hidden and trial.file in skeleton:
            raise UsageError("a public scenario names it, so students would get it", place=trial.file)
