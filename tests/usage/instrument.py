"""Puts probes into a clone, whose text stays as it is, since tests read it.

Python takes a module's byte code from `__pycache__` as long as the source has the time and size that are noted there.
So byte code with probes reaches every process, however it was started. The cores are compiled from text with probes.
"""

import ast
import importlib.util
import marshal
import shutil
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath

from tests.usage.definitions import FUNCTIONS, MODULE, functions_of, is_docstring, last_word

PROBE = "usage_probe"
WORKERS = 64
"""So many lines of the table are for workers. The first gets the marks of the processes that belong to none."""
DIGESTING = (
    "cluster/_base/compiled/",
    "cluster/_course/labs/autograder.py",
    "cluster/_entrances/browser/site.py",
    "cluster/_experiments/execution/source.py",
)
"""These read all of the source, to pack it or to make a digest of it. That makes no test depend on each line."""
_EXCUSES = '# mypy: disable-error-code="override,attr-defined,return"'
"""A syntax tree lacks the comments that excuse errors of types, and with a probe a protocol's method is not empty."""
_CACHES = ("cache", "lru_cache")
_IMPORT = """
if {probe!r} not in __import__("sys").modules:
    __import__("sys").path.append({folder!r})
_usage_ = __import__({probe!r})
"""
_AROUND_MODULE = """
_usage_line_ = None if __name__ == "__main__" else _usage_.enter({unit}, {line})
try:
    _usage_.line[{unit}] = 1
finally:
    _usage_.leave(_usage_line_)
"""


@dataclass
class Layout:
    """The place of each unit in a line of the probes' table, and the line of each module and cached function."""

    units: dict[str, int] = field(default_factory=dict)
    lines: dict[str, int] = field(default_factory=dict)

    def unit(self, name: str) -> int:
        return self.units.setdefault(name, len(self.units))

    def line(self, name: str) -> int:
        return self.lines.setdefault(name, WORKERS + len(self.lines))


def is_loaded_by_pytest(path: str) -> bool:
    """pytest compiles these files by itself, so they get no probes."""
    name = PurePosixPath(path).name
    return path.startswith("tests/") and (name == "conftest.py" or name.startswith("test_"))


def instrument(root: Path, files: list[str], folder: Path) -> Layout:
    """Writes the byte code of the clone's files, and into the folder the probe's module and its empty table."""
    layout = Layout()
    for path in files:
        # A program outside of a package is run from its text, and its folder is data that must not get byte code.
        is_module = "/" not in path or (root / path).with_name("__init__.py").exists()
        if path.endswith(".py") and is_module and not is_loaded_by_pytest(path):
            _write_bytecode(root, path, layout, folder)
    folders = {f"{parent}/" for path in files for parent in PurePosixPath(path).parents[:-1]}
    readable = {name: layout.unit(name) for name in sorted({*files, *folders})}
    folder.mkdir(exist_ok=True)
    shutil.copy(Path(__file__).with_name("probe.py"), folder / f"{PROBE}.py")
    (folder / "layout").write_bytes(marshal.dumps((f"{root}/", len(layout.units), WORKERS, readable, DIGESTING)))
    with (folder / "marks").open("wb") as marks:
        marks.truncate(len(layout.units) * (WORKERS + len(layout.lines)))
    (folder / "marks").chmod(0o666)  # some tests run under other accounts
    return layout


@contextmanager
def cores_with_probes(root: Path, cores: list[str], layout: Layout, folder: Path) -> Iterator[None]:
    """Gives the cores' files probes for the time of the block, in which they are to be compiled."""
    originals = {root / path: (root / path).with_suffix(".original") for path in cores}
    for path in cores:
        tree = ast.parse((root / path).read_bytes())
        _add_probes(tree, path, layout)
        _insert(tree.body, ast.parse(_IMPORT.format(probe=PROBE, folder=str(folder))).body)
        (root / path).rename(originals[root / path])
        (root / path).write_text(f"{_EXCUSES}\n{ast.unparse(tree)}\n")
    try:
        yield
    finally:
        for path, original in originals.items():
            original.replace(path)


def _write_bytecode(root: Path, path: str, layout: Layout, folder: Path) -> None:
    source = root / path
    try:
        tree = ast.parse(source.read_bytes())
    except SyntaxError:  # it is the input of a test
        return
    _add_probes(tree, path, layout)
    module = f"{path}::{MODULE}"
    entering, block = _statements(_AROUND_MODULE.format(unit=layout.unit(module), line=layout.line(module)), 1)
    start = _start_of(tree.body)
    block.body += tree.body[start:]
    tree.body[start:] = [*_statements(_IMPORT.format(probe=PROBE, folder=str(folder)), 1), entering, block]
    code = compile(tree, str(source), "exec", dont_inherit=True)
    status = source.stat()
    head = importlib.util.MAGIC_NUMBER + struct.pack("<III", 0, int(status.st_mtime), status.st_size)
    target = Path(importlib.util.cache_from_source(source))
    target.parent.mkdir(exist_ok=True)
    target.write_bytes(head + marshal.dumps(code))


def _add_probes(tree: ast.Module, path: str, layout: Layout) -> None:
    for name, function in functions_of(tree.body):
        unit = f"{path}::{name}"
        for inner in [each for each in ast.walk(function) if isinstance(each, FUNCTIONS)]:
            _insert(inner.body, _statements(f"_usage_.line[{layout.unit(unit)}] = 1", inner.body[0].lineno))
        for place, decorator in enumerate(list(function.decorator_list)):
            if last_word(decorator) in _CACHES:
                function.decorator_list.insert(place, _caching(unit, layout, decorator.lineno))
    for node in tree.body:
        if _assigns_a_cache(node):
            wrapper = _caching(f"{path}::{node.targets[0].id}", layout, node.lineno)
            node.value = ast.copy_location(ast.Call(wrapper, [node.value], []), node.value)


def _assigns_a_cache(node: ast.stmt) -> bool:
    if not (isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name)):
        return False
    return isinstance(node.value, ast.Call) and last_word(node.value) in _CACHES


def _caching(unit: str, layout: Layout, line_number: int) -> ast.expr:
    return _statements(f"_usage_.cached({layout.unit(unit)}, {layout.line(unit)})", line_number)[0].value


def _statements(text: str, line_number: int) -> list[ast.stmt]:
    """The new statements share a line with old ones, so that tracebacks and `inspect` find the right text."""
    tree = ast.parse(text)
    for node in ast.walk(tree):
        node.lineno = node.end_lineno = line_number
        node.col_offset = node.end_col_offset = 0
    return tree.body


def _insert(body: list[ast.stmt], statements: list[ast.stmt]) -> None:
    start = _start_of(body)
    body[start:start] = statements


def _start_of(body: list[ast.stmt]) -> int:
    """Returns the first place behind the docstring and the imports from `__future__`."""
    start = 1 if body and is_docstring(body[0]) else 0
    while start < len(body) and getattr(body[start], "module", None) == "__future__":
        start += 1
    return start
