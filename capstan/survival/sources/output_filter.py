"""Applies `Secrets` to everything on its way out of `survive`: the answer, progress, errors and files.

The answer is masked as a value, before it is worded, wrapped or escaped. So the screen, the page and the other forms
need not take care. A file that would not work with a mask keeps the value, and says so in its first line.
"""

import os
import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import fields, is_dataclass, replace
from pathlib import Path
from typing import Any

from capstan.history.secrets.credentials import is_credential, query_values
from capstan.history.secrets.literal_places import may_have_literals, without_literals
from capstan.history.secrets.search import MASK
from capstan.history.secrets.values import Secrets
from capstan.report.code_spans import changed
from capstan.survival.application import stand_ins
from capstan.survival.application.options import Options
from capstan.survival.application.yaml_files import documents_in
from capstan.survival.sources import kustomizations
from capstan.survival.sources.chart_values import VALUES, known_values
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError

WARNING = (
    "# This file needs a value that may be secret, such as a password or a token, and holds it. Do not publish it.\n"
)
_PROSE = (
    *("services", "notes", "untried", "problem", "sentence", "advice", "condition", "cost", "event", "gain"),
    *("entrance", "claim", "reason", "hint", "mended", "left_out", "remedy", "command", "why_accepted"),
)
"""The fields of an answer that can quote the input. The others hold names, paths and keys, which must stay as they are
even if a Secret has a value such as `rollout`."""
_ASSIGNMENT = re.compile(r"(?:\\.|\{[^}]*\}|[^,])+")
"""One --set can hold several, with commas between them."""


class OutputFilter:
    """Learns the secret values of one command, and keeps them out of its output."""

    def __init__(self) -> None:
        self.secrets = Secrets(placeholder=stand_ins.VALUE)
        self.files_with_secrets: set[str] = set()
        self.files_with_literals: set[str] = set()
        """The files that copy a variable, an argument or the like from a manifest. Any of those may be secret."""
        self._secret_lines: set[str] = set()

    # ── learning ─────────────────────────────────────────────────────────────────────────────────────────────

    def learn_options(self, options: Options, settings: Iterable[str]) -> None:
        """Learns what is secret in requests, in the judge's command, and in the `settings` of --set."""
        requests = [stated.request for stated in options.services.values()]
        command = options.judge.command if options.judge else ()
        self.secrets.add(requests, options.urls, command, shlex.join(command))
        # A parameter of any name may hold a token, as a header may.
        for address in (*options.urls, *(request.get("path", "") for request in requests)):
            self.secrets.add_values(query_values(address))
        for assignment in assignments_in(settings):
            name, has_value, value = assignment.partition("=")
            self.secrets.add({name: value})
            if not has_value:  # it is the rest of a value with a comma, which helm's error will quote
                self.secrets.add_values([assignment])

    def learn_files(self, paths: Iterable[str]) -> None:
        """Learns from files as they are written, and from the main file of each chart or kustomize folder."""
        for path in map(Path, paths):
            file = path
            if os.path.isdir(path):
                file = kustomizations.file_in(path) or path / VALUES
            if os.path.isfile(file):  # a pipe can be read only once
                with suppress(UsageError):
                    self.secrets.add_file(read_text(file))

    def learn_chart(self, chart: Path) -> None:
        """Learns from the defaults of a chart and its subcharts, which a template may render without their names."""
        defaults = known_values(chart).items()
        self.secrets.add({".".join(key): value for key, value in defaults if not isinstance(value, Mapping)})

    def learn_lines(self, lines: Iterable[str]) -> None:
        """Learns lines of a diff whose values could be secret. Only their place in the user's file shows that."""
        self._secret_lines.update(line.removesuffix("\n") for line in lines)

    # ── masking ──────────────────────────────────────────────────────────────────────────────────────────────

    def file(self, name: str, text: str) -> str:
        """Returns what to write into a file of a study. Only a log does without the values."""
        if name.endswith(".log"):
            return self.secrets.in_text(text)
        if name.endswith(".yaml") and may_have_literals(text) and _has_literals(text):
            self.files_with_literals.add(name)
        has_secret_line = name.endswith(".diff") and not self._secret_lines.isdisjoint(text.split("\n"))
        if not has_secret_line and not self.secrets.lines_in(text):
            self.files_with_secrets.discard(name)
            return text
        self.files_with_secrets.add(name)
        return WARNING + text

    def assignment(self, assignment: str) -> str:
        """Masks one KEY=VALUE of --set."""
        name, _, value = assignment.partition("=")
        unescaped = re.sub(r"\\(.)", r"\1", value)
        items = [unescaped, *unescaped.strip("{}").split(",")]
        if is_credential(name, value) or any(map(self.secrets.is_ingredient, items)):
            return f"{name}={MASK}"
        return self.secrets.in_text(assignment)

    def error(self, error: UsageError) -> UsageError:
        """Masks the error itself, so that a traceback in a user's program shows no other."""
        mask = self.secrets.in_text
        error.args = (mask(error.args[0]),)
        error.place, error.remedy = mask(error.place), mask(error.remedy)
        return error

    @contextmanager
    def masking_errors(self) -> Iterator[None]:
        try:
            yield
        except UsageError as error:
            raise self.error(error) from None

    def _sentence(self, text: str) -> str:
        if self.secrets.in_text(text) == text:
            return text
        return changed(text, self.secrets.in_text)

    def masked(self, value: Any, field: str = "") -> Any:
        """Returns an answer, a step, or a part of one, with its sentences masked."""
        if isinstance(value, str):
            return self._sentence(value) if field in _PROSE else value
        if isinstance(value, Mapping):
            return {key: self.masked(inner, field) for key, inner in value.items()}
        if is_dataclass(value) and not isinstance(value, type):
            names = [member.name for member in fields(value)]
            return replace(value, **{name: self.masked(getattr(value, name), name) for name in names})
        if hasattr(value, "_fields"):
            return value._make(map(self.masked, value, value._fields, strict=False))
        if isinstance(value, tuple):
            return tuple(self.masked(item, field) for item in value)
        return value


def _has_literals(text: str) -> bool:
    try:
        documents = documents_in(text)
    except UsageError:  # it is past the reader's limits
        return True
    return bool(without_literals(documents, lambda value: "") != documents)


def assignments_in(settings: Iterable[str]) -> list[str]:
    return [assignment for setting in settings for assignment in _ASSIGNMENT.findall(setting)]
