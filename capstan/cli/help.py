"""help and version: what the program says about itself."""

import sys
from collections.abc import Iterable, Mapping

import click

from capstan.cli.command_table import COMMANDS, SECTIONS
from cluster.base import compiled

_ALL = "capstan.all-commands"
_EXAMPLES = {
    "survive manifests/": "what takes your application down, and what mends it?",
    "up --ui": "a cluster to break with a click",
}


def write_examples(context: click.Context, formatter: click.HelpFormatter) -> None:
    formatter.write_paragraph()
    for words, purpose in _EXAMPLES.items():
        formatter.write(f"  {context.command_path} {words:<21} {purpose}\n")


def write_commands(context: click.Context, formatter: click.HelpFormatter, few: Mapping[str, Iterable[str]]) -> None:
    """Writes the sections `few`, or all sections if `help --all` has asked for them."""
    sections: Mapping[str, Iterable[str]] = SECTIONS if context.meta.get(_ALL) else few
    width = max(len(name) for names in sections.values() for name in names)
    for title, names in sections.items():
        with formatter.section(title):
            formatter.write_dl([(name.ljust(width), COMMANDS[name][1]) for name in names])
    formatter.write_paragraph()
    if sections is few:
        formatter.write_text(f"`{context.command_path} help --all` shows all {len(COMMANDS)} commands.")
    formatter.write_text(f"`{context.command_path} help COMMAND` explains one, with its options.")


@click.command("help")
@click.argument("words", nargs=-1, metavar="[COMMAND]...")
@click.option("-a", "--all", "everything", is_flag=True, help="List all commands.")
@click.pass_context
def help_command(own: click.Context, words: tuple[str, ...], everything: bool) -> None:
    """Show the most used commands, or the help of one COMMAND.

    \b
    help --all
    help isolate
    help store backup"""
    context, rest = own.find_root(), list(words)
    context.meta[_ALL] = everything
    while rest and isinstance(context.command, click.Group):
        command = context.command.get_command(context, rest[0])
        if command is None:
            raise click.UsageError(f"No such command {rest[0]!r}.", context)
        # The other words are parsed too, because the help of `strike` depends on them.
        context = command.make_context(rest.pop(0), list(rest), context, resilient_parsing=True)
    click.echo(context.get_help())


def print_version() -> None:
    from capstan.execution.source import version

    cores = compiled.COMPILED if compiled.in_use() else compiled.PLAIN
    click.echo(f"capstan {version()}, Python {sys.version.split()[0]}, {cores} cores")


@click.command("version")
def version_command() -> None:
    """Show the versions of Capstan and Python, and whether the cores are compiled."""
    print_version()
