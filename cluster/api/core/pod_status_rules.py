"""The rules of a pod's status, and of the changes that a write to it may make."""

from collections.abc import Mapping
from typing import Any

from cluster.api.schemas.scalars import Check
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.api.validation.field_validation import check_immutable

Map = Mapping[str, Any]
_STATUS = at(ROOT, "status")
_LISTS = {
    "containerStatuses": "containers",
    "initContainerStatuses": "initContainers",
    "ephemeralContainerStatuses": "ephemeralContainers",
}


def _status(status: Map, path: Path, errors: Errors) -> None:
    for index, condition in enumerate(status.get("conditions") or ()):
        if wrong := formats.qualified_name(condition["type"]):
            errors.invalid(at(path, "conditions", index, "Type"), condition["type"], wrong)
        if (seen := condition.get("observedGeneration", 0)) < 0:
            errors.invalid(at(path, "conditions", index, "observedGeneration"), seen, "must be a non-negative integer")
    for name in ("podIPs", "hostIPs"):
        found = status.get(name) or ()
        if len(found) > 1 and len({":" in each["ip"] for each in found}) < len(found):
            errors.invalid((path, name), found, "may specify no more than one IP for each IP family")
    if status.get("hostIPs") and (first := status["hostIPs"][0]["ip"]) != status.get("hostIP", ""):
        errors.invalid(at(path, "hostIPs", 0, "ip"), first, "must be equal to `hostIP`")


def status_update(new: Map, old: Map, spec: Map, errors: Errors) -> None:
    """Checks the change from one status of a pod to the next."""
    if "qosClass" in old and new.get("qosClass") != old["qosClass"]:
        check_immutable(new.get("qosClass"), old["qosClass"], (_STATUS, "qosClass"), errors)
    for which, declared in _LISTS.items():
        if which not in new:
            continue
        unended: dict[str, Map] | None = None
        for index, before in enumerate(old.get(which) or ()):
            if "terminated" not in before.get("state", ()):
                continue
            if unended is None:
                unended = {each["name"]: each for each in new[which] if "terminated" not in each.get("state", ())}
            if before["name"] in unended and revives(unended[before["name"]], before, which, spec):
                errors.forbidden(at(_STATUS, which, index, "state"), "may not be transitioned to non-terminated state")
        for index, status in enumerate(new[which] if new[which] != old.get(which) else ()):
            if "allocatedResourcesStatus" in status:
                _device_health(status, _container(spec, declared, status["name"]), at(_STATUS, which, index), errors)
    if "resourceClaimStatuses" in new and new["resourceClaimStatuses"] != old.get("resourceClaimStatuses"):
        known = {claim["name"] for claim in spec.get("resourceClaims") or ()}
        for index, claim in enumerate(new["resourceClaimStatuses"]):
            if claim["name"] not in known:
                why = "must match the name of an entry in `spec.resourceClaims`"
                errors.invalid(at(_STATUS, "resourceClaimStatuses", index, "name"), claim["name"], why)
    name = "extendedResourceClaimStatus"
    for index, mapping in enumerate(new[name]["requestMappings"] if name in new and new[name] != old.get(name) else ()):
        _extended_resource(mapping, spec, at(_STATUS, name, "requestMappings", index), errors)


def revives(status: Map, before: Map, which: str, spec: Map) -> bool:
    """Returns whether an entry of the list `which` shows a container as not ended that has ended for good."""
    ended = before.get("state", {}).get("terminated")
    if ended is None or status["name"] != before["name"] or "terminated" in status.get("state", ()):
        return False
    container = _container(spec, _LISTS[which], before["name"])
    if which == "ephemeralContainerStatuses":
        container = {"restartPolicy": "Never"}
    return not may_restart(spec, container, ended.get("exitCode", 0))


def _extended_resource(mapping: Map, spec: Map, path: Path, errors: Errors) -> None:
    name, resource = mapping.get("containerName", ""), mapping.get("resourceName", "")
    container = _container(spec, "containers", name) or _container(spec, "initContainers", name)
    if not container:
        errors.invalid((path, "containerName"), name, "must match the name of a container or init container")
    elif resource not in container.get("resources", {}).get("requests", ()):
        errors.invalid((path, "resourceName"), resource, "must match an extended resource that the container requests")


def _container(spec: Map, which: str, name: str) -> Map:
    return next((each for each in spec.get(which) or () if each["name"] == name), {})


def may_restart(spec: Map, container: Map, code: int) -> bool:
    """Returns whether the pod's policies and rules can start a container again that has ended with this code."""
    everyone = (*spec["containers"], *(spec.get("initContainers") or ()))
    if any(rule["action"] == "RestartAllContainers" for c in everyone for rule in c.get("restartPolicyRules") or ()):
        return True
    for rule in container.get("restartPolicyRules") or ():
        if (code in rule["exitCodes"].get("values", ())) == (rule["exitCodes"]["operator"] == "In"):
            return True
    policy = container.get("restartPolicy") or spec.get("restartPolicy", "Always")
    return bool(policy == "Always" or (policy == "OnFailure" and code))


def _device_health(status: Map, container: Map, path: Path, errors: Errors) -> None:
    resources = container.get("resources") or {}
    claims = (f"claim:{each['name']}/{each.get('request', '')}".rstrip("/") for each in resources.get("claims") or ())
    known = {*(resources.get("requests") or ()), *claims}
    for index, entry in enumerate(status["allocatedResourcesStatus"] if container else ()):
        if entry["name"] not in known:
            why = "must match one of the container's resource requests or claims"
            errors.invalid(at(path, "allocatedResourcesStatus", index, "name"), entry["name"], why)


RULES: Mapping[str, Check] = {"PodStatus": _status}
