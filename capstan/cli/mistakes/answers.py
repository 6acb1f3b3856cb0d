"""Fills in the answers of `intentions`, so that their commands act on the cluster that the user has named."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import click

from capstan.cli.typed_line import TypedLine, read_line
from cluster.base.files.state_search import find_cluster
from cluster.base.program import command_line, named_cluster


@dataclass(frozen=True, slots=True)
class Answers:
    """Writes advice about one command line. `folder` is that of its -C."""

    line: TypedLine
    folder: Path | None

    def fill(self, answer: str) -> str:
        return re.sub(r"\{(.+?)\}", lambda found: self._part(found[1]), answer)

    def command(self, *words: str) -> str:
        return command_line(*words, folder=self.folder)

    def _part(self, text: str) -> str:
        if text == "kubeconfig":
            return shlex.quote(self._kubeconfig())
        if text == "kubectl":
            words = self.line.words[self.line.words[0] == "kubectl" :]
            return shlex.join(("kubectl", "--kubeconfig", self._kubeconfig(), *_without_cluster(words)))
        return self.command(*self._for_cluster(shlex.split(text)))

    def _cluster(self) -> str:
        match self.line.words:
            case ["create" | "delete", "cluster", "--name", name, *_]:  # as kind has it
                return name
            case ["create" | "delete", "cluster", name, *_] | ["cluster", "create" | "delete", name, *_]:
                if not name.startswith("-"):
                    return name
        return named_cluster(self.line.words)

    def _for_cluster(self, words: list[str]) -> list[str]:
        root: click.Command = self.line.context.find_root().command
        if self._cluster() == "dev" or "--cluster" in words or not read_line(root, words).option("--cluster"):
            return words
        end = words.index("--") if "--" in words else len(words)
        return [*words[:end], "--cluster", self._cluster(), *words[end:]]

    def _kubeconfig(self) -> str:
        from capstan.lifecycle.certificates import KUBECONFIG  # a slow import that most answers do without

        return str(find_cluster(self._cluster()) / KUBECONFIG)


def _without_cluster(words: Sequence[str]) -> list[str]:
    kept, rest = [], list(words)
    while rest and rest[0] != "--":
        word = rest.pop(0)
        if word == "--cluster":
            del rest[:1]
        elif word.partition("=")[0] != "--cluster":
            kept.append(word)
    return [*kept, *rest]
