"""What kubectl makes of the schema of a custom resource."""

import json
import re
import tempfile
from pathlib import Path

import pytest

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.client import root_of
from tests.conformance.newer.expectations import eventually, expect
from tests.conformance.newer.objects import named
from tests.conformance.newer.routines import custom_version, define_kind

published = subject("[sig-api-machinery] CustomResourcePublishOpenAPI [Privileged:ClusterAdmin]")

PART = {
    "type": "object",
    "required": ["name"],
    "properties": {"name": {"type": "string", "description": "Its name."}, "size": {"type": "string", "enum": ["big"]}},
}
PARTS = {"type": "array", "description": "All parts.", "items": PART}
SPEC = {"type": "object", "description": "The plan.", "properties": {"parts": PARTS}}
INVALID = {
    'Unsupported value: "tiny"': {"parts": [{"name": "a", "size": "tiny"}]},
    'unknown field "spec.extra"': {"extra": 1},
    "spec.parts[0].name: Required value": {"parts": [{"size": "big"}]},
}
EXPLAINED = {
    "": r"DESCRIPTION:.*A machine.*FIELDS:.*apiVersion.*<string>.*APIVersion defines.*spec.*<Object>.*The plan",
    ".metadata": r"Standard object's metadata.*FIELDS:.*creationTimestamp.*<string>.*CreationTimestamp is a timestamp",
    ".spec": r"DESCRIPTION:.*The plan.*FIELDS:.*parts.*<\[\]Object>.*All parts",
    ".spec.parts": r"parts.*<\[\]Object>.*DESCRIPTION:.*All parts.*FIELDS:.*name.*<string>.*Its name",
}


@published("works for CRD with validation schema")
def with_schema(api):
    """Release 1.20's test expects the errors of kubectl's own validation, which the server has taken over."""
    (objects,) = define_kind(api, custom_version("v1", {"description": "A machine.", "properties": {"spec": SPEC}}))
    eventually(lambda: root_of(objects.version)[1:] in api.kubectl("get", "--raw", "/openapi/v3"))
    file = Path(api.cleanup.enter_context(tempfile.TemporaryDirectory())) / "it.json"

    def send(verb, spec):
        file.write_text(json.dumps(objects.type | named("it") | {"spec": spec}))
        api.kubectl(verb, "-f", file)

    def explain(field):
        return api.kubectl("explain", objects.plural + field, f"--api-version={objects.version}")

    for verb in ("create", "apply"):
        send(verb, {"parts": [{"name": "a", "size": "big"}]})
        objects.delete("it")
        for error, spec in INVALID.items():
            with pytest.raises(AssertionError, match=re.escape(error)):
                send(verb, spec)
    for field, pattern in EXPLAINED.items():
        expect(explain(field), re.compile(pattern, re.DOTALL).search)
    with pytest.raises(AssertionError, match='field "absent" does not exist'):
        explain(".spec.absent")
