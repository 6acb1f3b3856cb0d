"""Mounts the files of a trial in the solution's process, and holds its runs to their limits."""

import ast
import asyncio
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache, lru_cache, partial
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

from capstan.checkers.registry import CHECKS
from capstan.course.labs.process import allowed
from capstan.course.labs.process.guards import GIVEN, Guards
from capstan.course.labs.process.modules import PREFIX
from capstan.course.labs.scenarios.requests import MOST_MESSAGES, RUN_SECONDS, Setup
from capstan.scenario import reader
from capstan.scenario.model import Scenario
from cluster.base.errors import OwnCodeError, UsageError
from cluster.base.files import spool
from cluster.base.memory_folders import MemoryFolder, mounted
from cluster.own_hosts import watchdog

_ROOT = Path("/(lab)")
SOLUTION, _GIVEN = _ROOT / PREFIX, _ROOT / GIVEN
_OF_GIVEN_CODE = f"{GIVEN}the lab's original "
"""Errors have this before the name of a given file, since the student's file of that name has other lines."""
_PUBLIC_NAMES = {
    "cluster.own_hosts.face": ("Cause", "Host", "Message"),
    "cluster.own_hosts.store": ("StoreEntry",),
    "cluster.base.errors": ("StatusError", "UsageError"),
}
"""What a host can use of the package `capstan`."""


class MountedTrial:
    """One request's trial. `messages` counts those of the student's hosts in all of its runs."""

    def __init__(self, setup: Setup) -> None:
        self.setup, self.messages = setup, 0
        self._loop: object = None
        self._messages_before_run = 0
        self._timed: tuple[object, float] = None, 0.0
        """The event loop of the run that was under way at the last look, and the CPU that was used before it."""

    @property
    def scenario(self) -> Scenario:
        setup = self.setup
        return _scenario_of(setup.text, setup.file, tuple(setup.kinds))

    @contextmanager
    def entered(self, guards: Guards) -> Iterator[None]:
        spool.do_without_files()
        watchdog.do_without_thread()
        setup, importer = self.setup, partial(_import_library, [*self.setup.imports, "capstan"])
        check = _checker_of(tuple(setup.solution.items()))
        solution = MemoryFolder(setup.solution, PREFIX, check, importer, self._count_message)
        given = MemoryFolder(setup.given, _OF_GIVEN_CODE, import_library=importer, input_of=self._input_of)
        guards.watch = self
        try:
            with mounted({SOLUTION: solution, _GIVEN: given}):
                yield
        finally:
            guards.watch = None

    # ── limits ───────────────────────────────────────────────────────────────────────────────────────────────

    def _count_message(self) -> None:
        if (loop := _running_loop()) is not self._loop:
            self._loop, self._messages_before_run = loop, self.messages
        self.messages += 1
        most = MOST_MESSAGES * self.setup.effort
        if self.messages - self._messages_before_run > most:
            remedy = "messages answer each other without end, or a timer is far too short"
            raise UsageError(f"your hosts have sent over {most:,} messages in one run", remedy=remedy)

    def progress(self) -> object:
        loop = _running_loop()
        return id(loop), getattr(loop, "now", None)

    def overrun(self, used: float) -> str:
        loop, (timed, before) = _running_loop(), self._timed
        if loop is None:
            return ""
        if loop is not timed:
            self._timed = loop, used
            return ""
        most = RUN_SECONDS * self.setup.effort
        return f"too slow: one run has taken {most} s of CPU; is a timer far too short?" if used - before > most else ""

    # ── what a check may see ─────────────────────────────────────────────────────────────────────────────────

    def _input_of(self, function: str, given: dict[str, Any]) -> dict[str, Any]:
        """Leaves out what the student's hosts say of themselves, which they could make up."""
        if "decisions" not in given or function in self.setup.self_reported:
            return given

        def is_given(host: str) -> bool:
            return host.rpartition("-")[0] not in self.setup.kinds

        for table in ("decisions", "states"):
            given[table] = [row for row in given[table] if is_given(row["host"])]
        given["final"]["states"] = {host: state for host, state in given["final"]["states"].items() if is_given(host)}
        return given


def _running_loop() -> object:
    """Each run has an event loop of its own."""
    with suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None


@lru_cache(maxsize=16)
def _scenario_of(text: str, file: str, kinds: tuple[str, ...]) -> Scenario:
    scenario = reader.read(text, file, _GIVEN, CHECKS)
    added = dict(scenario.shape.add)
    for kind in kinds:
        added[kind] = replace(added[kind], run=f"{SOLUTION / added[kind].file}:{added[kind].function}")
    return replace(scenario, shape=replace(scenario.shape, add=added), folder=str(_GIVEN))


def as_beside_its_files(scenario: Scenario) -> Scenario:
    """Returns the scenario as it is written in the student's folder."""
    added = {kind: replace(hosts, run=Path(hosts.run).name) for kind, hosts in scenario.shape.add.items()}
    return replace(scenario, shape=replace(scenario.shape, add=added), states_folder=False)


def _import_library(offered: list[str], name: str, *arguments: Any) -> Any:
    return _public_module() if name == "capstan" else allowed.import_library(offered, name, *arguments)


@cache
def _public_module() -> ModuleType:
    """The whole package would let a solution start clusters, and a grader at Gradescope does not have it."""
    module = ModuleType("capstan")
    for source, names in _PUBLIC_NAMES.items():
        vars(module).update({name: getattr(import_module(source), name) for name in names})
    return module


@lru_cache(maxsize=4)
def _checker_of(files: tuple[tuple[str, str], ...]) -> Callable[[ast.Module, str], None]:
    """Returns the same function for the same files, because the loader keeps compiled code under it."""
    return partial(_check_source, dict(files))


def _check_source(files: Mapping[str, str], tree: ast.Module, file: str) -> None:
    defined: set[str] = set()
    for text in files.values():
        with suppress(SyntaxError, ValueError):  # it is reported if it is imported
            defined.update(allowed.defined_names(ast.parse(text)))
    for line, problem in sorted((*allowed.shared_state(tree, files), *allowed.introspection(tree, defined))):
        raise OwnCodeError(problem, place=f"{file}:{line}")
