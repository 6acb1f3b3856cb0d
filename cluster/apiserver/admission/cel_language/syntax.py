"""Parses an expression into a tree. Operators become calls of functions with names such as `_+_`."""

import re
from dataclasses import dataclass
from typing import Any, NamedTuple

from cluster.api.admissionregistration.validation import RESERVED
from cluster.apiserver.admission.cel_language.values import Uint

MAX_DEPTH = 100
"""A tree may have this many levels. The checker and the evaluator recurse over it."""


class CompileError(Exception):
    """A mistake at the character `at` of an expression."""

    def __init__(self, at: int, message: str) -> None:
        super().__init__(message)
        self.at = at


@dataclass(slots=True)
class Node:
    """A Node is one node of a tree. `at` is its place in the text.

    form        value                   args
    literal     the value
    name        the name
    select      the field               the object; likewise `has`, and `select?` for `.?`
    call        the function            the arguments
    method      the function            the target, then the arguments
    list                                the items
    map                                 keys and values in turn
    struct      (type, fields)          the values
    maybe                               an optional item or value, which is left out if it is empty
    macro       (macro, variables)      the range, then the expressions
    """

    form: str
    at: int
    value: Any = None
    args: tuple[Node, ...] = ()
    depth: int = 0

    def __post_init__(self) -> None:
        self.depth = 1 + max((arg.depth for arg in self.args), default=0)
        if self.depth > MAX_DEPTH:
            raise CompileError(self.at, f"expression recursion limit exceeded: {MAX_DEPTH}")


class _Token(NamedTuple):
    sort: str
    text: str
    at: int


_TOKEN = re.compile(
    r"""(?P<blank>\s+|//[^\n]*)
    |(?P<raw>[bB]?[rR](?:'''.*?'''|\"\"\".*?\"\"\"|'[^'\n\r]*'|"[^"\n\r]*"))
    |(?P<text>[bB]?(?:'''(?:\\.|[^\\])*?'''|\"\"\"(?:\\.|[^\\])*?\"\"\"|'(?:\\.|[^\\'\n\r])*'|"(?:\\.|[^\\"\n\r])*"))
    |(?P<double>\d*\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+)
    |(?P<int>(?:0x[0-9a-fA-F]+|\d+)[uU]?)
    |(?P<word>[A-Za-z_]\w*)
    |(?P<sign>&&|\|\||[<>=!]=|[-+*/%!<>?:.,()\[\]{}])""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_ESCAPE = re.compile(r"\\([abfnrtv\\?\"'`]|[0-3][0-7]{2}|[xX][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})?")
_CONTROL = dict(zip("abfnrtv", "\a\b\f\n\r\t\v", strict=True))
_CONSTANTS = {"true": True, "false": False, "null": None}
_LEVELS = {"<": 1, "<=": 1, ">": 1, ">=": 1, "==": 1, "!=": 1, "in": 1, "+": 2, "-": 2, "*": 3, "/": 3, "%": 3}
_MACROS = {
    **{(name, count): count - 1 for name in ("all", "exists", "exists_one") for count in (2, 3)},
    **{(name, count): 2 for name in ("transformList", "transformMap", "transformMapEntry") for count in (3, 4)},
    **{(name, 2): 1 for name in ("map", "filter", "optMap", "optFlatMap", "sortBy")},
    ("map", 3): 1,
    ("existsOne", 3): 2,
}
"""The number of variables of each macro, by its name and the number of its arguments."""


def parse(text: str, qualified: frozenset[str]) -> Node:
    """Returns the tree; raises CompileError. `qualified` are the functions with a dot in their name."""
    parser = _Parser(_tokens(text), qualified)
    try:
        tree = parser.expression()
    except RecursionError:
        raise CompileError(0, f"expression recursion limit exceeded: {MAX_DEPTH}") from None
    parser.expect("<EOF>")
    return tree


def dotted(node: Node) -> str:
    """Returns "a.b.c" for a name with selections, and "" for any other node."""
    if node.form == "select":
        head = dotted(node.args[0])
        return head and f"{head}.{node.value}"
    return node.value if node.form == "name" else ""


def _tokens(text: str) -> list[_Token]:
    found, at = [], 0
    while at < len(text):
        match = _TOKEN.match(text, at)
        if match is None:
            raise CompileError(at, f"Syntax error: token recognition error at: '{text[at : at + 20]}'")
        if match.lastgroup != "blank":
            found.append(_Token(match.lastgroup or "", match[0], at))
        at = match.end()
    return [*found, _Token("end", "<EOF>", at)]


class _Parser:
    def __init__(self, tokens: list[_Token], qualified: frozenset[str]) -> None:
        self._rest = tokens[::-1]
        self._qualified = qualified

    def _take(self, text: str) -> bool:
        if self._rest[-1].text != text:
            return False
        self._rest.pop()
        return True

    def _mismatch(self, wanted: str) -> CompileError:
        token = self._rest[-1]
        return CompileError(token.at, f"Syntax error: mismatched input '{token.text}' expecting {wanted}")

    def expect(self, text: str) -> None:
        if not self._take(text):
            raise self._mismatch(f"'{text}'")

    def _word(self) -> str:
        if self._rest[-1].sort != "word" or self._rest[-1].text in ("in", *_CONSTANTS):
            raise self._mismatch("IDENTIFIER")
        return self._rest.pop().text

    def expression(self) -> Node:
        condition, at = self._logical("||"), self._rest[-1].at
        if not self._take("?"):
            return condition
        then = self._logical("||")
        self.expect(":")
        return Node("call", at, "_?_:_", (condition, then, self.expression()))

    def _logical(self, sign: str) -> Node:
        """Parses a chain of `||` or `&&` into one node, so that a long chain makes no deep tree."""
        terms, at = [], 0
        while True:
            terms.append(self._logical("&&") if sign == "||" else self._binary(1))
            at = at or self._rest[-1].at
            if not self._take(sign):
                return terms[0] if len(terms) == 1 else Node("call", at, f"_{sign}_", tuple(terms))

    def _binary(self, least: int) -> Node:
        left = self._unary()
        while (level := _LEVELS.get(self._rest[-1].text, 0)) >= least:
            _, sign, at = self._rest.pop()
            left = Node("call", at, "@in" if sign == "in" else f"_{sign}_", (left, self._binary(level + 1)))
        return left

    def _unary(self) -> Node:
        _, sign, at = self._rest[-1]
        if sign not in ("!", "-"):
            return self._member(self._primary())
        self._rest.pop()
        if sign == "-" and self._rest[-1].sort in ("int", "double"):
            return self._member(_number(self._rest.pop(), -1))
        return Node("call", at, f"{sign}_", (self._unary(),))

    def _member(self, node: Node) -> Node:
        while True:
            at = self._rest[-1].at
            if self._take("["):
                function = "_[?_]" if self._take("?") else "_[_]"
                node = Node("call", at, function, (node, self.expression()))
                self.expect("]")
            elif self._take("."):
                optional, name, opening = self._take("?"), self._word(), self._rest[-1].at
                if not optional and self._take("("):
                    node = self._method(node, name, opening, self._arguments())
                else:
                    node = Node("select?" if optional else "select", at, name, (node,))
            elif self._rest[-1].text == "{" and dotted(node):
                self._rest.pop()
                entries = self._entries(fields=True)
                node = Node("struct", at, (dotted(node), tuple(key.value for key in entries[::2])), entries[1::2])
            else:
                return node

    def _method(self, target: Node, name: str, at: int, args: tuple[Node, ...]) -> Node:
        if (function := f"{dotted(target)}.{name}") in self._qualified:
            return Node("call", at, function, args)
        if function == "cel.bind" and len(args) == 3 and args[0].form == "name":
            return Node("macro", at, ("bind", (args[0].value,)), args[1:])
        count = _MACROS.get((name, len(args)))
        if count is None:
            return Node("method", at, name, (target, *args))
        for variable in args[:count]:
            if variable.form != "name":
                raise CompileError(variable.at, "argument must be a simple name")
        variables = tuple(variable.value for variable in args[:count])
        if len(set(variables)) < count:
            raise CompileError(args[1].at, f"duplicate variable name: {variables[0]}")
        return Node("macro", at, (name.replace("existsOne", "exists_one"), variables), (target, *args[count:]))

    def _arguments(self) -> tuple[Node, ...]:
        found: list[Node] = []
        while not self._take(")"):
            if found:
                self.expect(",")
            found.append(self.expression())
        return tuple(found)

    def _primary(self) -> Node:
        sort, text, at = self._rest[-1]
        if sort in ("int", "double"):
            return _number(self._rest.pop(), 1)
        if sort in ("raw", "text"):
            return Node("literal", at, _text(self._rest.pop()))
        if text in _CONSTANTS:
            return Node("literal", at, _CONSTANTS[self._rest.pop().text])
        if self._take("("):
            inner = self.expression()
            self.expect(")")
            return inner
        if self._take("["):
            return Node("list", at, None, self._items())
        if self._take("{"):
            return Node("map", at, None, self._entries(fields=False))
        if not self._take(".") and sort != "word":
            raise self._mismatch("an expression")
        name, opening = self._word(), self._rest[-1].at
        if name in RESERVED:
            raise CompileError(at, f"reserved identifier: {name}")
        if not self._take("("):
            return Node("name", at, name)
        args = self._arguments()
        if name != "has" or len(args) != 1:
            return Node("call", opening, name, args)
        if args[0].form != "select":
            raise CompileError(args[0].at, "invalid argument to has() macro")
        return Node("has", opening, args[0].value, args[0].args)

    def _items(self) -> tuple[Node, ...]:
        found = []
        while not self._take("]"):
            optional, item = self._take("?"), self.expression()
            found.append(Node("maybe", item.at, None, (item,)) if optional else item)
            if self._rest[-1].text != "]":
                self.expect(",")
        return tuple(found)

    def _entries(self, fields: bool) -> tuple[Node, ...]:
        found: list[Node] = []
        while not self._take("}"):
            optional, at = self._take("?"), self._rest[-1].at
            key = Node("literal", at, self._word()) if fields else self.expression()
            self.expect(":")
            value = self.expression()
            found += (key, Node("maybe", value.at, None, (value,)) if optional else value)
            if self._rest[-1].text != "}":
                self.expect(",")
        return tuple(found)


def _number(token: _Token, sign: int) -> Node:
    if token.sort == "double":
        return Node("literal", token.at, sign * float(token.text))
    digits = token.text.rstrip("uU")
    unsigned = digits != token.text
    number = sign * int(digits, 16 if "x" in digits else 10) if len(digits) < 100 else 2**64
    if not (0 <= number < 2**64 if unsigned else -(2**63) <= number < 2**63):
        raise CompileError(token.at, f"invalid {'uint' if unsigned else 'int'} literal")
    return Node("literal", token.at, Uint(number) if unsigned else number)


def _text(token: _Token) -> str | bytes:
    quoted, binary = token.text.lstrip("bBrR"), token.text[0] in "bB"
    width = 3 if len(quoted) >= 6 and quoted[:3] in ("'''", '"""') else 1
    body = quoted[width:-width]
    if binary:  # one character for each byte, so that an escape can name a byte
        body = body.encode(errors="replace").decode("latin-1")

    def unescaped(match: re.Match[str]) -> str:
        code = match[1] or ""
        if len(code) == 1:
            return _CONTROL.get(code, code)
        number = -1 if not code else int(code, 8) if code[0].isdigit() else int(code[1:], 16)
        if not 0 <= number <= (0xFF if binary else 0x10FFFF) or 0xD800 <= number <= 0xDFFF:
            raise CompileError(token.at, f"Syntax error: token recognition error at: '{match[0]}'")
        return chr(number)

    if token.sort == "text":
        body = _ESCAPE.sub(unescaped, body)
    return body.encode("latin-1") if binary else body
