"""Gives a program of the user's, which reads its own files, those that it had at the start of the command.

While they are unchanged it runs in its place, since it may keep data beside itself. After a change it runs from a
temporary copy, in which links lead to all else that lies beside it.
"""

import os
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from capstan.scenario.workloads.program_files import programs_in
from cluster.base.files.inputs import Files, Inputs, place_of


class KeptCommand:
    """The `words`, the `folder` and further variables `env` with which to start a command. Raises OSError."""

    def __init__(self, command: Sequence[str], folder: str, inputs: Inputs) -> None:
        self.words, self.folder, self._root = list(command), folder, ""
        self._copy = ExitStack()
        self.env: dict[str, str] = {}
        kept = [(index, file) for index, file in programs_in(command, folder) if inputs.program(file)]
        self._files = {name: data for _, file in kept for name, data in inputs.program(file).items()}
        if not self.is_outdated():
            return
        from cluster.proc.scratch import scratch_folder  # a simulated run does without it

        self._root = os.path.realpath(self._copy.enter_context(scratch_folder()))
        home = os.path.realpath(folder)
        try:
            write_copies(self._files, self._root)
            os.makedirs(self._root + home, exist_ok=True)
            _link_neighbours(self._files, home, self._root)
        except OSError:
            self.close()
            raise
        for index, file in kept:
            if index and command[index - 1] == "-m":
                path = filter(None, (self._root + home, os.environ.get("PYTHONPATH")))
                self.env = {"PYTHONSAFEPATH": "1", "PYTHONPATH": os.pathsep.join(path)}
            else:
                self.words[index] = self._root + place_of(file)
        if self.words[0] != command[0] and command[0].endswith(".py"):
            first = Path(self.words[0])
            if "/" not in command[0] or not first.read_bytes().startswith(b"#!"):
                first.chmod(0o600)  # so it gets Capstan's Python, as the original did
        self.folder = folder if os.path.isdir(home) else self._root + home

    def is_outdated(self) -> bool:
        """Returns whether the command names the user's own files, and one of them has changed."""
        try:
            return not self._root and any(Path(name).read_bytes() != data for name, data in self._files.items())
        except OSError:
            return True

    def with_users_paths(self, output: bytes) -> bytes:
        return output.replace(os.fsencode(self._root), b"") if self._root else output

    def close(self) -> None:
        self._copy.close()


def write_copies(files: Files, root: str) -> None:
    """Writes each file under its whole path below `root`, which only its owner should be able to enter."""
    for name, data in files.items():
        copy = Path(root + name)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(data)
        copy.chmod(0o700 if os.access(name, os.X_OK) or not os.path.exists(name) else 0o600)


def _link_neighbours(files: Files, home: str, root: str) -> None:
    """Programs often look into the folder above their own, but hardly higher."""
    top = Path(os.path.commonpath([home, *map(os.path.dirname, files)])).parent
    for folder in {each for name in files for each in Path(name).parents if each.is_relative_to(top)}:
        with suppress(FileNotFoundError, PermissionError):
            # Python would take the changed code from its cache.
            for name in set(os.listdir(folder)) - {"__pycache__", *os.listdir(f"{root}{folder}")}:
                Path(f"{root}{folder}", name).symlink_to(folder / name)
