"""Finds the hand-ins that equal a reference or each other, except for names, comments and constants.

The statements of functions are compared by the shapes of their syntax trees, so the order of the functions and their
files do not matter. One statement alone, such as `a.b = c`, is in every program. So a statement counts as equal only if
the statement before it is equal too. The statements that a student was given do not count.
"""

import ast
import hashlib
import warnings
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from capstan.course.labs.definition import Lab, load_lab, shipped_folders
from capstan.course.labs.ours import our_text, sources
from capstan.course.labs.submission import Submission
from cluster.base.wording import first_few

LEAST_SHARE = 0.8
"""A file gets a remark if so much of it is equal, so that a changed line or an added function does not hide a copy."""
LEAST_NODES = 60
"""A file with fewer nodes of its own, which is about six lines, can be equal by chance."""
_MOST_NAMED = 3
_Function = ast.FunctionDef | ast.AsyncFunctionDef
_Statement = ast.stmt | ast.ExceptHandler | ast.match_case

Shapes = Mapping[bytes, int]
"""Maps the digest of a statement's shape and its predecessor's to the number of the statement's nodes."""


class _Likeness(NamedTuple):
    file: str
    share: float

    def words(self, other: str) -> str:
        part = self.file if self.share == 1 else f"{int(100 * self.share)} % of {self.file}"
        return f"{part} equals {other}, except for names, comments and constants"


def remarks_on_copies(lab: Lab, authors: Sequence[str], submissions: Sequence[Submission]) -> list[list[str]]:
    """Returns the remarks for each submission. They name the others by their `authors`."""
    references = _references(lab)
    works = [_own_work(lab, each) for each in submissions]
    owners: dict[bytes, set[int]] = defaultdict(set)
    for number, work in enumerate(works):
        for shapes in work.values():
            for digest in shapes:
                owners[digest].add(number)
    remarks: list[list[str]] = [[] for _ in works]
    partners: list[dict[int, _Likeness]] = [{} for _ in works]
    for number, work in enumerate(works):
        for file, shapes in work.items():
            if remark := _remark_on_references(file, shapes, references):
                remarks[number].append(remark)
                continue
            for other, share in _containing(shapes, owners).items():
                if other != number:
                    partners[number].setdefault(other, _Likeness(file, share))
    for number, own in enumerate(remarks):
        own += _remarks_on_partners(number, partners, authors)
    return remarks


def _references(lab: Lab) -> dict[str, Shapes]:
    """Returns the shapes of the solutions by their labs. The graded lab is first, and a later one may solve it too."""
    labs = [lab, *map(load_lab, shipped_folders())]
    return {each.name: _all_shapes(each.files("reference", {})) for each in labs if each.has_reference}


def _own_work(lab: Lab, submission: Submission) -> dict[str, Shapes]:
    """Returns the shapes of each file without those that its author was given, unless too few are left."""
    given = set(_all_shapes(lab.files("skeleton", {})))
    for name in submission.ours:
        for text in _handed_out(lab, name):
            given.update(_shapes_in(text))
    work: dict[str, Shapes] = {}
    for file, text in submission.files.items():
        own = {digest: nodes for digest, nodes in _all_shapes({file: text}).items() if digest not in given}
        if sum(own.values()) >= LEAST_NODES:
            work[file] = own
    return work


def _handed_out(lab: Lab, name: str) -> list[str]:
    """Returns the texts with which `--ours` may have begun a file that was then carried over to this lab."""
    is_used = name in lab.files("skeleton", {})
    takers = [lab, *sources(lab, name)] if is_used else map(load_lab, shipped_folders())
    return [our_text(taker, name, {}) for taker in takers if name in taker.builds_on]


def _remark_on_references(file: str, shapes: Shapes, references: Mapping[str, Shapes]) -> str:
    whole = sum(shapes.values())
    equal = {name: sum(shapes[each] for each in shapes.keys() & theirs.keys()) for name, theirs in references.items()}
    closest = max(equal, key=equal.__getitem__, default="")
    if not closest or equal[closest] < LEAST_SHARE * whole:
        return ""
    return _Likeness(file, equal[closest] / whole).words(f"the reference of lab {closest}")


def _containing(shapes: Shapes, owners: Mapping[bytes, set[int]]) -> dict[int, float]:
    """Returns the hand-ins that have most of these shapes, each with the share that it has."""
    whole, equal = sum(shapes.values()), Counter[int]()
    for digest, nodes in shapes.items():
        equal.update(dict.fromkeys(owners[digest], nodes))
    return {other: nodes / whole for other, nodes in sorted(equal.items()) if nodes >= LEAST_SHARE * whole}


def _remarks_on_partners(number: int, partners: Sequence[Mapping[int, _Likeness]], authors: Sequence[str]) -> list[str]:
    """A copy with much added is not contained in its original, but the original is in it, and both get a remark."""
    groups: dict[_Likeness, list[str]] = defaultdict(list)
    for other, likeness in partners[number].items():
        groups[likeness].append(authors[other])
    remarks = [likeness.words(f"the code of {_listed(names)}") for likeness, names in groups.items()]
    contained = [other for other, theirs in enumerate(partners) if number in theirs and other not in partners[number]]
    if contained:
        names = _listed([authors[other] for other in contained])
        remarks.append(f"it contains most of a file of {names}, except for names, comments and constants")
    return remarks


def _listed(names: Sequence[str]) -> str:
    return first_few(names, _MOST_NAMED, " and ")


# ── shapes ───────────────────────────────────────────────────────────────────────────────────────────────────


def _all_shapes(files: Mapping[str, str]) -> Shapes:
    found: dict[bytes, int] = {}
    for name, text in files.items():
        if name.endswith(".py"):
            found |= _shapes_in(text)
    return found


@lru_cache(maxsize=64)
def _shapes_in(text: str) -> Shapes:
    try:
        with warnings.catch_warnings(action="ignore"):
            module = ast.parse(text)
    except SyntaxError, ValueError, RecursionError, MemoryError:  # its grade says that it does not import
        return {}
    found: dict[bytes, int] = {}
    for function in _functions(module):
        shapes = [list(_shape(statement)) for statement in _statements(function)]
        for before, shape in pairwise([["def"], *shapes]):
            found[hashlib.sha256(" ".join([*before, ";", *shape]).encode()).digest()] = len(shape)
    return found


def _functions(module: ast.Module) -> Iterator[_Function]:
    waiting: list[ast.AST] = [module]
    while waiting:
        node = waiting.pop()
        if isinstance(node, _Function):
            yield node
        else:
            waiting += ast.iter_child_nodes(node)


def _statements(function: _Function) -> Iterator[ast.AST]:
    """Yields the statements of a function at any depth, in the order of their lines."""
    waiting = _inner_statements(function)[::-1]
    while waiting:
        statement = waiting.pop()
        yield statement
        waiting += reversed(_inner_statements(statement))


def _inner_statements(node: ast.AST) -> list[ast.AST]:
    return [child for child in ast.iter_child_nodes(node) if isinstance(child, _Statement) and _matters(child)]


def _shape(statement: ast.AST) -> Iterator[str]:
    """Yields a word for each node of a statement, without the statements inside it.

    A constant may have been given a name, so both have the same word."""
    waiting = [statement]
    while waiting:
        node = waiting.pop()
        if isinstance(node, ast.AnnAssign) and node.value is not None:
            node = ast.Assign([node.target], node.value)
        if _is_leaf(node):
            yield "leaf"
            continue
        children = [
            child for child in ast.iter_child_nodes(node) if not isinstance(child, _Statement | ast.expr_context)
        ]
        yield f"{type(node).__name__}/{len(children)}"
        waiting += children


def _is_leaf(node: ast.AST) -> bool:
    if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.USub):
        node = node.operand
    return isinstance(node, ast.Name | ast.Constant | ast.arg)


def _matters(node: ast.AST) -> bool:
    """Returns False for what is only a comment in another form: a docstring, a `pass` or a `print`."""
    if not isinstance(node, ast.Expr):
        return not isinstance(node, ast.Pass)
    value = node.value
    is_print = isinstance(value, ast.Call) and isinstance(value.func, ast.Name) and value.func.id == "print"
    return not is_print and not isinstance(value, ast.Constant)
