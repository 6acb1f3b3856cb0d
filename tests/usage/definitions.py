"""Splits a Python file into its definitions, so that two versions can be compared and a name's users be found."""

import ast
from collections.abc import Iterator
from dataclasses import dataclass, field

MODULE = "<module>"
"""This name stands for the module as a whole, and for its statements that do more than bind a name."""
FUNCTION, CLASS, VALUE, IMPORT = "function", "class", "value", "import"
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_PASSIVE_DECORATORS = {"property", "setter", "staticmethod", "classmethod", "cache", "lru_cache", "cached_property"}


@dataclass
class Definition:
    """All statements of a file that bind one name. A method is a definition of its own, such as `Log.append`."""

    kind: str
    nodes: list[ast.AST] = field(default_factory=list)
    """Its syntax, and the conditions of the `if` statements around it. A class has only what is not a method."""

    def code(self) -> list[str]:
        """Returns a value that differs between two versions unless only comments, docstrings or layout have changed."""
        return [ast.dump(node) for node in self.nodes]

    def signature(self) -> list[str]:
        return [ast.dump(node.args) for node in self.nodes if isinstance(node, FUNCTIONS)]

    def decorators(self) -> list[str]:
        """Returns the last word of each decorator, as `fixture` for `@pytest.fixture(scope="module")`."""
        return [last_word(each) for node in self.nodes for each in getattr(node, "decorator_list", ())]

    def is_computed_on_import(self) -> bool:
        if self.kind == FUNCTION:
            return not _PASSIVE_DECORATORS.issuperset(self.decorators())
        return self.kind == CLASS or any(isinstance(each, ast.Call) for each in self.walk())

    def has_bases(self) -> bool:
        return any(getattr(node, "bases", None) for node in self.nodes)

    def walk(self) -> Iterator[ast.AST]:
        for node in self.nodes:
            yield from ast.walk(node)

    def mentions(self) -> set[str]:
        """Returns the dotted names in it, such as `os.path.join`. Arguments count, since they name a test's fixtures.

        The annotations of a function are left out, because they do not run."""
        found = set()
        waiting = list(self.nodes)
        while waiting:
            node = waiting.pop()
            if dotted := _dotted(node):
                found.add(dotted)
            elif isinstance(node, ast.arg):
                found.add(node.arg)
            elif isinstance(node, FUNCTIONS):
                waiting += [node.args, *node.decorator_list, *node.body]
            else:
                waiting += ast.iter_child_nodes(node)
        return found

    def words(self) -> set[str]:
        """Returns every name and attribute in it."""
        names = {each.id for each in self.walk() if isinstance(each, ast.Name)}
        return names | {each.attr for each in self.walk() if isinstance(each, ast.Attribute)}


@dataclass
class Outline:
    definitions: dict[str, Definition] = field(default_factory=dict)
    imports: dict[str, set[str]] = field(default_factory=dict)
    """The dotted names that each imported name stands for, wherever in the file it is imported."""


def outline_of(source: bytes | str) -> Outline:
    """Raises SyntaxError if the source is no Python."""
    tree = ast.parse(source)
    outline = Outline()
    for node in _statements(tree):
        _drop_docstrings(node)
        for name, origin in _imported(node):
            outline.imports.setdefault(name, set()).add(origin)
    for name, kind, nodes in _split(tree.body, "", []):
        outline.definitions.setdefault(name, Definition(kind)).nodes += nodes
    return outline


def functions_of(body: list[ast.stmt], prefix: str = "") -> Iterator[tuple[str, ast.AST]]:
    """Yields the functions and methods that are not inside another function, with the names that an outline has."""
    for node in body:
        if isinstance(node, FUNCTIONS):
            yield prefix + node.name, node
        elif isinstance(node, ast.ClassDef):
            yield from functions_of(node.body, f"{prefix}{node.name}.")
        elif isinstance(node, ast.If | ast.Try):
            yield from functions_of(_branches(node), prefix)


def last_word(node: ast.AST) -> str:
    while isinstance(node, ast.Call):
        node = node.func
    return getattr(node, "attr", None) or getattr(node, "id", "")


def is_docstring(node: ast.AST) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)


def _split(body: list[ast.stmt], prefix: str, conditions: list[ast.AST]) -> Iterator[tuple[str, str, list[ast.AST]]]:
    for node in body:
        if isinstance(node, FUNCTIONS):
            yield prefix + node.name, FUNCTION, [node, *conditions]
        elif isinstance(node, ast.ClassDef):
            members, node.body = node.body, []
            yield prefix + node.name, CLASS, [node, *conditions]
            yield from _split(members, f"{prefix}{node.name}.", conditions)
        elif isinstance(node, ast.If):
            yield from _split(node.body, prefix, [*conditions, node.test])
            yield from _split(node.orelse, prefix, [*conditions, ast.UnaryOp(ast.Not(), node.test)])
        elif isinstance(node, ast.Try):
            yield from _split(_branches(node), prefix, conditions + [each.type for each in node.handlers if each.type])
        elif prefix:
            yield prefix.removesuffix("."), CLASS, [node, *conditions]
        elif imported := list(_imported(node)):
            for name, origin in imported:
                yield name, IMPORT, [ast.Constant(origin), *conditions]
        else:
            for name in _assigned(node) or [MODULE]:
                yield name, VALUE, [node, *conditions]


def _branches(node: ast.If | ast.Try) -> list[ast.stmt]:
    handled = [each for handler in getattr(node, "handlers", ()) for each in handler.body]
    return [*node.body, *handled, *node.orelse, *getattr(node, "finalbody", ())]


def _assigned(node: ast.stmt) -> list[str]:
    """Returns the names that an assignment binds, or none if the statement does anything else."""
    if not isinstance(node, ast.Assign | ast.AnnAssign | ast.AugAssign):
        return []
    targets = node.targets if isinstance(node, ast.Assign) else [node.target]
    parts = [each for target in targets for each in ast.walk(target)]
    if any(isinstance(each, ast.Attribute | ast.Subscript) for each in parts):
        return []
    return [each.id for each in parts if isinstance(each, ast.Name)]


def _imported(node: ast.AST) -> Iterator[tuple[str, str]]:
    if isinstance(node, ast.ImportFrom):
        for alias in node.names:
            yield alias.asname or alias.name, f"{node.module}.{alias.name}"
    elif isinstance(node, ast.Import):
        for alias in node.names:
            top = alias.name.partition(".")[0]
            yield (alias.asname, alias.name) if alias.asname else (top, top)


def _statements(tree: ast.AST) -> list[ast.AST]:
    """Lists the statements at every depth, which is much faster than a walk through all expressions."""
    found = [tree]
    for node in found:
        for part in ("body", "orelse", "finalbody", "handlers", "cases"):
            found += getattr(node, part, ())
    return found


def _drop_docstrings(node: ast.AST) -> None:
    if hasattr(node, "body"):
        node.body = [each for each in node.body if not is_docstring(each)]


def _dotted(node: ast.AST) -> str:
    if isinstance(node, ast.Attribute):
        owner = _dotted(node.value)
        return owner and f"{owner}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else ""
