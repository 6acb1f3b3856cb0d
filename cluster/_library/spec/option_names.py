"""Options that go by the same name in every command, and whose earlier names keep working without being shown."""

import copy
from collections.abc import Callable, Sequence
from typing import Any

import click


class Renamed(click.Option):
    """An option that also answers to the names in `was`. Help and error messages show only today's names."""

    def __init__(self, declarations: Sequence[str], *, was: Sequence[str], **attributes: Any) -> None:
        super().__init__(declarations, **attributes)
        self.current = copy.copy(self)
        self.earlier = frozenset(name for each in was for name in each.split("/"))
        switches = [each.partition("/") for each in was]
        self.opts = [*self.opts, *(on for on, _, _ in switches)]
        self.secondary_opts = [*self.secondary_opts, *(off for _, _, off in switches if off)]

    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        return click.Option.get_help_record(self.current, ctx)

    def get_error_hint(self, ctx: Any) -> str:
        return click.Option.get_error_hint(self.current, ctx)


def renamed[F: Callable[..., Any]](*declarations: str, was: str | Sequence[str], **attributes: Any) -> Callable[[F], F]:
    """Declares an option as `click.option` does. `was` names its earlier spellings, a switch as `--on/--off`."""
    return click.option(*declarations, cls=Renamed, was=[was] if isinstance(was, str) else was, **attributes)


def cluster_option[F: Callable[..., Any]](
    default: str | None = "dev", text: str = "Name of the cluster."
) -> Callable[[F], F]:
    """Declares `--cluster`, which kind calls `--name`."""
    return renamed("--cluster", was="--name", default=default, metavar="NAME", show_default=bool(default), help=text)


def shown_names(option: click.Option) -> list[str]:
    """Returns the names of an option without its earlier ones."""
    earlier = option.earlier if isinstance(option, Renamed) else ()
    return [] if option.hidden else [name for name in (*option.opts, *option.secondary_opts) if name not in earlier]
