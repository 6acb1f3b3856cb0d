"""The rules of security contexts, of the annotations that preceded them, and of a pod's operating system."""

from collections.abc import Iterator, Mapping
from typing import Any

from cluster.api.core.pod_formats import relative_path
from cluster.api.core.sysctls import is_of_ipc, is_of_network
from cluster.api.schemas.scalars import Check, utf8_size
from cluster.api.validation.field_errors import Errors, MapKey, Path, at

Map = Mapping[str, Any]
CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")
APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"
_SECCOMP, _CONTAINER_SECCOMP = (
    "seccomp.security.alpha.kubernetes.io/pod",
    "container.seccomp.security.alpha.kubernetes.io/",
)
_TYPES = {"unconfined": "Unconfined", "runtime/default": "RuntimeDefault"}
_BOTH_LINUX_ONLY = ("appArmorProfile", "seLinuxOptions", "seccompProfile", "runAsUser", "runAsGroup")
_POD_LINUX_ONLY = (
    *(*_BOTH_LINUX_ONLY, "fsGroup", "fsGroupChangePolicy", "sysctls"),
    *("supplementalGroups", "supplementalGroupsPolicy", "seLinuxChangePolicy"),
)
_CONTAINER_LINUX_ONLY = (
    *(*_BOTH_LINUX_ONLY, "capabilities", "readOnlyRootFilesystem"),
    *("privileged", "allowPrivilegeEscalation", "procMount"),
)


def all_containers(spec: Map, path: Path) -> Iterator[tuple[Map, Path]]:
    """Yields the init containers, containers and ephemeral containers of a pod spec, each with its path."""
    for which in CONTAINER_LISTS:
        for index, container in enumerate(spec.get(which) or ()):
            yield container, ((path, which), index)


def _profiles(context: Map, path: Path, errors: Errors) -> None:
    for name in ("seccompProfile", "appArmorProfile"):
        if (profile := context.get(name)) is None:
            continue
        file, place = profile.get("localhostProfile"), at(path, name, "localhostProfile")
        if profile["type"] != "Localhost":
            if file is not None and (name == "seccompProfile" or profile["type"] in _TYPES.values()):
                errors.invalid(place, file, "can only be set when the type is Localhost")
        elif file is None or (name == "appArmorProfile" and not file):
            errors.required(place, "must be set when the type is Localhost")
        elif name == "seccompProfile":
            if wrong := relative_path(file):
                errors.invalid(place, file, wrong)
        elif file != file.strip():
            errors.invalid(place, file, "must not be padded with whitespace")
        elif utf8_size(file) > 4095:
            errors.too_long(place, "may not be more than 4095 bytes")


def _container_context(context: Map, path: Path, errors: Errors) -> None:
    _profiles(context, path, errors)
    if context.get("allowPrivilegeEscalation") is False:
        if context.get("privileged"):
            errors.invalid(path, context, "cannot set `allowPrivilegeEscalation` to false and `privileged` to true")
        if "CAP_SYS_ADMIN" in (context.get("capabilities") or {}).get("add", ()):
            why = "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN"
            errors.invalid(path, context, why)


def sysctls(spec: Map, path: Path, errors: Errors) -> None:
    """A parameter is set once, and not in a namespace that the pod shares with its node."""
    seen = set()
    for index, entry in enumerate(spec["securityContext"]["sysctls"]):
        name, place = entry["name"], at(path, "securityContext", "sysctls", index, "name")
        if name in seen:
            errors.duplicate(place, name)
        seen.add(name)
        if spec.get("hostNetwork") and is_of_network(name):
            errors.invalid(place, name, "may not be specified when 'hostNetwork' is true")
        elif spec.get("hostIPC") and is_of_ipc(name):
            errors.invalid(place, name, "may not be specified when 'hostIPC' is true")


def own_users(spec: Map, path: Path, errors: Errors) -> None:
    """A pod with a user namespace of its own shares no other namespace, and no device, with its node."""
    why = "when `hostUsers` is false"
    for name, shown in (("hostNetwork", "hostNetwork"), ("hostPID", "HostPID"), ("hostIPC", "HostIPC")):
        if spec.get(name):
            errors.forbidden((path, shown), why)
    for container, place in all_containers(spec, path):
        if container.get("volumeDevices"):
            errors.forbidden((place, "volumeDevices"), why)


def host_processes(spec: Map, path: Path, errors: Errors) -> None:
    """Checks that either no container is a Windows host process, or that all are and use the node's network."""
    of_pod, found = _host_process(spec), []
    for container, place in all_containers(spec, path):
        own = _host_process(container)
        if own is not None and of_pod is not None and own != of_pod:
            why = "pod hostProcess value must be identical if both are specified"
            errors.invalid(at(place, "securityContext", "windowsOptions", "hostProcess"), own, why)
        found.append(bool(of_pod if own is None else own))
    if any(found) and not all(found):
        errors.invalid(path, "", "if pod contains any hostProcess containers then all containers must be hostProcess")
    if any(found) and not spec.get("hostNetwork"):
        errors.invalid((path, "hostNetwork"), False, "must be true if pod contains any hostProcess containers")


def _host_process(holder: Map) -> Any:
    return ((holder.get("securityContext") or {}).get("windowsOptions") or {}).get("hostProcess")


def operating_system(spec: Map, path: Path, errors: Errors) -> None:
    """A pod that names its operating system may not have settings of the other one."""
    system = spec["os"]["name"]
    if system not in ("linux", "windows"):
        if system:
            errors.discard((path, "os"))
            errors.unsupported((path, "os"), system, ("linux", "windows"))
        return
    why = f"cannot be set for a {system} pod"
    for holder, place in ((spec, path), *all_containers(spec, path)):
        linux_only = _POD_LINUX_ONLY if holder is spec else _CONTAINER_LINUX_ONLY
        for name in linux_only if system == "windows" else ("windowsOptions",):
            if name in (holder.get("securityContext") or ()):
                errors.forbidden(at(place, "securityContext", name), why)
    for name in (
        ("hostUsers", "hostPID", "hostIPC", "shareProcessNamespace", "resources") if system == "windows" else ()
    ):
        if name in spec:
            errors.forbidden((path, name), why)


def profile_of(annotation: str) -> dict[str, str] | None:
    """Returns the profile that the value of a seccomp or AppArmor annotation stands for, None if there is none."""
    if annotation.startswith("localhost/"):
        return {"type": "Localhost", "localhostProfile": annotation.removeprefix("localhost/")}
    return {"type": _TYPES[annotation]} if annotation in _TYPES else None


def _seccomp_profile(annotation: str) -> dict[str, str] | None:
    return profile_of("runtime/default" if annotation == "docker/default" else annotation)


def profile_annotations(annotations: Map, spec: Map, path: Path, errors: Errors) -> None:
    names: set[str] = set()
    for key, value in annotations.items():
        if key == _SECCOMP or key.startswith(_CONTAINER_SECCOMP):
            if (profile := _seccomp_profile(value)) is None:
                errors.invalid((path, key), value, "must be a valid seccomp profile")
            elif wrong := relative_path(profile.get("localhostProfile", "")):
                errors.invalid((path, key), value, wrong)
        elif key.startswith(APP_ARMOR):
            name = key.removeprefix(APP_ARMOR)
            names = names or {container["name"] for container, _ in all_containers(spec, path)}
            if name not in names:
                errors.invalid((path, MapKey(key)), name, "container not found")
            if value and profile_of(value) is None:
                errors.invalid((path, MapKey(key)), value, "invalid AppArmor profile name")


def profiles_match_annotations(annotations: Map, spec: Map, path: Path, errors: Errors) -> None:
    """Checks that a field and an annotation that both name a profile name the same one."""
    of_pod = spec.get("securityContext") or {}
    if _SECCOMP in annotations:
        _same_profile(of_pod, "seccompProfile", _seccomp_profile(annotations[_SECCOMP]), path, errors)
    is_windows = (spec.get("os") or {}).get("name") == "windows"
    for container, place in all_containers(spec, path):
        own = container.get("securityContext") or {}
        if (value := annotations.get(_CONTAINER_SECCOMP + container["name"])) is not None:
            _same_profile(own, "seccompProfile", _seccomp_profile(value), place, errors)
        if (value := annotations.get(APP_ARMOR + container["name"])) is not None and not is_windows:
            _same_profile({**of_pod, **own}, "appArmorProfile", profile_of(value), place, errors)


def _same_profile(context: Map, name: str, annotated: Map | None, path: Path, errors: Errors) -> None:
    for field in ("type", "localhostProfile") if name in context else ():
        if context[name].get(field) != (annotated or {}).get(field):
            errors.forbidden(at(path, "securityContext", name, field), "the annotation and the field must match")
            return


RULES: Mapping[str, Check] = {"SecurityContext": _container_context, "PodSecurityContext": _profiles}
