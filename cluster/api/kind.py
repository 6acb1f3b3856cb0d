"""One kind of object: its names, and where its validation, preparation and printer are."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from cluster.api.meta import Object
from cluster.api.printers import Printer, plain_row
from cluster.api.validation import formats
from cluster.api.validation.field_errors import Errors

if TYPE_CHECKING:
    from cluster.api.schemas.custom_model import CustomResourceSchema


@dataclass(frozen=True, slots=True)
class VersionConversion:
    """How a second version of a kind shows objects that are stored in the version of `hub`."""

    hub: Kind
    struct: str
    """The schema's struct with the fields of this version."""
    from_storage: Callable[[Object], Object]
    to_storage: Callable[[Object], Object]
    field_labels: Mapping[str, str] = field(default_factory=dict)
    """Field selectors of this version, and the stored fields that they stand for."""


@dataclass(frozen=True, slots=True, eq=False)
class DefinedVersions:
    """All versions of one definition, served or not, by their apiVersion. Without a `webhook`, a conversion changes
    only an object's apiVersion."""

    webhook: Object | None = None
    kinds: dict[str, Kind] = field(default_factory=dict, repr=False)

    def model(self, api_version: str) -> CustomResourceSchema | None:
        return self.kinds[api_version].model if api_version in self.kinds else None


@dataclass(frozen=True, slots=True)
class Kind:
    """One kind of object. The schema's struct of the same name has its fields."""

    kind: str
    group: str
    version: str
    plural: str
    singular: str
    short_names: tuple[str, ...] = ()
    namespaced: bool = True
    status: bool = False
    """Has a status subresource: a write to the object leaves status alone, a write to /status everything else."""
    scale: bool = False
    generation: bool = True
    """metadata.generation counts the changes of spec (kinds without spec have none)."""
    fields: tuple[str, ...] = ()
    """Paths that field selectors support, besides metadata.name and metadata.namespace."""
    validate_name: Callable[[str], str | None] = formats.dns_subdomain
    """Returns what is wrong with a name of this kind, None if nothing."""
    validate: Callable[[Object, Errors], None] | None = None
    """Rules about one object that the schema cannot express."""
    validate_update: Callable[[Object, Object, Errors], None] | None = None
    """What may not change: (new, old, errors)."""
    prepare: Callable[[Object, str], None] | None = None
    """Completes a new object in place, before admission and defaults: (object with its uid, the time)."""
    printer: Printer = Printer(("NAME", "AGE"), plain_row)
    categories: tuple[str, ...] = ()
    """Words that stand for many kinds at once: "all" (`kubectl get all`)."""
    read_only: bool = False
    """Its objects are not stored; the apiserver computes them for each read."""
    validate_status_update: Callable[[Object, Object, Errors], None] | None = None
    """What may not change through a subresource: (new, old, errors)."""
    custom: bool = False
    """Defined at run time by a CustomResourceDefinition: the group is part of its key."""
    model: CustomResourceSchema | None = None
    """The schema of a custom kind, which takes the place of the struct and the functions above."""
    form: VersionConversion | None = None
    """Set for a version in which objects are not stored."""
    validate_create: Callable[[Object, Errors], None] | None = None
    """Rules that hold only for a new object."""
    complete_update: Callable[[Object, Object], None] | None = None
    """Completes a valid new version in place, from the old one: (new, old)."""
    versions: DefinedVersions = field(default_factory=DefinedVersions, repr=False, compare=False)
    """The versions of a custom kind."""
    key: str = field(init=False, repr=False, compare=False)
    """Identifies the kind in tables, caches and on the bus: "Pod", "Widget.example.com"."""
    api_version: str = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        # These are no properties, because each request reads them dozens of times.
        object.__setattr__(self, "key", f"{self.kind}.{self.group}" if self.custom else self.kind)
        object.__setattr__(self, "api_version", f"{self.group}/{self.version}" if self.group else self.version)

    @property
    def verbs(self) -> tuple[str, ...]:
        """The verbs that Kubernetes has for this kind. Discovery announces them, and no other is served."""
        if self.read_only:
            return ("get", "list")
        if self.key == "Namespace":
            return ("create", "delete", "get", "list", "patch", "update", "watch")
        return ("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch")

    @property
    def list_kind(self) -> str:
        return (self.model.list_kind if self.model else "") or f"{self.kind}List"

    @property
    def group_resource(self) -> str:
        """As messages name it: "deployments.apps", "pods"."""
        return f"{self.plural}.{self.group}" if self.group else self.plural

    @property
    def storage_prefix(self) -> str:
        """The prefix of its keys in the store, with the last slash."""
        return f"/registry/{self.group}/{self.plural}/" if self.custom else f"/registry/{self.plural}/"

    def storage_key(self, namespace: str, name: str) -> str:
        return f"{self.storage_prefix}{namespace}/{name}" if self.namespaced else self.storage_prefix + name
