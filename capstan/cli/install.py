"""The command `install`, which adds a package that cannot be one of Capstan's dependencies."""

import shlex
import subprocess
import sys
from collections.abc import Sequence
from importlib import invalidate_caches
from importlib.util import find_spec

import click

from cluster.base.errors import UsageError
from cluster.base.libraries import RAFTOS, pip_words

_SHOWN_LINES = 10


@click.command("install")
@click.argument("words", nargs=-1, metavar="raftos")
def install_command(words: tuple[str, ...]) -> None:
    """Add the package raftos to this installation, for `--store raftos` and for `cap`.

    raftos pins libraries of 2016, so it cannot be a dependency of Capstan. This command installs it without them, and
    changes no other package. It needs pip or uv, and access to PyPI (docs/start/install.md#raftos)."""
    package = "raftos"
    if words != (package,):
        remedy = "`apply -f FILE` deploys manifests, and helm itself installs charts"
        raise UsageError("this command adds only one package, as `install raftos`", place="install", remedy=remedy)
    if find_spec(package) is not None:
        click.echo(f"{package} is installed already.")
        return
    _run(pip_words("--quiet", *RAFTOS))
    invalidate_caches()
    if find_spec(package) is None:
        remedy = "check whether the settings of pip or uv name another folder to install into"
        raise UsageError(
            f"{package} was installed, but not into {sys.prefix}", place="install", remedy=remedy, status=1
        )
    click.echo(f"{package} is installed in {sys.prefix}.")


def _run(command: Sequence[str]) -> None:
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True)
    except FileNotFoundError:
        remedy = f"put uv on your PATH, or run `{shlex.quote(sys.executable)} -m ensurepip`"
        raise UsageError("there is neither pip nor uv", place="install", remedy=remedy, status=1) from None
    if done.returncode:
        output = (done.stdout + done.stderr).decode(errors="replace").splitlines()[-_SHOWN_LINES:]
        advice = f"check that it reaches PyPI or your mirror, and that you may write to {sys.prefix}"
        problem = f"`{shlex.join(command)}` failed"
        raise UsageError(problem, place="install", remedy="\n    ".join([advice, *output]), status=1)
