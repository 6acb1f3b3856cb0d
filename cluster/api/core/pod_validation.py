"""Validates pods and pod templates as a whole, and their updates.

The schema and the rules of its structs have checked the parts. What is here needs several parts of a pod at once.
"""

import json
import re
from collections.abc import Collection, Mapping
from typing import Any

from cluster.api import quantity, views
from cluster.api.core import container_rules as containers
from cluster.api.core import security_rules as security
from cluster.api.core.pod_status_rules import status_update
from cluster.api.core.scheduling_rules import distinct_constraints
from cluster.api.meta import Object
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, UNDECODABLE, UNKNOWN_FIELD, Errors, MapKey, Path, at

Map = Mapping[str, Any]
_SPEC, _ANNOTATIONS = at(ROOT, "spec"), at(ROOT, "metadata", "annotations")
_MIRROR = "kubernetes.io/config.mirror"
_DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_TOLERATIONS = "scheduler.alpha.kubernetes.io/tolerations"
_NOT_EPHEMERAL = (
    *("ports", *containers.PROBES, "lifecycle"),
    *("resources", "resizePolicy", "restartPolicy", "restartPolicyRules"),
)
"""The fields that an ephemeral container may not have, because the pod must not depend on it."""


def containers_and_volumes(spec: Map, path: Path, errors: Errors) -> None:
    """Checks a pod spec's containers of all three sorts against each other and against its volumes."""
    volumes = _usable_volumes(spec, path == _SPEC, errors)
    declared = {volume["name"]: volume for volume in spec.get("volumes") or ()} if errors.found else volumes
    names: set[str] = set()
    host_ports: set[str] = set()
    claims = {claim["name"] for claim in spec["resourceClaims"]} if "resourceClaims" in spec else set()
    has_windows_options = "windowsOptions" in spec.get("securityContext", ())
    for which in ("containers", "initContainers", "ephemeralContainers"):
        targets = frozenset(names) if which == "ephemeralContainers" and which in spec else ()
        for index, container in enumerate(spec.get(which) or ()):
            place = ((path, which), index)
            if which != "containers" and container["name"] in names:
                errors.duplicate((place, "name"), container["name"])
            names.add(container["name"])
            _container(container, spec, volumes, place, errors)
            if "env" in container:
                containers.variables(container, declared, place, errors)
            if "claims" in container.get("resources", ()):
                containers.claims(container["resources"], claims, (place, "resources"), errors)
            has_windows_options = has_windows_options or "windowsOptions" in container.get("securityContext", ())
            if "ports" in container:  # init containers run one after the other
                containers.ports(container, host_ports if which == "containers" else set(), place, errors)
            if which == "initContainers" and container.get("restartPolicy") != "Always":
                why = "may not be set for init containers without restartPolicy=Always"
                _forbid(container, ("lifecycle", *containers.PROBES), place, why, errors)
            elif which == "ephemeralContainers":
                _ephemeral_container(container, targets, place, errors)
    if "resources" in spec:
        containers.pod_level_resources(spec, claims, (path, "resources"), errors)
    if has_windows_options:
        security.host_processes(spec, path, errors)


def _usable_volumes(spec: Map, is_pod: bool, errors: Errors) -> dict[str, Map]:
    """Returns the volumes by name. As in Kubernetes, one that has an error counts as missing for its mounts."""
    found: dict[str, Map] = {}
    for volume in spec.get("volumes") or ():
        if not errors.found or not (_has_errors(volume) or (is_pod and _lacks_image(volume))):
            found.setdefault(volume["name"], volume)
    return found


def _lacks_image(volume: Map) -> bool:
    return len(volume) == 2 and "image" in volume and not volume["image"].get("reference")


def _has_errors(volume: Map) -> bool:
    own = Errors()
    REGISTRY.struct("Volume").check(volume, ROOT, own)
    return bool(own.found)


def _forbid(container: Map, names: tuple[str, ...], path: Path, why: str, errors: Errors) -> None:
    for name in names:
        if name in container and (name != "resources" or container[name]):
            if name in ("lifecycle", *containers.PROBES):
                errors.discard((path, name))
            errors.forbidden((path, name), why)


def _container(container: Map, spec: Map, volumes: Map, path: Path, errors: Errors) -> None:
    if not container.get("image"):
        errors.required((path, "image"))
    elif container["image"] != container["image"].strip() and path[0][0] == _SPEC:  # templates may have it
        errors.invalid((path, "image"), container["image"], "must not have leading or trailing whitespace")
    if "volumeMounts" in container:
        containers.mounts(container, volumes, path, errors)
    if "volumeDevices" in container:
        containers.devices(container, volumes, path, errors)
    if "lifecycle" in container:
        containers.lifecycle(container["lifecycle"], spec, (path, "lifecycle"), errors)
    if "resizePolicy" in container:
        containers.resize_policies(container, spec, (path, "resizePolicy"), errors)
    if "restartPolicyRules" in container and "restartPolicy" not in container:
        errors.required((path, "restartPolicy"), "must specify restartPolicy when restart rules are used")
    if container.get("securityContext", {}).get("procMount") == "Unmasked" and spec.get("hostUsers", True):
        why = "`hostUsers` must be false to use `Unmasked`"
        errors.invalid(at(path, "securityContext", "procMount"), "Unmasked", why)


def _ephemeral_container(container: Map, targets: Collection[str], path: Path, errors: Errors) -> None:
    why, target = "cannot be set for an Ephemeral Container", container.get("targetContainerName")
    if target and target not in targets:
        errors.not_found((path, "targetContainerName"), target)
    _forbid(container, _NOT_EPHEMERAL, path, why, errors)
    for index, mount in enumerate(container.get("volumeMounts") or ()):
        _forbid(mount, ("subPath", "subPathExpr"), at(path, "volumeMounts", index), why, errors)


def pod_spec(spec: Map, path: Path, errors: Errors) -> None:
    """Checks the spec of a pod or of a template."""
    containers_and_volumes(spec, path, errors)
    if "sysctls" in spec.get("securityContext", ()):
        security.sysctls(spec, path, errors)
    if "os" in spec:
        security.operating_system(spec, path, errors)
    if spec.get("hostUsers") is False:
        security.own_users(spec, path, errors)
    if spec.get("shareProcessNamespace") and spec.get("hostPID"):
        why = "ShareProcessNamespace and HostPID cannot both be enabled"
        errors.invalid(at(path, "securityContext", "shareProcessNamespace"), True, why)
    if spec.get("hostNetwork"):
        _host_network(spec, path, errors)
    if "hostnameOverride" in spec:
        _hostname_override(spec, (path, "hostnameOverride"), errors)
    if "dnsConfig" in spec or spec.get("dnsPolicy") == "None":
        _dns(spec, (path, "dnsConfig"), errors)
    if spec.get("preemptionPolicy") == "":
        errors.discard((path, "preemptionPolicy"))
        errors.required((path, "preemptionPolicy"))
    if "overhead" in spec:
        containers.resources({"limits": spec["overhead"]}, (path, "overhead"), errors)
    if "topologySpreadConstraints" in spec:
        distinct_constraints(spec["topologySpreadConstraints"], (path, "topologySpreadConstraints"), errors)
    if "schedulingGates" in spec:
        first = {gate["name"]: index for index, gate in reversed(list(enumerate(spec["schedulingGates"])))}
        for index, gate in enumerate(spec["schedulingGates"]):
            if first[gate["name"]] != index:
                errors.duplicate(at(path, "schedulingGates", index), gate["name"])


def _host_network(spec: Map, path: Path, errors: Errors) -> None:
    for number, container in enumerate(spec["containers"]):
        for index, port in enumerate(container.get("ports") or ()):
            if port.get("hostPort", port["containerPort"]) != port["containerPort"]:
                why = "must match `containerPort` when `hostNetwork` is true"
                errors.invalid(at(path, "containers", number, "ports", index, "hostPort"), port["hostPort"], why)


def _hostname_override(spec: Map, path: Path, errors: Errors) -> None:
    if len(spec["hostnameOverride"]) > 64:
        errors.too_long(path, "may not be more than 64 bytes")
    for other in filter(spec.get, ("setHostnameAsFQDN", "hostNetwork")):
        errors.forbidden(path, f"may not be specified when {other} is true")


def _dns(spec: Map, path: Path, errors: Errors) -> None:
    if "dnsConfig" not in spec:
        errors.required(path, "must provide `dnsConfig` when `dnsPolicy` is None")
        return
    servers, searches = spec["dnsConfig"].get("nameservers", ()), spec["dnsConfig"].get("searches", ())
    if spec.get("dnsPolicy") == "None" and not servers:
        errors.required((path, "nameservers"), "must provide at least one DNS nameserver when `dnsPolicy` is None")
    if len(servers) > 3:
        errors.invalid((path, "nameservers"), servers, "must not have more than 3 nameservers")
    if len(searches) > 32 or len(" ".join(searches)) > 2048:
        why = "must not have more than 32 search paths, or more than 2048 characters (including spaces)"
        errors.invalid((path, "searches"), searches, why)


def _annotations(annotations: Map, spec: Map, path: Path, errors: Errors) -> None:
    security.profile_annotations(annotations, spec, path, errors)
    if _MIRROR in annotations and not spec.get("nodeName"):
        why = "must set spec.nodeName if mirror pod annotation is set"
        errors.invalid((path, MapKey(_MIRROR)), annotations[_MIRROR], why)
    cost = annotations.get(_DELETION_COST, "0")
    if not re.fullmatch(r"0|-[0-9]{1,20}|[1-9][0-9]{0,10}", cost) or not -(2**31) <= int(cost) < 2**31:
        errors.invalid((path, MapKey(_DELETION_COST)), cost, "must be a 32bit integer")
    if annotations.get(_TOLERATIONS):
        _toleration_annotation(annotations[_TOLERATIONS], path, errors)


def _toleration_annotation(text: str, path: Path, errors: Errors) -> None:
    try:
        found = json.loads(text)
    except ValueError, RecursionError:
        found = text
    own, field = Errors(), REGISTRY.struct("PodSpec").field("tolerations")
    assert field is not None
    field.type.check([] if found is None else found, (path, _TOLERATIONS), own)
    if any(error.reason == UNDECODABLE for error in own.found):
        errors.invalid(path, _TOLERATIONS, "must be a list of tolerations in JSON")
    else:
        errors.found += [error for error in own.found if error.reason != UNKNOWN_FIELD]


# ── templates ────────────────────────────────────────────────────────────────


def check_template(template: Map, path: Path, errors: Errors) -> None:
    """Checks a pod template of any kind."""
    spec, place = template.get("spec") or {"containers": []}, (path, "spec")
    pod_spec(spec, place, errors)
    if annotations := (template.get("metadata") or {}).get("annotations"):
        _annotations(annotations, spec, (path, "annotations"), errors)
        security.profiles_match_annotations(annotations, spec, place, errors)
    if spec.get("ephemeralContainers"):
        errors.forbidden((place, "ephemeralContainers"), "ephemeral containers not allowed in pod template")


def pod_template_spec(template: Map, kind: str, path: Path, errors: Errors) -> None:
    """Checks the template of a `kind` whose pods run until they are deleted."""
    check_template(template, path, errors)
    spec = template.get("spec") or {}
    if spec.get("restartPolicy", "Always") != "Always":
        errors.unsupported(at(path, "spec", "restartPolicy"), spec["restartPolicy"], ["Always"])
    if spec.get("activeDeadlineSeconds") is not None:
        text = f"activeDeadlineSeconds in {kind} is not Supported"
        errors.forbidden(at(path, "spec", "activeDeadlineSeconds"), text)


# ── pods ─────────────────────────────────────────────────────────────────────


def pod(obj: Object, errors: Errors) -> None:
    spec, metadata = obj["spec"], obj.get("metadata") or {}
    for index, volume in enumerate(spec.get("volumes") or ()):
        if "ephemeral" in volume or "image" in volume or ("projected" in volume and "serviceAccountName" not in spec):
            _volume_of_pod(volume, metadata.get("name", ""), spec, at(_SPEC, "volumes", index), errors)
    if len(spec.get("volumes") or ()) > 1:
        _own_claims(metadata.get("name", ""), spec["volumes"], errors)
    pod_spec(spec, _SPEC, errors)
    if "annotations" in metadata:
        _annotations(metadata["annotations"], spec, _ANNOTATIONS, errors)


def _volume_of_pod(volume: Map, pod_name: str, spec: Map, path: Path, errors: Errors) -> None:
    """Checks what a template's volume may still lack."""
    if _lacks_image(volume):
        errors.required(at(path, "image", "reference"))
    for index, source in enumerate(volume.get("projected", {}).get("sources", ())):
        if "serviceAccountToken" in source and "serviceAccountName" not in spec:
            why = "must not be specified when serviceAccountName is not set"
            errors.forbidden(at(path, "projected", "sources", index, "serviceAccountToken"), why)
    if "ephemeral" not in volume or not pod_name or not volume["name"]:
        return
    claim = f"{pod_name}-{volume['name']}"
    if wrong := formats.dns_subdomain(claim):
        errors.invalid((path, "name"), volume["name"], f'PVC name "{claim}": {wrong}')


def _own_claims(pod_name: str, volumes: list[Map], errors: Errors) -> None:
    created = {f"{pod_name}-{volume['name']}" for volume in volumes if "ephemeral" in volume}
    for index, volume in enumerate(volumes):
        if (claim := volume.get("persistentVolumeClaim", {}).get("claimName")) in created:
            why = "must not reference a PVC that gets created for an ephemeral volume"
            errors.invalid(at(_SPEC, "volumes", index, "persistentVolumeClaim", "claimName"), claim, why)


def pod_create(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    if "ephemeralContainers" in spec:
        errors.forbidden((_SPEC, "ephemeralContainers"), "cannot be set on create")
    if "schedulingGates" in spec and spec.get("nodeName"):
        errors.forbidden((_SPEC, "nodeName"), "cannot be set until all schedulingGates have been cleared")
    if annotations := (obj.get("metadata") or {}).get("annotations"):
        security.profiles_match_annotations(annotations, spec, _SPEC, errors)


def _fixed_annotations(new: Object, old: Object, errors: Errors) -> None:
    now, before = new["metadata"].get("annotations") or {}, old["metadata"].get("annotations") or {}
    for key in {**before, **now} if now != before else ():
        if (key == _MIRROR or key.startswith(security.APP_ARMOR)) and now.get(key) != before.get(key):
            errors.forbidden((_ANNOTATIONS, MapKey(key)), "may not be added, removed or updated")


def pod_status_update(new: Object, old: Object, errors: Errors) -> None:
    _fixed_annotations(new, old, errors)
    status_update(new.get("status") or {}, old.get("status") or {}, old["spec"], errors)


def ephemeral_update(new: Object, old: Object, errors: Errors) -> None:
    """Checks that ephemeral containers are only added, and not changed or removed."""
    if _MIRROR in (old["metadata"].get("annotations") or ()):
        errors.forbidden(ROOT, "static pods do not support ephemeral containers")
    found = {container["name"]: container for container in new["spec"].get("ephemeralContainers") or ()}
    for before in old["spec"].get("ephemeralContainers") or ():
        if (now := found.get(before["name"])) != before:
            what = "removed" if now is None else "changed"
            why = f'existing ephemeral containers "{before["name"]}" may not be {what}\n'
            errors.forbidden((_SPEC, "ephemeralContainers"), why)


_POD_UPDATES = (
    "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,"
    "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"
)


def pod_update(new: Object, old: Object, errors: Errors) -> None:
    """Only images, the deadline (set or shortened) and additional tolerations may change in a pod's spec."""
    _fixed_annotations(new, old, errors)
    spec, was = new["spec"], old["spec"]
    if spec == was:
        return
    for which in ("containers", "initContainers"):
        if len(spec.get(which) or ()) != len(was.get(which) or ()):
            errors.forbidden((_SPEC, which), "pod updates may not add or remove containers")
            return
    deadline, before = spec.get("activeDeadlineSeconds"), was.get("activeDeadlineSeconds")
    if before is not None and (deadline is None or deadline > before):
        why = f"must be less than or equal to previous value ({before})"
        errors.invalid((_SPEC, "activeDeadlineSeconds"), deadline, why)
    if not _tolerated(was) <= _tolerated(spec):
        errors.forbidden((_SPEC, "tolerations"), "existing toleration can not be modified except its tolerationSeconds")
    gates = {gate["name"] for gate in was.get("schedulingGates") or ()}
    for index, gate in enumerate(spec.get("schedulingGates") or ()):
        if gate["name"] not in gates:
            why = f"only deletion is allowed, but found new scheduling gate '{gate['name']}'"
            errors.forbidden(at(_SPEC, "schedulingGates", index, "name"), why)
    if gates:
        _narrowed_placement(spec, was, errors)
        spec, was = _without_placement(spec), _without_placement(was)
    fixed, had = _fixed(spec), _fixed(was)
    if changed := sorted(name for name in {**had, **fixed} if fixed.get(name) != had.get(name)):
        errors.forbidden(_SPEC, f"{_POD_UPDATES}; changed: {', '.join(changed)}")


def pod_resize(new: Object, old: Object, errors: Errors) -> None:
    """Checks a pod that differs from `old` in resources and resize policies only."""
    spec, was = new["spec"], old["spec"]
    if _MIRROR in (old["metadata"].get("annotations") or ()):
        errors.forbidden(ROOT, "static pods cannot be resized")
    elif (was.get("os") or {}).get("name") == "windows":
        errors.forbidden(ROOT, "windows pods cannot be resized")
    if views.qos_class({"spec": spec}) != (qos := views.qos_class({"spec": was})):
        errors.invalid(_SPEC, qos, "Pod QOS Class may not change as a result of resizing")
    _resized(spec, was, _SPEC, errors)
    for which in ("containers", "initContainers"):
        for index, (container, before) in enumerate(zip(spec.get(which, ()), was.get(which, ()), strict=True)):
            _resized(container, before, at(_SPEC, which, index), errors)


def _resized(holder: Map, before: Map, path: Path, errors: Errors) -> None:
    resources, had = holder.get("resources") or {}, before.get("resources") or {}
    others_changed = resources.get("claims") != had.get("claims")
    for which in ("requests", "limits"):
        new, old = resources.get(which) or {}, had.get(which) or {}
        if old.keys() - new.keys():
            errors.forbidden(at(path, "resources", which), f"resource {which} cannot be removed")
        for name in {*new, *old} - {"cpu", "memory"}:
            others_changed |= (
                name not in new or name not in old or quantity.parse(new[name]) != quantity.parse(old[name])
            )
    if others_changed:
        errors.forbidden(_SPEC, "only cpu and memory resources are mutable")


def _tolerated(spec: Map) -> set[tuple[str, ...]]:
    names = ("key", "operator", "value", "effect")
    return {tuple(each.get(name) or "" for name in names) for each in spec.get("tolerations") or ()}


def _narrowed_placement(spec: Map, was: Map, errors: Errors) -> None:
    """While a pod is gated, its choice of nodes may shrink."""
    selector = spec.get("nodeSelector") or {}
    if not (was.get("nodeSelector") or {}).items() <= selector.items():
        why = "only additions to spec.nodeSelector are allowed (no mutations or deletions)"
        errors.invalid(at(ROOT, "spec", "nodeSelector"), selector, why)
    way = ("affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
    terms: Any = spec
    before: Any = was
    for name in way:
        terms, before = terms.get(name) or {}, before.get(name) or {}
    if before and len(terms) != len(before):
        errors.invalid(
            at(ROOT, "spec", *way), terms, "no additions/deletions to non-empty NodeSelectorTerms list are allowed"
        )
        return
    for index, (term, had) in enumerate(zip(terms, before, strict=False)):
        if any(term.get(name, [])[: len(old)] != old for name, old in had.items()):
            errors.invalid(
                at(ROOT, "spec", *way, index), term, "only additions are allowed (no mutations or deletions)"
            )


def _without_placement(spec: Map) -> Map:
    return {**spec, "nodeSelector": None, "affinity": {**(spec.get("affinity") or {}), "nodeAffinity": None}}


def _fixed(spec: Map) -> dict[str, Any]:
    """The part of a pod's spec that can never change."""
    kept = {k: v for k, v in spec.items() if k not in ("activeDeadlineSeconds", "tolerations", "schedulingGates")}
    for which in ("containers", "initContainers"):
        kept[which] = [{k: v for k, v in container.items() if k != "image"} for container in spec.get(which) or ()]
    return kept
