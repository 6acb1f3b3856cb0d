"""Finds the lines of the user's files that use real time, chance, threads or sockets, which no seed repeats."""

import ast
from collections.abc import Iterable, Iterator
from fnmatch import fnmatchcase
from functools import lru_cache
from pathlib import Path

from cluster.base import memory_folders
from cluster.base.files.inputs import NO_FILES, Files
from cluster.base.forbidden_calls import FORBIDDEN
from cluster.own_hosts.loading import file_beside
from cluster.own_hosts.mistakes import place_at


def unrepeatable_uses(files: Iterable[str], kept: Files = NO_FILES) -> tuple[str, ...]:
    """Returns a sentence for the first call of each such function, in the files and the modules beside them."""
    found: dict[str, str] = {}
    paths = list(dict.fromkeys(map(Path, files)))
    for path in paths:
        try:
            modules, uses = _read(memory_folders.read_bytes(path, kept))
        except OSError, SyntaxError, ValueError:
            continue  # loading the file reports that
        for module in modules:
            beside = file_beside(path.parent, module.partition(".")[0], kept)
            if beside is not None and beside not in paths:
                paths.append(beside)
        for line, function, remedy in uses:
            place = place_at(str(path), line)
            found.setdefault(function, f"{place} calls {function}, so a seed cannot repeat this run; {remedy}")
    return tuple(found.values())


@lru_cache(64)  # a search asks before each of its runs
def _read(source: bytes) -> tuple[tuple[str, ...], tuple[tuple[int, str, str], ...]]:
    """Returns what the source imports, and the line, the function and the remedy of each such call."""
    tree = ast.parse(source)
    nodes = [node for statement in tree.body if not _is_main_guard(statement) for node in ast.walk(statement)]
    imported, uses = dict(_imported_names(nodes)), []
    calls = [node for node in nodes if isinstance(node, ast.Call)]
    for call in sorted(calls, key=lambda node: node.lineno):
        function = _full_name(call.func, imported)
        if remedy := _remedy(function, call):
            uses.append((call.lineno, function, remedy))
    return tuple(imported.values()), tuple(uses)


def _is_main_guard(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If) and ast.unparse(statement.test) == "__name__ == '__main__'"


def _imported_names(nodes: list[ast.AST]) -> Iterator[tuple[str, str]]:
    """Yields each name that an import binds, with the full name of what it stands for."""
    yield "open", "open"
    for node in nodes:
        if isinstance(node, ast.Import):
            for alias in node.names:
                top = alias.name.partition(".")[0]
                yield (alias.asname, alias.name) if alias.asname else (top, top)
        elif isinstance(node, ast.ImportFrom) and node.module:
            for alias in node.names:
                yield alias.asname or alias.name, f"{node.module}.{alias.name}"


def _full_name(expression: ast.expr, imported: dict[str, str]) -> str:
    if isinstance(expression, ast.Name):
        return imported.get(expression.id, "")
    if isinstance(expression, ast.Attribute) and (owner := _full_name(expression.value, imported)):
        return f"{owner}.{expression.attr}"
    return ""


def _remedy(function: str, call: ast.Call) -> str:
    if function == "random.Random" and call.args:
        return ""  # it has a seed of its own
    for kind in FORBIDDEN:
        if any(fnmatchcase(function, pattern) for pattern in (*kind.functions, *kind.patterns)):
            return kind.in_host
    return ""
