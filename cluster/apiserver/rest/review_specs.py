"""Declares the fields of reviews, and validates access reviews (Kubernetes: pkg/apis/authorization/validation)."""

from cluster.api.meta import Object
from cluster.api.schemas.schema import Registry, Struct
from cluster.api.validation.field_errors import ROOT, UNDECODABLE, Errors, FieldError, Path, at
from cluster.api.validation.strict_fields import drop_unknown
from cluster.apiserver.errors import bad_request

_SPEC = at(ROOT, "spec")
_NAMING = "name generateName labels annotations finalizers ownerReferences generation resourceVersion".split()
"""The metadata that only a stored object can have."""
_ASKED = """
  resourceAttributes             ResourceAttributes
  nonResourceAttributes          NonResourceAttributes"""
_FIELDS = f"""
SubjectAccessReview
  user?                          text
  groups?                        [text]
  uid?                           text
  extra?                         {{[text]}}{_ASKED}
SelfSubjectAccessReview{_ASKED}
SelfSubjectRulesReview
  namespace?                     text
SelfSubjectReview
TokenReview
  token?                         text
  audiences?                     [text]
AccessStatus
  allowed                        bool
  denied?                        bool
  reason?                        text
  evaluationError?               text
RulesStatus
  resourceRules                  [object]
  nonResourceRules               [object]
  incomplete                     bool
  evaluationError?               text
SelfStatus
  userInfo                       UserInfo
TokenStatus
  authenticated?                 bool
  user                           UserInfo
  audiences?                     [text]
  error?                         text
UserInfo
  username?                      text
  uid?                           text
  groups?                        [text]
  extra?                         {{[text]}}
ResourceAttributes
  namespace?                     text
  verb?                          text
  group?                         text
  version?                       text
  resource?                      text
  subresource?                   text
  name?                          text
  fieldSelector                  FieldSelector
  labelSelector                  LabelSelector
NonResourceAttributes
  path?                          text
  verb?                          text
FieldSelector
  rawSelector?                   text
  requirements?                  [FieldRequirement]
FieldRequirement
  key!                           text
  operator                       text = ""
  values?                        [text]
LabelSelector
  rawSelector?                   text
  requirements?                  [LabelRequirement]
LabelRequirement
  key!0                          qualified-name
  operator                       text = ""
  values?                        [label-value]
"""
_STATUSES = {
    "SubjectAccessReview": "AccessStatus",
    "SelfSubjectAccessReview": "AccessStatus",
    "SelfSubjectRulesReview": "RulesStatus",
    "SelfSubjectReview": "SelfStatus",
    "TokenReview": "TokenStatus",
}
_WHOLE = """
Whole{kind}
  apiVersion                     text
  kind                           text
  metadata                       object
  status                         {status}"""
_SPEC_ROW = """
  spec                           {kind}"""


def _selector(selector: Object, path: Path, errors: Errors) -> None:
    if not selector:
        errors.required(at(path, "requirements"), "requirements or rawSelector is required")
    elif len(selector) > 1:
        errors.invalid(at(path, "rawSelector"), selector["rawSelector"], "may not be combined with requirements")
    for index, each in enumerate(selector.get("requirements", ())):
        place = at(path, "requirements", index, "values")
        if each["operator"] in ("In", "NotIn") and "values" not in each:
            errors.required(place, "must be specified when `operator` is 'In' or 'NotIn'")
        elif each["operator"] in ("Exists", "DoesNotExist") and "values" in each:
            errors.forbidden(place, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")


_REGISTRY = Registry()
_REGISTRY.declare(_FIELDS, rules={"FieldSelector": _selector, "LabelSelector": _selector})
_REGISTRY.declare(
    "".join(
        (_WHOLE if kind == "SelfSubjectReview" else _WHOLE + _SPEC_ROW).format(kind=kind, status=status)
        for kind, status in _STATUSES.items()
    )
)


def struct_of(kind: str) -> Struct:
    """Returns the fields of a whole review. Its metadata is any object."""
    return _REGISTRY.struct("Whole" + kind.removeprefix("Local"))


def decode(kind: str, review: Object, namespace: str) -> tuple[Object, list[FieldError]]:
    """Returns the spec without unknown fields, and what is wrong with the review; raises BadRequest."""
    struct, errors = _REGISTRY.struct(kind.removeprefix("Local")), Errors()
    assert struct.fill is not None  # structs always have one
    spec = struct.fill(drop_unknown(struct, {} if review.get("spec") is None else review["spec"]))
    struct.check(spec, _SPEC, errors)
    metadata = {} if review.get("metadata") is None else review["metadata"]
    if not isinstance(metadata, dict):
        errors.wrong_type(at(ROOT, "metadata"), metadata, "object")
    if wrong := next((error for error in errors.found if error.reason == UNDECODABLE), None):
        raise bad_request(f'{kind} in version "v1" cannot be handled as a {kind}: {wrong}')
    if kind.endswith("AccessReview"):
        _question(kind, spec, namespace, errors)
        if any(map(metadata.get, _NAMING)):
            errors.invalid(at(ROOT, "metadata"), metadata, "must be empty")
    return spec, errors.found


def _question(kind: str, spec: Object, namespace: str, errors: Errors) -> None:
    resource, other = spec.get("resourceAttributes"), spec.get("nonResourceAttributes")
    if resource is None and other is None:
        text = "exactly one of nonResourceAttributes or resourceAttributes must be specified"
        errors.invalid(at(_SPEC, "resourceAttributes"), None, text)
    elif other is not None and (resource is not None or namespace):
        text = "cannot be specified in combination with resourceAttributes, or for a namespace"
        errors.invalid(at(_SPEC, "nonResourceAttributes"), other, text)
    if namespace and resource is not None and resource.get("namespace") != namespace:
        place = at(_SPEC, "resourceAttributes", "namespace")
        errors.invalid(place, resource.get("namespace", ""), f"must match metadata.namespace: {namespace}")
    if not kind.startswith("Self") and "user" not in spec and "groups" not in spec:
        errors.invalid(at(_SPEC, "user"), "", "at least one of user or group must be specified")
