"""The option that goes by the same name in every command, and the names that an option shows."""

from collections.abc import Callable
from typing import Any

import click


def cluster_option[F: Callable[..., Any]](
    default: str | None = "dev", text: str = "Name of the cluster."
) -> Callable[[F], F]:
    return click.option("--cluster", default=default, metavar="NAME", show_default=bool(default), help=text)


def shown_names(option: click.Option) -> list[str]:
    return [] if option.hidden else [*option.opts, *option.secondary_opts]
