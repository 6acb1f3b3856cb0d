"""Reads in typeshed, which mypy ships, the names of the standard library, such as those that macOS lacks."""

import ast
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace

MODULES = "errno fcntl mmap os resource select selectors signal socket termios time".split()
PRIVATE = {"os": "posix", "socket": "_socket"}
"""The stubs of these modules are spread over two files."""


def _names(body: list[ast.stmt], system: SimpleNamespace) -> Iterator[str]:
    for node in body:
        match node:
            case ast.If():
                holds = eval(compile(ast.Expression(node.test), "stub", "eval"), {"sys": system})
                yield from _names(node.body if holds else node.orelse, system)
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.AnnAssign(target=ast.Name(id=name)):
                yield name
            case ast.Assign(targets=[ast.Name(id=name)]):
                yield name
            case ast.ImportFrom(names=aliases):
                yield from (alias.name for alias in aliases if alias.asname == alias.name)


def names(module: str, platform: str, version: tuple) -> set[str]:
    """Returns the names that the module has on that platform and Python."""
    stubs, body = Path(find_spec("mypy").origin).parent / "typeshed" / "stdlib", []
    for name in filter(None, (module.replace(".", "/"), PRIVATE.get(module))):
        path = stubs / name / "__init__.pyi" if (stubs / name).is_dir() else stubs / f"{name}.pyi"
        body += ast.parse(path.read_text()).body
    return set(_names(body, SimpleNamespace(platform=platform, version_info=version)))


def lacking(module: str) -> list[str]:
    """Returns the names that macOS lacks."""
    linux, mac = (names(module, platform, sys.version_info) for platform in ("linux", "darwin"))
    return sorted(name for name in linux - mac if not name.startswith("_"))


def table() -> str:
    """Returns the text of site/lacking.txt, which spares each imitating process this work and the need for mypy."""
    return "".join(f"{module} {' '.join(lacking(module))}\n" for module in MODULES)
