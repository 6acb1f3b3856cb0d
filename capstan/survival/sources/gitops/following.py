"""Renders what declarations install, and then what the declarations among those objects install."""

from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, cached_property
from pathlib import Path

from capstan.survival.application.model import Manifest, Ref, field_at
from capstan.survival.application.unread import Unread, beginnings, object_name
from capstan.survival.phrases import distinct
from capstan.survival.sources import empty_charts
from capstan.survival.sources.chart_values import texts_of
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.gitops import argo, flux
from capstan.survival.sources.gitops.application_sets import MOST_DECLARATIONS, TooMany, applications_of
from capstan.survival.sources.gitops.checkout import MissingChart, texts_in, written_in
from capstan.survival.sources.gitops.declarations import (
    APPLICATION,
    RELEASE,
    SET,
    has_kind,
    is_declaration,
    may_declare,
)
from capstan.survival.sources.gitops.environments import Environment, Installed, check_fit, environment_of
from capstan.survival.sources.gitops.model import Declared
from capstan.survival.sources.gitops.overrides import Overrides
from capstan.survival.sources.gitops.references import References, ref_to
from capstan.survival.sources.left_out import Account, Reason, Unusable
from capstan.survival.sources.manifest_files import Reading
from capstan.survival.sources.variants import Identity, identity_of, is_workload
from cluster.api.meta import Object, dict_or_empty, list_or_empty, name_of
from cluster.base.errors import UsageError
from cluster.base.wording import listed

MOST_CHARTS, MOST_FOLDERS = 40, 300
"""What is rendered for one answer. A chart takes up to a second, and a folder a tenth of that."""
_AT_ONE_TIME = 4


@dataclass(frozen=True, eq=False)
class _Entry:
    """A declaration that was met. Unless it `is_wanted`, it is read only for the declarations that it may lead to."""

    manifest: Manifest
    references: References
    is_wanted: bool
    parent: _Entry | None

    @cached_property
    def name(self) -> str:
        return object_name(self.manifest.object)

    @cached_property
    def environment(self) -> Environment:
        return environment_of(self.manifest.object, self.parent.environment.cluster if self.parent else "")


def declared_by(declaration: Manifest, references: References, usual: Helm) -> list[Declared]:
    """Returns the installations of any declaration but an ApplicationSet. Raises UsageError."""
    kind = declaration.object["kind"]
    try:
        if kind == APPLICATION:
            return argo.of_application(declaration, references.checkout, usual)
        return [(flux.of_release if kind == RELEASE else flux.of_kustomization)(declaration, references, usual)]
    except OSError as error:
        raise UsageError(f"{error.filename} cannot be read: {error.strerror}") from None


def chart_may_declare(chart: Path) -> bool:
    return any(may_declare(text) for path, text in texts_of(chart) if "templates" in path.parts)


class Following:
    """Follows declarations, or only those that `apps` name. `command` is the line that reads the same input."""

    def __init__(self, usual: Helm, account: Account, apps: Sequence[str], command: str, overrides: Overrides) -> None:
        self.readings: dict[Declared, Reading] = {}
        self.declared: list[Declared] = []
        """All installations, also those that failed or were not wanted."""
        self.unwanted: list[Declared] = []
        """The installations of the further Applications, of which no file was read."""
        self.applied: dict[Ref, Object] = {}
        self.objects: dict[Identity, tuple[Manifest, _Entry]] = {}
        """What the readings have."""
        self.is_nested = False
        """Whether a declaration has led to others."""
        self._usual, self._account, self._apps, self._command = usual, account, apps, command
        self._overrides = overrides
        self._entries: dict[str, _Entry] = {}
        self._waiting: list[_Entry] = []
        self._rendered: list[Declared] = []
        self._missing_charts = 0
        self._installed: dict[_Entry, Installed] = {}
        """The wanted declarations that were not named, and so may be for different clusters."""
        self._repeated: list[str] = []
        self._may_declare = cache(chart_may_declare)

    def add(self, manifests: Sequence[Manifest], references: References, parent: _Entry | None = None) -> None:
        """Takes note of objects that reach the cluster."""
        references.learn_addresses(manifests)
        for manifest in manifests:
            obj = manifest.object
            self.applied.setdefault(Ref.of(obj), obj)
            if is_declaration(obj) and parent:
                self._installed.pop(parent, None)
            if not is_declaration(obj) or self._is_known(obj):
                continue
            is_wanted = parent.is_wanted if parent else not self._apps
            entry = _Entry(manifest, references, is_wanted or self._is_named(obj), parent)
            self._entries[entry.name] = entry
            self._waiting.append(entry)
            self.is_nested |= parent is not None
            if len(self._entries) > MOST_DECLARATIONS:  # this also ends a cycle that makes new names
                text = f"the input has more declarations than the limit of {MOST_DECLARATIONS}"
                raise TooMany(text, place=manifest.place_of(""), remedy="name a folder of it")

    def run(self) -> None:
        """Raises UsageError if there is too much to render, and Undecided if it is for several clusters."""
        while self._waiting:
            first = min(map(self._turn_of, self._waiting))
            turn = [entry for entry in self._waiting if self._turn_of(entry) == first]
            self._waiting = [entry for entry in self._waiting if entry not in turn]
            parts = {declared: entry for entry in turn for declared in self._to_render(entry)}
            self._count(parts)
            with ThreadPoolExecutor(_AT_ONE_TIME) as pool:
                outcomes = list(pool.map(_outcome, parts))
            for (declared, entry), outcome in zip(parts.items(), outcomes, strict=True):
                if isinstance(outcome, UsageError):
                    self._fail(entry, outcome)
                else:
                    self._take(entry, declared, outcome)
        self._check_fit()

    def _check_fit(self) -> None:
        """A declaration that has rendered no workload, such as one for an issuer, shows no other environment."""
        installed = self._installed.values()
        check_fit([each for each in installed if not each.objects or any(map(is_workload, each.objects))])

    def missing_apps(self) -> list[str]:
        names = {name for entry in self._entries.values() for name in _names_of(entry.manifest.object)}
        return [app for app in self._apps if app not in names]

    def check_apps(self) -> None:
        for app in self.missing_apps():
            remedy = f"name one of {self._names()}" if self._entries else "leave the option out"
            raise UsageError(f"nothing that was read declares {app!r}", place="--app", remedy=remedy)

    def remarks(self) -> list[str]:
        taken = [each.title for each, own in self.readings.items() if any(is_workload(m.object) for m in own.manifests)]
        sentences = {
            "The workloads were taken as declared by {}.": taken,
            "Left out, because an object of the same name was taken: {}.": self._repeated,
        }
        return [sentence.format(listed(distinct(names))) for sentence, names in sentences.items() if names]

    def _has_met_apps(self) -> bool:
        return set(self._apps) <= {name_of(entry.manifest.object) for entry in self._entries.values()}

    def _is_named(self, obj: Object) -> bool:
        return not _names_of(obj).isdisjoint(self._apps)

    def _is_known(self, obj: Object) -> bool:
        """This ends cycles. An Application that installs itself may have got its namespace only then."""
        if earlier := self._entries.get(object_name(obj)):
            if environment_of(earlier.manifest.object) != environment_of(obj):
                self._repeated.append(f"a second {obj['kind']} {name_of(obj)}")
            return True
        alike = (each.manifest.object for each in self._entries.values() if not each.manifest.names_namespace)
        same = (other for other in alike if name_of(other) == name_of(obj) and other.get("spec") == obj.get("spec"))
        return obj["kind"] in (APPLICATION, SET) and any(same)

    def _turn_of(self, entry: _Entry) -> int:
        """What refers to other objects waits for the declarations that may bring them."""
        obj = entry.manifest.object
        if obj["kind"] in (SET, RELEASE):
            return 0 if obj["kind"] == SET else 3
        needed = map(dict_or_empty, list_or_empty(field_at(obj, "spec", "postBuild").get("substituteFrom")))
        return 1 if all(ref_to(each, obj) in self.applied for each in needed) else 2

    def _to_render(self, entry: _Entry) -> list[Declared]:
        excludes = self._account.scope.excludes
        if not entry.is_wanted and self._has_met_apps() and entry.manifest.object["kind"] in (APPLICATION, SET):
            self._note_unwanted(entry.manifest, entry.references)
            return []  # unlike those of Flux, these bring nothing that another refers to
        if entry.name in self._account.not_chosen or self._is_excluded(entry):
            return []
        try:
            if entry.manifest.object["kind"] == SET:
                self.add(applications_of(entry.manifest, entry.references.checkout), entry.references, entry)
                return []
            found = declared_by(entry.manifest, entry.references, self._usual)
        except TooMany:
            raise
        except UsageError as error:
            self._note_installed(entry, [])
            self._fail(entry, error)
            return []
        if entry.is_wanted:
            found = list(map(self._with_options, found))
        self.declared += found
        found = [declared for declared in found if not excludes(declared.path)]
        if found:
            self._note_installed(entry, found)
        return [each for each in found if entry.is_wanted or not each.helm or self._may_declare(each.path)]

    def _note_installed(self, entry: _Entry, parts: Sequence[Declared]) -> None:
        obj = entry.manifest.object
        if entry.is_wanted and obj["kind"] != SET and not self._is_named(obj):
            self._installed[entry] = Installed(obj, entry.environment, [each.path for each in parts], [])

    def _with_options(self, declared: Declared) -> Declared:
        if not self._overrides.options or not declared.helm or self._account.scope.excludes(declared.path):
            return declared
        return self._overrides.laid_over(declared)

    def _note_unwanted(self, declaration: Manifest, references: References) -> None:
        """The diff has to know which files other installations use."""
        checkout, said = references.checkout, len(references.checkout.remarks)
        with suppress(UsageError):
            for each in applications_of(declaration, checkout) if declaration.object["kind"] == SET else [declaration]:
                self.unwanted += declared_by(each, references, self._usual)
        del checkout.remarks[said:]

    def _is_excluded(self, entry: _Entry) -> bool:
        scope, manifest = self._account.scope, entry.manifest
        if not scope.excluded:
            return False
        return scope.excludes(manifest.source, entry.name) or scope.excludes_place(manifest.place_of(""))

    def _count(self, parts: dict[Declared, _Entry]) -> None:
        """Counts also the charts that are missing or that `parts` will declare, so that no work precedes a refusal."""
        self._rendered += [each for each, entry in parts.items() if entry.is_wanted or each.helm]
        folders = sum(not each.helm for each in self._rendered)
        ahead = [release for each in parts if parts[each].is_wanted and (release := _only_release_in(each))]
        if self._account.scope.excluded:
            ahead = []  # only a rendered release has the name by which it may be excluded
        charts = len(self._rendered) - folders + self._missing_charts + len(set(map(name_of, ahead)))
        for count, what, most in ((charts, "charts", MOST_CHARTS), (folders, "folders", MOST_FOLDERS)):
            if count > most:
                self._check_fit()  # one cluster may be within the limit
                text = f"the input declares at least {count} installations of {what}, and the limit is {most}"
                remedy = f"choose with `{self._command} --app=NAME`, and repeat --app for more. The names are"
                raise UsageError(text, remedy=f"{remedy} {self._names()}")

    def _names(self) -> str:
        return ", ".join(sorted({name_of(entry.manifest.object) for entry in self._entries.values()}))

    def _fail(self, entry: _Entry, error: UsageError) -> None:
        if not entry.is_wanted:
            return
        if isinstance(error, MissingChart):
            self._missing_charts += 1
        reason = f"{error.place}: {error.args[0]}" if error.place else error.args[0]
        remedy = error.remedy or "correct the declaration, or what it names"
        part = Unread(entry.manifest.source, reason, remedy, "", entry.name, entry.manifest.place_of(""))
        if isinstance(error, Unusable) and error.reason in (Reason.NO_DEPENDENCIES, Reason.INFLATES_CHART):
            part = replace(part, remedy="fetch it", command=error.command, needs_download=bool(error.command))
        self._account.could_not_read(part)

    def _take(self, entry: _Entry, declared: Declared, reading: Reading) -> None:
        found = [each for each in reading.manifests if not self._account.scope.excludes(each.source)]
        if entry in self._installed:
            self._installed[entry].objects.extend(manifest.object for manifest in found)
        self.add(found, entry.references, entry)
        if not entry.is_wanted:
            return
        for lack in declared.lacks:
            self._account.could_not_read(lack)
        if _has_lost_workloads(declared, reading):
            source, place = entry.manifest.source, entry.manifest.place_of("")
            self._account.could_not_read(empty_charts.as_unread(source, entry.name, place))
        kept = []
        for manifest in found:
            identity = identity_of(manifest.object)
            first, owner = self.objects.setdefault(identity, (manifest, entry))
            if first is manifest:
                kept.append(manifest)
            elif first.object == manifest.object:
                continue
            elif is_workload(first.object) and owner is not entry:
                text = f"{owner.name} has another {identity.kind} {identity.name}"
                self._fail(entry, UsageError(text, remedy="try it by itself with --app"))
            else:
                self._repeated.append(f"{identity.kind} {identity.name} of {declared.title}")
        self.readings[declared] = replace(reading, manifests=kept)


def inputs_of(parts: Iterable[Declared]) -> set[Path]:
    found: set[Path] = set()
    for declared in parts:
        with suppress(UsageError):  # rendering it reports that
            found |= declared.inputs
    return found


def _only_release_in(declared: Declared) -> Object | None:
    """Returns the HelmRelease in the files of a folder, if there is one and no other that might patch it."""
    texts = () if declared.helm else texts_in(inputs_of([declared]))
    found = [each.object for file, text in texts if has_kind(text, RELEASE) for each in written_in(file, text)]
    releases = [obj for obj in found if obj["kind"] == RELEASE]
    return releases[0] if len(releases) == 1 else None


def _outcome(declared: Declared) -> Reading | UsageError:
    try:
        reading = declared.read()
    except UsageError as error:
        return error
    return reading.errors[0] if reading.errors else reading


def _has_lost_workloads(declared: Declared, reading: Reading) -> bool:
    """Returns False if it is the declaration that switches a chart's workloads off."""
    if not declared.helm or not empty_charts.is_empty(declared.path, reading):
        return False
    defaults = replace(declared.helm, values=(), settings=(), inline=(), strings=())
    try:
        return empty_charts.is_empty(declared.path, defaults.read(declared.path))
    except UsageError:
        return False  # the defaults reach templates that the declaration does not


def _names_of(obj: Object) -> set[str]:
    return {name_of(obj), *beginnings(object_name(obj))}
