"""Finds the compilers and interpreters that a confined hand-in needs, which may lie in the teacher's home folder."""

import os
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster.proc.sandbox.spec import SYSTEM, is_within
from nodes.runtime.machine_files import with_links

_TOOLS = (
    *("go", "rustc", "cargo", "java", "javac", "kotlinc", "node", "deno", "bun", "python3", "python", "ruby", "perl"),
    *("cc", "gcc", "g++", "clang", "make", "zig", "dotnet", "ghc", "ocaml", "erl", "elixir"),
)
"""A build script may start any of these. No other program's surroundings are shown, since they may be a course's."""
_SIGNS_OF_A_TOOLCHAIN = ("lib", "libexec", "pkg")
_VARIABLES = (
    *("PATH", "LANG", "LC_ALL", "LC_CTYPE", "TZ", "LD_LIBRARY_PATH"),
    *("GOROOT", "GOFLAGS", "JAVA_HOME", "RUSTUP_TOOLCHAIN", "PYENV_VERSION", "RBENV_VERSION"),
)
"""The teacher's other variables may hold tokens."""


def files(commands: Sequence[Sequence[str]]) -> Iterator[Path]:
    """Yields the installations of the usual tools on PATH, and the files that the teacher's `commands` name."""
    for name in _TOOLS:
        if program := _on_path(name):
            yield program
            yield from _installations(program)
    yield _rustup_home()
    for words in filter(None, commands):
        if program := _on_path(words[0]):
            yield program
        yield from (Path(word) for word in words[1:] if os.path.isabs(word) and os.path.isfile(word))


def variables(home: Path) -> dict[str, str]:
    """Returns the environment in which the tools find their parts, although they write to another `home`."""
    kept = {name: os.environ[name] for name in _VARIABLES if name in os.environ}
    return {**kept, "HOME": str(home), "TMPDIR": str(home), "RUSTUP_HOME": str(_rustup_home())}


def _on_path(name: str) -> Path | None:
    """A relative name means a file of the hand-in, and not one beside the teacher."""
    found = shutil.which(name)
    return Path(found) if found and os.path.isabs(found) else None


def _installations(program: Path) -> Iterator[Path]:
    """Yields the folder above `bin` for a program and for each link to it, or above `shims` as pyenv has it."""
    home = Path(os.path.expanduser("~")).resolve()
    for step in map(Path, with_links(program)):
        prefix = step.parent.parent
        if step.parent.name not in ("bin", "shims") or is_within(str(step), SYSTEM):
            continue
        if prefix == home / ".local" or home.is_relative_to(prefix) or Path.cwd().is_relative_to(prefix):
            continue  # it holds the teacher's files too
        if any((prefix / name).is_dir() for name in _SIGNS_OF_A_TOOLCHAIN):
            yield prefix
        if step.parent.name == "shims":  # the versions may be links to other places
            yield from prefix.glob("versions/*")


def _rustup_home() -> Path:
    return Path(os.environ.get("RUSTUP_HOME") or os.path.expanduser("~/.rustup"))
