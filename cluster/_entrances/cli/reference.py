"""The command reference (docs/reference/cli.md), made from the commands themselves."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator

import click

from cluster._entrances.cli.faults import TARGETS
from cluster._entrances.cli.main import COMMANDS, cli

HEAD = """# Commands

This page lists every command of `capstan` with its options, as `capstan COMMAND --help` prints them. In a clone the
program is `.venv/bin/capstan`. `capstan --version` shows the version.

A command that acts on a cluster takes `--cluster`, which is `dev` by default. The commands of `gym` use the cluster
`gym` by default.

Clusters and runs are kept in `.capstan` below the current folder. `capstan -C DIR COMMAND` works as if it was started
in DIR. The commands that Capstan suggests use this option and absolute paths, so you can paste them in any folder.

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
"""By their help: options of many commands, which the usage line shows; the head of the page explains --cluster."""


def page() -> str:
    parts = [HEAD]
    context = click.Context(cli, info_name="capstan")
    for name in COMMANDS:
        command = cli.get_command(context, name)
        assert command is not None
        parts.extend(_sections(command, click.Context(command, info_name=name, parent=context)))
    return "\n".join(parts)


def _sections(command: click.Command, context: click.Context) -> Iterator[str]:
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            inner = command.get_command(context, name)
            assert inner is not None
            yield from _sections(inner, click.Context(inner, info_name=name, parent=context))
        return
    common = [COMMON[text] for option in command.params if (text := getattr(option, "help", None)) in COMMON]
    pieces = [piece for piece in command.collect_usage_pieces(context) if piece != "[OPTIONS]"]
    usage = " ".join(filter(None, [*pieces, *common]))
    yield f"## {' '.join(context.command_path.split()[1:])}" + (f" `{usage}`\n" if usage else "\n")
    text = command.help or ""
    yield _text(text if context.info_name == "kill" else text.replace(TARGETS, "\n\nTARGET: as for `kill`.")) + "\n"
    options = [_option(option, context) for option in command.params if _is_shown(option)]
    if options:
        yield "\n".join(options) + "\n"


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
