"""Parses CEL expressions once, checks them when they are written, and evaluates them within a limit on their steps.

The language is in `cel_language/`, and the functions that Kubernetes adds to it are in `celfunctions.py`. Both are
imported with the first expression, so that a cluster without expressions starts faster.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from cluster.apiserver.admission.cel_language.checker import Checked
    from cluster.apiserver.admission.cel_language.signatures import Type
    from cluster.apiserver.admission.cel_language.syntax import CompileError, Node

STEPS = 200_000
"""The steps of all expressions of one policy on one request, which take about half a second of a processor."""
MAX_LENGTH = 16_384
"""The most characters of an expression."""


class CelError(Exception):
    """The expression cannot be read, or has no value. The text is Kubernetes' where it has one."""


class BudgetExceeded(Exception):
    """The limit on steps is reached."""


@dataclass(slots=True)
class CostBudget:
    left: int = STEPS

    def step(self, count: int = 1) -> None:
        self.left -= count
        if self.left < 0:
            raise BudgetExceeded


class CelProgram:
    """An expression that has been parsed."""

    def __init__(self, text: str) -> None:
        from cluster.apiserver.admission.cel_language.syntax import CompileError, parse
        from cluster.apiserver.admission.celfunctions import NAMESPACES

        if type(text) is not str or not text.strip():
            raise CelError("compilation failed: expression is required")
        if len(text) > MAX_LENGTH:
            raise CelError(f"compilation failed: the expression has more than {MAX_LENGTH} letters")
        self.text = text
        try:
            self._tree = parse(text, frozenset(NAMESPACES))
        except CompileError as error:
            raise self._refusal(error) from None

    def evaluate(self, values: Mapping[str, Any], budget: CostBudget) -> Any:
        """Returns the value as JSON has it; raises CelError or BudgetExceeded."""
        from cluster.apiserver.admission.cel_language.values import plain

        return plain(self.value(values, budget))

    def value(self, values: Mapping[str, Any], budget: CostBudget) -> Any:
        """Returns the value as other expressions take it."""
        from cluster.apiserver.admission.cel_language.evaluator import Evaluator
        from cluster.apiserver.admission.cel_language.values import Failure

        try:
            return Evaluator(budget.step).value(self._tree, values)
        except Failure as error:
            raise CelError(str(error)[:300]) from None
        except RecursionError:
            raise CelError("the value is nested too deeply") from None

    def check(self, variables: Mapping[str, Type], structs: Mapping[str, Type] | None = None) -> Checked:
        """Returns the type and the estimated cost; raises CelError."""
        from cluster.apiserver.admission.cel_language.checker import Checker
        from cluster.apiserver.admission.cel_language.syntax import CompileError

        try:
            return Checker(structs or {}).check(self._tree, variables)
        except CompileError as error:
            raise self._refusal(error) from None

    def uses(self, variable: str) -> bool:
        def within(node: Node) -> bool:
            return node.value == variable if node.form == "name" else any(map(within, node.args))

        return variable in self.text and within(self._tree)

    def _refusal(self, error: CompileError) -> CelError:
        *earlier, start = self.text[: error.at].split("\n")
        line = self.text.split("\n")[len(earlier)]
        marked = f"\n | {line}\n | {'.' * len(start)}^" if len(line) <= 500 else ""
        return CelError(f"compilation failed: ERROR: <input>:{len(earlier) + 1}:{len(start) + 1}: {error}{marked}")


@lru_cache(maxsize=1024)
def compile_program(text: str) -> CelProgram:
    """Parses an expression; raises CelError."""
    return CelProgram(text)
