"""The group apiextensions.k8s.io: the kind that defines other kinds."""

from cluster.api.apiextensions import defaults, schema, validation
from cluster.api.kind import Kind
from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, creation_timestamp
from cluster.api.schemas.schema import REGISTRY

_COLUMNS = ("NAME", "SCOPE", "VERSIONS", "CREATED AT", "*GROUP", "*KIND", "*SHORTNAMES", "*ESTABLISHED")


def _row(obj: Object, now: float) -> list[str]:
    spec = obj.get("spec") or {}
    names = spec.get("names") or {}
    served = sorted(
        v["name"] + ("(storage)" if v["storage"] else "") for v in spec.get("versions") or () if v["served"]
    )
    return [
        *(name_of(obj), spec.get("scope", ""), ",".join(served), creation_timestamp(obj), spec.get("group", "")),
        *(names.get("kind", ""), ",".join(names.get("shortNames") or ()), str(validation.established(obj)).lower()),
    ]


REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS, formats={"kind-name": validation.kind_name})
KINDS = (
    Kind("CustomResourceDefinition", "apiextensions.k8s.io", "v1", "customresourcedefinitions",
         "customresourcedefinition", ("crd", "crds"), namespaced=False, status=True,
         validate=validation.definition, validate_update=validation.definition_update,
         validate_create=validation.definition_create, prepare=defaults.store_version,
         categories=("api-extensions",), printer=Printer(_COLUMNS, _row)),
)  # fmt: skip
