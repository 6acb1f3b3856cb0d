"""A kind whose versions have different fields, and its webhook. v1 has `size` and `colour`, v2 `count` and `color`."""

import base64
import copy
import json

GROUP = "versions.example.com"
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
CRD = f"{CRDS}/gadgets.{GROUP}"
V1, V2 = (f"/apis/{GROUP}/{version}/namespaces/default/gadgets" for version in ("v1", "v2"))
FIELDS = {"v1": ("size", "colour"), "v2": ("count", "color")}


def definition(client_config=None, reviews=("v1",)):
    webhook = {"clientConfig": client_config, "conversionReviewVersions": list(reviews)}
    spec = {
        "group": GROUP,
        "scope": "Namespaced",
        "names": {"plural": "gadgets", "kind": "Gadget", "listKind": "Gadgets"},
        "versions": [_version(name, *fields) for name, fields in FIELDS.items()],
        "conversion": {"strategy": "Webhook", "webhook": webhook} if client_config else {"strategy": "None"},
    }
    head = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    return {**head, "metadata": {"name": f"gadgets.{GROUP}"}, "spec": spec}


def _version(name, number, text):
    fields = {number: {"type": "integer"}, text: {"type": "string"}, "note": {"type": "string"}}
    parts = {part: {"type": "object", "properties": fields} for part in ("spec", "status")}
    scale = {"specReplicasPath": f".spec.{number}", "statusReplicasPath": f".status.{number}"}
    return {
        "name": name,
        "served": True,
        "storage": name == "v1",
        "schema": {"openAPIV3Schema": {"type": "object", "properties": parts}},
        "subresources": {"status": {}, "scale": scale},
        "selectableFields": [{"jsonPath": f".spec.{text}"}],
        "additionalPrinterColumns": [{"name": number, "type": "integer", "jsonPath": f".spec.{number}"}],
    }


def gadget(name, version, **spec):
    return {"apiVersion": f"{GROUP}/{version}", "kind": "Gadget", "metadata": {"name": name}, "spec": spec}


MISTAKES = {
    "refuses": lambda response, obj: response.update(result={"status": "Failure", "message": "not today"}),
    "no-status": lambda response, obj: response.update(result={}),
    "uid": lambda response, obj: response.update(uid="another"),
    "too-few": lambda response, obj: response.update(convertedObjects=[]),
    "no-list": lambda response, obj: response.update(convertedObjects=7),
    "no-object": lambda response, obj: response.update(convertedObjects=["text"]),
    "version": lambda response, obj: obj.update(apiVersion=f"{GROUP}/v3"),
    "kind": lambda response, obj: obj.update(kind="Other"),
    "no-metadata": lambda response, obj: obj.update(metadata=None),
    "name": lambda response, obj: obj["metadata"].update(name="other"),
    "bad-label": lambda response, obj: obj["metadata"].update(labels={"a b": "c"}),
    "number-label": lambda response, obj: obj["metadata"].update(labels={"a": 1}),
    "meddles": lambda response, obj: obj["metadata"].update(labels={"a": "b"}, finalizers=["example.com/x"]),
    "adds": lambda response, obj: obj["spec"].update(unknown=1),
}
"""What the webhook does to its answer about an object of that name."""


def answer(review):
    """Answers a ConversionReview or an AdmissionReview."""
    request = review["request"]
    response = _convert(request) if review["kind"] == "ConversionReview" else _admit(request)
    return {"apiVersion": review["apiVersion"], "kind": review["kind"], "response": response}


def _convert(request):
    objects, wanted = copy.deepcopy(request["objects"]), request["desiredAPIVersion"]
    response = {"uid": request["uid"], "result": {"status": "Success"}, "convertedObjects": objects}
    for obj in objects:
        names = dict(zip(FIELDS[obj["apiVersion"][-2:]], FIELDS[wanted[-2:]], strict=True))
        obj["apiVersion"] = wanted
        for part in {"spec", "status"} & set(obj):
            obj[part] = {names.get(name, name): value for name, value in (obj[part] or {}).items()}
        if mistake := MISTAKES.get(obj["metadata"].get("name")):
            mistake(response, obj)
    return response


def _admit(request):
    """Writes into `note` what it was shown."""
    versions = [request[name]["version"] for name in ("kind", "resource", "requestKind", "requestResource")]
    fields = [name for obj in (request["object"], request["oldObject"]) if obj for name in sorted(obj["spec"])]
    patch = json.dumps([{"op": "add", "path": "/spec/note", "value": " ".join(versions + fields)}]).encode()
    return {"uid": request["uid"], "allowed": True, "patchType": "JSONPatch", "patch": base64.b64encode(patch).decode()}
