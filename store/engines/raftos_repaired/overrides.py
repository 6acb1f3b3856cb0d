"""Named overrides of the methods of raftos' classes.

An override is a function that gets the object, the method that it overrides, and that method's arguments. It is
written as a function and not as a subclass, because each boot of a member has its own copy of the classes.
"""

from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from typing import Any, NamedTuple

Message = dict[str, Any]
Method = Callable[..., Any]


class Override(NamedTuple):
    """A function in place of a `method` such as "Follower.init_storage". `name` is its option, or ""."""

    name: str
    method: str
    function: Method


class Overrides(list[Override]):
    def __call__[F: Method](self, method: str, name: str = "") -> Callable[[F], F]:
        """Returns a decorator that adds its function to this list."""

        def add(function: F) -> F:
            self.append(Override(name, method, function))
            return function

        return add


def install(module: Any, overrides: Iterable[Override]) -> None:
    """Replaces classes of the module by subclasses. Of several overrides of one method, the last is called first."""
    for override in overrides:
        class_name, _, method = override.method.partition(".")
        base = getattr(module, class_name)
        subclass = type(class_name, (base,), {method: _method(override.function, getattr(base, method))})
        setattr(module, class_name, subclass)


def _method(function: Method, inherited: Method) -> Method:
    def method(self: Any, *arguments: Any, **named: Any) -> Any:
        return function(self, inherited, *arguments, **named)

    return method


def run_now(coroutine: Coroutine[Any, Any, Any], loop: object = None) -> None:
    """Runs a coroutine of raftos up to its first wait, and drops the rest. It takes the place of `ensure_future`.

    Those that send never wait. As tasks they would run later, when their member may have another role and term."""
    with suppress(StopIteration):
        coroutine.send(None)
    coroutine.close()
