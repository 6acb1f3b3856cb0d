"""What the static page packs keeps to Pyodide's Python, which is older than ours (`target-version` in pyproject.toml).

Making a site runs only the modules of its lessons. The others go in as source, and would fail in a reader's browser.
"""

import ast
import functools
import json
import subprocess  # noqa: TID251  # ruff is a program
import sys
import tomllib

import pytest

from capstan.browser import site
from cluster.base.libraries import ROOT
from tests.mac import typeshed

PYTHON = (int(site.PYODIDE[0]), int(site.PYODIDE[1:3]))
"""Pyodide's releases are named after their Python, as 314.0 is after 3.14."""


def test_the_linters_target_is_pyodides_python():
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert settings["tool"]["ruff"]["target-version"] == "py{}{}".format(*PYTHON)


@pytest.mark.parametrize("package", site.PACKAGES)
def test_the_linter_refuses_newer_syntax_and_builtins(package):
    text = '__lazy_modules__ = ["os"]\nlazy import json\na = [*row for row in json.rows]\n'
    command = [sys.executable, "-m", "ruff", "check", "--output-format=json", f"--stdin-filename={package}/new.py"]

    def refused_lines(source):
        done = subprocess.run(command, input=source, cwd=ROOT, capture_output=True, text=True)
        return {finding["location"]["row"] for finding in json.loads(done.stdout)}

    assert (refused_lines(text), refused_lines("a = 1\nb = frozendict()\n")) == ({2, 3}, {2})


@functools.cache
def newer_names(module):
    if module.partition(".")[0] not in sys.stdlib_module_names:
        return set()
    return typeshed.names(module, "linux", sys.version_info) - typeshed.names(module, "linux", PYTHON)


def uses_of_newer_names(source):
    nodes = list(ast.walk(ast.parse(source)))
    modules = {each.asname or each.name: each.name for n in nodes if isinstance(n, ast.Import) for each in n.names}
    for node in nodes:
        match node:
            case ast.ImportFrom(module=str(module), level=0):
                yield from (f"{module}.{each.name}" for each in node.names if each.name in newer_names(module))
            case ast.Attribute(value=ast.Name(id=name)) if name in modules and node.attr in newer_names(modules[name]):
                yield f"{modules[name]}.{node.attr}"


@pytest.mark.slow
def test_no_packed_module_of_ours_uses_a_newer_name_of_the_standard_library():
    pytest.importorskip("mypy")
    planted = "import sys as s\nfrom typing import Any, TypeForm\ns.set_lazy_imports(s.argv)"
    assert list(uses_of_newer_names(planted)) == ["typing.TypeForm", "sys.set_lazy_imports"]
    ours = (path for name, path in site._sources() if name.endswith(".py") and name.startswith(site.PACKAGES))
    assert [(path, name) for path in ours for name in uses_of_newer_names(path.read_bytes())] == []
