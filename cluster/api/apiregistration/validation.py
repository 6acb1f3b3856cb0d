"""Validation of APIServices (Kubernetes: kube-aggregator, apiregistration/validation)."""

from cluster.api.meta import Object, name_of
from cluster.api.validation.field_errors import ROOT, Errors, Path, at


def api_service(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    name = f"{spec.get('version', '')}.{spec.get('group', '')}"
    if name_of(obj) != name:
        errors.invalid(at(ROOT, "metadata", "name"), name_of(obj), f'must be `spec.version+"."+spec.group`: "{name}"')
    for field, most in (("groupPriorityMinimum", 20000), ("versionPriority", 1000)):
        if not 0 < spec.get(field, 0) <= most:
            errors.invalid(at(ROOT, "spec", field), spec.get(field, 0), f"must be positive and less than {most}")
    if not spec.get("group") and spec.get("version") != "v1":
        errors.required(at(ROOT, "spec", "group"), "only v1 may have an empty group")
    for field in ("caBundle", "insecureSkipTLSVerify") if "service" not in spec else ():
        if spec.get(field):
            errors.invalid(at(ROOT, "spec", field), "...", f"local APIs may not have {field}")
    if "service" in spec and spec.get("caBundle") and spec.get("insecureSkipTLSVerify"):
        errors.invalid(at(ROOT, "spec", "insecureSkipTLSVerify"), True, "may not be true if caBundle is present")


def status(status: Object, path: Path, errors: Errors) -> None:
    for index, condition in enumerate(status.get("conditions") or ()):
        if condition["status"] not in ("True", "False", "Unknown"):
            errors.unsupported(
                at(path, "conditions", index, "status"), condition["status"], ("True", "False", "Unknown")
            )
