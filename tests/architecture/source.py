"""Reads what the tests of the architecture ask about a file of the source."""

import ast
from importlib.util import resolve_name
from pathlib import Path

from cluster.base.installation import ROOT

LEAVES = (ast.Name, ast.Constant, ast.expr_context, ast.operator, ast.cmpop, ast.alias)
BRANCHES = {
    c for c in vars(ast).values() if isinstance(c, type) and issubclass(c, ast.AST) and not issubclass(c, LEAVES)
}

DECISIONS = {ast.If, ast.IfExp, ast.For, ast.AsyncFor, ast.While, ast.ExceptHandler, ast.match_case}
MAX_PATHS = 20
"""A function with more paths decides two things. intricate.txt names the old ones, and may only get shorter."""


class Module:
    """What the tests ask about a file, from one walk through its text."""

    def __init__(self, where, text):
        self.where, self.text = where, text
        tree = ast.parse(text)
        self.docstring = ast.get_docstring(tree)
        self.name = where.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        self.package = where.rpartition("/")[0].replace("/", ".")
        self.imports, self.functions, self.intricate = [], [], []
        bound, attributes, calls = {"__import__": "importlib.import_module"}, [], []
        for node in walk(tree):
            kind = type(node)
            if kind is ast.Attribute:
                attributes.append(node)
            elif kind is ast.Call:
                if node.args and type(node.args[0]) is ast.Constant and type(node.args[0].value) is str:
                    calls.append(node)
            elif kind is ast.Import:
                for alias in node.names:
                    self.imports.append((alias.name, node.lineno))
                    top = alias.name.partition(".")[0]
                    bound[alias.asname or top] = alias.name if alias.asname else top
            elif kind is ast.ImportFrom:
                origin = resolve_name("." * node.level + (node.module or ""), self.package)
                for alias in node.names:
                    self.imports.append((f"{origin}.{alias.name}", node.lineno))
                    bound[alias.asname or alias.name] = f"{origin}.{alias.name}"
            elif kind is ast.FunctionDef or kind is ast.AsyncFunctionDef:
                self.functions.append((node.name, node.lineno, node.end_lineno - node.lineno + 1))
                if paths_through(node) > MAX_PATHS:
                    self.intricate.append(f"{where} {node.name}")
        for call in calls:
            if dotted(call.func, bound) == "importlib.import_module":
                self.imports.append((resolve_name(call.args[0].value, self.package), call.lineno))
        self.uses = self.imports + [(name, node.lineno) for node in attributes if (name := dotted(node, bound))]
        """Imports, and attributes of what was imported, by their full names: `datetime.datetime.now`."""


def walk(tree):
    """Lists the nodes that have children, which is much faster than ast.walk."""
    nodes = [tree]
    for node in nodes:
        for value in node.__dict__.values():
            if type(value) is list:
                nodes += [child for child in value if type(child) in BRANCHES]
            elif type(value) in BRANCHES:
                nodes.append(value)
    return nodes


def paths_through(function):
    """The cyclomatic complexity: one, and one more for each branch, loop, handler, case, `and` and `or`."""
    count = 1
    for node in walk(function):
        kind = type(node)
        if kind is ast.BoolOp:
            count += len(node.values) - 1
        elif kind is ast.comprehension:
            count += 1 + len(node.ifs)
        else:
            count += kind in DECISIONS
    return count


def dotted(node, bound):
    """The full name of `a.b.c` if `a` was imported, or else None."""
    if type(node) is ast.Attribute:
        owner = dotted(node.value, bound)
        return owner and f"{owner}.{node.attr}"
    return bound.get(node.id) if type(node) is ast.Name else None


def read(*folders):
    paths = sorted(path for folder in folders for path in (ROOT / folder).rglob("*.py"))
    return [Module(path.relative_to(ROOT).as_posix(), path.read_text()) for path in paths]


def planted(where, line):
    """The file as it would be with one more line."""
    return Module(where, f"{(ROOT / where).read_text()}\n{line}\n")


def within(name, packages):
    return any(name == p or name.startswith(p + ".") for p in packages)


def listed(name):
    """The lines of a file in this folder, without their comments."""
    lines = (line.partition("#")[0].strip() for line in Path(__file__).with_name(name).read_text().splitlines())
    return tuple(filter(None, lines))
