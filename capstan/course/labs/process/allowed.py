"""What a solution may import, and which of its lines are refused before it runs."""

import ast
import sys
from collections.abc import Collection, Iterator, Sequence
from types import ModuleType
from typing import Any

Refusal = tuple[int, str]
"""A line, and what is wrong with it."""

_OF_NAMED_TUPLES = frozenset(("_asdict", "_field_defaults", "_fields", "_make", "_replace"))
_INTROSPECTION = frozenset(
    "__builtins__ __closure__ __globals__ __self__ __subclasses__ all_tasks cr_frame currentframe f_back f_globals "
    "f_locals get_objects get_referents get_referrers get_stack gi_frame tb_frame".split()
)


def import_library(allowed: Sequence[str], name: str, *arguments: Any) -> Any:
    """Does what `__import__` does, for Python's library and the `allowed` modules. "module:name" allows one name."""
    if name.partition(".")[0] in sys.stdlib_module_names or name in allowed:
        return __import__(name, *arguments)
    if names := [entry.partition(":")[2] for entry in allowed if entry.startswith(f"{name}:")]:
        return _part_of(name, names, arguments[2])
    modules = dict.fromkeys(entry.partition(":")[0] for entry in allowed)
    offered = ", ".join(["its own files", "Python's library", *modules])
    raise ImportError(f"{name} is not available; a solution imports {offered}")


def _part_of(module: str, names: Sequence[str], fromlist: Sequence[str] | None) -> ModuleType:
    """Returns what `__import__` would return if the module had only these names."""
    for name in fromlist or ():
        if name not in (*names, "*"):
            raise ImportError(f"{name} is not available; from {module} a solution imports {', '.join(names)}")
    part, whole = ModuleType(module), __import__(module, fromlist=names)
    vars(part).update({name: getattr(whole, name) for name in names})
    while not fromlist and "." in module:
        module, _, last = module.rpartition(".")
        part, child = ModuleType(module), part
        setattr(part, last, child)
    return part


def shared_state(tree: ast.Module, own: Collection[str]) -> Iterator[Refusal]:
    """Yields the assignments to parts of modules that are not among the `own` files, and that all hosts share."""
    nodes = list(ast.walk(tree))
    shared = {
        alias.asname or alias.name.partition(".")[0]
        for node in nodes
        if isinstance(node, ast.Import | ast.ImportFrom)
        for alias in node.names
        if f"{getattr(node, 'module', alias.name)}.py" not in own
    }
    shared -= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    shared -= {node.arg for node in nodes if isinstance(node, ast.arg)}
    for node in nodes:
        if isinstance(node, ast.Attribute | ast.Subscript) and isinstance(node.ctx, ast.Store):
            root: ast.expr = node
            while isinstance(root, ast.Attribute | ast.Subscript):
                root = root.value
            if isinstance(root, ast.Name) and root.id in shared:
                remedy = "keep state in `self`, send messages"
                yield node.lineno, f"`{ast.unparse(node)}` would be shared between hosts: {remedy}"


def defined_names(tree: ast.Module) -> Iterator[str]:
    """Yields the names that a file gives to variables, functions, classes and the attributes of its objects."""
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            yield node.id
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            yield node.attr


def introspection(tree: ast.Module, defined: Collection[str]) -> Iterator[Refusal]:
    """Yields the lines that reach past `capstan.Host`. They could see the other hosts, and the checks that judge them.

    A private name counts unless the solution has `defined` it, and one of its `host` counts in any case."""
    for node in ast.walk(tree):
        if not isinstance(node, ast.Attribute):
            continue
        owner = ast.unparse(node.value)
        is_private = node.attr.startswith("_") and not node.attr.endswith("__") and node.attr not in _OF_NAMED_TUPLES
        is_foreign = node.attr not in defined or owner.rpartition(".")[2] == "host"
        is_hidden = node.attr in _INTROSPECTION or (owner, node.attr) == ("sys", "modules")
        if is_foreign and (is_private or is_hidden):
            yield node.lineno, f"`{node.attr}` reaches into the simulator: use only the public names of `host`"
