"""The command lines that messages and reports suggest, in a form that can be pasted into a shell in any folder."""

from __future__ import annotations

import json
import shlex
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from itertools import pairwise, takewhile
from pathlib import Path
from urllib.parse import unquote

_ROOT = Path(__file__).resolve().parents[2]
_name = ""


def program() -> str:
    """Returns the words, quoted for a shell, that start this very installation.

    They are `capstan` if PATH finds it, else the path of that script, else those of the interpreter and `launch.py`.
    """
    if _name:
        return _name
    script = _installed_script()
    if script is None:
        return shlex.join((sys.executable, str(_ROOT / "launch.py")))
    found = Path(shutil.which("capstan") or "")
    # A relative entry of PATH finds the script from this folder only.
    return "capstan" if found.is_absolute() and found.resolve() == script else shlex.quote(str(script))


def called_as(name: str) -> None:
    """Makes `program` return `name` from now on; "" lets it work the words out again."""
    global _name
    _name = name


def command_line(*words: str | Path, folder: Path | None = None) -> str:
    """Returns a whole command line, with each word quoted and each Path made absolute.

    Give `folder` only if the command needs what lies in `.capstan` there, such as a cluster; it becomes `-C FOLDER`.
    """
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
    options = ("--cluster",) if words[:1] == ["container"] else ("--cluster", "--name")
    return ["dev", *(value for option, value in pairwise(words) if option in options)][-1]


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
