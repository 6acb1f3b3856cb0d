"""What all commands about a cluster share: the option `--name`, and an event loop."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from functools import wraps
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    pass


def command(function: Callable[..., Coroutine[Any, Any, int | None]]) -> Callable[..., int]:
    """Make an async function the body of a click command, with the option `--name`."""

    @click.option("--name", "cluster", default="dev", show_default=True, help="Name of the cluster.")
    @wraps(function)
    def body(**options: Any) -> int:
        return asyncio.run(function(**options)) or 0

    return body
