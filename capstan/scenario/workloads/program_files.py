"""Finds the user's programs in a scenario, and keeps each with the files that belong to it."""

import ast
import os
import re
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

from capstan.scenario.cluster_options.added import added_hosts_of
from capstan.scenario.model import Scenario
from capstan.scenario.workloads import own_programs
from cluster.base.documents import encoding
from cluster.base.files.inputs import Files
from cluster.config.spec import labs_in

_JAVASCRIPT = (".js", ".mjs", ".cjs", ".ts")
_SCRIPTS = (".py", ".sh", ".bash", ".rb", ".pl", ".lua", ".php", ".jar", ".java", ".go", ".clj", ".exs", *_JAVASCRIPT)
"""An argument with another suffix is data, which the program may mean to write."""
_RELATIVE_IMPORT = re.compile(rb"""\b(?:require|import|from)\W+?["'](\.\.?/[^"'\n\0]+)["']""")


def at_start(scenario: Scenario) -> Scenario:
    """Returns the scenario with its programs as they are now. A command calls this before its first run."""
    return with_programs(replace(scenario, inputs=scenario.inputs.without_programs()))


def with_programs(scenario: Scenario) -> Scenario:
    """Keeps those programs that are not kept yet, as a variant may name others than its original."""
    inputs, folder = scenario.inputs, scenario.folder
    for file in _code_of(scenario):
        inputs.keep_program(file, read_code)
    for chart in scenario.shape.charts:
        for name in (chart.chart, *chart.files):
            inputs.keep_program(Path(folder, name), _read_chart)
    for solution in labs_in(scenario.shape.replace).values():
        inputs.keep_program(solution, _read_solution)
    return scenario


def _code_of(scenario: Scenario) -> Iterator[Path]:
    folder = scenario.folder
    yield from (Path(hosts.file) for hosts in added_hosts_of(scenario).values())
    rules = [each.options["run"] for each in own_programs.rules_of(scenario)]
    commands = []
    for program in (*rules, *(program for _, program in own_programs.programs(scenario))):
        if isinstance(program, str):
            yield Path(folder, program.rpartition(":")[0])
        else:
            commands.append((program, folder))
    clients = [each.client for each in scenario.workloads] + [each.client for each in scenario.controls]
    commands += [(each.command, each.folder) for each in clients if each and each.pod is None]
    for workload in scenario.workloads:
        commands.append((workload.options.get("command", ()), workload.options.get("folder") or folder))
    for command, start in commands:
        yield from (file for _, file in programs_in(command, start))


def programs_in(command: Sequence[str], folder: str) -> Iterator[tuple[int, Path]]:
    """Yields the index of each word that may name the user's code, with the file that it would mean."""
    for index, word in enumerate(command):
        if "\0" in word:
            continue  # starting the program says so
        if word.endswith(_SCRIPTS) or (index == 0 and "/" in word and not _is_installed(Path(folder, word))):
            yield index, Path(folder, word)
        elif index and command[index - 1] == "-m" and re.fullmatch(r"\w+(\.\w+)*", word):
            module = Path(folder, *word.split("."))
            yield from ((index, module.with_suffix(".py")), (index, module / "__main__.py"))


def _is_installed(program: Path) -> bool:
    """An interpreter or a tool of the system belongs to the machine, and would not run as a copy."""
    on_path = shutil.which(program.name)
    is_on_path = on_path is not None and os.path.realpath(on_path) == os.path.realpath(program)
    return is_on_path or re.fullmatch(r"python[\d.]*t?", program.name) is not None


def read_code(file: Path) -> Files:
    """Returns a file, the modules that it imports from its own folder, and those that these import."""
    found: dict[str, bytes] = {}
    waiting = [(each, each.parent) for each in (file, Path(os.path.realpath(file)))]
    if (file.parent / "__init__.py").is_file() or file.name == "__main__.py":  # `-m` imports from above the package
        top = next((each for each in file.parents[1:] if not (each / "__init__.py").is_file()), file.parent)
        waiting += [(file, top), (file.parent / "__init__.py", top)]
    seen = set(waiting)
    while waiting:
        path, root = waiting.pop()
        if (data := found.get(str(path), _content(path))) is not None:
            found[str(path)] = data
            more = {(each, root) for each in _imported(path, data, root)} - seen
            seen |= more
            waiting += sorted(more)
    return found if str(file) in found else {}


def _content(file: Path) -> bytes | None:
    with suppress(OSError, ValueError):  # the run says what is wrong with it
        return file.read_bytes() if file.is_file() else None
    return None


def _imported(file: Path, data: bytes, root: Path) -> Iterator[Path]:
    """Yields every file that an import might mean, whether it exists or not."""
    if file.suffix in _JAVASCRIPT:
        for name in _RELATIVE_IMPORT.findall(data):
            stem = os.path.normpath(file.parent / os.fsdecode(name))
            yield from (Path(stem + ending) for ending in ("", *_JAVASCRIPT, "/index.js"))
    elif file.suffix == ".py" or re.match(rb"#!.*python", data):
        for start, name in _python_imports(file, data, root):
            for word in filter(None, name.split(".")):
                start /= word
                yield from (start.with_name(f"{word}.py"), start / "__init__.py")


def _python_imports(file: Path, data: bytes, root: Path) -> Iterator[tuple[Path, str]]:
    """Yields the name of each module, after the folder in which it is sought."""
    try:
        tree = ast.parse(data)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return  # the run says what is wrong with it
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((root, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            start = file.parents[min(node.level, len(file.parents)) - 1] if node.level else root
            yield from ((start, f"{node.module or ''}.{alias.name}") for alias in node.names)


def _read_chart(path: Path) -> Files:
    """Returns an archive, a file of values, or the files of a chart's folder."""
    patterns = encoding.decode(_content(path / ".helmignore") or b"", str(path), "replace").splitlines()
    # Helm applies its rules to the copy too. This only spares reading large folders that it would leave out.
    ignored = [] if any(each.startswith("!") for each in patterns) else [each.strip().rstrip("/") for each in patterns]
    files = [path]
    for folder, folders, names in path.walk(follow_symlinks=True):
        folders[:] = [name for name in folders if not any(fnmatchcase(name, each) for each in (".git", *ignored))]
        files += [folder / name for name in names]
    return _contents(files)


def _read_solution(folder: Path) -> Files:
    """Returns the files of a folder that `lab start` has made. A link could name another's solution."""
    files = [file for suffix in ("py", "yaml") for file in folder.glob(f"[!.]*.{suffix}")]
    return _contents([file for file in files if not file.is_symlink()])


def _contents(files: Sequence[Path]) -> Files:
    return {str(file): data for file in files if (data := _content(file)) is not None}
