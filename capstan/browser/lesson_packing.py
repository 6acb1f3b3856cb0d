"""Turns scenarios into lessons that a browser can play, with the Python files of their hosts and rules."""

import ast
import importlib.util
import os
import re
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import chdir
from dataclasses import replace
from pathlib import Path

from capstan.browser.lesson_secrets import StandIns
from capstan.browser.lessons import ENGINES, MOST_HOSTS, Origin, Packed
from capstan.checkers.registry import evaluate
from capstan.execution.runner import simulate
from capstan.output.notices import notice
from capstan.scenario import writer
from capstan.scenario.model import CheckSpec, Scenario
from capstan.scenario.parse_context import SHIPPED
from capstan.scenario.workloads import own_programs
from capstan.simulation import rehearsal
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.user_modules import imports_in
from cluster.own_hosts.loading import file_beside

MOST_BYTES, MOST_SECONDS = 300_000, 600.0
"""A lesson is part of the first download, and a browser needs about a second for each of a cluster's."""
_EARLIER = Path(__file__).parent / "earlier_lessons"
_AT_HAND = (*sys.stdlib_module_names, "capstan", "cluster", "msgpack", "yaml", "sortedcontainers")


def pack_all(own: Sequence[str]) -> list[Packed]:
    """Returns the lecturer's lessons in the given order, and then the other shipped ones. Raises UsageError."""
    packed: dict[str, Packed] = {}
    scenarios = [rehearsal.load(path) for path in own]
    for scenario in scenarios:
        name = _free_name(scenario.name, packed)
        packed[name] = pack(scenario, name, "own")
    for file in sorted(matching(SHIPPED, "lesson-*.yaml"), key=lambda file: file.stem):
        if file.stem not in packed:
            packed[file.stem] = pack(rehearsal.load(file), file.stem, "shipped")
    for file in matching(_EARLIER, "*.yaml"):
        packed.setdefault(file.stem, pack(rehearsal.load(file), file.stem, "earlier"))
    return list(packed.values())


def _free_name(wanted: str, taken: dict[str, Packed]) -> str:
    """Two findings of one hunt have the same name."""
    name = stem = re.sub(r"[^\w-]", "-", wanted, flags=re.ASCII)[:60]
    for number in range(2, len(taken) + 2):
        name = f"{stem}-{number}" if name in taken else name
    return name


def pack(scenario: Scenario, name: str, origin: Origin) -> Packed:
    """Raises UsageError if a browser could not play it."""
    _refuse_what_a_browser_lacks(scenario)
    # What comes with Capstan is public already.
    stand_ins = None if _is_shipped(scenario, origin) else StandIns(scenario)
    public = stand_ins.scenario() if stand_ins else scenario
    lesson = rehearsal.rehearse(public)
    if lesson.times[-1] > MOST_SECONDS:
        text = f"its last stop is at {lesson.times[-1]:.0f} s, and a browser plays {MOST_SECONDS:g} s"
        raise UsageError(text, place=scenario.place, remedy="shorten it, or play it with `ui FILE`")
    played = _without_own_checks(replace(lesson.scenario(), place=scenario.place))
    folder = Path(lesson.folder)
    sources = _sources([(folder / file).resolve() for file in _named_files(played)])
    if stand_ins:
        for file, source in sources.items():
            stand_ins.refuse_secrets_in(file, source)
        if stand_ins.places:
            if _ending(public) != _ending(scenario):
                raise stand_ins.needed()
            notice(f"note: {scenario.place}: the site has stand-ins for what could be secret: {stand_ins.listed()}")
    root = Path(os.path.commonpath([folder, *sources]))
    files = {file.relative_to(root).as_posix(): text for file, text in sources.items()}
    text = writer.dump(_with_relative_paths(played, folder))
    if len(text) + sum(map(len, files.values())) > MOST_BYTES:
        raise UsageError(f"a lesson may have {MOST_BYTES:,} bytes", place=scenario.place, remedy="shorten its files")
    moved = replace(lesson, text=text, folder=folder.relative_to(root).as_posix())
    packed = Packed(name, moved, files, origin)
    if files:
        _require_same_run(packed, played)
    return packed


def _is_shipped(scenario: Scenario, origin: Origin) -> bool:
    return origin != "own" or Path(scenario.folder).resolve().is_relative_to(SHIPPED.resolve())


def _ending(scenario: Scenario) -> list[str]:
    """Returns the outcomes of a run and of its checks. Its digest would differ, since the names of pods do."""
    verdict = evaluate(simulate(scenario, scenario.seed), scenario.checks)
    return [verdict.outcome, *(result.finding.outcome for result in verdict.results)]


def _refuse_what_a_browser_lacks(scenario: Scenario) -> None:
    shape, place = scenario.shape, scenario.place
    remedy = "play it with `ui FILE`, which needs an installed Capstan"
    if shape.engine not in ENGINES:
        raise UsageError(f"a browser cannot run the store {shape.engine}", place=place, remedy=remedy)
    if shape.replace:
        raise UsageError("a browser has only Capstan's own components", place=place, remedy=remedy)
    if max([2 * shape.workers, *(each.count for each in shape.add.values())]) > MOST_HOSTS:
        text = f"a browser takes {MOST_HOSTS // 2} workers, and {MOST_HOSTS} hosts of a kind"
        raise UsageError(text, place=place, remedy=remedy)
    for workload in scenario.workloads:
        if workload.generator or workload.final or (workload.client and not workload.calls_hosts):
            raise UsageError("a browser cannot start a workload's program", place=workload.place, remedy=remedy)


def _without_own_checks(scenario: Scenario) -> Scenario:
    own = own_programs.checks_of(scenario)
    if own:
        notice(f"note: {scenario.place}: own checks are programs, which are not packed; the page does not run them")
    others = tuple(each for each in scenario.checks if each not in own)
    return replace(scenario, checks=others or (CheckSpec(scenario.place, "faults-hit"),))  # a file needs one


def _named_files(scenario: Scenario) -> Iterator[str]:
    yield from (hosts.file for hosts in scenario.shape.add.values())
    yield from (str(rule.options["run"]).rpartition(":")[0] for rule in own_programs.rules_of(scenario))


def _with_relative_paths(scenario: Scenario, folder: Path) -> Scenario:
    def relative(run: str) -> str:
        file, _, function = run.rpartition(":")
        return f"{os.path.relpath((folder / file).resolve(), folder)}:{function}"

    rules = own_programs.rules_of(scenario)
    add = {kind: replace(hosts, run=relative(hosts.run)) for kind, hosts in scenario.shape.add.items()}
    checks = (
        replace(each, options={**each.options, "run": relative(each.options["run"])}) if each in rules else each
        for each in scenario.checks
    )
    return replace(scenario, shape=replace(scenario.shape, add=add), checks=tuple(checks))


def _sources(named: list[Path]) -> dict[Path, str]:
    """Returns the texts of these files, and of the modules beside them that they import."""
    found: dict[Path, str] = {}
    left = list(named)
    while left:
        file = left.pop()
        if file in found:
            continue
        found[file] = importlib.util.decode_source(file.read_bytes())
        for module, line in _imports(found[file], file):
            if beside := file_beside(file.parent, module):
                left.append(beside)
            elif module not in _AT_HAND:
                remedy = f"use the standard library, or put {module}.py beside it"
                raise UsageError(f"a browser does not have {module}", place=f"{file}:{line}", remedy=remedy)
    return found


def _imports(source: str, file: Path) -> Iterator[tuple[str, int]]:
    try:
        tree = ast.parse(source)
    except SyntaxError as error:  # the rehearsal has not imported it
        raise UsageError(error.msg, place=f"{file}:{error.lineno}") from None
    return imports_in(tree)


def _require_same_run(packed: Packed, original: Scenario) -> None:
    expected = simulate(original, original.seed).meta.digest
    with tempfile.TemporaryDirectory(prefix="capstan-lesson-") as root, chdir(root):
        try:
            found = simulate(packed.unpack(Path(root)).scenario(), original.seed).meta.digest
        except UsageError as error:
            text = f"it fails once it is packed, and only its Python files are: {error}"
            raise UsageError(text, place=original.place) from None
    if found != expected:
        text = "it runs differently once it is packed, and only its Python files are"
        remedy = "move the data that its hosts read into a module, and use only the host's clock and random numbers"
        raise UsageError(text, place=original.place, remedy=remedy)
