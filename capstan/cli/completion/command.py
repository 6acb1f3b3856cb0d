"""completion: prints the script for a shell, and answers that script."""

import os
import shlex
from contextlib import chdir, suppress
from itertools import dropwhile

import click

from capstan.cli.completion.offers import offer_for
from capstan.cli.completion.scripts import SCRIPTS
from cluster.base.program import program_anywhere, split_folder


@click.command("completion")
@click.argument("shell", type=click.Choice(list(SCRIPTS)))
@click.option("--line", hidden=True)
@click.pass_context
def completion_command(context: click.Context, shell: str, line: str | None) -> None:
    """Print the script with which the Tab key completes commands, options, clusters, targets, pods and scenarios.

    To install it, add the line for your shell to the file beside it. In zsh it has to follow `compinit`.

    \b
    eval "$(capstan completion bash)"    # ~/.bashrc
    eval "$(capstan completion zsh)"     # ~/.zshrc
    capstan completion fish | source     # ~/.config/fish/config.fish"""
    if line is None:
        click.echo(SCRIPTS[shell].replace("PROGRAM", program_anywhere()), nl=False)
        return
    *before, begun = _words(line)
    folder, words = split_folder(list(dropwhile(lambda word: "=" in word, before))[1:])
    with suppress(OSError), chdir(os.path.expanduser(folder or ".")):
        offer = offer_for(context.find_root().command, words, begun)
        print(offer.paths or "words", flush=True)
        for word, description in offer.words:
            print(f"{word}\t{description}", flush=True)  # a cluster that does not answer ends this process


def _words(line: str) -> list[str]:
    """Splits a line as a shell does. The last word is the one at the cursor, which may be empty or in an open quote."""
    for closing in ("", "'", '"'):
        with suppress(ValueError):
            *before, last = shlex.split(f"{line}x{closing}")
            return [*before, last[:-1]]
    return [""]
