"""The command reference (docs/reference/cli.md), made from the commands themselves."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator

import click

from cluster._entrances.cli.command_table import SECTIONS
from cluster._entrances.cli.faults import TARGETS
from cluster._entrances.cli.main import cli

HEAD = """# Commands

This page lists every command of `capstan` with its options, grouped as in `capstan help --all`. In a clone the program
is `.venv/bin/capstan`.

## Finding a command

`capstan help` shows the most used commands, and `capstan help --all` shows all of them. `capstan help COMMAND`, or
`capstan COMMAND --help`, prints what this page says about one command. If you type a command of kind, minikube, Docker
or kubectl, such as `capstan create cluster`, Capstan names its own command for that job and runs nothing.

The Tab key completes commands, options, clusters, targets, pods and scenarios, once you have installed the script of
[`completion`](#completion) in your shell. If the cluster does not answer in time, its names are left out.

## Which cluster a command means

A command that acts on a cluster takes `--cluster NAME`, which is `dev` by default. The commands of `gym` use the
cluster `gym` by default. Options stand after the command.

`up` keeps a cluster in `.capstan` below the current folder. The other commands look for the cluster in the current
folder, and then in the nearest folder above that has one of that name. `capstan ls` lists your clusters in all folders.

`capstan -C DIR COMMAND` works as if it was started in DIR. A suggested command that has this option can be pasted in
any folder.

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
COMMON = {
    "Name of the cluster.": "",
    "Namespace of the objects.": "[-n NAMESPACE]",
    "`json` for data.": "[-o json]",
}
"""The usage line shows these common options, which are known by their help. The page's head explains --cluster."""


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
    common = [COMMON[text] for option in command.params if (text := getattr(option, "help", None)) in COMMON]
    pieces = [piece for piece in command.collect_usage_pieces(context) if piece != "[OPTIONS]"]
    yield f"### {name}\n"
    yield f"`{' '.join(filter(None, ['capstan', name, *pieces, *common]))}`\n"
    text = command.help or ""
    yield _text(text if name == "kill" else text.replace(TARGETS, "\n\nTARGET is as for [`kill`](#kill).")) + "\n"
    options = _options(context)
    if name != "up" and (of_up := set(_options(_below(context.find_root(), "up")))) <= set(options):
        options = ["- All options of [`up`](#up).", *(each for each in options if each not in of_up)]
    if options:
        yield "\n".join(options) + "\n"


def _options(context: click.Context) -> list[str]:
    return [_option(option, context) for option in context.command.params if _is_shown(option)]


def _is_shown(parameter: click.Parameter) -> bool:
    return isinstance(parameter, click.Option) and not parameter.hidden and parameter.help not in COMMON


def _option(option: click.Parameter, context: click.Context) -> str:
    assert isinstance(option, click.Option)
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
