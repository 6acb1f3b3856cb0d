"""Unknown and repeated fields under fieldValidation=Strict."""

import json

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect, refused
from tests.conformance.newer.objects import named, workload
from tests.conformance.newer.routines import custom_version, define_kind

validation = subject("[sig-api-machinery] FieldValidation should")

OPEN = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
SIZED = {"type": "object", "properties": {"size": {"type": "integer"}}}


def with_spec(api, schema):
    return define_kind(api, custom_version("v1", {"properties": {"spec": schema}}))[0]


def apply(objects, text, metadata="{name: it}"):
    document = f"apiVersion: {objects.version}\nkind: {objects.type['kind']}\nmetadata: {metadata}\n{text}\n"
    return objects.patch("it", document, "apply-patch+yaml", fieldManager="test", fieldValidation="Strict")


@validation("create/apply a CR with unknown fields for CRD with no validation schema")
def without_schema(api):
    (objects,) = define_kind(api, custom_version("v1", OPEN))
    expect(apply(objects, "extra: 1\nspec: {ports: [{port: 80}]}"), {"extra": 1, "spec": {"ports": [{"port": 80}]}})


@validation("create/apply a valid CR for CRD with validation schema")
def valid(api):
    expect(apply(with_spec(api, SIZED), "spec: {size: 1}"), {"spec": {"size": 1}})


@validation("create/apply an invalid CR with extra properties for CRD with validation schema")
def unknown_field(api):
    objects = with_spec(api, SIZED)
    with refused(saying=".extra: field not declared in schema"):
        apply(objects, "extra: 1\nspec: {size: 1}")


@validation("detect duplicates in a CR when preserving unknown fields")
def repeated_field(api):
    objects = with_spec(api, SIZED | OPEN)
    with refused(400, 'line 7: key "size" already set in map'):
        apply(objects, "spec:\n  extra: 1\n  size: 1\n  size: 2")


@validation("detect unknown metadata fields in both the root and embedded object of a CR")
def unknown_metadata(api):
    embedded = {"type": "object", "x-kubernetes-embedded-resource": True, "properties": {"spec": SIZED}}
    objects = with_spec(api, embedded)
    with refused(saying=".metadata.extra: field not declared in schema"):
        apply(objects, "", metadata="{name: it, extra: 1}")
    with refused(saying=".spec.metadata.extra: field not declared in schema"):
        apply(objects, "spec: {apiVersion: example.com/v1, kind: Part, metadata: {name: part, extra: 1}}")


@validation("detect unknown and duplicate fields of a typed object")
def typed_fields(api):
    deployments = api.of("Deployment")
    text = json.dumps(deployments.type | named("it") | workload(api, extra=1, replicas=1))
    text = text.replace('"replicas": 1', '"replicas": 1, "replicas": 2')
    with refused(400, 'strict decoding error: unknown field "spec.extra", duplicate field "spec.replicas"'):
        api.call("POST", deployments.path, text, fieldValidation="Strict")


@validation("detect unknown metadata fields of a typed object")
def typed_metadata(api):
    with refused(400, 'strict decoding error: unknown field "metadata.extra"'):
        api.of("Deployment").create("it", workload(api) | {"metadata": {"extra": 1}}, fieldValidation="Strict")
