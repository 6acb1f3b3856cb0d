"""Finds the type of a tree, and estimates the most that its evaluation can cost, in Kubernetes' units.

The estimate follows the sizes that the types carry. Where a size is unknown it counts as small, so that the estimate
errs towards accepting an expression.
"""

import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from cluster.apiserver.admission.cel_language.signatures import (
    BOOL,
    DYN,
    INT,
    STRING,
    UNSET,
    Type,
    accepts,
    common,
    list_of,
    map_of,
    optional_of,
    resolved,
)
from cluster.apiserver.admission.cel_language.standard import regex
from cluster.apiserver.admission.cel_language.syntax import CompileError, Node, dotted
from cluster.apiserver.admission.cel_language.values import (
    TYPE_NAMES,
    Duration,
    Failure,
    Timestamp,
    type_of,
    unescaped,
)
from cluster.apiserver.admission.celfunctions import FORMAT_CLAUSE, OVERLOADS

Scope = Mapping[str, Type]
_LITERALS: Mapping[str, Callable[[str], object]] = {
    "duration": Duration.parse,
    "timestamp": Timestamp.parse,
    **dict.fromkeys(("matches", "find"), regex),
}
"""The last argument of these functions is read at once if it is a literal."""
_SIZED = ("string", "bytes", "list", "map", "dyn")
_SCANNING = frozenset(
    "lowerAscii upperAscii substring trim url ip isIP cidr isCIDR quantity isQuantity semver isSemver format".split()
)
_CLAUSES = {"s": "", "d": "int uint", "f": "double string", "e": "double string", "b": "int uint bool", "o": "int uint"}
_CLAUSES |= dict.fromkeys("xX", "int uint string bytes")
_ROUND_COSTS = {"all": 3, "exists": 4, "exists_one": 2}


class Checked(NamedTuple):
    type: Type
    cost: int


class Checker:
    """Checks the types of an expression. `structs` are the types that an expression may construct. A type without
    fields takes any field, and so do the types below it, such as Object.spec."""

    def __init__(self, structs: Scope) -> None:
        self._structs = structs
        self._formatting = False

    def check(self, node: Node, scope: Scope) -> Checked:
        """Returns the type and cost of a node; raises CompileError."""
        match node.form:
            case "literal":
                size = len(node.value) if isinstance(node.value, str | bytes) else None
                return Checked(Type(type_of(node.value), size=size), 0)
            case "name" if node.value in scope:
                return Checked(scope[node.value], 1)
            case "name" | "select" if dotted(node) in TYPE_NAMES:
                return Checked(Type("type"), 1)
            case "name":
                raise _undeclared(node.at, node.value)
            case "select" | "select?" | "has":
                source, cost = self.check(node.args[0], scope)
                found = _field(source, node)
                return Checked(BOOL, cost) if node.form == "has" else Checked(found, cost + (source != DYN))
            case "call" | "method":
                return self._call(node, scope)
            case "macro":
                return self._macro(node, scope)
            case "maybe":
                found, cost = self._expect(node.args[0], scope, optional_of(DYN))
                return Checked(found.params[0] if found.params else DYN, cost)
            case "list":
                item, cost = self._same(node.args, scope)
                return Checked(list_of(item, len(node.args)), cost + 10)
            case "struct":
                return self._struct(node, scope)
        keys, values = self._same(node.args[::2], scope), self._same(node.args[1::2], scope)
        return Checked(map_of(keys.type, values.type, len(node.args) // 2), keys.cost + values.cost + 30)

    def _expect(self, node: Node, scope: Scope, wanted: Type) -> Checked:
        found = self.check(node, scope)
        if common(wanted, found.type) is None:
            raise _unexpected(node, wanted, found.type)
        return found

    def _same(self, nodes: Sequence[Node], scope: Scope) -> Checked:
        """Returns the type of the items of a literal. All must have the same, except in the list of `format`."""
        item, total = UNSET, 0
        for node in nodes:
            found, cost = self.check(node, scope)
            if not self._formatting and not _equivalent(item, found):
                raise _unexpected(node, item, found)
            item, total = common(item, found) or DYN, total + cost
        return Checked(item, total)

    def _struct(self, node: Node, scope: Scope) -> Checked:
        name, fields = node.value
        declared = self._structs.get(name.partition(".")[0])
        if declared is None or (declared.fields is not None and "." in name):
            raise _undeclared(node.at, name)
        cost = 40
        for field, value in zip(fields, node.args, strict=True):
            if declared.fields is not None and field not in declared.fields:
                raise CompileError(value.at, f"undefined field '{field}'")
            cost += self._expect(value, scope, (declared.fields or {}).get(field, DYN)).cost
        return Checked(replace(declared, name=name), cost)

    def _call(self, node: Node, scope: Scope) -> Checked:
        name = node.value
        if name in ("_||_", "_&&_"):
            return Checked(BOOL, sum(self._expect(arg, scope, BOOL).cost for arg in node.args))
        before, self._formatting = self._formatting, self._formatting or name == "format"
        args = [self.check(arg, scope) for arg in node.args]
        if name == "format" and len(args) == 2 and [arg.form for arg in node.args] == ["literal", "list"]:
            _clauses(node, [self.check(item, scope).type for item in node.args[1].args])
        self._formatting = before
        types = [arg.type for arg in args]
        if name == "_?_:_":
            found = common(types[1], types[2])
            if found is None or common(BOOL, types[0]) is None:
                raise _no_overload(node, types)
            return Checked(found, args[0].cost + max(args[1].cost, args[2].cost))
        result = _result(node, types, "JSONPatch" in self._structs)
        if name in _LITERALS and node.args[-1].form == "literal" and isinstance(node.args[-1].value, str):
            try:
                _LITERALS[name](node.args[-1].value)
            except Failure, ValueError:
                raise CompileError(node.args[-1].at, f"invalid {name} argument") from None
        cost, size = _cost(name, types)
        return Checked(result if size is None else replace(result, size=size), cost + sum(arg.cost for arg in args))

    def _macro(self, node: Node, scope: Scope) -> Checked:
        (macro, variables), last = node.value, node.args[-1]
        if macro == "bind":
            if "cel.bind" not in scope:  # only selectors of devices have this macro
                raise _undeclared(node.at, "cel")
            value, cost = self.check(node.args[0], scope)
            found, more = self.check(last, {**scope, variables[0]: value})
            return Checked(found, cost + more)
        if macro in ("optMap", "optFlatMap"):
            source, cost = self._expect(node.args[0], scope, optional_of(DYN))
            inner = {**scope, variables[0]: source.params[0] if source.params else DYN}
            found, more = self._expect(last, inner, DYN if macro == "optMap" else optional_of(DYN))
            return Checked(optional_of(found) if macro == "optMap" else found, cost + more)
        source, cost = self.check(node.args[0], scope)
        if source.name not in ("list", "map", "dyn", "_"):
            text = f"expression of type '{source}' cannot be range of a comprehension (must be list, map, or dynamic)"
            raise CompileError(node.args[0].at, text)
        key, item = (INT, *source.params) if source.name == "list" else source.params or (DYN, DYN)
        single = item if source.name == "list" else key
        inner = {**scope, **dict(zip(variables, (key, item) if len(variables) == 2 else (single,), strict=True))}
        wanted = BOOL if macro in (*_ROUND_COSTS, "filter") else map_of(DYN, DYN) if macro.endswith("Entry") else DYN
        found, each = self._expect(last, inner, wanted)
        if len(node.args) == 3:
            each += self._expect(node.args[1], inner, BOOL).cost
        rounds = source.size or 0
        if macro in _ROUND_COSTS:
            return Checked(BOOL, cost + 1 + (macro == "exists_one") + rounds * (each + _ROUND_COSTS[macro]))
        results = {"filter": list_of(single), "sortBy": source, "transformMap": map_of(key, found)}
        result = found if macro.endswith("Entry") else results.get(macro, list_of(found))
        return Checked(replace(result, size=source.size), cost + 11 + rounds * (each + 12))


def _undeclared(at: int, name: str) -> CompileError:
    return CompileError(at, f"undeclared reference to '{name}' (in container '')")


def _unexpected(node: Node, wanted: Type, found: Type) -> CompileError:
    return CompileError(node.at, f"expected type '{wanted}' but found '{found}'")


def _no_overload(node: Node, types: Sequence[Type]) -> CompileError:
    target, rest = (f"{types[0]}.", types[1:]) if node.form == "method" else ("", types)
    signature = f"{target}({', '.join(map(str, rest))})"
    return CompileError(node.at, f"found no matching overload for '{node.value}' applied to '{signature}'")


def _equivalent(one: Type, other: Type) -> bool:
    return (
        UNSET in (one, other)
        or one.name == other.name
        and all(map(_equivalent, one.params, other.params, strict=False))
    )


def _field(source: Type, node: Node) -> Type:
    optional = source.name == "optional_type"
    source = source.params[0] if optional else source
    if source.fields is not None:
        found = source.fields.get(node.value) or source.fields.get(unescaped(node.value))
        if found is None:
            raise CompileError(node.at, f"undefined field '{node.value}'")
    elif source.name == "map":
        found = source.params[1]
    elif source in (DYN, UNSET) or source.name.partition(".")[0] == "Object":
        found = DYN
    else:
        raise CompileError(node.at, f"type '{source}' does not support field selection")
    return optional_of(found) if optional or node.form == "select?" else found


def _result(node: Node, types: Sequence[Type], patching: bool) -> Type:
    if node.value not in OVERLOADS or (node.value.startswith("jsonpatch.") and not patching):
        raise _undeclared(node.at, node.value)
    results = []
    for overload in OVERLOADS[node.value]:
        bound: dict[str, Type] = {}
        if overload.method == (node.form == "method") and len(overload.params) == len(types):
            if all(accepts(param, given, bound) for param, given in zip(overload.params, types, strict=True)):
                results.append(resolved(overload.result, bound))
    if not results:
        raise _no_overload(node, types)
    return results[0] if all(each == results[0] for each in results) else DYN


def _clauses(node: Node, types: Sequence[Type]) -> None:
    """Checks a literal format string against its literal list."""
    verbs = [verb for _, verb in re.findall(FORMAT_CLAUSE, node.args[0].value) if verb != "%"]
    for verb, given in zip(verbs, types, strict=False):
        if verb not in _CLAUSES:
            raise CompileError(node.at, f'could not parse formatting clause: unrecognized formatting clause "{verb}"')
        if _CLAUSES[verb] and given != DYN and given.name not in _CLAUSES[verb].split():
            raise CompileError(node.at, f"error during formatting: the clause %{verb} cannot be used on {given}")
    if len(verbs) != len(types):
        raise CompileError(node.at, f"the format string takes {len(verbs)} arguments, but got {len(types)}")


def _scan(size: float) -> int:
    """Returns the cost of reading so many characters."""
    return math.ceil(min(size, 1e30) / 10)


def _cost(name: str, types: Sequence[Type]) -> tuple[int, int | None]:
    """Returns the cost of a call without that of its arguments, and the size of its result if the call decides it."""
    sizes = [each.size if each.size is not None else int(each.name not in _SIZED) for each in (*types, DYN, DYN)]
    first, second = sizes[:2]
    text = bool(types) and types[0].name in ("string", "bytes")
    match name:
        case "_==_" | "_!=_":
            return _scan(min(first, second)), None
        case "_<_" | "_<=_" | "_>_" | "_>=_" if text:
            return _scan(min(first, second)), None
        case "_+_" if text or types[0].name == "list":
            return _scan(first + second) if text else 1, first + second
        case "@in" if types[1].name == "list":
            return second, None
        case "matches" | "find" | "findAll":
            return _scan(first + 1) * math.ceil(second / 4), None if name == "matches" else first
        case "contains":
            return _scan(first) * _scan(second), None
        case "startsWith" | "endsWith":
            return _scan(second), None
        case "join" if types[0].params:
            size = first * ((types[0].params[0].size or 0) + second)
            return _scan(size), size
        case "split" | "replace":
            return _scan(2 * first), first
        case "sets.contains" | "sets.intersects" | "sets.equivalent":
            return 1 + first * second * (2 if name == "sets.equivalent" else 1), None
        case "isSorted" | "sum" | "min" | "max" | "indexOf" | "lastIndexOf":
            item = types[0].params[0] if types[0].params else DYN
            return _scan(first) if text else first * (1 + (_scan(item.size or 0) if item == STRING else 0)), None
        case _ if name in _SCANNING and text:
            return _scan(first), first if name in ("lowerAscii", "upperAscii", "substring", "trim") else None
    return 1, None
