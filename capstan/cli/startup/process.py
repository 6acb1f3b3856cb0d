"""Prepares this process for its command, and runs the command.

The order of imports matters here: a served command needs none of the product, and the cores are chosen before any of
them is imported.
"""

import gc
import os
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from cluster.base import compiled
from cluster.base.program import TYPED_VARIABLE, called_as, split_folder, typed_name, typed_python


def remember_typed_name() -> None:
    """Lets hints begin with the words that have started the launch script, such as `python3 launch.py`."""
    python, *script = sys.orig_argv[: len(sys.orig_argv) - len(sys.argv) + 1]
    called_as(os.environ.pop(TYPED_VARIABLE, "") or shlex.join((typed_python(python), *script)))


def restart(*options: str, python: str = sys.executable) -> NoReturn:
    """Starts the command again in this process, with another interpreter or with further options for it."""
    if typed_name():
        os.environ[TYPED_VARIABLE] = typed_name()
    os.execv(python, [python, *options, *sys.orig_argv[1:]])


def configure_python() -> None:
    # Modules and the records of a run are no garbage, and the default of 700 objects has them searched again and again.
    gc.set_threshold(10_000)
    if sys.getfilesystemencoding() == "ascii" and "-Xutf8" not in sys.orig_argv:
        # The locale C with Python's UTF-8 mode turned off: paths and arguments beyond ASCII would not be text.
        restart("-Xutf8")
    if warning := compiled.unmet_wish(typed_name() or "capstan"):
        print(f"warning: {warning}", file=sys.stderr)


def exit_if_served(args: list[str]) -> None:
    """Ends this process with the command's status if a running cluster's command server has carried it out."""
    from capstan.cli.command_server.client import delegate

    try:
        status = delegate(args)
    except KeyboardInterrupt:  # while the server was starting
        sys.exit(130)
    if status is not None:
        sys.exit(status)


def run_command(args: list[str], raises_import_errors: bool = False) -> NoReturn:
    """Runs the command in this process, and exits with its status."""
    words = split_folder(args)[1]
    if words[:1] in (["lab"], ["zoo"]):  # they patch and extend the cores
        os.environ[compiled.VARIABLE] = compiled.PLAIN
        if compiled.in_use():
            restart()
    with compiled_cores(), _fork_server_ahead(words):
        from capstan.cli.main import main

        status = main(args, raises_import_errors)
    gc.freeze()  # the interpreter's last collections would take a seventh of a short command's time
    sys.exit(status)


@contextmanager
def compiled_cores() -> Iterator[None]:
    """Lets the block import the compiled cores. If it turns out to need plain ones, this process starts again."""
    compiled.select(compiled.COMPILED)
    from cluster.base.compiled import dataclass_methods

    dataclass_methods.defer()
    try:
        yield
    except compiled.PlainCoresNeeded:
        os.environ[compiled.VARIABLE] = compiled.PLAIN
        restart()


@contextmanager
def _fork_server_ahead(words: list[str]) -> Iterator[None]:
    """Lets another process import what a cluster needs, while this one imports what the command needs."""
    from cluster.supervisor.prefork import PreforkProcess, prefork_pool

    if sys.platform == "linux" and _starts_processes(words):
        prefork_pool.append(PreforkProcess("cluster.topology:MODULES"))
    try:
        yield
    finally:
        for process in prefork_pool:
            process.close()


def _starts_processes(words: list[str]) -> bool:
    if words[:1] in (["tour"], ["up"]):
        return not {"sim", "--world=sim"} & set(words)
    return words[:2] == ["federation", "up"]
