"""The command lines that messages and reports suggest, in a form that can be pasted into the user's shell."""

__lazy_modules__ = ["json", "shutil", "urllib.parse"]

import json
import os
import shlex
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from itertools import pairwise, takewhile
from pathlib import Path
from urllib.parse import unquote

from cluster.base.installation import ROOT

_ROOT = ROOT.resolve()
TYPED_VARIABLE = "CAPSTAN_TYPED_AS"
"""This variable hands the typed words on to a `launch.py` that Capstan starts itself, which removes it at once."""
_name = ""
_only_in: Path | None = None
"""The folder in which `_name` was typed, if it names the launch script by a relative path."""


def program() -> str:
    """Returns the words, quoted for a shell, with which hints begin. The launch script is named as it was typed."""
    return _name or program_anywhere()


def typed_name() -> str:
    """Returns the words that were given to `called_as`, or ""."""
    return _name


def typed_python(argument: str) -> str:
    """Returns the word that has started this Python, which got `argument` in the place of that word."""
    if ".app/Contents/MacOS/" not in argument:
        name = os.path.basename(argument)  # pyenv and its like put a path in place of the typed word
        return name if shutil.which(name) == argument else argument
    # A framework build for macOS, such as Homebrew's, names a program inside its bundle, which knows no virtual
    # environment. The typed word is lost, so any word that starts this Python will do.
    for name in ("python3", os.path.basename(sys.executable)):
        if (found := shutil.which(name)) and _is_this_python(found):
            return name
    return sys.executable


def _is_this_python(path: str) -> bool:
    if sys.prefix != sys.base_prefix:  # the Pythons of all virtual environments are links to the same file
        return os.path.samefile(os.path.dirname(path), os.path.dirname(sys.executable))
    return os.path.samefile(path, sys.executable)


def program_anywhere() -> str:
    """Returns the words, quoted for a shell, that start this very installation in any folder.

    They are `capstan` if PATH finds it, else the path of that script, else those of the interpreter and `launch.py`.
    """
    script = _installed_script()
    if script is None:
        return shlex.join((sys.executable, str(_ROOT / "launch.py")))
    found = Path(shutil.which("capstan") or "")
    # A relative entry of PATH finds the script from this folder only.
    return "capstan" if found.is_absolute() and found.resolve() == script else shlex.quote(str(script))


def called_as(name: str, *, only_here: bool = False) -> None:
    """Makes `program` return `name` from now on; "" lets it work the words out again. With `only_here`, commands are
    typed in no other folder than the current one."""
    global _name, _only_in
    _name, _only_in = name, None
    script = Path(*shlex.split(name)[-1:])
    is_relative = script.name == "launch.py" and not script.is_absolute() and script.exists()
    if only_here or is_relative:
        _only_in = Path.cwd()


def command_line(*words: str | Path, folder: Path | None = None) -> str:
    """Returns a whole command line, with each word quoted and each Path made absolute.

    Give `folder` only if the command needs what lies in `.capstan` there, such as a cluster; it becomes `-C FOLDER`.
    """
    if folder is not None and folder.absolute() == _only_in:
        folder = None  # the line works in no other folder anyway
    given = words if folder is None else ("-C", folder, *words)
    return " ".join([program(), *(shlex.quote(str(w.absolute()) if isinstance(w, Path) else w) for w in given)])


def cluster_command(where: Path, *words: str | Path) -> str:
    """Returns a command line for the cluster whose files are in `where`, which is FOLDER/.capstan/NAME."""
    name = () if where.name == "dev" else ("--cluster", where.name)
    end = words.index("--") if "--" in words else len(words)
    return command_line(*words[:end], *name, *words[end:], folder=where.absolute().parent.parent)


def split_folder(args: Sequence[str]) -> tuple[Path | None, list[str]]:
    """Returns the folder that leading `-C DIR` options name, each relative to the one before, and the other words."""
    folder, rest = None, list(args)
    while rest and rest[0].startswith("-C") and rest != ["-C"]:
        folder = Path(folder or "", rest.pop(0).removeprefix("-C") or rest.pop(0))
    return folder, rest


def named_cluster(args: Sequence[str]) -> str:
    """Returns the name of the cluster that a command and its arguments mean."""
    words = [part for word in takewhile(lambda word: word != "--", args) for part in word.split("=", 1)]
    return ["dev", *(value for option, value in pairwise(words) if option == "--cluster")][-1]


@cache
def _installed_script() -> Path | None:
    """Returns the script `capstan` that an installer wrote for this copy of the source, if there is one.

    It reads the installer's records itself, because importing `importlib.metadata` would slow every `run` down.
    """
    for records in (found for entry in sys.path if entry for found in Path(entry).glob("capstan-*.dist-info")):
        with suppress(OSError, ValueError, KeyError):
            if records.parent.resolve() == _ROOT or _editable_source(records) == _ROOT:
                for line in (records / "RECORD").read_text("utf-8").splitlines():
                    script = records.parent / line.partition(",")[0]
                    if script.name == "capstan" and script.is_file():
                        return script.resolve()
    return None


def _editable_source(records: Path) -> Path | None:
    origin = json.loads((records / "direct_url.json").read_bytes())
    return Path(unquote(origin["url"].removeprefix("file://"))).resolve() if origin["dir_info"]["editable"] else None
