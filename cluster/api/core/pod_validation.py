"""Validation of pods and pod templates, with their containers and volumes (Kubernetes: pkg/apis/core/validation).

The schema has checked types, required fields and single values before, so the rules rely on the shape of an object.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api import quantity, views
from cluster.api.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.field_validation import label_selector
from cluster.api.meta import Object

Map = Mapping[str, Any]
_STANDARD = ("cpu", "memory", "ephemeral-storage")
_PROBES = ("livenessProbe", "readinessProbe", "startupProbe")


def containers_and_volumes(spec: Map, path: Path, errors: Errors) -> None:
    """A pod spec's containers, init containers and volumes."""
    volumes: dict[str, None] = {}
    for index, volume in enumerate(spec.get("volumes") or ()):
        volumes[volume["name"]] = None
        _volume(volume, at(path, "volumes", index), errors)
    names: dict[str, None] = {}
    host_ports: dict[tuple[Any, ...], None] = {}
    for which in ("initContainers", "containers"):
        for index, container in enumerate(spec.get(which) or ()):
            place = at(path, which, index)
            if which == "containers" and container["name"] in names:
                errors.duplicate(at(place, "name"), container["name"])
            if which == "initContainers":
                names[container["name"]] = None
                _init_container(container, place, errors)
            _restarts(container, spec, place, errors)
            _env_files(container, spec, place, errors)
            _container(container, place, errors)
            _mounts(container, volumes, place, errors)
            taken = host_ports if which == "containers" else {}  # init containers run one after the other
            _ports(container, taken, bool(spec.get("hostNetwork")), place, errors)
    if spec.get("resources"):
        _pod_level_resources(spec, at(path, "resources"), errors)
    if spec.get("hostnameOverride"):
        _hostname_override(spec, at(path, "hostnameOverride"), errors)


def _hostname_override(spec: Map, path: Path, errors: Errors) -> None:
    if len(spec["hostnameOverride"]) > 64:
        errors.too_long(path, "may not be more than 64 bytes")
    for other in filter(spec.get, ("setHostnameAsFQDN", "hostNetwork")):
        errors.forbidden(path, f"may not be specified when {other} is true")


def _restarts(container: Map, spec: Map, path: Path, errors: Errors) -> None:
    if container.get("restartPolicyRules") and not container.get("restartPolicy"):
        errors.required(at(path, "restartPolicy"), "must specify restartPolicy when restart rules are used")
    for policy in container.get("resizePolicy") or ():
        if spec.get("restartPolicy") == "Never" and policy["restartPolicy"] != "NotRequired":
            why = "must be 'NotRequired' when `restartPolicy` is 'Never'"
            errors.invalid(at(path, "resizePolicy"), policy["restartPolicy"], why)


def _env_files(container: Map, spec: Map, path: Path, errors: Errors) -> None:
    for index, entry in enumerate(container.get("env") or ()):
        if entry.get("valueFrom") and (ref := entry["valueFrom"].get("fileKeyRef")):
            place = at(path, "env", index, "valueFrom", "fileKeyRef")
            if not any(each["name"] == ref["volumeName"] and "emptyDir" in each for each in spec.get("volumes") or ()):
                errors.invalid(at(place, "volumeName"), ref["volumeName"], "referenced volume must be of type emptyDir")
            if ".." in ref["path"].split("/"):
                errors.invalid(at(place, "path"), ref["path"], "must not contain '..'")


def _pod_level_resources(spec: Map, path: Path, errors: Errors) -> None:
    """cpu, memory and huge pages of the pod as a whole: no less than its containers request together."""
    resources = spec["resources"]
    for which in ("limits", "requests"):
        for name in resources.get(which) or ():
            if name not in ("cpu", "memory") and not name.startswith("hugepages-"):
                errors.unsupported((at(path, which), MapKey(name)), name, ["cpu", "hugepages-", "memory"])
    _resources(resources, path, errors)
    together = views.pod_requests({"spec": {**spec, "resources": None, "overhead": None}})
    for name, amount in quantity.resources(resources.get("requests")).items():
        if together.get(name, 0) > amount:
            least = quantity.format_resource(name, together[name])
            why = f"must be greater than or equal to aggregate container requests of {least}"
            errors.invalid((at(path, "requests"), MapKey(name)), str(resources["requests"][name]), why)


def _volume(volume: Map, path: Path, errors: Errors) -> None:
    sources = [name for name, value in volume.items() if name != "name" and value is not None]
    if not sources:
        errors.required(path, "must specify a volume type")
    for extra in sources[1:]:
        errors.forbidden(at(path, extra), "may not specify more than 1 volume type")
    for name, key in (("configMap", "name"), ("secret", "secretName")):
        if name in volume and not volume[name].get(key):
            errors.required(at(path, name, key))


def _init_container(container: Map, path: Path, errors: Errors) -> None:
    if container.get("restartPolicy") != "Always":
        for field in ("lifecycle", *_PROBES):
            if container.get(field) is not None:
                errors.forbidden(at(path, field), "may not be set for init containers without restartPolicy=Always")


def _container(container: Map, path: Path, errors: Errors) -> None:
    if not container.get("image"):
        errors.required(at(path, "image"))
    elif container["image"] != container["image"].strip():
        errors.invalid(at(path, "image"), container["image"], "must not have leading or trailing whitespace")
    if container.get("resources"):
        _resources(container["resources"], at(path, "resources"), errors)
    for index, entry in enumerate(container.get("env") or ()):
        _env(entry, at(path, "env", index), errors)
    for index, source in enumerate(container.get("envFrom") or ()):
        _one_of(source, ("configMapRef", "secretRef"), at(path, "envFrom", index), "source", errors)
    for which in _PROBES:
        if container.get(which):
            _probe(container[which], which, at(path, which), errors)
    for which in ("postStart", "preStop"):
        handler = (container.get("lifecycle") or {}).get(which)
        if handler is not None:
            handlers = ("exec", "httpGet", "tcpSocket", "sleep")
            _one_of(handler, handlers, at(path, "lifecycle", which), "handler type", errors)
    resizable = ["cpu", "memory"]
    for index, policy in enumerate(container.get("resizePolicy") or ()):
        name, place = policy["resourceName"], at(path, "resizePolicy", index)
        if name in resizable:
            resizable.remove(name)
        elif name in ("cpu", "memory"):
            errors.duplicate(place, name)
        else:
            errors.unsupported(place, name, ("cpu", "memory"))


def _one_of(value: Map, names: tuple[str, ...], path: Path, what: str, errors: Errors) -> None:
    found = [name for name in names if value.get(name) is not None]
    if not found:
        errors.required(path, f"must specify a {what}")
    for extra in found[1:]:
        errors.forbidden(at(path, extra), f"may not specify more than 1 {what}")


def _probe(probe: Map, which: str, path: Path, errors: Errors) -> None:
    _one_of(probe, ("exec", "httpGet", "tcpSocket", "grpc"), path, "handler type", errors)
    if which != "readinessProbe" and probe.get("successThreshold", 1) != 1:
        errors.invalid(at(path, "successThreshold"), probe["successThreshold"], "must be 1")
    if which == "readinessProbe" and probe.get("terminationGracePeriodSeconds") is not None:
        errors.invalid(
            at(path, "terminationGracePeriodSeconds"),
            probe["terminationGracePeriodSeconds"],
            "must not be set for readinessProbes",
        )


def _env(entry: Map, path: Path, errors: Errors) -> None:
    source = entry.get("valueFrom")
    if source is None:
        return
    kinds = ("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef")
    found = [name for name in kinds if source.get(name) is not None]
    if entry.get("value"):
        errors.invalid(at(path, "valueFrom"), "", "may not be specified when `value` is not empty")
    if not found:
        errors.invalid(
            at(path, "valueFrom"),
            "",
            f"must specify one of: {', '.join(f'`{k}`' for k in kinds[:-1])} or `{kinds[-1]}`",
        )
    elif len(found) > 1:
        errors.invalid(at(path, "valueFrom"), "", "may not have more than one field specified at a time")


def _resources(resources: Map, path: Path, errors: Errors) -> None:
    limits, requests = resources.get("limits") or {}, resources.get("requests") or {}
    for which, amounts in (("limits", limits), ("requests", requests)):
        for name in amounts:
            if "/" not in name and name not in _STANDARD and not name.startswith("hugepages-"):
                place = (at(path, which), MapKey(name))
                errors.invalid(place, name, "must be a standard resource type or fully qualified")
    for name, amount in requests.items():
        limit = limits.get(name)
        if limit is None or limit == amount:
            continue
        place = (at(path, "requests"), MapKey(name))
        if "/" in name and quantity.parse(amount) != quantity.parse(limit):
            errors.invalid(place, str(amount), f"must be equal to {name} limit of {limit}")
        elif quantity.parse(amount) > quantity.parse(limit):
            errors.invalid(at(path, "requests"), str(amount), f"must be less than or equal to {name} limit of {limit}")


def _mounts(container: Map, volumes: Map, path: Path, errors: Errors) -> None:
    devices = {(key, each[key]) for each in container.get("volumeDevices") or () for key in ("name", "devicePath")}
    for index, mount in enumerate(container.get("volumeMounts") or ()):
        place = at(path, "volumeMounts", index)
        if mount["name"] not in volumes:
            errors.not_found(at(place, "name"), mount["name"])
        sub = mount.get("subPath") or ""
        if sub and mount.get("subPathExpr"):
            errors.invalid(
                at(place, "subPathExpr"), mount["subPathExpr"], "subPathExpr and subPath are mutually exclusive"
            )
        for own, theirs, word in (("name", "name", ""), ("mountPath", "devicePath", "as a path ")):
            if (theirs, mount[own]) in devices:
                errors.invalid(at(place, own), mount[own], f"must not already exist {word}in volumeDevices")
        if sub.startswith("/"):
            errors.invalid(at(place, "subPath"), sub, "must be a relative path")
        if ".." in sub.split("/"):
            errors.invalid(at(place, "subPath"), sub, "must not contain '..'")


def _ports(container: Map, taken: dict[tuple[Any, ...], None], host: bool, path: Path, errors: Errors) -> None:
    names: dict[str, None] = {}
    for index, port in enumerate(container.get("ports") or ()):
        place = at(path, "ports", index)
        name, number = port.get("name"), port.get("hostPort")
        if name:
            if name in names:
                errors.duplicate(at(place, "name"), name)
            names[name] = None
        if host and number != port["containerPort"]:
            errors.invalid(
                at(place, "containerPort"), port["containerPort"], "must match `hostPort` when `hostNetwork` is true"
            )
        if number:
            key = (port.get("protocol", "TCP"), port.get("hostIP", ""), number)
            if key in taken:
                errors.duplicate(at(place, "hostPort"), number)
            taken[key] = None


def pod(obj: Object, errors: Errors) -> None:
    pod_spec(obj["spec"], at(ROOT, "spec"), errors)


def pod_template_spec(template: Map, kind: str, path: Path, errors: Errors) -> None:
    """The template of a `kind` whose pods run until they are deleted."""
    spec = template.get("spec")
    if spec is None:
        errors.required(at(path, "spec"))
        return
    pod_spec(spec, at(path, "spec"), errors)
    if spec.get("restartPolicy", "Always") != "Always":
        errors.unsupported(at(path, "spec", "restartPolicy"), spec["restartPolicy"], ["Always"])
    if spec.get("activeDeadlineSeconds") is not None:
        text = f"activeDeadlineSeconds in {kind} is not Supported"
        errors.forbidden(at(path, "spec", "activeDeadlineSeconds"), text)


def pod_spec(spec: Map, path: Path, errors: Errors) -> None:
    containers_and_volumes(spec, path, errors)
    for index, found in enumerate(spec.get("tolerations") or ()):
        toleration(found, at(path, "tolerations", index), errors)
    affinity = spec.get("affinity")
    if affinity:
        _affinity(affinity, at(path, "affinity"), errors)
    for index, constraint in enumerate(spec.get("topologySpreadConstraints") or ()):
        place = at(path, "topologySpreadConstraints", index)
        label_selector(constraint.get("labelSelector"), at(place, "labelSelector"), errors)
        if constraint.get("minDomains") is not None and constraint["whenUnsatisfiable"] != "DoNotSchedule":
            errors.invalid(
                at(place, "minDomains"),
                constraint["minDomains"],
                "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ScheduleAnyway",
            )
    if spec.get("dnsPolicy") == "None" and not (spec.get("dnsConfig") or {}).get("nameservers"):
        errors.required(
            at(path, "dnsConfig", "nameservers"), "must provide at least one DNS nameserver when `dnsPolicy` is None"
        )


def toleration(found: Map, path: Path, errors: Errors) -> None:
    operator = found.get("operator") or "Equal"
    if not found.get("key") and operator != "Exists":
        errors.invalid(
            at(path, "operator"),
            found.get("operator", ""),
            "operator must be Exists when `key` is empty, which means 'match all values and all keys'",
        )
    if operator == "Exists" and found.get("value"):
        errors.invalid(at(path, "operator"), found["value"], "value must be empty when `operator` is 'Exists'")
    if found.get("tolerationSeconds") is not None and found.get("effect") != "NoExecute":
        errors.invalid(
            at(path, "effect"),
            found.get("effect", ""),
            "effect must be 'NoExecute' when `tolerationSeconds` is set",
        )


def _affinity(affinity: Map, path: Path, errors: Errors) -> None:
    node = affinity.get("nodeAffinity") or {}
    place = at(path, "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
    required = node.get("requiredDuringSchedulingIgnoredDuringExecution") or {}
    for index, term in enumerate(required.get("nodeSelectorTerms") or ()):
        node_term(term, at(place, index), errors)
    place = at(path, "nodeAffinity", "preferredDuringSchedulingIgnoredDuringExecution")
    for index, preferred in enumerate(node.get("preferredDuringSchedulingIgnoredDuringExecution") or ()):
        node_term(preferred["preference"], at(place, index, "preference"), errors)
    for which in ("podAffinity", "podAntiAffinity"):
        found = affinity.get(which) or {}
        place = at(path, which, "requiredDuringSchedulingIgnoredDuringExecution")
        for index, term in enumerate(found.get("requiredDuringSchedulingIgnoredDuringExecution") or ()):
            _pod_term(term, at(place, index), errors)
        place = at(path, which, "preferredDuringSchedulingIgnoredDuringExecution")
        for index, preferred in enumerate(found.get("preferredDuringSchedulingIgnoredDuringExecution") or ()):
            _pod_term(preferred["podAffinityTerm"], at(place, index, "podAffinityTerm"), errors)


def _pod_term(term: Map, path: Path, errors: Errors) -> None:
    label_selector(term.get("labelSelector"), at(path, "labelSelector"), errors)
    label_selector(term.get("namespaceSelector"), at(path, "namespaceSelector"), errors)


def node_term(term: Map, path: Path, errors: Errors) -> None:
    for index, requirement in enumerate(term.get("matchExpressions") or ()):
        _requirement(requirement, at(path, "matchExpressions", index), errors)
    for index, requirement in enumerate(term.get("matchFields") or ()):
        place = at(path, "matchFields", index)
        if requirement["key"] != "metadata.name":
            errors.invalid(at(place, "key"), requirement["key"], "not a valid field selector key")
        if requirement["operator"] not in ("In", "NotIn"):
            errors.invalid(at(place, "operator"), requirement["operator"], "not a valid selector operator")
        elif len(requirement.get("values") or ()) != 1:
            errors.required(at(place, "values"), "must be only one value when `operator` is 'In' or 'NotIn'")


def _requirement(requirement: Map, path: Path, errors: Errors) -> None:
    values: Sequence[str] = requirement.get("values") or ()
    operator = requirement["operator"]
    if operator in ("In", "NotIn") and not values:
        errors.required(at(path, "values"), "must be specified when `operator` is 'In' or 'NotIn'")
    elif operator in ("Exists", "DoesNotExist") and values:
        errors.forbidden(at(path, "values"), "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
    elif operator in ("Gt", "Lt"):
        if len(values) != 1:
            errors.required(at(path, "values"), "must be specified single value when `operator` is 'Lt' or 'Gt'")
        elif not values[0].lstrip("+-").isdecimal():
            errors.invalid(at(path, "values"), values[0], "must be an integer when `operator` is 'Lt' or 'Gt'")


_POD_UPDATES = (
    "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,"
    "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"
)


def pod_update(new: Object, old: Object, errors: Errors) -> None:
    """Only images, the deadline (set or shortened) and additional tolerations may change in a pod's spec."""
    spec, was = new["spec"], old["spec"]
    if spec == was:
        return
    path = at(ROOT, "spec")
    for which in ("containers", "initContainers"):
        if len(spec.get(which) or ()) != len(was.get(which) or ()):
            errors.forbidden(at(path, which), "pod updates may not add or remove containers")
            return
    deadline, before = spec.get("activeDeadlineSeconds"), was.get("activeDeadlineSeconds")
    if before is not None and (deadline is None or deadline > before):
        errors.invalid(
            at(path, "activeDeadlineSeconds"), deadline, f"must be less than or equal to previous value ({before})"
        )
    if not _tolerated(was) <= _tolerated(spec):
        errors.forbidden(
            at(path, "tolerations"), "existing toleration can not be modified except its tolerationSeconds"
        )
    if any(gate not in (was.get("schedulingGates") or ()) for gate in spec.get("schedulingGates") or ()):
        errors.forbidden(at(path, "schedulingGates"), "only deletion is allowed, but found new scheduling gates")
    if was.get("schedulingGates"):
        _narrowed_placement(spec, was, errors)
        spec, was = _without_placement(spec), _without_placement(was)
    if _fixed(spec) != _fixed(was):
        changed = [name for name in {**was, **spec} if _fixed(spec).get(name) != _fixed(was).get(name)]
        errors.forbidden(path, f"{_POD_UPDATES}; changed: {', '.join(sorted(changed))}")


def pod_resize(new: Object, old: Object, errors: Errors) -> None:
    """`new` differs from `old` in resources and resize policies only."""
    spec, was, path = new["spec"], old["spec"], at(ROOT, "spec")
    containers_and_volumes(spec, path, errors)
    if views.qos_class({"spec": spec}) != (qos := views.qos_class({"spec": was})):
        errors.invalid(path, qos, "Pod QOS Class may not change as a result of resizing")
    _resized(spec, was, path, errors)
    for which in ("containers", "initContainers"):
        for index, (container, before) in enumerate(zip(spec.get(which, ()), was.get(which, ()), strict=True)):
            _resized(container, before, at(path, which, index), errors)


def _resized(holder: Map, before: Map, path: Path, errors: Errors) -> None:
    resources, had = holder.get("resources") or {}, before.get("resources") or {}
    others_changed = resources.get("claims") != had.get("claims")
    for which in ("requests", "limits"):
        new, old = resources.get(which) or {}, had.get(which) or {}
        if old.keys() - new.keys():
            errors.forbidden(at(path, "resources", which), f"resource {which} cannot be removed")
        others_changed |= any(new[name] != old.get(name) for name in new.keys() - {"cpu", "memory"})
    if others_changed:
        errors.forbidden(at(path, "resources"), "only cpu and memory resources are mutable")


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
