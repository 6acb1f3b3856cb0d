"""The root of all commands, and the one place where errors become messages and exit statuses.

A command's module is imported only when it is called, to keep the start short. Exit status: 0 done, or it holds; 1 it
failed, or is violated; 2 wrong arguments, or unknown; 130 interrupted.
"""

__lazy_modules__ = ["cluster.bus.wire"]

import importlib
import io
import os
import signal
import sys
import threading
import traceback
from collections.abc import Iterator, Sequence
from contextlib import chdir, contextmanager, nullcontext
from pathlib import Path

import click

from capstan.cli.command_table import COMMANDS, FIRST_HELP
from capstan.cli.exit_status import INTERRUPTED
from capstan.cli.help import print_version, write_commands, write_examples
from capstan.cli.terminal import filtering
from capstan.lifecycle.long_lived import long_lived
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.state_search import find_cluster
from cluster.base.printable import printable
from cluster.base.program import cluster_command, named_cluster, program, split_folder, typed_name
from cluster.bus.wire import WireError
from cluster.proc.os_errors import explain


class LazyGroup(click.Group):
    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        entry = COMMANDS.get(cmd_name)
        if entry is None:
            return None
        name = f"capstan.{entry[0]}"
        with nullcontext() if name in sys.modules else long_lived():  # that walks through all frozen objects
            module = importlib.import_module(name)
        command: click.Command = getattr(module, f"{cmd_name.replace('-', '_')}_command")
        return command

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        super().format_help_text(ctx, formatter)
        write_examples(ctx, formatter)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        write_commands(ctx, formatter, FIRST_HELP)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        ctx.meta["typed"] = tuple(args)
        return super().resolve_command(ctx, args)


def _print_version(context: click.Context, option: click.Parameter, wanted: bool) -> None:
    if wanted:
        print_version()
        context.exit()


@click.group(cls=LazyGroup, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100})
@click.option(  # for the help only: `main` takes it off the arguments, so that it holds while errors are reported too
    "-C", metavar="DIR", expose_value=False, help="Work as if started in DIR, with the clusters and runs there."
)
@click.option(
    "--version", is_flag=True, is_eager=True, expose_value=False, callback=_print_version, help="Show the version."
)
def cli() -> None:
    """Capstan: a Kubernetes-shaped cluster that you break on purpose."""


JUDGING = frozenset({"survive", "run", "hunt", "replay", "check", "cap", "check-operator", "gym", "lab"})
"""Commands whose exit status 1 is a verdict (violated, or a run that differs): for them an error is 2."""


def main(args: Sequence[str], raises_import_errors: bool = False) -> int:
    """Runs one command, and returns the exit status. A caller that can install libraries asks for ImportErrors."""
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding.lower() != "utf-8":
        sys.stdout.reconfigure(encoding="utf-8")  # as kubectl does: what is printed is often saved and read again
    folder, args = split_folder(args)
    if folder is not None and not (os.path.isdir(folder) and os.access(folder, os.X_OK)):
        return _print_error(f"-C: {str(folder)!r} is not a folder that you can enter", 2)
    folder = folder and folder.absolute()
    filtered = filtering(args, quotes_files=bool(args) and args[0] in JUDGING)
    with nullcontext() if folder is None else chdir(folder), _sigterm_as_interrupt(), filtered:
        return _run(args, folder, raises_import_errors)


@contextmanager
def _sigterm_as_interrupt() -> Iterator[None]:
    """SIGTERM, as `timeout` sends it, ends a command as Ctrl-C does: it cleans up, and leaves no cluster of its own."""
    if threading.current_thread() is not threading.main_thread():
        yield  # only the main thread may handle signals
        return

    before = signal.signal(signal.SIGTERM, _on_sigterm)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)


def _on_sigterm(number: int, frame: object) -> None:
    """An exception in the middle of an event loop's own work can lose a task, for which the clean-up waits for ever."""
    # `timeout` signals its command and then the whole group. Like a second Ctrl-C, that would stop the clean-up.
    signal.signal(signal.SIGTERM, lambda *_: None)  # child processes would inherit SIG_IGN
    if callable(signal.getsignal(signal.SIGINT)):
        signal.raise_signal(signal.SIGINT)  # asyncio's handler cancels the main task
        return
    asyncio = sys.modules.get("asyncio")  # a shell has commands in the background ignore SIGINT
    if asyncio and isinstance(loop := asyncio._get_running_loop(), asyncio.BaseEventLoop):
        loop.call_soon_threadsafe(signal.default_int_handler, number, None)
    else:
        raise KeyboardInterrupt


def _is_number(word: str) -> bool:
    try:
        float(word)
    except ValueError:
        return False
    return True


def _dispatch(args: Sequence[str], folder: Path | None) -> object:
    try:
        if any(_is_number(word.rpartition("=")[2]) for word in args):  # others spare the imports
            from capstan.cli import bare_numbers, huge_numbers, typed_line

            line = typed_line.read_line(cli, args)
            huge_numbers.refuse(line)
            for note in bare_numbers.notes(line):
                print(note, file=sys.stderr, flush=True)
        return cli.main(args=list(args), prog_name=typed_name() or "capstan", standalone_mode=False)
    except (click.UsageError, UsageError, StatusError) as error:
        from capstan.cli.mistakes.advice import advise

        raise advise(error, cli, args, folder) from None


def _run(args: Sequence[str], folder: Path | None, raises_import_errors: bool) -> int:
    broken = 2 if args and args[0] in JUDGING else 1
    try:
        result = _dispatch(args, folder)
        return result if isinstance(result, int) else 0
    except click.exceptions.Exit as stop:
        return stop.exit_code
    except click.ClickException as error:
        return _print_usage_error(error)
    except UsageError as error:
        return _print_error(str(error) + _hints(error), max(error.status, broken))
    except StatusError as error:
        return _print_error(_describe(error, "", args) + _hints(error), broken)
    except (KeyboardInterrupt, click.Abort) as interruption:
        return _interrupted(interruption)
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # so that the last flush does not fail
        return 141
    except MemoryError as error:
        traceback.clear_frames(error.__traceback__)
        return _print_error("out of memory; allow more (`ulimit -v`), or take a shorter run or a smaller file", broken)
    except (OSError, TimeoutError, WireError) as error:
        if known := explain(error):
            return _print_error(str(known), broken)
        what = f"{type(error).__name__}: {str(error) or 'no answer in time'}"
        return _print_error(f"{what}; see `{_status_command(args)}`", broken)
    except Exception as error:
        if isinstance(error, UnicodeEncodeError) and (word := _first_undecodable(args)):
            return _print_error(f"the argument {os.fsencode(word)!r} is not UTF-8; write it in that encoding", 2)
        if raises_import_errors and isinstance(error, ImportError):
            raise
        if os.environ.get("CAPSTAN_TRACE"):
            raise
        at = traceback.extract_tb(error.__traceback__)[-1]
        where = f"{os.path.basename(at.filename)}:{at.lineno}"
        return _print_error(f"a bug at {where}: {type(error).__name__}: {error}; CAPSTAN_TRACE=1 shows more", broken)


def _interrupted(interruption: BaseException) -> int:
    """Click raises Abort from the KeyboardInterrupt, whose note names the user's line that was running."""
    for note in getattr(interruption.__cause__ or interruption, "__notes__", ()):
        print(printable(f"interrupted: {note}"), file=sys.stderr)
    return INTERRUPTED


def _hints(error: Exception) -> str:
    return "".join(f"; {note}" for note in getattr(error, "__notes__", ()))


def _first_undecodable(args: Sequence[str]) -> str:
    """Returns the first argument in which Python has escaped bytes. Only the name of a file may have such bytes."""
    return next((word for word in args if any("\udc80" <= letter <= "\udcff" for letter in word)), "")


def describe_error(error: StatusError, doing: str = "") -> str:
    """An apiserver's error as kubectl prints it. `doing`: such as 'error when applying "web.yaml:1"'."""
    context = click.get_current_context(silent=True)
    name = context.params.get("cluster") if context else None
    return _describe(error, doing, ["--cluster", name] if name else [])


def _describe(error: StatusError, doing: str, args: Sequence[str]) -> str:
    doing = f"{doing}: " if doing else ""
    if error.reason == "Timeout" or error.details.get("storeFailed"):
        doubt = "" if error.definite else "; a change may or may not have been carried out"
        what = error.message if error.message.startswith("no answer") else f"no answer: {error.message}"
        return f"error: {doing}{what}{doubt} (see `{_status_command(args)}`)"
    return f"Error from server ({error.reason}): {doing}{error.message}"


def _status_command(args: Sequence[str]) -> str:
    """Returns the command `status` for the cluster that the arguments name."""
    try:
        return cluster_command(find_cluster(named_cluster(args)), "status")
    except OSError:  # the current folder was deleted
        return f"{program()} status"


def _print_usage_error(error: click.ClickException) -> int:
    text = error.format_message()
    if isinstance(error, click.exceptions.NoArgsIsHelpError):
        click.echo(text)
        return 2
    text = text.replace("\n\t", " ")  # click lists choices one a line
    if (context := getattr(error, "ctx", None)) is not None:
        command = context.command_path.removeprefix(context.find_root().command_path)
        text = f"{text.rstrip('.')} (see `{program()}{command} --help`)"
    return _print_error(text, 2)


def _print_error(text: str, status: int) -> int:
    prefix = "" if text.startswith(("Error from server", "error: ")) else "error: "
    print(f"{prefix}{text.rstrip()}", file=sys.stderr)
    return status
