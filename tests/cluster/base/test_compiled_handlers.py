"""A compiled coroutine keeps one type for the name of a caught error, and raises TypeError for another."""

import ast

import pytest

from cluster.base.compiled.build import SOURCES
from cluster.base.installation import ROOT


@pytest.mark.slow
@pytest.mark.parametrize("source", SOURCES)
def test_a_coroutine_of_a_core_gives_each_type_of_error_its_own_name(source):
    for function in ast.walk(ast.parse((ROOT / source).read_text())):
        if isinstance(function, ast.AsyncFunctionDef):
            handlers = [node for node in ast.walk(function) if isinstance(node, ast.ExceptHandler) and node.name]
            caught = {(handler.name, ast.unparse(handler.type)) for handler in handlers}
            assert len(caught) == len(dict(caught)), function.name
