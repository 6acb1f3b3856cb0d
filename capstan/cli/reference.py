"""The command reference (docs/reference/cli.md), made from the commands themselves."""

import inspect
import re
from collections.abc import Iterator

import click

from capstan.cli.command_table import SECTIONS
from capstan.cli.main import cli
from capstan.lifecycle.options.option_names import shown_names

HEAD = """# Commands

This page lists every command of `capstan` and its options. The most used commands have their whole help here. For any
other, `capstan help COMMAND` explains the options, and gives examples and exit statuses.

A command that acts on a cluster takes `--cluster NAME`, which is `dev` by default, or `gym` for the commands of `gym`.
`capstan -C DIR COMMAND` works as if it was started in DIR, and all other options stand after the command.
[Operations](operations.md#which-cluster-a-command-means) says how a command finds its cluster.

## Units

A duration is written as `250ms`, `10s`, `1m30s` or `2h`, and a share as `30%` or `0.3`. A duration without a unit is in
seconds. The command then says so on standard error, as in `note: delay 100 means 100 seconds`, and it does the same
for a share without `%`. An option whose help names its unit, such as `--grace-period`, takes a plain number.

## Exit status

| exit status | meaning |
| --- | --- |
| 0 | The command succeeded, or the verdict is "holds". |
| 1 | The command failed, or the verdict is "violated". |
| 2 | The arguments are wrong, or the verdict is "unknown". |
| 130 | The command was interrupted. |
"""
COMMON = ("Name of the cluster.",)
"""The help of the options that the page's head explains."""
IN_FULL = ("up", "kill", "heal", "survive", "run", "hunt")
"""The commands whose whole help the page repeats. Any other has its first paragraph and the names of its options."""


def page() -> str:
    parts = [HEAD]
    context = click.Context(cli, info_name="capstan")
    for title, names in SECTIONS.items():
        parts.append(f"## {title}\n")
        for name in names:
            parts.extend(_sections(_below(context, name)))
    return "\n".join(parts)


def _below(context: click.Context, name: str) -> click.Context:
    assert isinstance(context.command, click.Group)
    command = context.command.get_command(context, name)
    assert command is not None
    return click.Context(command, info_name=name, parent=context)


def _sections(context: click.Context) -> Iterator[str]:
    command, name = context.command, context.command_path.partition(" ")[2]
    if isinstance(command, click.Group):
        for inner in command.list_commands(context):
            yield from _sections(_below(context, inner))
        return
    pieces = [piece for piece in command.collect_usage_pieces(context) if piece != "[OPTIONS]"]
    yield f"### {name}\n"
    if pieces:
        yield f"`capstan {name} {' '.join(pieces)}`\n"
    text = _text(command.help or "")
    if name in IN_FULL:
        yield text + "\n"
        yield "".join(f"{_option(option, context)}\n" for option in _options(command))
        return
    yield text.partition("\n\n")[0] + "\n"
    names = _option_names(command)
    of_up = _option_names(_below(context.find_root(), "up").command)
    if set(of_up) <= set(names):
        yield "All options of [`up`](#up) apply.\n"
        names = [option for option in names if option not in of_up]
    if names:
        yield f"Options: {', '.join(names)}.\n"


def _options(command: click.Command) -> list[click.Option]:
    return [option for option in command.params if isinstance(option, click.Option) and _is_shown(option)]


def _option_names(command: click.Command) -> list[str]:
    names = []
    for option in _options(command):
        names += [f"`{name}`" for name in shown_names(option) if name.startswith("--")]
    return names


def _is_shown(option: click.Option) -> bool:
    return not option.hidden and option.help not in COMMON


def _option(option: click.Option, context: click.Context) -> str:
    record = option.get_help_record(context)
    assert record is not None
    names, text = record
    return f"- `{names}`" + (f": {_text(text)}" if text else "")


def _text(text: str) -> str:
    """One paragraph a line; examples, which click marks with \\b, as indented code."""
    paragraphs = []
    for paragraph in re.split(r"\n\s*\n", inspect.cleandoc(text)):
        first, *lines = paragraph.rstrip().split("\n")
        example = first.strip() == "\b"
        paragraphs.append("\n".join(f"    {line}" for line in lines) if example else " ".join(paragraph.split()))
    return "\n\n".join(paragraphs)
