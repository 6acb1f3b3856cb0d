"""Every option and argument of every command, as the table of commands and the parsers have them."""

import click

from capstan.cli.main import cli


def parameters(command=cli, path=()):
    """Yields the command's name, the option's first long name or the argument's name, and the parameter."""
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from parameters(command.get_command(context, name), (*path, name))
        return
    for parameter in command.params:
        yield " ".join(path), next((each for each in parameter.opts if each[:2] == "--"), parameter.opts[0]), parameter
