"""Drafts one diff of the user's files for a set of patches, and reads the application from that draft again."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from capstan.survival.application.intake import take_in
from capstan.survival.application.model import Application, Manifest, Ref
from capstan.survival.patches.chart_files import ChartFiles, DeclaredChart
from capstan.survival.patches.drafts import Files, Unfit, real_path
from capstan.survival.patches.mend_chart import Chart, Objects
from capstan.survival.patches.mend_declared import DeclaredFolder, InlineValues
from capstan.survival.patches.mend_files import PlainFile
from capstan.survival.patches.mend_overlay import Overlay
from capstan.survival.patches.mending import Draft, Value, Wish, differing
from capstan.survival.phrases import by_key, grouped
from capstan.survival.sources import kustomizations
from capstan.survival.sources.charts import files_of_values
from capstan.survival.sources.gitops.declarations import APPLICATION, is_declaration
from capstan.survival.sources.gitops.model import Declared
from capstan.survival.sources.reading import Sources, as_installed
from cluster.api.meta import Object, name_of
from cluster.base.errors import StatusError, UsageError

_MISRENDERED = "your files did not give the patched object when they were read again with it"
_Form = Chart | DeclaredFolder | Overlay | PlainFile


class _Failed(Exception):
    """Raised if at least one of the `suspects` does not fit."""

    def __init__(self, suspects: Sequence[Wish], reason: str) -> None:
        super().__init__(reason)
        self.suspects = suspects


class Editor:
    """The `Editor` of a study, for the `application` that was read from these sources."""

    def __init__(self, sources: Sources, application: Application) -> None:
        self._sources = sources
        self._application = application
        self._renderings: dict[str, dict[str, Objects]] = {}
        self._declared = {each.title: each for each in sources.all_declared}
        self._charts = {*sources.charts, *(each.title for each in sources.all_declared if each.helm)}
        self._by_source = grouped(sources.manifests, _source_of)
        self._homes = by_key((Ref.of(manifest.object), _source_of(manifest)) for manifest in sources.manifests)
        """The sources that have each object. An identical copy of it has to change too."""

    def draft(self, wishes: Sequence[Wish]) -> Draft:
        left_out: dict[str, str] = {}
        while wishes := [wish for wish in wishes if wish.id not in left_out]:
            try:
                attempt = self._attempt(wishes)
            except _Failed as failure:
                left_out |= self._culprits(failure)
                continue
            if isinstance(attempt, Draft):
                return replace(attempt, left_out=left_out)
            left_out |= attempt
        return Draft("", "", self._application, left_out)

    def _culprits(self, failure: _Failed) -> dict[str, str]:
        """Returns at least one wish with its reason. Halves are tried, so that one wish does not cost all of a file."""
        middle = len(failure.suspects) // 2
        halves = failure.suspects[:middle], failure.suspects[middle:]
        found: dict[str, str] = {}
        for half in halves if middle else ():
            try:
                self._attempt(half)
            except _Failed as inner:
                found |= self._culprits(inner)
        return found or {failure.suspects[-1].id: str(failure)}

    def _attempt(self, wishes: Sequence[Wish]) -> Draft | dict[str, str]:
        """Returns the draft with all wishes, or else those that a chart cannot take. Raises _Failed."""
        files, values, unreached = Files(), dict[str, Value](), dict[str, str]()
        by_source, forms = self._wishes_by_source(wishes), dict[str, _Form]()
        for source, own in by_source.items():
            with _blaming(own, source):
                form = forms[source] = self._form_of(source)
                own = [wish._replace(patches=tuple(self._patches_in(source, wish))) for wish in own]
                if isinstance(form, Chart):
                    unreached |= _unreached(form, own)
                    values |= form.mend(files, self._sources.output.secrets)
                elif isinstance(form, DeclaredFolder):
                    self._mend_entries(form, own, files)
                else:
                    form.mend(files, *self._sorted_out(own))
        if unreached:
            return unreached
        rendered = dict(self._by_source)
        for source in self._by_source:  # one without a wish may share a base or a file of values with another
            with _blaming(by_source.get(source, wishes), source):
                form = forms.get(source) or self._form_of(source)
                if form.is_touched(files):
                    rendered[source] = [each for each in form.read(files) if self._belongs(each, source)]
        application = self._read(rendered, wishes)
        diff, root = files.diff(self._sources.output, self._application)
        return Draft(diff, str(root), application, {}, values)

    def _belongs(self, manifest: Manifest, source: str) -> bool:
        """Returns whether the manifest was taken from this source.

        Of an object that several declarations install, only one was taken."""
        return source in self._homes.get(Ref.of(manifest.object), [source])

    def _mend_entries(self, folder: DeclaredFolder, wishes: Sequence[Wish], files: Files) -> None:
        manifests = self._application.manifests
        by_entry = by_key(
            (
                folder.entry_of(manifests.get(Ref.of(change)) or manifests[wish.workload]),
                wish._replace(patches=(change,)),
            )
            for wish in wishes
            for change in wish.patches
        )
        for entry, own in by_entry.items():
            folder.form_of(entry).mend(files, *self._sorted_out(own))

    def _wishes_by_source(self, wishes: Sequence[Wish]) -> dict[str, list[Wish]]:
        found: dict[str, list[Wish]] = {}
        for wish in wishes:
            for source in dict.fromkeys(each for change in wish.patches for each in self._homes_of(change, wish)):
                found.setdefault(source, []).append(wish)
        return found

    def _homes_of(self, change: Object, wish: Wish) -> list[str]:
        """A new object goes to the workload that it is for."""
        return self._homes.get(Ref.of(change)) or [_source_of(self._application.manifests[wish.workload])]

    def _sorted_out(self, wishes: Sequence[Wish]) -> tuple[dict[Ref, list[Object]], list[Object]]:
        """Returns the patches of each object, and the new objects."""
        patches: dict[Ref, list[Object]] = {}
        added = []
        for wish in wishes:
            for change in wish.patches:
                if Ref.of(change) in self._homes:
                    patches.setdefault(Ref.of(change), []).append(change)
                elif self._application.manifests[wish.workload].names_namespace:
                    added.append(change)
                else:  # the user chooses the namespace when they install
                    added.append({**change, "metadata": {"name": name_of(change)}})
        return patches, added

    def _patches_in(self, source: str, wish: Wish) -> Iterator[Object]:
        return (change for change in wish.patches if source in self._homes_of(change, wish))

    def _form_of(self, source: str) -> _Form:
        manifests, renderings = self._by_source.get(source, []), self._renderings.setdefault(source, {})
        if declared := self._declared.get(source):
            if not declared.helm:
                return DeclaredFolder(declared, manifests)
            origin = _source_of(declared.declaration)
            inline = None if origin in self._charts else InlineValues(declared, self._form_of(origin))
            return Chart(DeclaredChart(declared, declared.helm, inline, self._shared(declared)), manifests, renderings)
        if helm := self._sources.charts.get(source):
            return Chart(ChartFiles(Path(source), helm), manifests, renderings)
        if kustomizations.file_in(Path(source)):
            return Overlay(Path(source), self._sources.namespace, manifests, self._sources.capabilities, {})
        return PlainFile(Path(source), self._sources.namespace, {})

    def _shared(self, declared: Declared) -> dict[Path, str]:
        """Returns the charts and the files of values that other installations use, each with the name of one."""
        others = (each for each in self._declared.values() if each.helm and each is not declared)
        named = {real_path(Path(file)) for file in files_of_values(self._sources.values)}
        shared = {path: each.title for each in others for path in each.inputs - named}
        # --app keeps other Applications from being rendered. A chart that is given values may serve what they declare.
        has_values = bool(declared.values) or len(declared.inputs) > 1
        if self._sources.apps and has_values and declared.declaration.object["kind"] == APPLICATION:
            return {real_path(declared.path): "any other Application of that chart"} | shared
        return shared

    def _read(self, rendered: dict[str, list[Manifest]], wishes: Sequence[Wish]) -> Application:
        """Returns the application of the draft. Raises _Failed if its objects are not as they should be.

        A chart may make more of a value than was asked, and that is for the runs to judge."""
        try:
            application = take_in(as_installed([each for own in rendered.values() for each in own])[0])[0]
            meant = self._application.patched(each for wish in wishes for each in wish.patches)
        except UsageError, StatusError:
            raise _Failed(wishes, _MISRENDERED) from None
        of_charts = {Ref.of(each.object) for source in self._charts for each in rendered.get(source, ())}
        for source, own in self._wishes_by_source(wishes).items():
            if source in self._charts:  # its budgets have names of the chart's choosing
                of_charts.update(Ref.of(change) for wish in own for change in self._patches_in(source, wish))
        declarations = {Ref.of(each.object) for each in self._sources.manifests if is_declaration(each.object)}
        if wrong := differing(application, meant) - of_charts - declarations:
            suspects = [wish for wish in wishes if any(Ref.of(change) in wrong for change in wish.patches)]
            if suspects:
                raise _Failed(suspects, _MISRENDERED)
            raise _Failed(wishes, f"it would also change {meant.title_of(min(wrong))}")
        return application


def _source_of(manifest: Manifest) -> str:
    """One chart or folder may be installed several times."""
    return manifest.installation or manifest.source


def _unreached(chart: Chart, wishes: Sequence[Wish]) -> dict[str, str]:
    reasons = {}
    for wish in wishes:
        try:
            chart.take(wish, wishes)
        except Unfit as error:
            reasons[wish.id] = str(error)
    return reasons


@contextmanager
def _blaming(wishes: Sequence[Wish], source: str) -> Iterator[None]:
    try:
        yield
    except Unfit as error:
        raise _Failed(wishes, str(error)) from None
    except UsageError, StatusError:
        raise _Failed(wishes, f"{source} does not render with it") from None
    except OSError as error:
        raise _Failed(wishes, f"{source} could not be copied ({error.strerror or 'a file is unreadable'})") from None
