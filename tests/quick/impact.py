"""Follows a change to the rows of the record that it can break.

A changed function leads to the rows that ran it. Nothing runs when a test reads a constant, so any other definition
leads to the definitions that mention it, and those lead on in the same way. A function whose result is kept, by a cache
or by the import of a module, also leads to all that use the result.

For example, `TIMEOUT` changes. The class `Settings` has it as a default, and the function `start` mentions `Settings`.
So the rows are those that ran `start`, or a method of `Settings`. The module's other functions add none.
"""

import ast
from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import PurePosixPath

from tests.quick.change import Change, Edit
from tests.quick.references import References, module_of
from tests.usage.definitions import CLASS, FUNCTION, IMPORT, MODULE, Definition
from tests.usage.instrument import is_loaded_by_pytest
from tests.usage.record import OTHERS, Record, Row, bits_of

EVERYTHING = ("pyproject.toml", "tests/constraints.txt")
"""A change of these files can break any test."""
OUT_OF_SIGHT = {
    "Makefile": ("tests/test_lanes.py",),
    "launch.py": ("tests/proc/test_launch_script.py",),
    "cluster/_base/compiled/": ("tests/proc/test_installed.py",),
    "cluster/_entrances/browser/": ("tests/proc/test_static_page.py",),
    "cluster/_entrances/cli/startup/": ("tests/proc/test_installed.py", "tests/proc/test_launch_script.py"),
    "nodes/_runtime/programs/nslookup.py": ("tests/kubectl/test_dns.py",),
    "nodes/_runtime/programs/redis_cli.py": ("tests/proc/test_redis_client.py",),
}
"""These tests use those files where no probe works: in make, a browser, an installed copy or a container's tool."""
INSPECTING = ("tests/proc/test_imports.py", "tests/test_legacy.py", "tests/test_moved.py")
"""These tests look at modules without running them: at what they import, and at their names and arguments."""
_READS_ALL = 500
"""A file of tests that reads more Python files than this checks their text, and does not run them."""
_MOST_DEFINITIONS = 4000
"""A change that reaches more is taken to reach every test, which saves the time to follow it."""
_UNLIKELY, _POSSIBLE = 0.02, 0.2
_UNKNOWN_SECONDS = 0.5


@dataclass
class Hit:
    """Some rows that a part of the change reaches."""

    rows: int
    weight: float
    """How likely it is that one of these rows fails, as compared with the rows that run a changed function."""
    path: str = ""
    name: str = ""


@dataclass
class Impact:
    hits: list[Hit] = field(default_factory=list)
    unused: list[str] = field(default_factory=list)
    """The changed functions and files that no test is known to use."""
    changed_tests: set[str] = field(default_factory=set)

    @property
    def rows(self) -> int:
        rows = 0
        for hit in self.hits:
            rows |= hit.rows
        return rows


class Suite:
    """The record's rows, and more for single tests that have none. A set of rows is a number with a bit for each."""

    def __init__(self, record: Record, files: list[str]) -> None:
        self.record = record
        self.rows = list(record.rows)
        self._by_file: dict[str, dict[str, int]] = {file: {} for file in files if is_test_file(file)}
        for number, row in enumerate(self.rows):
            if row.file in self._by_file:
                self._by_file[row.file][row.name] = number

    def exists(self, row: Row) -> bool:
        return row.file in self._by_file

    def names_in(self, file: str) -> list[str]:
        return list(self._by_file[file])

    def of_test(self, file: str, function: str) -> int:
        if file not in self._by_file:
            return 0
        numbers = self._by_file[file]
        if function not in numbers:
            numbers[function] = len(self.rows)
            self.rows.append(Row(file, function, _UNKNOWN_SECONDS, _UNKNOWN_SECONDS))
        return sum(1 << number for number in numbers.values() if self.rows[number].function == function)

    def below(self, prefix: str) -> int:
        rows = 0
        for file, numbers in self._by_file.items():
            if file.startswith(prefix):
                rows |= self.of_test(file, OTHERS) | sum(1 << number for number in numbers.values())
        return rows

    def cheapest(self, rows: int) -> int:
        if not rows:
            return 0
        return 1 << min(bits_of(rows), key=lambda number: self.rows[number].wall + self.rows[number].shared_wall)

    @cached_property
    def units_by_path(self) -> dict[str, list[str]]:
        units: dict[str, list[str]] = {}
        for unit in self.record.users:
            if "::" in unit:
                units.setdefault(unit.partition("::")[0], []).append(unit)
        return units

    @cached_property
    def reading_all(self) -> int:
        texts = [users for unit, users in self.record.users.items() if unit.endswith(".py")]
        counts = Counter(self.rows[number].file for users in texts for number in bits_of(users))
        return sum(1 << number for number, row in enumerate(self.rows) if counts[row.file] > _READS_ALL)

    def of_module(self, path: str) -> int:
        """Returns the rows that run or import a module, or else those of the nearest modules that import it."""
        paths, seen = {path}, {path}
        while paths:
            rows = 0
            for unit in (unit for each in paths for unit in self.units_by_path.get(each, ())):
                rows |= self.record.users[unit]
            if rows:
                return rows
            owners = [owner for each in paths for owner in self.record.owners.get(f"{each}::{MODULE}", ())]
            paths = {owner.partition("::")[0] for owner in owners} - seen
            seen |= paths
        return 0


def is_test_file(path: str) -> bool:
    return is_loaded_by_pytest(path) and PurePosixPath(path).match("test_*.py")


def impact_of(change: Change, suite: Suite, references: References, drift: Sequence[Edit] = ()) -> Impact:
    """`drift` has the other definitions that have changed since the record."""
    return _Search(change, suite, references, drift).run()


class _Search:
    """A search by breadth through the definitions. Each step away from the change halves the weight."""

    def __init__(self, change: Change, suite: Suite, references: References, drift: Sequence[Edit]) -> None:
        self._change, self._suite, self._references, self._drift = change, suite, references, drift
        self._users, self._owners = suite.record.users, suite.record.owners
        self._impact = Impact()
        self._waiting: deque[tuple[str, str, float]] = deque()
        self._seen: set[tuple[str, str]] = set()
        self._imported: set[str] = set()

    def run(self) -> Impact:
        for path in self._change.files:
            self._file(path)
        for edit in self._change.edits:
            self._reach(edit.path, edit.name, 1.0)
        for edit in self._change.edits:
            self._edit(edit)
        while self._waiting and len(self._seen) < _MOST_DEFINITIONS:
            self._visit(*self._waiting.popleft())
        if self._waiting:
            self._hit(self._suite.below(""), _UNLIKELY)
        self._impact.unused += self._unused_functions()
        return self._impact

    def _hit(self, rows: int, weight: float, path: str = "", name: str = "") -> None:
        if rows:
            self._impact.hits.append(Hit(rows, weight, path, name))

    def _reach(self, path: str, name: str, weight: float) -> None:
        if (path, name) not in self._seen:
            self._seen.add((path, name))
            self._waiting.append((path, name, weight))

    def _reach_all(self, places: list[tuple[str, str]], weight: float) -> None:
        for path, name in places:
            self._reach(path, name, weight / 2 / len(places))

    # ── what has changed ─────────────────────────────────────────────────────────────────────────────────────

    def _file(self, path: str) -> None:
        """Takes the rows that read the file, or that list its folder if the file has come or gone."""
        units = [path]
        if path in self._change.added_or_removed:
            folders = [f"{parent}/" for parent in PurePosixPath(path).parents]
            units += [folder for folder in folders if folder in self._users][:1]
        before = len(self._impact.hits) + len(self._waiting)
        for unit in units:
            users = self._users.get(unit, 0)
            checking_text = self._suite.reading_all if path.endswith(".py") else 0
            self._hit(users & ~checking_text, 1.0 if unit == path else _POSSIBLE, path)
            self._hit(users & checking_text, _UNLIKELY)
            self._reach_owners(unit, 1.0)
        if path in EVERYTHING:
            self._hit(self._suite.below(""), _POSSIBLE)
        for test in self._out_of_sight(path):
            self._hit(self._suite.below(test), _UNLIKELY)
        is_used = len(self._impact.hits) + len(self._waiting) > before
        if not is_used and not path.endswith(".py"):
            self._impact.unused.append(path)

    def _out_of_sight(self, path: str) -> list[str]:
        return [test for prefix, tests in OUT_OF_SIGHT.items() if path.startswith(prefix) for test in tests]

    def _edit(self, edit: Edit) -> None:
        if is_test_file(edit.path):
            if _is_test(edit.name) and edit.after:
                self._impact.changed_tests.add(f"{edit.path}::{edit.name.partition('.')[0]}")
            return
        self._import_once(edit.path)
        if edit.shows_from_outside() and not edit.path.startswith("tests/"):
            self._hit(self._users.get(edit.path, 0) & self._suite.reading_all, _POSSIBLE)
            for test in INSPECTING:
                self._hit(self._suite.below(test), _UNLIKELY)
        if edit.kind == FUNCTION and not (edit.before and edit.after):
            self._added_or_removed(edit)

    def _added_or_removed(self, edit: Edit) -> None:
        """A new method may run although no caller has changed: it overrides another, or is looked up by its name."""
        owner, _, word = edit.name.rpartition(".")
        if not owner:
            self._reach_all(self._references.mentioning(edit.path, edit.name), 1.0)
            if edit.after and edit.after.is_computed_on_import():
                self._hit(self._suite.of_module(edit.path), _POSSIBLE, edit.path)
            return
        owning = self._references.definitions(edit.path).get(owner)
        is_called = any(word in each.after.words() for each in self._change.edits if each.after and each != edit)
        if not (edit.after and owning):
            return
        has_namesake = any(unit.endswith(f".{word}") and unit != edit.unit for unit in self._users)
        if (owning.has_bases() and has_namesake) or word.startswith("__") or not is_called:
            self._reach(edit.path, owner, _POSSIBLE)

    def _import_once(self, path: str) -> None:
        """A mistake can keep a module from being imported, which any one of its users shows."""
        if path not in self._imported:
            self._imported.add(path)
            self._hit(self._suite.cheapest(self._suite.of_module(path)), _UNLIKELY**2, path)

    # ── what it reaches ──────────────────────────────────────────────────────────────────────────────────────

    def _visit(self, path: str, name: str, weight: float) -> None:
        definitions = self._references.definitions(path)
        if path.endswith("/conftest.py") or module_of(path) in self._plugins:
            self._hit(self._suite.below(f"{PurePosixPath(path).parent}/" if "conftest" in path else ""), weight)
        elif is_test_file(path):
            self._visit_in_tests(path, name, definitions.get(name), weight)
        elif name == MODULE:
            self._hit(self._suite.of_module(path), weight, path)
            self._reach_all([(path, each) for each in definitions], weight)
        else:
            self._hit(self._users.get(f"{path}::{name}", 0), weight, path, name)
            self._reach_owners(f"{path}::{name}", weight)
            if name not in definitions or definitions[name].kind != FUNCTION:
                self._visit_name(path, name, definitions, weight)
            elif not self._users.get(f"{path}::{name}"):
                self._reach_all(self._newer_callers(name), weight)

    def _newer_callers(self, name: str) -> list[tuple[str, str]]:
        """If no recorded test has run a function, only code that is newer than the record can lead a test to it."""
        return sorted({place for word in name.split(".") for place in self._drift_by_word.get(word, ())})

    @cached_property
    def _drift_by_word(self) -> dict[str, list[tuple[str, str]]]:
        places: dict[str, list[tuple[str, str]]] = {}
        for edit in self._drift:
            for word in edit.after.words() if edit.after else ():
                places.setdefault(word, []).append((edit.path, edit.name))
        return places

    def _visit_name(self, path: str, name: str, definitions: dict[str, Definition], weight: float) -> None:
        if name not in definitions and "." in name:
            return  # a method that is gone
        kind = definitions[name].kind if name in definitions else None
        members = [(path, each) for each in definitions if each.startswith(f"{name}.")] if kind == CLASS else []
        places = members + self._references.mentioning(path, name.partition(".")[0])
        self._reach_all(places, weight)
        self._import_once(path)
        if not places and kind not in (IMPORT, None):  # it may be looked up by its name
            self._hit(self._suite.of_module(path), weight * _POSSIBLE, path)

    def _visit_in_tests(self, path: str, name: str, definition: Definition | None, weight: float) -> None:
        top = name.partition(".")[0]
        if _is_test(name):
            self._hit(self._suite.of_test(path, top) if definition else 0, weight)
            return
        is_fixture = definition is not None and "fixture" in definition.decorators()
        if is_fixture or name in (MODULE, "pytestmark") or name.startswith("pytest_"):
            self._hit(self._suite.below(path), weight)
        self._hit(self._suite.cheapest(self._suite.below(path)), weight * _UNLIKELY**2)  # it is imported
        self._reach_all(self._references.mentioning(path, top), weight)

    def _reach_owners(self, unit: str, weight: float) -> None:
        places = []
        for owner in self._owners.get(unit, ()):
            path, _, name = owner.partition("::")
            definitions = self._references.definitions(path)
            computed = [each for each, definition in definitions.items() if definition.is_computed_on_import()]
            places += [(path, each) for each in (computed if name == MODULE else [name])]
        self._reach_all(places, weight)

    @cached_property
    def _plugins(self) -> set[str]:
        """pytest compiles the plugins by itself too, and they take part in every test."""
        listing = self._references.definitions("tests/conftest.py").get("pytest_plugins")
        return {node.value for node in listing.walk() if isinstance(node, ast.Constant)} if listing else set()

    # ── what no test runs ────────────────────────────────────────────────────────────────────────────────────

    def _unused_functions(self) -> list[str]:
        """The record cannot know a new function. That is taken to run if changed code that runs mentions it."""
        present = [edit for edit in self._change.edits if edit.after]
        unused = {edit for edit in present if edit.kind == FUNCTION and not self._is_known_to_run(edit)}
        running = [edit for edit in present if edit not in unused]
        for caller in running:
            words = caller.after.words()
            called = {edit for edit in unused if edit.before is None and _called_by(edit.name) in words}
            unused -= called
            running += called
        return sorted(edit.unit for edit in unused)

    def _is_known_to_run(self, edit: Edit) -> bool:
        if is_loaded_by_pytest(edit.path) or module_of(edit.path) in self._plugins:
            return True
        if self._users.get(edit.unit) or edit.unit in self._owners:
            return True
        # A script or a lab's file is run from its text, so all its functions count for the tests that read it.
        is_imported = edit.path in self._suite.units_by_path
        return not is_imported and bool(self._users.get(edit.path, 0) & ~self._suite.reading_all)


def _is_test(name: str) -> bool:
    return name.startswith(("test_", "Test"))


def _called_by(name: str) -> str:
    """Returns the word with which a caller reaches a function. For `Log.__len__` that is the class."""
    *owners, word = name.split(".")
    return owners[-1] if owners and word.startswith("__") else word
