"""Joins what the user's paths declare with what was read directly, and says what is left for the guess."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from capstan.survival.phrases import distinct
from capstan.survival.sources import kustomizations
from capstan.survival.sources.chart_values import templates_of
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.folders import beginning_of
from capstan.survival.sources.gitops.checkout import Checkout, real
from capstan.survival.sources.gitops.declarations import KUSTOMIZATION, is_declaration
from capstan.survival.sources.gitops.following import Following, inputs_of
from capstan.survival.sources.gitops.overrides import Overrides
from capstan.survival.sources.gitops.references import References
from capstan.survival.sources.gitops.roots import Roots
from capstan.survival.sources.installations import Form, Found, Installation, Rank, is_environment
from capstan.survival.sources.left_out import Account, Reason
from capstan.survival.sources.manifest_files import Reading
from capstan.survival.sources.output_filter import OutputFilter
from capstan.survival.sources.variants import identity_of, workloads_written_in


class Deployed:
    """What all paths of one command declare. The arguments are those of `Following`."""

    def __init__(self, usual: Helm, account: Account, apps: Sequence[str], command: str, overrides: Overrides) -> None:
        self._usual, self._account, self._apps = replace(usual, values=(), settings=()), account, apps
        self.following = Following(self._usual, account, apps, command, overrides)
        self._references: dict[Path, References] = {}

    def roots_in(self, folder: Path, found: Found) -> Roots:
        references = self._references_for(folder)
        roots = Roots(folder, found, references, self._usual, self._account)
        references.checkout.remarks.clear()  # they may be about other clusters
        return roots

    def add(self, named: Path, readings: Iterable[Reading]) -> None:
        """Takes note of what was read from a path that the user has named."""
        self.following.add([each for reading in readings for each in reading.manifests], self._references_for(named))

    def rest_of(self, folder: Path, found: Found, roots: Roots) -> Found:
        """Returns what may be deployed in another way, and accounts for all else.

        Nothing is left where declarations describe a whole cluster, since what they omit is switched off."""
        following = self.following
        kinds = {declared.declaration.object["kind"] for declared in following.readings}
        has_own = not all(declared.is_fetched for declared in following.declared)
        is_whole = bool(self._apps) or (has_own and following.is_nested) or KUSTOMIZATION in kinds
        read = inputs_of(following.readings).union(*(_real_paths(root.installation, root.path) for root in roots.taken))
        named = roots.named | read | inputs_of(following.declared)
        rest = []
        for installation in (*found.installations, *found.components):
            paths = list(installation.texts) or [installation.path]
            if is_whole or _is_for_tests(installation, folder) or installation in found.components:
                free = []
            else:
                free = [path for path in paths if named.isdisjoint(_real_paths(installation, path))]
            for path in set(paths).difference(free):
                self._account_for(installation, path, read, named)
            if free:
                installation.texts = {file: text for file, text in installation.texts.items() if file in free}
                rest.append(installation)
        if not is_whole:
            return Found(rest, unrendered=found.unrendered)
        self._account_for_unrendered(found.unrendered, read)
        self._name_undeclared(found.installations, named)
        return Found(rest)

    def _name_undeclared(self, installations: Iterable[Installation], named: set[Path]) -> None:
        for installation in installations:
            for path in installation.texts or [installation.path]:
                if self._may_be_missed(installation, path, named):
                    self._account.undeclared.append(str(path))

    def _may_be_missed(self, installation: Installation, path: Path, named: set[Path]) -> bool:
        """Returns whether the path has workloads for production that share no file with a declaration."""
        if self._apps or self._account.scope.excludes(path):
            return False
        if installation.included_by or installation.rank > Rank.UNMARKED:
            return False
        if not named.isdisjoint(_real_paths(installation, path)):
            return False
        texts = [beginning_of(file) for file in (path, *installation.parts)]
        if installation.form is Form.CHART:
            texts += [text for _, text in templates_of(path)]
        return any(map(workloads_written_in, texts))

    def _account_for_unrendered(self, files: Iterable[Path], read: set[Path]) -> None:
        for file in files:
            if real(file) in read:
                self._account.was_read(file)
            else:
                self._account.leave_out(file, Reason.UNDECLARED)

    def _account_for(self, installation: Installation, path: Path, read: set[Path], named: set[Path]) -> None:
        for each in filter(None, (path, kustomizations.file_in(path), *installation.parts)):
            file = real(kustomizations.file_in(each) or each)
            if file in read:
                self._account.was_read(each)
            elif each != path or installation.included_by:
                self._account.leave_out(each, Reason.PART, (installation.included_by or [installation])[0].path)
            else:
                self._account.leave_out(each, Reason.DECLARED_ELSEWHERE if file in named else Reason.UNDECLARED)

    def joined(self, direct: Iterable[Reading]) -> list[Reading]:
        """Returns all readings. What is declared replaces the same files as they were read without the declaration."""
        following = self.following
        read = inputs_of(following.readings)
        kept = []
        for reading in direct:
            if self._apps and any(is_declaration(each.object) for each in reading.manifests):
                continue
            sources = {Path(each.source) for each in reading.manifests}
            if not read or read.isdisjoint(real(kustomizations.file_in(source) or source) for source in sources):
                own = [each for each in reading.manifests if identity_of(each.object) not in following.objects]
                kept.append(replace(reading, manifests=own))
        return [*kept, *following.readings.values()]

    def remarks(self) -> list[str]:
        assumed = [remark for each in self._references.values() for remark in each.checkout.remarks]
        return [*self.following.remarks(), *distinct(assumed)]

    def teach(self, output: OutputFilter) -> None:
        """Tells the filter the secret values that reach objects and errors only through a declaration."""
        declared = self.following.declared
        helms = [each.helm for each in declared if each.helm]
        output.secrets.add([each.declaration.object for each in declared], [each.values for each in declared])
        output.secrets.add([[helm.inline, helm.settings, helm.strings] for helm in helms])
        values = [value for each in self._references.values() for value in each.secret_values]
        output.secrets.add_values(values)
        # A mask would spoil the command. The path in a registry is a name, while other addresses may hold a token.
        words = [word for part in self._account.unread() for word in part.command.split()]
        public = [word for word in words if re.fullmatch(r"oci://[\w./-]+", word)]
        output.secrets.add_names(word for word in public if not any(value in word for value in values))
        output.learn_files(distinct(file for helm in helms for file in helm.values))
        for chart in distinct(each.path for each in self.following.readings if each.helm):
            output.learn_chart(chart)

    def _references_for(self, named: Path) -> References:
        if named not in self._references:
            self._references[named] = References(Checkout(named), self.following.applied)
        return self._references[named]


def _real_paths(installation: Installation, path: Path) -> set[Path]:
    return {real(kustomizations.file_in(each) or each) for each in (path, *installation.parts)} | {real(path)}


def _is_for_tests(installation: Installation, top: Path) -> bool:
    names = installation.path.relative_to(top).parts
    return installation.rank is Rank.EXAMPLE or (installation.rank > Rank.UNMARKED and any(map(is_environment, names)))
