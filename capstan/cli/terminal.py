"""Puts the filter of secret values between every command and its standard output and error.

A command prints as usual. The filter knows what the command has learnt on its way, and adds three sources that no
command has to name: its arguments, the arguments of its cluster's added hosts, and for errors the files that it has
read. Searching these needs slow imports, so it is done at the first output, and only if a word in them suggests it."""

import json
import re
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, TextIO

from capstan.cli.command_table import shows_values
from capstan.output.output_filter import OutputFilter
from cluster.base import secret_notes
from cluster.base.files.state_search import find_cluster
from cluster.base.program import named_cluster

_HINTS = "pass pw secret token cred auth cookie jwt sig key @ bearer basic eyj -u values stringdata".split()
"""Every rule of `history.secrets.places` needs one of these in the text."""
_LITERAL = "--from-literal"


def may_hold_secret(text: str) -> bool:
    lowered = text.lower()
    return any(hint in lowered for hint in _HINTS)


class _FilteredStream:
    """A text stream that masks each write. Bytes written to its `buffer` are a program's own, and pass as they are."""

    def __init__(self, stream: TextIO, masked: Callable[[str], str]) -> None:
        self._stream = stream
        self._masked = masked

    def write(self, text: str) -> int:
        self._stream.write(self._masked(text) if isinstance(text, str) else text)  # click tries bytes
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


class CommandFilter:
    """Masks the secrets in a text of the command with these arguments, as far as `notes` has them by then."""

    def __init__(self, args: Sequence[str], notes: secret_notes.SecretNotes) -> None:
        self._args = args
        self._notes = notes
        self._filter = OutputFilter(notes)
        self._has_begun = False

    def without_files(self, text: str) -> str:
        if not self._has_begun:
            self._has_begun = True
            _learn_arguments(self._args)
            _learn_added_hosts(self._args)
        return self._filter.masked(text)

    def with_files(self, text: str) -> str:
        while self._notes.documents:
            _learn_document(self._notes.documents.pop())
        return self.without_files(text)


@contextmanager
def filtering(args: Sequence[str], *, quotes_files: bool) -> Iterator[None]:
    """Filters the output of the command that has these arguments. If it `quotes_files`, the files that it has read are
    searched for its results too, and not only for its errors."""
    if threading.current_thread() is not threading.main_thread():
        yield  # the streams belong to the whole process, so they are not a thread's to replace
        return
    before = sys.stdout, sys.stderr
    with secret_notes.collecting() as notes:
        command = CommandFilter(args, notes)
        if sys.stdout is not None and not shows_values(args):
            sys.stdout = _FilteredStream(sys.stdout, command.with_files if quotes_files else command.without_files)
        if sys.stderr is not None:
            sys.stderr = _FilteredStream(sys.stderr, command.with_files)
        try:
            yield
        finally:
            # After a broken pipe, click has put in streams of its own, which keep the last flush from failing.
            if isinstance(sys.stdout, _FilteredStream):
                sys.stdout = before[0]
            if isinstance(sys.stderr, _FilteredStream):
                sys.stderr = before[1]


def _learn_arguments(args: Sequence[str]) -> None:
    if not may_hold_secret(" ".join(args)):
        return
    from capstan.history.secrets.values import Secrets

    secrets = Secrets(list(args))
    for before, word in zip(("", *args), args, strict=False):
        name, _, values = word.removeprefix("--vary=").partition("=")
        if before == "--vary" or word.startswith("--vary="):
            secrets.add({name: values.split(",")})
        if "secret" in args and (before == _LITERAL or name == _LITERAL):
            secrets.add_values([word.removeprefix(f"{_LITERAL}=").partition("=")[2]])
        if re.search(r":\s", word):  # `strike` and `--add` take YAML or JSON
            secrets.add_file(word)


def _learn_added_hosts(args: Sequence[str]) -> None:
    """Only the user's own hosts can put their arguments into the state that commands such as `status` show."""
    with suppress(OSError, ValueError, AttributeError):  # there is no cluster, or its file is damaged
        added = json.loads((find_cluster(named_cluster(args)) / "cluster.json").read_bytes()).get("added", {})
        if may_hold_secret(json.dumps([hosts.get("args") for hosts in added.values()])):
            from capstan.history.secrets.values import Secrets

            Secrets({"cluster": {"add": added}})


def _learn_document(text: str) -> None:
    if may_hold_secret(text):
        from capstan.history.secrets.values import Secrets

        Secrets().add_file(text)
