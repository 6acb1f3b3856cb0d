"""Lays the user's --values, --set and --release over the charts that declarations install."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.survival.application.unread import beginnings
from capstan.survival.application.yaml_files import documents_in
from capstan.survival.sources.chart_values import keys_in
from capstan.survival.sources.charts import Helm, files_of_values
from capstan.survival.sources.gitops.checkout import real
from capstan.survival.sources.gitops.model import Declared
from capstan.survival.sources.output_filter import assignments_in
from cluster.api.meta import dict_or_empty
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError


@dataclass(frozen=True, slots=True)
class Overrides:
    """Adds the user's options for Helm to declared installations.

    `charts` has the real paths of the charts that are meant. Without any, each is. `changed` has the results."""

    values: Sequence[str]
    settings: Sequence[str]
    release: str
    charts: set[Path]
    changed: list[Declared] = field(default_factory=list)

    @property
    def options(self) -> list[str]:
        given = {"--values": self.values, "--set": self.settings, "--release": self.release}
        return [name for name, value in given.items() if value]

    def laid_over(self, declared: Declared) -> Declared:
        """Raises UsageError if helm would prefer a value of the declaration."""
        helm = declared.helm
        if not helm or not self.options or (self.charts and real(declared.path) not in self.charts):
            return declared
        self._check(declared, helm)
        values, settings = (*helm.values, *files_of_values(self.values)), (*helm.settings, *self.settings)
        helm = replace(helm, values=values, settings=settings, release=self.release or helm.release)
        self.changed.append(replace(declared, helm=helm))
        return self.changed[-1]

    def _check(self, declared: Declared, helm: Helm) -> None:
        files = filter(Path.is_file, map(Path, files_of_values(self.values)))
        in_files = _names_in(each for file in files for each in documents_in(read_text(file), str(file)))
        above_files = _names_in([*helm.inline, declared.values]) | _assigned([*helm.settings, *helm.strings])
        rivals = {"--values": (in_files, above_files), "--set": (_assigned(self.settings), _assigned(helm.strings))}
        for option, (own, stronger) in rivals.items():
            if lost := [name for name in own if beginnings(name) & stronger]:
                text = f"{declared.title} sets {min(lost).replace('/', '.')} in a way that overrides this option"
                raise UsageError(text, place=option, remedy=f"change it there, or name only {declared.path}")


def _names_in(mappings: Iterable[object]) -> set[str]:
    return {"/".join(key) for each in mappings for key, value in keys_in(each) if not dict_or_empty(value)}


def _assigned(settings: Sequence[str]) -> set[str]:
    return {each.partition("=")[0].replace(".", "/") for each in assignments_in(settings) if "=" in each}
