"""The commands whose result follows from their arguments, and the shell's arithmetic.

A value that is known only to a real run, such as the time of day, contains UNKNOWN. It may be printed and stored, but
nothing may be decided by it. Each function raises NotFollowedError where shells differ or would report an error.
"""

import ast
import math
import operator
import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime

from nodes.container_model.syntax import NotFollowedError

UNKNOWN = "\0"
"""No real argument or variable can contain it. What follows it is shown in a log."""
LONGEST_SEQUENCE = 10_000
INTEGER = re.compile(r"-?(?:0|[1-9][0-9]{0,17})")
_DURATION = re.compile(r"([0-9]{1,12}(?:\.[0-9]+)?|\.[0-9]+)([smhd]?)")
_UNITS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}
_EXPRESSION = re.compile(r"(?:[ \t()%]|\*(?!\*)|/(?!/)|\+(?!\+)|-(?!-)|[A-Za-z_]\w*\b|[0-9]+\b){1,200}", re.ASCII)
_COMPARISONS = {f"-{name}": getattr(operator, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}
_OPERATORS: dict[type, Callable[[int, int], int]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
}


def known(words: Sequence[str], what: str) -> Sequence[str]:
    """Returns the words, if none of them depends on a real run."""
    if any(UNKNOWN in word for word in words):
        raise NotFollowedError(f"{what} with a value that is not known beforehand")
    return words


def refuse(name: str) -> NotFollowedError:
    return NotFollowedError(f"these arguments of `{name}`")


def seconds_of_sleep(words: Sequence[str]) -> float:
    if list(words) in (["infinity"], ["inf"]):
        return math.inf
    found = [_DURATION.fullmatch(word) for word in known(words, "`sleep`")]
    if not found or not all(found):
        raise refuse("sleep")
    return sum(float(each[1]) * _UNITS[each[2]] for each in found if each)


def echo(words: Sequence[str]) -> str:
    end = "" if words and words[0] == "-n" else "\n"
    words = words if end else words[1:]
    if (words and re.fullmatch(r"-[neE]+|--help|--version", words[0])) or any("\\" in word for word in words):
        # Shells differ in what they print for options and backslashes, but all of them succeed.
        return UNKNOWN + " ".join(words) + end
    return " ".join(words) + end


def date(words: Sequence[str], now: float) -> str:
    words = [word for word in known(words, "`date`") if word != "-u"]
    if len(words) > 1 or (words and not re.fullmatch(r"\+(?:%[aAbBdeFHIjmMsSTyYZz]|[ -$&-~])*", words[0])):
        raise refuse("date")
    form = words[0][1:] if words else "%a %b %e %H:%M:%S %Z %Y"
    moment = datetime.fromtimestamp(min(now, 2.0**36), UTC)
    return UNKNOWN + moment.strftime(form.replace("%s", str(int(now)))) + "\n"


def seq(words: Sequence[str]) -> str:
    if not 1 <= len(known(words, "`seq`")) <= 3 or not all(INTEGER.fullmatch(w) and w[0] != "-" for w in words):
        raise refuse("seq")
    first, step = int(words[0]) if len(words) > 1 else 1, int(words[1]) if len(words) > 2 else 1
    if not step or len(numbers := range(first, int(words[-1]) + 1, step)) > LONGEST_SEQUENCE:
        raise refuse("seq")
    return "".join(f"{number}\n" for number in numbers)


def holds(words: Sequence[str]) -> bool:
    """Returns the result of `test` for texts and numbers."""
    match known(words, "`test`"):
        case []:
            return False
        case [word]:
            return bool(word)
        case [left, "=" | "!=" as sign, right] if left not in ("!", "("):
            return (left == right) == (sign == "=")
        case [left, sign, right] if sign in _COMPARISONS and INTEGER.fullmatch(left) and INTEGER.fullmatch(right):
            return bool(_COMPARISONS[sign](int(left), int(right)))
        case ["-z" | "-n" as sign, word]:
            return bool(word) == (sign == "-n")
        case ["!", *rest] if len(rest) <= 3 and "!" not in rest:
            return not holds(rest)
    raise refuse("test")


def arithmetic(text: str, variable: Callable[[str], str]) -> str:
    """Returns the value of `$((text))`, which may have +, -, *, / and %."""
    is_unknown = UNKNOWN in text

    def value(node: ast.expr) -> int:
        nonlocal is_unknown
        match node:
            case ast.Constant(number) if type(number) is int and number < 2**63:
                return number
            case ast.Name(name) if INTEGER.fullmatch((found := variable(name) or "0").removeprefix(UNKNOWN)):
                is_unknown |= UNKNOWN in found
                return int(found.removeprefix(UNKNOWN))
            case ast.UnaryOp(ast.USub(), operand):
                return -value(operand)
            case ast.BinOp(left, sign, right) if type(sign) in _OPERATORS:
                if abs(result := _OPERATORS[type(sign)](value(left), value(right))) < 2**63:
                    return result
            case ast.BinOp(left, ast.Div() | ast.Mod() as sign, right):
                divisor = value(right)
                if divisor and not is_unknown:  # an unknown divisor might be zero
                    dividend = value(left)
                    quotient = abs(dividend) // abs(divisor) * (-1 if (dividend < 0) != (divisor < 0) else 1)
                    return quotient if isinstance(sign, ast.Div) else dividend - quotient * divisor
        raise NotFollowedError("this arithmetic")

    plain = text.replace(UNKNOWN, "").strip()
    try:
        if not _EXPRESSION.fullmatch(plain):
            raise SyntaxError
        result = value(ast.parse(plain, mode="eval").body)
    except SyntaxError, ValueError:
        raise NotFollowedError("this arithmetic") from None
    return UNKNOWN * is_unknown + str(result)
