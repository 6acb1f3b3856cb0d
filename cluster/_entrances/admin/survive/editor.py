"""Drafts one diff of the user's files for a set of patches, and reads the application from that draft again."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster._base.errors import StatusError, UsageError
from cluster._entrances.admin.survive import kustomizations
from cluster._entrances.admin.survive.drafts import Files, Unfit
from cluster._entrances.admin.survive.mend_chart import Chart, Objects
from cluster._entrances.admin.survive.mend_files import PlainFile
from cluster._entrances.admin.survive.mend_overlay import Overlay
from cluster._entrances.admin.survive.sources import Sources, as_installed
from cluster._experiments.survival.application import Application, Manifest, Ref
from cluster._experiments.survival.intake import take_in
from cluster._experiments.survival.mending import Draft, Value, Wish, differing
from cluster._kubernetes.api.meta import Object, name_of

_MISRENDERED = "your files did not give the patched object when they were read again with it"


class Editor:
    """The `Editor` of a study, for the `application` that was read from these sources."""

    def __init__(self, sources: Sources, application: Application) -> None:
        self._sources = sources
        self._application = application
        self._renderings: dict[str, Objects] = {}
        self._by_source: dict[str, list[Manifest]] = {}
        self._homes: dict[Ref, list[str]] = {}
        """The sources that have each object. An identical copy of it has to change too."""
        for manifest in sources.manifests:
            self._by_source.setdefault(manifest.source, []).append(manifest)
            self._homes.setdefault(Ref.of(manifest.object), []).append(manifest.source)

    def draft(self, wishes: Sequence[Wish]) -> Draft:
        left_out: dict[str, str] = {}
        while wishes := [wish for wish in wishes if wish.id not in left_out]:
            files, values, unfit = Files(), dict[str, Value](), dict[str, str]()
            rendered = dict(self._by_source)
            for source, own in self._wishes_by_source(wishes).items():
                try:
                    rendered[source] = self._mend(source, own, files, values, unfit)
                except (Unfit, UsageError, StatusError, OSError) as error:
                    reason = str(error) if isinstance(error, Unfit) else f"{source} does not render with it"
                    unfit |= {wish.id: reason for wish in own if wish.id not in unfit}
            application = None if unfit else self._read(rendered, wishes, unfit)
            left_out |= unfit
            if application is not None and not unfit:
                diff, root = files.diff()
                return Draft(diff, str(root), application, left_out, values)
        return Draft("", "", self._application, left_out)

    def _wishes_by_source(self, wishes: Sequence[Wish]) -> dict[str, list[Wish]]:
        found: dict[str, list[Wish]] = {}
        for wish in wishes:
            for source in dict.fromkeys(each for change in wish.patches for each in self._homes_of(change, wish)):
                found.setdefault(source, []).append(wish)
        return found

    def _homes_of(self, change: Object, wish: Wish) -> list[str]:
        """A new object goes to the workload that it is for."""
        return self._homes.get(Ref.of(change)) or self._homes[wish.workload][:1]

    def _mend(
        self, source: str, wishes: Sequence[Wish], files: Files, values: dict[str, Value], unfit: dict[str, str]
    ) -> list[Manifest]:
        own = [wish._replace(patches=tuple(self._patches_in(source, wish))) for wish in wishes]
        if helm := self._sources.charts.get(source):
            chart = Chart(Path(source), helm, self._by_source[source], self._renderings)
            for wish in own:
                try:
                    chart.take(wish, own)
                except Unfit as error:
                    unfit[wish.id] = str(error)
            if unfit:
                return []
            manifests, found = chart.mend(files)
            values |= found
            return manifests
        patches: dict[Ref, list[Object]] = {}
        added = []
        for wish in own:
            for change in wish.patches:
                if Ref.of(change) in self._homes:
                    patches.setdefault(Ref.of(change), []).append(change)
                elif self._application.manifests[wish.workload].names_namespace:
                    added.append(change)
                else:  # the user chooses the namespace when they install
                    added.append({**change, "metadata": {"name": name_of(change)}})
        return self._form_of(source).mend(files, patches, added)

    def _patches_in(self, source: str, wish: Wish) -> Iterator[Object]:
        return (change for change in wish.patches if source in self._homes_of(change, wish))

    def _form_of(self, source: str) -> Overlay | PlainFile:
        if not kustomizations.file_in(Path(source)):
            return PlainFile(Path(source), self._sources.namespace)
        named = {Ref.of(manifest.object) for manifest in self._by_source[source] if manifest.names_namespace}
        return Overlay(Path(source), self._sources.namespace, named)

    def _read(
        self, rendered: dict[str, list[Manifest]], wishes: Sequence[Wish], unfit: dict[str, str]
    ) -> Application | None:
        """Returns the application of the draft, and adds the wishes to `unfit` whose objects are not as they should be.

        A chart may make more of a value than was asked, and that is for the runs to judge."""
        try:
            application = take_in(as_installed([each for own in rendered.values() for each in own])[0])[0]
        except UsageError:
            unfit |= {wish.id: _MISRENDERED for wish in wishes}
            return None
        by_source = self._wishes_by_source(wishes)
        exact = [wish for source, own in by_source.items() if source not in self._sources.charts for wish in own]
        wrong = differing(application, self._application.patched(each for wish in wishes for each in wish.patches))
        blamed = [wish for wish in exact if any(Ref.of(change) in wrong for change in wish.patches)]
        for source in {home for ref in wrong for home in self._homes.get(ref, ())} - self._sources.charts.keys():
            blamed = blamed or by_source.get(source, [])  # an anchor has carried a change to another object
        unfit |= {wish.id: _MISRENDERED for wish in blamed}
        return application
