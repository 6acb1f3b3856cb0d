"""Reads an application from the paths that the user names: manifests, kustomize folders, Helm charts, repositories."""

import os
import re
import shlex
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.manifests import manifests
from capstan.manifests.kinds import DEFINITION
from capstan.survival.application.model import Manifest
from capstan.survival.application.unread import Unread, refuse_unread
from capstan.survival.phrases import distinct
from capstan.survival.refusals import refuse_all
from capstan.survival.sources import chart_remedies, charts, empty_charts, exported, kustomizations
from capstan.survival.sources.alternatives import Alternative, Undecided
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.choice import Choice
from capstan.survival.sources.gitops.checkout import real
from capstan.survival.sources.gitops.declarations import is_declaration
from capstan.survival.sources.gitops.deployed import Deployed
from capstan.survival.sources.gitops.following import chart_may_declare
from capstan.survival.sources.gitops.model import Declared
from capstan.survival.sources.gitops.overrides import Overrides
from capstan.survival.sources.gitops.roots import Roots
from capstan.survival.sources.installations import Form, Found, Rank, find, is_for_production
from capstan.survival.sources.left_out import Account, Reason
from capstan.survival.sources.manifest_files import Reading, read_named
from capstan.survival.sources.output_filter import OutputFilter, assignments_in
from capstan.survival.sources.rendering import Capabilities
from capstan.survival.sources.scope import Scope
from capstan.survival.sources.unrendered import Unrendered
from capstan.survival.sources.variants import Identity, identity_of, is_workload
from cluster.api.meta import Object, dict_or_empty
from cluster.api.validation import formats
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.program import program
from cluster.base.wording import listed

_URL = re.compile(r"[a-z][a-z0-9+.-]*://|git@|github\.com/", re.IGNORECASE)
_DEFAULTS = "A chart was rendered with its default values; --values and --set give yours."
_UNNAMED = f"Patches name the objects of the Helm release `{charts.DEFAULT_RELEASE}`; --release names yours."


@dataclass(frozen=True, slots=True)
class Sources:
    """The input of `survive`. Objects without a namespace get `namespace`. `values` and `settings` are passed to helm
    as --values and --set, and `release` as the name of the release. `read` fills the other fields."""

    paths: Sequence[str]
    namespace: str = "default"
    values: Sequence[str] = ()
    settings: Sequence[str] = ()
    release: str = ""
    capabilities: Capabilities = field(default_factory=Capabilities)
    notes: list[str] = field(default_factory=list)
    """Sentences about what was chosen and what was left out."""
    files: dict[str, str] = field(default_factory=dict)
    """Each YAML or JSON file outside of charts, each chart and kustomize folder, and each folder not entered."""
    deleted_hooks: list[Manifest] = field(default_factory=list)
    """The objects that helm makes for an installation and deletes again, unless the application has their like."""
    manifests: list[Manifest] = field(default_factory=list)
    """All objects as their sources have them, with every copy."""
    charts: dict[str, Helm] = field(default_factory=dict)
    """How each source that is a chart was rendered."""
    output: OutputFilter = field(default_factory=OutputFilter)
    """The filter that learns the secret values in what is read."""
    excluded: Sequence[str] = ()
    """What --exclude names."""
    unread: list[Unread] = field(default_factory=list)
    """The parts of the application that could not be read."""
    apps: Sequence[str] = ()
    """What --app names."""
    declared: dict[str, Declared] = field(default_factory=dict)
    """How each installation of Flux or Argo CD was rendered, by the title that its manifests have."""
    all_declared: list[Declared] = field(default_factory=list)
    """All installations, including those that failed or that --app does not name."""
    used_exclusions: set[str] = field(default_factory=set)
    tried_before: Callable[[Sequence[Alternative]], Sequence[Alternative]] = tuple
    """Returns those of several alternatives that the baseline may have tried."""
    piped: list[str] = field(default_factory=list)
    """The text of standard input, which can be read only once."""
    not_chosen: list[str] = field(default_factory=list)
    """The titles of the alternatives that an option or the baseline has ruled out."""
    undeclared: list[str] = field(default_factory=list)
    """The paths with workloads that no declaration deploys. A pipeline may deploy them all the same."""
    is_namespace_open: bool = False
    """Whether `namespace` is only the default, which the user has not named."""

    @property
    def scope(self) -> Scope:
        return Scope(self.paths, self.excluded, self.used_exclusions)

    def read(self) -> list[Manifest]:
        """Returns the application's objects, of any kind. Raises one UsageError that lists all that is refused."""
        self._check_options()
        if "-" in self.paths:
            self.piped[:] = [manifests.standard_input()]
        reader = self._decided()
        reader.check_use_of_helm()
        account = reader.account
        self.manifests[:] = [manifest for reading in reader.readings for manifest in reading.manifests]
        for folder, files in reader.unrendered:
            Unrendered(self.manifests, account).account_for(files, folder)
        self.files.update(account.files())
        self.unread[:] = account.unread()
        self.undeclared[:] = sorted({path for path in account.undeclared if self.files[path]})
        self._learn_secrets(is_refused=bool(account.refusals or self.unread))
        for file, warnings in reader.warnings.items():
            manifests.warn(list(map(self.output.error, warnings)), str(file))
        refuse_all(account.refusals)
        found, remarks = as_installed(self.manifests)
        self.notes.extend([*account.notes(), *remarks])
        if not found:
            refuse_unread(self.unread)
            self.notes.extend(self.scope.notes())
            remedy = " ".join(self.notes).rstrip(".") or "name manifests, a kustomize folder or a Helm chart"
            raise UsageError("there is no manifest", place=", ".join(self.paths), remedy=remedy)
        present = {identity_of(manifest.object) for manifest in found}
        hooks = _without_copies(hook for reading in reader.readings for hook in reading.deleted_hooks)
        self.deleted_hooks[:] = [hook for hook in hooks if identity_of(hook.object) not in present]
        declarations = {identity_of(each.object) for each in self.manifests if is_declaration(each.object)}
        return [manifest for manifest in found if identity_of(manifest.object) not in declarations]

    def _decided(self) -> _Reader:
        """Reads the input, and does so again without the alternatives that the user has ruled out."""
        ruled_out: set[str] = set()
        while True:
            reader = _Reader(self, ruled_out)
            try:
                reader.read()
                return reader
            except Undecided as undecided:
                found, folder = undecided.alternatives, undecided.folder
            fitting = [each for each in found if self._fits_options(each, ruled_out | _others(found, [each]))] or found
            kept = self.tried_before(fitting) or fitting
            if not _others(found, kept) - ruled_out:
                raise self._list_of(fitting, folder)
            ruled_out |= _others(found, kept)
            self.not_chosen.extend(each.title for each in found if each not in kept)

    def _fits_options(self, alternative: Alternative, ruled_out: set[str]) -> bool:
        """Returns whether an alternative of a folder has what --app names, or else a chart for the values."""
        if alternative.apps:
            return True
        if not self.apps:
            return not (self.values or self.settings) or any(map(charts.is_chart, alternative.files))
        reader = _Reader(self, ruled_out)
        with suppress(Undecided):
            reader.read()
            return reader.has_apps()
        return True

    def _list_of(self, alternatives: Sequence[Alternative], folder: Path | None) -> UsageError:
        lines = [
            f"there are {len(alternatives)} clusters, environments or installations, and one can be tried at a time."
            " Add your other options to its command, or state the same in survive.yaml. If some belong together, name"
            " all their paths:"
        ]
        for each in alternatives:
            paths = [str(each.path) if each.path and Path(path) == folder else path for path in self.paths]
            self.output.secrets.add_names(filter(os.path.exists, [*paths, *each.members]))
            options = [*each.options, *(f"--app={app}" for app in each.apps or self.apps)]
            lines.append(f"  {each.title}: `{_command_for(self, paths, options)}`")
        if unread := distinct(str(path) for each in alternatives for path in each.unread):
            lines.append(f"These commands leave out what cannot be read: {listed(unread)}. Name one to see why.")
        return UsageError("\n".join(lines), place=str(folder or ", ".join(self.paths)))

    def _learn_secrets(self, *, is_refused: bool) -> None:
        values = charts.files_of_values(self.values)
        self.output.secrets.add_names(filter(os.path.exists, [*self.paths, *self.files, *values]))
        objects = [manifest.object for manifest in self.manifests]
        # The descriptions in a definition speak of tokens, and hold none.
        self.output.secrets.add([obj for obj in objects if obj["kind"] != DEFINITION])
        self.output.learn_files(values)
        for chart in self.charts:
            self.output.learn_chart(Path(chart))
        if is_refused:  # an error may quote a file that gave no objects
            self.output.learn_files([*self.paths, *self.files])

    def _check_options(self) -> None:
        if wrong := formats.dns_label(self.namespace):  # else every file would seem broken
            raise UsageError(f"{self.namespace!r} cannot be a namespace", place="--namespace", remedy=wrong)
        if self.release:
            charts.check_release(self.release)
        for file in charts.files_of_values(self.values):  # helm would download a URL
            if _URL.match(file.strip('" ')):
                raise UsageError(f"{file} is not fetched", place="--values", remedy="download it, and name the file")


def _others(found: Iterable[Alternative], kept: Iterable[Alternative]) -> set[str]:
    """Returns the members of all alternatives that none of those `kept` has."""
    return {member for each in found for member in each.members}.difference(*(each.members for each in kept))


def as_installed(manifests: list[Manifest]) -> tuple[list[Manifest], list[str]]:
    """Returns each object once, as its user would have written it, and sentences about those that were left out."""
    found, remarks = exported.as_written(_scoped(manifests))
    return _without_copies(found), remarks


class _Reader:
    """Reads one path after the other, and collects what is refused."""

    def __init__(self, sources: Sources, not_chosen: set[str]) -> None:
        sources.charts.clear()  # an earlier reader may have read other alternatives
        sources.declared.clear()
        self.account = Account(sources.scope, not_chosen)
        self.readings: list[Reading] = []
        self.warnings: dict[Path, list[UsageError]] = {}
        self.unrendered: list[tuple[Path, list[Path]]] = []
        self._sources = sources
        release = sources.release or charts.DEFAULT_RELEASE
        self._helm = Helm(
            release, sources.namespace, sources.values, sources.settings, capabilities=sources.capabilities
        )
        self._helm = replace(self._helm, is_namespace_open=sources.is_namespace_open)
        self._named_charts = {real(path) for path in map(_meant_by, sources.paths) if charts.is_chart(path)}
        self._overrides = Overrides(sources.values, sources.settings, sources.release, set(self._named_charts))
        self._direct_charts: list[Path] = []
        self._empty_charts: list[Path] = []
        self._found_charts: list[Path] = []
        self._failures_of_charts: list[UsageError] = []
        command = _command_for(sources, sources.paths)
        self._deployed = Deployed(self._helm, self.account, sources.apps, command, self._overrides)
        self._declaring: list[tuple[Path, Found, Roots]] = []

    def read(self) -> None:
        """Raises Undecided if the paths have alternatives."""
        for given in self._sources.paths:
            earlier = len(self.readings)
            try:
                self._add(given)
            except UsageError as error:
                self.account.refusals.append(error)
            self._deployed.add(_meant_by(given), self.readings[earlier:])
        self._follow_declarations()

    def has_apps(self) -> bool:
        return not self._deployed.following.missing_apps()

    def _follow_declarations(self) -> None:
        """This comes after all paths, since one may have the values that a declaration in another refers to."""
        deployed, following = self._deployed, self._deployed.following
        try:
            following.run()
            for folder, found, roots in self._declaring:
                earlier = len(self.readings)
                self._guess(folder, deployed.rest_of(folder, found, roots), is_rest=True)
                deployed.add(folder, self.readings[earlier:])
            following.run()
            following.check_apps()
        except UsageError as error:
            self.account.refusals.append(error)
            return
        finally:
            deployed.teach(self._sources.output)
        self.readings = deployed.joined(self.readings)
        self._account_for_direct({real(declared.path) for declared in following.readings})
        self.account.remarks[:0] = deployed.remarks()
        self._sources.declared.update({declared.title: declared for declared in following.readings})
        self._sources.all_declared[:] = [*following.unwanted, *following.declared]
        if changed := [each.title for each in self._overrides.changed if each in following.readings]:
            self.account.remarks.append(f"{listed(changed)} also got your {listed(self._overrides.options)}.")

    def _account_for_direct(self, declared: set[Path]) -> None:
        """Speaks of what was read without a declaration, unless one has replaced it."""
        read = (manifest for reading in self.readings for manifest in reading.manifests)
        origins = distinct(each.source for each in read if is_workload(each.object) and not each.installation)
        if self.unrendered and origins and (declared or any(map(os.path.isdir, origins))):  # a folder was searched
            start = "Further" if declared else "The"
            self.account.remarks.insert(0, f"{start} workloads were taken from {listed(origins)}.")
        for chart in self._direct_charts:
            if real(chart) in declared:
                continue
            self._note_chart(chart)
            if chart in self._empty_charts:
                self.account.could_not_read(empty_charts.as_unread(str(chart)))

    def check_use_of_helm(self) -> None:
        """Refuses options for a chart if it is not clear which chart they are for."""
        options, refusals, changed = self._overrides.options, self.account.refusals, self._overrides.changed
        if not options or refusals:
            return
        if self._sources.release and len(changed) > 1:
            text = f"is for one installation, and there are {listed([each.title for each in changed])}"
            refusals.append(UsageError(text, place="--release", remedy="choose one with --app"))
        if self._named_charts:
            return
        found = {real(path): str(path) for path in (*self._found_charts, *(each.path for each in changed))}
        if not found:
            refusals += self._failures_of_charts
            refusals += [part.refusal() for part in self.account.unread() if part.needs_download]
            text = "is for a Helm chart, and none was read"
            refusals.append(UsageError(text, place=options[0], remedy="name the chart, or leave the option out"))
        elif len(found) > 1 and options != ["--release"]:
            text = f"is for one Helm chart, and there are {listed(list(found.values()))}"
            remedy = "name the chart, or choose its declaration with --app" if changed else "name the chart"
            refusals.append(UsageError(text, place=options[0], remedy=remedy))

    def _add(self, given: str) -> None:
        namespace = self._sources.namespace
        path = _meant_by(given)
        if given == "-":
            self._take(path, read_named(self._sources.piped[0], "standard input", namespace))
        elif not os.path.exists(given):
            raise _missing(given)
        elif self.account.scope.excludes(path):
            self.account.leave_out(path, Reason.EXCLUDED)
        elif charts.is_chart(path):
            reading, helm = chart_remedies.read(self._helm, path)
            self._take(path, reading)
            self._add_chart(path, helm, is_empty=empty_charts.is_empty(path, reading))
        elif kustomizations.file_in(path):
            kustomization = kustomizations.Kustomizations().at(path)
            self._take(path, kustomization.read(namespace, is_named=True, capabilities=self._helm.capabilities))
        elif path.is_dir():
            self._add_folder(path)
        else:
            self._take(path, read_named(read_text(path), given, namespace))

    def _add_folder(self, folder: Path) -> None:
        found = find(folder, self.account)
        chart = self._chart_for_options(found)
        has_values = bool(self._helm.values or self._helm.settings)
        gets_declarations = chart is not None and has_values and chart_may_declare(chart)
        if chart and (gets_declarations or not self._sources.apps):
            self._overrides.charts.add(real(chart))
        roots = None if gets_declarations else self._deployed.roots_in(folder, found)
        if roots is None or not roots.has_any:
            self._guess(folder, found)
            return
        self._declaring.append((folder, found, roots))
        for root, reading in roots.taken.items():
            self._take(root.path, reading)
            if root.helm:
                self._sources.charts[str(root.path)] = root.helm
                values = "".join(root.helm.values) or "its default values"
                self.account.remarks.append(f"The declarations in {root.path} were rendered with {values}.")

    def _chart_for_options(self, found: Found) -> Path | None:
        """Returns the only chart of a folder. Options are rather for that than for the published ones beside it."""
        outermost = (each for each in found.installations if not each.included_by and each.rank is not Rank.EXAMPLE)
        own = [each.path for each in outermost if each.form is Form.CHART]
        return own[0] if len(own) == 1 and not self._named_charts else None

    def _guess(self, folder: Path, found: Found, *, is_rest: bool = False) -> None:
        helm = replace(self._helm, values=(), settings=()) if self._named_charts else self._helm
        pieces, failures = Choice(folder, helm, self.account, found, is_rest=is_rest).make()
        self._failures_of_charts += failures
        self.unrendered.append((folder, found.unrendered))
        for piece in pieces:
            if real(piece.path) in self._named_charts:
                continue  # it is read with the user's values
            self._take(piece.path, piece.reading)
            if piece.helm:
                self._found_charts.append(piece.path)
                is_empty = not piece.programs and empty_charts.is_empty(piece.path, piece.reading)
                self._add_chart(piece.path, piece.helm, is_empty=is_empty)

    def _add_chart(self, chart: Path, helm: Helm, *, is_empty: bool) -> None:
        self._sources.charts[str(chart)] = helm
        self._direct_charts.append(chart)
        if helm.namespace != self._helm.namespace:
            text = f"{chart} rejects the namespace `default`, so it got `{helm.namespace}`; --namespace names yours."
            self.account.remarks.append(text)
        if is_empty:
            self._empty_charts.append(chart)

    def _take(self, path: Path, reading: Reading) -> None:
        self.warnings[path] = reading.warnings
        if reading.is_filled:
            self.account.remarks.append(f"The placeholders in {path} got made-up values.")
        self.account.was_read(path)
        self.account.refusals += reading.errors
        self.readings.append(reading)

    def _note_chart(self, chart: Path) -> None:
        if not self._sources.release and _UNNAMED not in self.account.remarks:
            self.account.remarks.append(_UNNAMED)
        files = list(filter(is_for_production, matching(chart, "*values*.y*ml")))
        if files and not self._sources.values:
            self.account.remarks.append(f"A chart was rendered without {files[0]}; --values adds that file.")
        elif not self._sources.values and not self._sources.settings and _DEFAULTS not in self.account.remarks:
            self.account.remarks.append(_DEFAULTS)


def _command_for(sources: Sources, paths: Sequence[str], options: Sequence[str] = ()) -> str:
    """Returns a command that reads the paths as the user's own would, with further options."""
    words = [path if path == "-" else charts.as_argument(path) for path in paths]
    words += [f"--namespace={sources.namespace}"] if sources.namespace != "default" else []
    words += [f"--exclude={entry}" for entry in sources.excluded]
    words += [f"--values={file}" for file in sources.values]
    words += [f"--set={sources.output.assignment(each)}" for each in assignments_in(sources.settings)]
    words += [f"--release={sources.release}"] if sources.release else []
    return f"{program()} survive {shlex.join([*words, *options])}"


def _meant_by(given: str) -> Path:
    path = Path(given)
    return path.parent if path.name in (*kustomizations.FILE_NAMES, "Chart.yaml") else path


def _missing(given: str) -> UsageError:
    if _URL.match(given):
        remedy = "download it with curl, `git clone` or `helm pull`, and name the file or folder"
        return UsageError("a URL is not fetched", place=given, remedy=remedy)
    return UsageError("there is no such file or folder", place=given, remedy="name the application's manifests")


def _scoped(found: list[Manifest]) -> list[Manifest]:
    """Takes the namespace from the custom resources that have none by their definition."""
    without_namespace = set()
    for manifest in found:
        spec = dict_or_empty(manifest.object.get("spec"))
        if manifest.object["kind"] == DEFINITION and spec.get("scope") == "Cluster":
            without_namespace.add((str(spec.get("group")), str(dict_or_empty(spec.get("names")).get("kind"))))
    for manifest in found:
        identity = identity_of(manifest.object)
        if (identity.group, identity.kind) in without_namespace:
            manifest.object["metadata"].pop("namespace", None)
    return found


def _without_copies(found: Iterable[Manifest]) -> list[Manifest]:
    """Drops identical copies. Objects that share a name and differ both stay, for the application to refuse them."""
    seen: dict[Identity, list[Object]] = {}
    kept = []
    for manifest in found:
        earlier = seen.setdefault(identity_of(manifest.object), [])
        if manifest.object not in earlier:
            earlier.append(manifest.object)
            kept.append(manifest)
    return kept
