"""Mechanical changes of a Python file, each of them a mistake that a student could make.

The syntax tree says where a change goes, and the change is made in the text, so that all other lines stay as they are.
"""

import ast
import re
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from itertools import accumulate, pairwise

LOOP_TURNS = 200_000
"""The turns of all `while` loops that one host may make in a trial: ten for each step that a trial may have."""

_OPERATORS: dict[type[ast.AST], tuple[str, ...]] = {
    ast.Lt: ("<=", ">", "!="),
    ast.LtE: ("<", ">=", "=="),
    ast.Gt: (">=", "<", "!="),
    ast.GtE: (">", "<=", "=="),
    ast.Eq: ("!=",),
    ast.NotEq: ("==",),
    ast.In: ("not in",),
    ast.NotIn: ("in",),
    ast.Is: ("is not",),
    ast.IsNot: ("is",),
    ast.Add: ("-",),
    ast.Sub: ("+",),
    ast.Mult: ("/",),
    ast.Div: ("*",),
    ast.FloorDiv: ("*",),
    ast.BitOr: ("&",),
    ast.BitAnd: ("|",),
    ast.And: ("or",),
    ast.Or: ("and",),
}
_OPPOSITES = {"min": "max", "max": "min", "any": "all", "all": "any"}
_DROPPED = ast.Assign | ast.AugAssign | ast.AnnAssign | ast.Expr | ast.Delete | ast.Return | ast.Raise
_TIGHT = ast.Name | ast.Attribute | ast.Subscript | ast.Call | ast.Constant
_FUNCTION = ast.FunctionDef | ast.AsyncFunctionDef
_OPERATOR_IN_GAP = re.compile(r"#.*|(not\s+in|is\s+not|[^\s()\\#]+)")

Edit = tuple[int, int, str]
"""The offsets of a piece of text, and the text that takes its place."""


@dataclass(frozen=True, slots=True)
class Mutant:
    """One change of one file. Two mutants are equal whatever their line numbers, so edits of other lines keep them so.

    `place` is the file and the function. `old` and `new` are the changed lines, joined into one. `nth` counts equal
    changes in one function.
    """

    place: str
    old: str
    new: str
    nth: int = 1
    file: str = field(default="", compare=False)
    line: int = field(default=0, compare=False)
    edit: Edit = field(default=(0, 0, ""), compare=False)

    def apply(self, text: str) -> str:
        start, end, new = self.edit
        return text[:start] + new + text[end:]

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: `{self.old}` -> `{self.new}`"


def mutants_of(file: str, text: str, constants: Collection[str] = ()) -> list[Mutant]:
    """Returns the mutants in the order of the text. It leaves out `constants`, whose values the lab fills in.

    Raises SyntaxError if the text is not Python.
    """
    source, found = _Source(text), []
    counts: Counter[tuple[str, str, str]] = Counter()
    edits = {
        edit: function
        for statement in ast.parse(text, file).body
        if not (isinstance(statement, ast.Assign) and source.of(statement.targets[0]) in constants)
        for node, function, scope in _walk(statement, "", None)
        for edit in (*source.statements(node, scope), *source.conditions(node), *source.expressions(node))
    }
    for (start, end, replacement), function in sorted(edits.items()):
        before, after = text[:start].rpartition("\n")[2], text[end:].partition("\n")[0]
        old, new = (" ".join((before + middle + after).split()) for middle in (text[start:end], replacement))
        if old != new:
            key = (f"{file} {function}".strip(), old, new)
            counts[key] += 1
            found.append(Mutant(*key, counts[key], file, text.count("\n", 0, start) + 1, (start, end, replacement)))
    return found


def with_bounded_loops(text: str) -> str:
    """Returns the text with `while` loops that raise after LOOP_TURNS, long before the guards would stop them."""
    if "while" not in text:
        return text
    source = _Source(text)
    turn = f"next(globals().setdefault('__turns__', iter(range(1, {LOOP_TURNS}))))"
    tests = [source.span(node.test) for node in ast.walk(ast.parse(text)) if isinstance(node, ast.While)]
    for start, end in sorted(tests, reverse=True):
        text = f"{text[:start]} {turn} and ({text[start:end]}){text[end:]}"
    return text


def _walk(node: ast.AST, name: str, scope: ast.AST | None) -> Iterator[tuple[ast.AST, str, ast.AST | None]]:
    """Yields each node with the name and the node of the function or class that it is in."""
    # Texts and assertions hold no rule of the algorithm.
    if isinstance(node, ast.JoinedStr | ast.Assert):
        return
    yield node, name, scope
    if isinstance(node, _FUNCTION | ast.ClassDef):
        name, scope = f"{name}.{node.name}".lstrip("."), node
    skipped = [getattr(node, "annotation", None), getattr(node, "returns", None), *getattr(node, "decorator_list", ())]
    for child in ast.iter_child_nodes(node):
        if child not in skipped:
            yield from _walk(child, name, scope)


class _Source:
    """A file's text, and the edits that its nodes allow."""

    def __init__(self, text: str) -> None:
        self._text, self._lines = text, text.split("\n")
        self._starts = [0, *accumulate(len(line) + 1 for line in self._lines)]

    def span(self, node: ast.expr | ast.stmt | ast.pattern) -> tuple[int, int]:
        return self._offset(node.lineno, node.col_offset), self._offset(node.end_lineno or 0, node.end_col_offset or 0)

    def of(self, node: ast.expr) -> str:
        return self._text[slice(*self.span(node))]

    def statements(self, node: ast.AST, scope: ast.AST | None) -> Iterator[Edit]:
        """Drops a statement of a function, or one target of an assignment."""
        if not isinstance(scope, _FUNCTION):
            return
        match node:
            case ast.Expr(ast.Constant()) | ast.AnnAssign(value=None):
                pass
            case ast.Return(None | ast.Constant(None)) if node is scope.body[-1]:
                pass
            case ast.Assign([ast.Tuple(targets)]) | ast.Assign([_, _, *_] as targets):
                for target in targets:
                    yield *self.span(target.value if isinstance(target, ast.Starred) else target), "_"
            case _ if isinstance(node, _DROPPED | ast.Break | ast.Continue):
                yield *self.span(node), "pass"

    def conditions(self, node: ast.AST) -> Iterator[Edit]:
        """Makes a condition always true, always false, and its opposite."""
        match node:
            case ast.If(test) | ast.While(test) | ast.IfExp(test) | ast.match_case(guard=ast.expr() as test):
                tests = [test]
            case ast.comprehension(ifs=tests):
                pass
            case _:
                return
        for test in tests:
            yield *self.span(test), "True"
            yield *self.span(test), "False"
            if not isinstance(test, ast.Compare | ast.UnaryOp | ast.Constant):  # `expressions` turns these round
                yield *self.span(test), f"not {self._operand(test)}"

    def expressions(self, node: ast.AST) -> Iterator[Edit]:
        match node:
            case ast.Compare(left, operators, rest):
                for operator, pair in zip(operators, pairwise([left, *rest]), strict=True):
                    yield from self._operators(operator, *pair)
            case ast.BinOp(left, arithmetic, right):
                yield from self._operators(arithmetic, left, right)
            case ast.AugAssign(left, arithmetic, right):
                yield from self._operators(arithmetic, left, right, "=")
            case ast.BoolOp(logic, values):
                for pair in pairwise(values):
                    yield from self._operators(logic, *pair)
                for value in values:
                    yield *self.span(value), str(isinstance(logic, ast.And))
            case ast.UnaryOp(ast.Not() | ast.USub(), operand):
                yield *self.span(node), self._operand(operand)
            case ast.Constant(bool(truth)) | ast.MatchSingleton(bool(truth)):
                yield *self.span(node), str(not truth)
            case ast.Constant(int(number)):
                for other in (number + 1, number - 1):
                    yield *self.span(node), str(other)
            case ast.Constant(float(real)):
                for scaled in (real * 2, real / 2) if real else (1.0, -1.0):
                    yield *self.span(node), str(scaled)
            case ast.Slice(lower, upper):
                for bound in filter(None, (lower, upper)):
                    yield *self.span(bound), "None"
            case ast.Name(name, ast.Load()) if name in _OPPOSITES:
                yield *self.span(node), _OPPOSITES[name]
            case ast.Call(ast.Name("min" | "max"), [_, _] as bounds):
                for bound in bounds:
                    if not isinstance(bound, ast.Starred):
                        yield *self.span(node), self._operand(bound)

    def _operators(self, operator: ast.AST, left: ast.expr, right: ast.expr, suffix: str = "") -> Iterator[Edit]:
        gap = _OPERATOR_IN_GAP.finditer(self._text, self.span(left)[1], self.span(right)[0])
        start, end = next(found.span() for found in gap if found[1])
        for other in _OPERATORS.get(type(operator), ()):
            yield start, end, other + suffix

    def _operand(self, node: ast.expr) -> str:
        text = self.of(node)
        return text if isinstance(node, _TIGHT) and "\n" not in text else f"({text})"

    def _offset(self, line: int, column: int) -> int:
        """The syntax tree counts columns in bytes."""
        return self._starts[line - 1] + len(self._lines[line - 1].encode()[:column].decode())
