"""Makes the guard count the items of the endless iterators of `itertools`.

`sum(itertools.count())` is a loop in C. It has no rounds that `rewriting` could count, and it heeds no signal.
"""

import itertools
from collections.abc import Callable, Iterator
from types import SimpleNamespace
from typing import Any

from cluster.own_hosts.guard import Guard


def counted_itertools(guard: Guard) -> SimpleNamespace:
    """Returns what the user's `import itertools` gets."""

    def count_item(item: Any) -> Any:
        guard.count_round()
        return item

    def counted(make: Callable[..., Iterator[Any]]) -> Callable[..., Iterator[Any]]:
        return lambda *arguments, **keywords: map(count_item, make(*arguments, **keywords))

    def repeat(object: Any, times: int | None = None) -> Iterator[Any]:
        if times is None:
            return map(count_item, itertools.repeat(object))
        return itertools.repeat(object, times)

    endless = {"count": counted(itertools.count), "cycle": counted(itertools.cycle), "repeat": repeat}
    return SimpleNamespace(**{**vars(itertools), **endless})
