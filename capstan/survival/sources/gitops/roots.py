"""Finds the declarations of a folder that no other leads to, and checks that they are those of one cluster."""

from collections.abc import Hashable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.application.unread import object_name
from capstan.survival.phrases import grouped
from capstan.survival.sources import alternatives
from capstan.survival.sources.alternatives import Alternative, Undecided
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.gitops.application_sets import MOST_DECLARATIONS, applications_of
from capstan.survival.sources.gitops.checkout import files_of_values, real, texts_in, written_in
from capstan.survival.sources.gitops.declarations import KUSTOMIZATION, RELEASE, SET, is_declaration, may_declare
from capstan.survival.sources.gitops.following import chart_may_declare, declared_by, inputs_of
from capstan.survival.sources.gitops.references import References
from capstan.survival.sources.installations import (
    Form,
    Found,
    Installation,
    Rank,
    clusters_of,
    is_environment,
    is_for_production,
    is_for_tests,
)
from capstan.survival.sources.left_out import Account, Reason, Unusable
from capstan.survival.sources.manifest_files import Reading, read_found
from cluster.api.meta import name_of
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching


@dataclass(eq=False)
class Root:
    """A file, a kustomize folder or a chart with declarations. Those of a kustomize folder are not yet patched."""

    installation: Installation
    path: Path
    declarations: list[Manifest]
    helm: Helm | None = None
    reading: Reading | None = None
    inputs: set[Path] = field(default_factory=set)
    """The real paths of what its declarations read."""
    folders: set[Path] = field(default_factory=set)
    """The folders that it hands to Flux. What lies there and is not listed is switched off."""

    def __post_init__(self) -> None:
        self._files = {real(each.source) for each in self.declarations}
        self._above = {real(self.path), *real(self.path).parents}

    def leads_to(self, other: Root) -> bool:
        return bool(self.inputs & other._files or self.folders & other._above)


class Roots:
    """Finds the declarations of a folder from which all others are reached.

    `taken` are the roots whose objects are applied. `named` has the real paths of all that any declaration reads,
    in any environment, and of the declarations themselves. Raises Undecided if they are for several clusters."""

    def __init__(self, top: Path, found: Found, references: References, usual: Helm, account: Account) -> None:
        self._top, self._references, self._usual, self._account = top, references, usual, account
        self._declarations: dict[Path, list[Manifest]] = {}
        outermost = [each for each in found.installations if not each.included_by and each.rank is not Rank.EXAMPLE]
        roots = [root for installation in outermost for root in self._candidates(installation)]
        references.learn_addresses(each for root in roots for each in root.declarations)
        for root in roots:
            self._look_ahead(root)
        self.named = {path for root in roots for path in (real(root.path), *root.inputs)}
        self.taken: dict[Root, Reading] = {}
        self.has_any = bool(roots)
        if any(root.helm and root.helm.values for root in roots):
            # Beside a chart with the values of production, the defaults of another say nothing of production.
            roots = [root for root in roots if not root.helm or root.helm.values]
        roots = [root for root in self._applied(_outermost(roots)) if not account.leave_out_unwanted(root.path)]
        self._check_fit(roots)  # their paths may show it, which saves rendering each cluster
        for root in sorted(roots, key=lambda root: (-len(root.inputs), root.path)):
            self._check_values(root)
            self._offer(root)
        self._check_fit(list(self.taken))

    def _check_fit(self, roots: list[Root]) -> None:
        claims: dict[Path, dict[Hashable, object]] = {}
        for root in roots:
            own = claims[root.path] = dict(_clusters_of(root.path.relative_to(self._top)).items())
            for manifest in self.taken.get(root, Reading([])).manifests:
                if is_declaration(manifest.object):
                    own[object_name(manifest.object)] = manifest.object
        # A chart that is named does not get its file of values.
        alternatives.check(self._top, claims, needs_top=any(root.helm and root.helm.values for root in roots))

    def _check_values(self, root: Root) -> None:
        """Raises Undecided if a chart of declarations has values for several environments."""
        files = self._values_of(root.path) if root.helm else []
        if len(files) > 1:
            found = [Alternative(str(file), frozenset([str(file)]), root.path, [f"--values={file}"]) for file in files]
            raise Undecided(found, self._top)

    def _values_of(self, chart: Path) -> list[Path]:
        """Returns the files for each environment, if the chart has one for production. Else its defaults are that."""
        files = matching(chart, "*values*.y*ml")
        production = list(filter(is_for_production, files))
        others = [file for file in files if production and is_for_tests(file.name)]
        return [file for file in (*production, *others) if not self._account.leave_out_unwanted(file)]

    def _applied(self, roots: list[Root]) -> list[Root]:
        """Drops what lies unused beside the Kustomizations with which Flux begins."""
        if any(map(_is_bootstrap, roots)):
            roots = [root for root in roots if _is_bootstrap(root) or _clusters_of(root.path.relative_to(self._top))]
        if any(root.folders for root in roots) and self._references.checkout.begins_at(self._top):
            return [root for root in roots if any(each.object["kind"] != RELEASE for each in root.declarations)]
        return roots

    def _candidates(self, installation: Installation) -> Iterator[Root]:
        if installation.form is Form.CHART:
            with suppress(UsageError):  # what declares the chart, or else the guess, reports that
                yield from self._of_chart(installation)
            return
        if installation.form is Form.KUSTOMIZE:
            files = {installation.path: [part for part in installation.parts if part.is_file()]}
        else:
            files = {file: [file] for file, text in installation.texts.items() if may_declare(str(text))}
        for path, own in files.items():
            if declarations := [each for file in own for each in self._declarations_in(file)]:
                yield Root(installation, path, declarations)

    def _of_chart(self, installation: Installation) -> Iterator[Root]:
        chart = installation.path
        if not chart_may_declare(chart):
            return
        values = self._values_of(chart)[:1]
        helm = replace(self._usual, values=files_of_values(values, may_be_missing=True))
        reading = helm.read(chart)
        if declarations := [each for each in reading.manifests if is_declaration(each.object)]:
            yield Root(installation, chart, declarations, helm, reading)

    def _declarations_in(self, file: Path) -> list[Manifest]:
        if file not in self._declarations:
            found = [each for _, text in texts_in([file]) if may_declare(text) for each in written_in(file, text)]
            self._declarations[file] = [m for m in found if is_declaration(m.object)]
        return self._declarations[file]

    def _look_ahead(self, root: Root) -> None:
        waiting = list(root.declarations)
        for declaration in waiting:
            if len(waiting) > MOST_DECLARATIONS:
                return  # following them refuses that
            kind = declaration.object["kind"]
            with suppress(UsageError):  # that is reported if the declaration is followed
                if kind == SET:
                    waiting += applications_of(declaration, self._references.checkout)
                    continue
                parts = declared_by(declaration, self._references, self._usual)
                root.inputs |= inputs_of(parts)
                root.folders |= {real(each.path) for each in parts if kind == KUSTOMIZATION}

    def _offer(self, root: Root) -> None:
        try:
            self.taken[root] = root.reading or self._read(root)
        except UsageError as error:
            reason = error.reason if isinstance(error, Unusable) else Reason.NOT_RENDERED
            self._account.leave_out(root.path, reason, error=error)
            self._offer_files_of(root)

    def _offer_files_of(self, failed: Root) -> None:
        """The files of a kustomize folder that does not render stand in for it, unless one patches another."""
        names = {name_of(each.object) for each in failed.declarations}
        if failed.installation.kustomization and len(names) == len(failed.declarations):
            for file, own in grouped(failed.declarations, lambda each: Path(each.source)).items():
                if not self._account.leave_out_unwanted(file):
                    self.taken[Root(failed.installation, file, own)] = Reading(own)

    def _read(self, root: Root) -> Reading:
        if kustomization := root.installation.kustomization:
            return kustomization.read(self._usual.namespace, capabilities=self._usual.capabilities)
        return read_found(str(root.installation.texts[root.path]), root.path, self._usual.namespace)


def _outermost(roots: list[Root]) -> list[Root]:
    """Returns those to which no other leads, unless they lead back to it."""
    reached = {root: set(filter(root.leads_to, roots)) for root in roots}
    for between in roots:
        for own in reached.values():
            if between in own:
                own |= reached[between]
    return [root for root in roots if all(other in reached[root] for other in roots if root in reached[other])]


def _is_bootstrap(root: Root) -> bool:
    return any(object_name(each.object) == f"{KUSTOMIZATION}/flux-system/flux-system" for each in root.declarations)


def _clusters_of(path: Path) -> dict[Hashable, str]:
    """Returns the names in a path that stand for a cluster or an environment, each by its folder."""
    environments = (each for each in (path, *path.parents[:-1]) if is_environment(each.name))
    return {**{each.parent: each.name for each in environments}, **clusters_of(path)}
