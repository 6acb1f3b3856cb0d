"""What all commands about a cluster share: the option `--cluster`, and an event loop."""

import asyncio
from collections.abc import Callable, Coroutine
from functools import wraps
from typing import TYPE_CHECKING, Any

from capstan.lifecycle.options.option_names import cluster_option

if TYPE_CHECKING:
    pass


def command(function: Callable[..., Coroutine[Any, Any, int | None]]) -> Callable[..., int]:
    """Make an async function the body of a click command, with the option `--cluster`."""

    @cluster_option()
    @wraps(function)
    def body(**options: Any) -> int:
        return asyncio.run(function(**options)) or 0

    return body
