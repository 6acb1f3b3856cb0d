"""Finds the numbers in a solution, any of which may be a bound that it has chosen."""

from collections.abc import Iterable, Iterator
from types import CodeType

from capstan.course.labs.shells import Shell


class ConstantsShell(Shell):
    def largest(self, files: dict[str, str], most: int) -> int:
        """Returns the largest number up to `most` in the code of these files."""
        values: list[object] = []
        for file, text in files.items():
            try:
                values.append(compile(text, file, "exec", dont_inherit=True))
            except SyntaxError:
                continue  # The solution does not import this file, or it would not have come so far.
        return int(max((number for number in _numbers(values) if 0 <= number <= most), default=0))

    def largest_global(self, module: str, most: int) -> int:
        """Returns the largest number up to `most` that the module has computed for a global variable."""
        values = vars(self.load(module)).values()
        return int(max((number for number in _numbers(values) if 0 <= number <= most), default=0))


def _numbers(values: Iterable[object]) -> Iterator[float]:
    for value in values:
        if isinstance(value, CodeType):
            yield from _numbers(value.co_consts)
        elif isinstance(value, tuple):
            yield from _numbers(value)
        elif isinstance(value, int | float):
            yield abs(value)
