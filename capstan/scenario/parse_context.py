"""What a reader of one file carries along: its folder, its problems, and what is looked at again once all is read."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from capstan.scenario import stated_use, yaml_source
from capstan.scenario.model import DEFAULT_PROFILE, CheckSpec, Condition, Step, Target, Workload
from capstan.scenario.yaml_source import Problems, YamlPart
from cluster.base.documents.reader import MAX_BYTES, read_stream
from cluster.base.errors import UsageError
from cluster.base.files.inputs import Inputs
from cluster.base.files.listing import matching
from cluster.base.installation import SCENARIOS_IN_WHEEL, shipped
from cluster.config.cluster_names import HUB

if TYPE_CHECKING:
    from cluster.api.kind import Kind

SHIPPED = shipped(SCENARIOS_IN_WHEEL, "scenarios")
"""The folder of the shipped scenarios: `scenarios/` in a checkout, and a copy of it in an installed package."""
MANIFESTS = SHIPPED / "manifests"
"""The shipped manifests."""
OUTAGES = SHIPPED / "outages"
"""The shipped scenarios that are modelled on published outages."""


class OptionSchema(Protocol):
    @property
    def type(self) -> Any: ...
    @property
    def doc(self) -> str: ...
    @property
    def default(self) -> Any: ...
    @property
    def choices(self) -> tuple[str, ...]: ...
    def bounds(self) -> str: ...
    def allows(self, number: float, /) -> bool: ...


class CheckSchema(Protocol):
    """A check that there is: `checkers.checker.Check` is one."""

    @property
    def doc(self) -> str: ...
    @property
    def looks_at(self) -> tuple[str, ...]: ...
    @property
    def options(self) -> Mapping[str, OptionSchema]: ...


CheckSchemas = Mapping[str, CheckSchema]


@dataclass(slots=True)
class ParseContext:
    """`folder`: where the file's own paths begin, None: it has none. `known`: the checks that there are, None: any.

    `targets`, `conditions`, `steps`, `workloads`, `checks`: all that were read, with their parts: what they may name
    depends on the whole."""

    file: str
    folder: Path | None = None
    known: CheckSchemas | None = None
    inputs: Inputs = field(default_factory=Inputs)
    profile: str = DEFAULT_PROFILE
    """The cluster has this one unless the file states another."""
    problems: Problems = field(default_factory=Problems)
    targets: list[tuple[Target, YamlPart]] = field(default_factory=list)
    conditions: list[tuple[Condition, YamlPart]] = field(default_factory=list)
    steps: list[tuple[Step, YamlPart]] = field(default_factory=list)
    invalid_steps: set[int] = field(default_factory=set)
    """Ids of steps with a field that could not be read."""
    workloads: list[tuple[Workload, YamlPart]] = field(default_factory=list)
    checks: list[tuple[CheckSpec, YamlPart]] = field(default_factory=list)
    gateway_objects: list[YamlPart] = field(default_factory=list)
    federation_objects: list[tuple[str, str, YamlPart]] = field(default_factory=list)
    """The kind of each object that only a federation serves, the member that it is for, and its part."""
    object_places: list[tuple[Mapping[str, Any], str]] = field(default_factory=list)
    """Each object of a manifest, with its place there."""
    cluster: str = ""
    """The member of a federation that the entry or workload being read names."""

    @contextmanager
    def in_cluster(self, name: str | None) -> Iterator[str]:
        """Reads what follows under the names of this cluster, if one is named, and yields it ("" for the hub)."""
        outer = self.cluster
        if name:
            self.cluster = "" if name == HUB else name
        try:
            yield self.cluster
        finally:
            self.cluster = outer

    def objects(self, part: YamlPart) -> tuple[Mapping[str, Any], ...]:
        """API objects: a path of a manifest, an object, or a list of such. What is wrong becomes a problem."""
        if part.is_list:
            return tuple(found for item in part.items() for found in self.objects(item))
        try:
            if part.is_mapping:
                objects: tuple[Mapping[str, Any], ...] = (_object(part),)
            else:
                texts = self._folder_of_manifests(part) or [self.manifest(part)]
                placed = [pair for text, name in texts for pair in placed_objects(text, name)]
                self.object_places += placed
                objects = tuple(obj for obj, _ in placed)
            for each in objects:
                stated_use.check_object(each)
            if any(map(gateway_kind, objects)):
                self.gateway_objects.append(part)
            kinds = dict.fromkeys(obj["kind"] for obj in objects if _federation_kind(obj))
            self.federation_objects += [(kind, self.cluster, part) for kind in kinds]
            return objects
        except UsageError as error:
            if error.place and error.place != part.place:
                self.problems.add(part, f"{error.place}: {error.args[0]}", error.remedy)
            else:
                self.problems.add_error(part, error)
            return ()

    def _folder_of_manifests(self, part: YamlPart) -> list[tuple[str, str]]:
        """Returns text and name of each manifest in the folder that a path means, or nothing if it means no folder."""
        if self.folder is None or not part.text:
            return []
        if (files := self.inputs.listing(self.folder / part.text, manifests_in)) is None:
            return []
        if not files:
            raise UsageError(f"the folder {part.text!r} has no manifest", remedy="one with .yaml, .yml or .json files")
        texts = {file: _text_of(file, self.inputs) for file in files}
        if gone := [file for file, text in texts.items() if text is None]:
            raise UsageError("no such file", place=str(gone[0]))
        return [(text or "", str(Path(part.text, file.name))) for file, text in texts.items()]

    def manifest(self, part: YamlPart) -> tuple[str, str]:
        """Text and name of the file that a path means: from the scenario's folder, its `manifests`, or the shipped."""
        path = part.text or ""
        if not path:
            raise UsageError(f"{part.describe_type()} where an object or the path of a manifest is meant")
        bases = [MANIFESTS] if self.folder is None else [self.folder, self.folder / "manifests", MANIFESTS]
        for base in bases:
            # The shipped manifests belong to Capstan, which lies in another place on each machine.
            is_shipped = base is MANIFESTS and not Path(path).is_absolute()
            if (text := _text_of(base / path, Inputs() if is_shipped else self.inputs)) is not None:
                return text, path
        there = [f.name for base in bases if base.is_dir() for f in matching(base, "*.yaml")]
        raise UsageError(f"there is no manifest {path!r}", remedy=yaml_source.suggest(path, there))


def _text_of(file: Path, inputs: Inputs) -> str | None:
    """Returns None if there is no such file."""
    try:
        data = inputs.document(file, MAX_BYTES)
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror or error}", place=str(file)) from None
    return None if data is None else read_stream(BytesIO(data), str(file))


def manifests_in(folder: Path) -> list[Path]:
    """Returns the files that `kubectl apply -f FOLDER` would read."""
    return [file for file in matching(folder, "*") if file.suffix in (".yaml", ".yml", ".json")]


def expand_lists(parts: Sequence[YamlPart]) -> tuple[Mapping[str, Any], ...]:
    """The objects of a file's documents; `kind: List` is opened."""
    found = []
    for part in parts:
        fields = part.fields()
        if "kind" in fields and fields["kind"].text == "List" and "items" in fields:
            found += [_object(item) for item in fields["items"].items()]
        else:
            found.append(_object(part))
    return tuple(found)


def placed_objects(text: str, name: str) -> list[tuple[Mapping[str, Any], str]]:
    """Returns each object of the manifest `name` with its place there."""
    documents = yaml_source.compose_manifest(text, name)
    return [(obj, document.place) for document in documents for obj in expand_lists([document])]


def gateway_kind(obj: Mapping[str, Any]) -> Kind | None:
    """Returns the object's kind if it is one of the Gateway API."""
    if not str(obj.get("apiVersion")).startswith("gateway."):
        return None
    from cluster.api.networking.gateway import find_kind

    return find_kind(obj["apiVersion"], obj.get("kind"))


def custom_kind(obj: Mapping[str, Any]) -> Kind | None:
    """Returns the object's kind if it is one of the custom resources that scenarios know."""
    return gateway_kind(obj) or _federation_kind(obj)


def _federation_kind(obj: Mapping[str, Any]) -> Kind | None:
    """Raises UsageError for an unknown kind or version in one of the federation's groups."""
    if not str(obj.get("apiVersion")).partition("/")[0].endswith((".karmada.io", "multicluster.x-k8s.io")):
        return None
    from cluster.federation.api.definitions import find_kind

    return find_kind(obj["apiVersion"], obj.get("kind"))


def _object(part: YamlPart) -> Mapping[str, Any]:
    # The API's tables are slow to import, and many scenarios have no objects.
    from cluster.api.kinds import KINDS, kind_for_object, may_be_custom

    obj = part.data()
    if not isinstance(obj, dict):
        raise UsageError(f"{part.describe_type()} where an API object is meant", place=part.place)
    try:
        group = str(obj.get("apiVersion")).rpartition("/")[0]
        # Only the running cluster knows the other kinds, because a chart or an operator may define them.
        if not custom_kind(obj) and (not may_be_custom(obj) or any(group == each.group for each in KINDS.values())):
            kind_for_object(obj)
    except UsageError as error:
        raise UsageError(str(error.args[0]), place=part.place, remedy=error.remedy) from None
    metadata = obj.get("metadata")
    if not isinstance(metadata, dict) or not isinstance(metadata.get("name"), str) or not metadata["name"]:
        raise UsageError("an object needs metadata.name", place=part.place, remedy="a word")
    return obj
