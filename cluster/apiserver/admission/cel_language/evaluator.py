"""Computes the value of a tree. It does not rely on the checker: stored expressions may never have been checked.

An evaluation is limited in steps, not in seconds, so that a seed gives the same answer everywhere.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from cluster.apiserver.admission.cel_language.syntax import Node, dotted
from cluster.apiserver.admission.cel_language.values import (
    NONE,
    TYPE_NAMES,
    Failure,
    Opaque,
    Optional,
    unescaped,
    weight,
)
from cluster.apiserver.admission.celfunctions import call_overload

Scope = Mapping[str, Any]
_CHARACTERS_PER_STEP = 100
_QUICK = frozenset(("size", "_[_]", "_[?_]", "type", "dyn", "hasValue", "value", "or", "orValue", "first", "last"))
"""The time of these functions does not grow with their arguments."""
_PAIRWISE = frozenset(("sets.contains", "sets.equivalent", "sets.intersects", "distinct"))


class Evaluator:
    """Evaluates expressions within a budget. `spend(steps)` raises when the budget is used up. Values are charged by
    their size when they are made and when they are passed, so that neither memory nor time can grow faster than the
    steps."""

    def __init__(self, spend: Callable[[int], None]) -> None:
        self._spend = spend

    def value(self, node: Node, scope: Scope) -> Any:
        """Returns the value of a node; raises Failure."""
        match node.form:
            case "literal":
                return node.value
            case "name":
                return scope[node.value] if node.value in scope else _type_named(node.value)
            case "select" | "select?" | "has":
                if node.value[0].isupper() and dotted(node) in TYPE_NAMES:
                    return _type_named(dotted(node))
                return _select(node.form, self.value(node.args[0], scope), node.value)
            case "call" | "method":
                return self._call(node, scope)
            case "macro":
                return self._charged(self._macro(node, scope))
            case "list":
                return self._charged([item for _, item in self._entries(node.args, node.args, scope)])
            case "struct":
                return self._charged(dict(self._entries(map(unescaped, node.value[1]), node.args, scope)))
        keys = [_key(self.value(key, scope)) for key in node.args[::2]]
        return self._charged(dict(self._entries(keys, node.args[1::2], scope)))

    def _charged(self, value: Any) -> Any:
        self._spend(1 + weight(value) // _CHARACTERS_PER_STEP)
        return value

    def _entries(self, keys: Iterable[Any], nodes: Iterable[Node], scope: Scope) -> Iterator[tuple[Any, Any]]:
        for key, node in zip(keys, nodes, strict=True):
            if node.form != "maybe":
                yield key, self._charged(self.value(node, scope))
            elif (found := _typed(self.value(node.args[0], scope), Optional)).present:
                yield key, self._charged(found.value)

    def _holds(self, node: Node, scope: Scope) -> bool:
        return bool(_typed(self.value(node, scope), bool))

    def _call(self, node: Node, scope: Scope) -> Any:
        name = node.value
        if name in ("_||_", "_&&_"):
            return self._decided(name == "_||_", (partial(self._holds, arg, scope) for arg in node.args))
        if name == "_?_:_":
            return self.value(node.args[1 if self._holds(node.args[0], scope) else 2], scope)
        args = [self.value(arg, scope) for arg in node.args[:1]]
        if name in ("or", "orValue") and len(node.args) == 2 and isinstance(args[0], Optional) and args[0].present:
            return args[0] if name == "or" else args[0].value
        args += [self.value(arg, scope) for arg in node.args[1:]]
        if name in _QUICK or name == "@in" and isinstance(args[1], dict):
            self._spend(1)
            return call_overload(name, node.form == "method", *args)
        times = len(args[-1]) if name in _PAIRWISE and args and isinstance(args[-1], list) else 1
        self._spend(1 + times * sum(map(weight, args)) // _CHARACTERS_PER_STEP)
        result = call_overload(name, node.form == "method", *args)
        if name == "findAll":  # the search for each match may read the whole text, though twenty times as fast
            self._spend(len(result) * len(args[0]) // (20 * _CHARACTERS_PER_STEP))
        return result if isinstance(result, int) else self._charged(result)

    def _decided(self, deciding: bool, operands: Iterable[Callable[[], bool]]) -> bool:
        """Returns `deciding` if any operand does, even where another one fails."""
        failure = None
        for operand in operands:
            self._spend(1)
            try:
                if operand() is deciding:
                    return deciding
            except Failure as error:
                failure = failure or error
        if failure is not None:
            raise failure
        return not deciding

    def _macro(self, node: Node, scope: Scope) -> Any:
        (macro, variables), source, last = node.value, self.value(node.args[0], scope), node.args[-1]
        if macro == "bind":
            return self.value(last, {**scope, variables[0]: source})
        if macro in ("optMap", "optFlatMap"):
            if not _typed(source, Optional).present:
                return NONE
            found = self.value(last, {**scope, variables[0]: source.value})
            return Optional(True, found) if macro == "optMap" else found
        rounds = self._rounds(source, variables, scope)
        if macro in ("all", "exists"):
            return self._decided(macro == "exists", (partial(self._holds, last, inner) for inner in rounds))
        if macro in ("exists_one", "filter"):
            kept = [inner[variables[0]] for inner in rounds if self._holds(last, inner)]
            return kept if macro == "filter" else len(kept) == 1
        results = [
            (inner[variables[0]], self._charged(self.value(last, inner)))
            for inner in rounds
            if len(node.args) == 2 or self._holds(node.args[1], inner)
        ]
        if macro == "sortBy":
            call_overload("sort", True, [rank for _, rank in results])  # fails where the ranks cannot be compared
            return [item for item, _ in sorted(results, key=lambda result: result[1])]
        if macro == "transformMapEntry":
            entries = [entry for _, result in results for entry in _typed(result, dict).items()]
            if len(dict(entries)) < len(entries):
                raise Failure("insert failed: a key already exists")
            return dict(entries)
        return dict(results) if macro == "transformMap" else [result for _, result in results]

    def _rounds(self, source: Any, variables: tuple[str, ...], scope: Scope) -> Iterator[Scope]:
        pairs = source.items() if isinstance(source, dict) else enumerate(_typed(source, list))
        for key, item in pairs:
            self._spend(1)
            if len(variables) == 2:
                yield {**scope, variables[0]: key, variables[1]: item}
            else:
                yield {**scope, variables[0]: key if isinstance(source, dict) else item}


def _typed(value: Any, right: type) -> Any:
    if not isinstance(value, right):
        raise Failure("no such overload")
    return value


def _key(value: Any) -> Any:
    if not isinstance(value, str | int | float):
        raise Failure("unsupported key type")
    return value


def _type_named(name: str) -> Opaque:
    if name not in TYPE_NAMES:
        raise Failure(f"undeclared reference to '{name}'")
    return Opaque("type", TYPE_NAMES[name])


def _select(form: str, source: Any, name: str) -> Any:
    if isinstance(source, Optional):
        source, form = source.value if source.present else {}, "has" if form == "has" else "select?"
    if isinstance(source, Opaque) and source.type == "Authorizer":
        source = source.value["fields"]
    present = False
    if isinstance(source, dict):
        if name not in source and "__" in name:
            name = unescaped(name)
        present = name in source
    if form == "has":
        return present
    if form == "select?":
        return Optional(True, source[name]) if present else NONE
    if not present:
        raise Failure(f"no such key: {name}")
    return source[name]
