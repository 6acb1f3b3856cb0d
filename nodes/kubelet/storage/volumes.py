"""A pod's volumes as files, and where a container mounts them.

It knows emptyDir, hostPath, image, configMap, secret, downwardAPI, projected (tokens too) and claims. Others raise
MissingReference.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from cluster.api import meta, quantity, views
from cluster.api.core.volume_validation import sources
from cluster.api.core.volume_views import PROVISIONED_BY, attachable_name, claims_of, reachable_from
from cluster.api.variables import expand, names_in
from nodes.kubelet.environment import (
    EnvironmentSources,
    MissingReference,
    field_value,
    read_source,
    referred_name,
    resource_value,
    token_request,
)
from nodes.kubelet.observed_state import Object
from nodes.runtime.interface import Mount, Volume

FILE_SOURCES = ("configMap", "secret", "downwardAPI")


def mounts_of(container: Object, env: Mapping[str, str] | None = None) -> tuple[Mount, ...]:
    """Returns a container's mounts. Raises MissingReference if its `env` gives a subPathExpr no valid value."""
    return tuple(
        Mount(
            m["name"],
            m["mountPath"],
            _sub_path(m, env or {}),
            bool(m.get("readOnly")),
        )
        for m in container.get("volumeMounts") or ()
    )


def _sub_path(mount: Object, env: Mapping[str, str]) -> str:
    if mount.get("subPath") or not (expression := mount.get("subPathExpr")):
        return mount.get("subPath") or ""
    place, path = f"the subPathExpr of {mount['mountPath']}", expand(expression, env)
    if missing := sorted({name for name in names_in(expression) if not env.get(name)}):
        raise MissingReference(f"missing value for {', '.join(missing)} in {place}")
    if path.startswith("/") or ".." in path.split("/"):
        raise MissingReference(f"{place} gives {path!r}, but must give a relative path without '..'")
    return path


def with_read_only_claims(pod: Object, mounts: tuple[Mount, ...]) -> tuple[Mount, ...]:
    """Returns the mounts, in which those of a claim that the pod asks for with `readOnly` are read-only."""
    declared = (pod.get("spec") or {}).get("volumes") or ()
    names = {volume["name"] for volume in declared if (volume.get("persistentVolumeClaim") or {}).get("readOnly")}
    return tuple(replace(mount, read_only=True) if mount.volume in names else mount for mount in mounts)


def mounted_volumes(pod: Object) -> list[Object]:
    """The entries of spec.volumes that some container mounts. As in Kubernetes, a pod does not wait for others."""
    names = {mount["name"] for _, mount in _all_mounts(pod)}
    return [volume for volume in pod["spec"].get("volumes") or () if volume["name"] in names]


def writers_of(pod: Object, volume: Object) -> list[str]:
    """Names of the containers that mount the volume for writing."""
    if (volume.get("persistentVolumeClaim") or {}).get("readOnly"):
        return []
    return [name for name, mount in _all_mounts(pod) if mount["name"] == volume["name"] and not mount.get("readOnly")]


def _all_mounts(pod: Object) -> list[tuple[str, Object]]:
    parts = ("initContainers", "containers", "ephemeralContainers")
    containers = [container for part in parts for container in pod["spec"].get(part) or ()]
    return [(container["name"], mount) for container in containers for mount in container.get("volumeMounts") or ()]


def claim_folder(pod: Object, claim: str) -> str:
    return f"{meta.namespace_of(pod)}_{claim}"


def volume_of(pod: Object, volume: Mapping[str, Any], around: EnvironmentSources) -> Volume:
    """Of one entry of spec.volumes. `on_disk` completes that of a claim."""
    name = volume["name"]
    for use in claims_of(pod):
        if use.volume == name:
            return Volume(name, claim=claim_folder(pod, use.claim))
    kind = next((word for word, value in volume.items() if word != "name" and value is not None), "emptyDir")
    if kind == "emptyDir":
        return _empty_dir(pod, name, volume.get(kind) or {}, around)
    if kind == "image":
        return Volume(name, image=volume[kind].get("reference") or "")
    if kind == "hostPath":
        return _on_host(Volume(name), volume[kind])
    if kind not in (*FILE_SOURCES, "projected"):
        raise MissingReference(f"{kind} is not supported; use a claim of the class standard or network")
    return _with_files(pod, volume, kind, around)


def _with_files(pod: Object, volume: Mapping[str, Any], kind: str, around: EnvironmentSources) -> Volume:
    files: dict[str, bytes] = {}
    modes: dict[str, int] = {}
    for source in (volume[kind].get("sources") or ()) if kind == "projected" else (volume,):
        for word in FILE_SOURCES:
            if source.get(word) is not None:
                files |= _files(pod, word, source[word], around)
                modes |= {
                    i["path"]: int(i["mode"]) for i in source[word].get("items") or () if i.get("mode") is not None
                }
        if (token := source.get("serviceAccountToken")) is not None:
            files[str(token.get("path") or "token")] = _token(token, around)
    mode = volume[kind].get("defaultMode")
    return Volume(volume["name"], files, mode=0o644 if mode is None else int(mode), modes=modes)


def _empty_dir(pod: Object, name: str, source: Mapping[str, Any], around: EnvironmentSources) -> Volume:
    volume = Volume(name) if source.get("mode") is None else Volume(name, folder_mode=source["mode"])
    if source.get("medium") != "Memory":
        return volume
    limits = quantity.bytes_of(source.get("sizeLimit") or "0"), _memory_limit(pod), around.allocatable.get("memory", 0)
    return replace(volume, in_memory=True, capacity=min(filter(None, limits), default=0))


def _memory_limit(pod: Object) -> int:
    """Returns the bytes that the pod as a whole may use, or 0 if one of its containers may use any amount."""

    def is_limited(holder: Mapping[str, Any]) -> bool:
        return "memory" in ((holder.get("resources") or {}).get("limits") or ())

    has_limit = is_limited(pod["spec"]) or all(map(is_limited, (*views.init_containers(pod), *views.containers(pod))))
    return views.pod_limits(pod).get("memory", 0) if has_limit else 0


def image_sources(pod: Object, container: Object) -> list[Object]:
    """Returns the field `image` of each image volume that the container mounts."""
    names = {mount["name"] for mount in container.get("volumeMounts") or ()}
    declared = pod["spec"].get("volumes") or ()
    return [volume["image"] for volume in declared if volume["name"] in names and volume.get("image") is not None]


def on_disk(volume: Volume, persistent: Object, node: Object) -> Volume:
    """The volume of a claim, at the place that its PersistentVolume names."""
    spec = persistent["spec"]
    if not reachable_from(persistent, node):
        raise MissingReference("NodeAffinity check failed: no matching NodeSelectorTerms")
    if spec.get("volumeMode") == "Block":
        raise MissingReference("block devices are not supported")
    if PROVISIONED_BY in meta.annotations_of(persistent):  # a folder that the user has named is as large as its disk
        volume = replace(volume, capacity=quantity.bytes_of(spec["capacity"]["storage"]))
    if attachable_name(persistent):
        return replace(volume, disk=spec["csi"]["volumeHandle"])
    if spec.get("hostPath"):
        return _on_host(volume, spec["hostPath"])
    if spec.get("local"):
        provisioned = PROVISIONED_BY in meta.annotations_of(persistent)
        return _on_host(volume, {**spec["local"], "type": "DirectoryOrCreate" if provisioned else "Directory"})
    if spec.get("csi"):
        raise MissingReference(f"driver name {spec['csi']['driver']} not found in the list of registered CSI drivers")
    raise MissingReference(f"{', '.join(sources(spec))} is not supported; use the class standard or network")


def _on_host(volume: Volume, source: Mapping[str, Any]) -> Volume:
    return replace(volume, host_path=source.get("path") or "/", host_type=source.get("type") or "")


def _files(pod: Object, word: str, source: Mapping[str, Any], around: EnvironmentSources) -> dict[str, bytes]:
    for item in source.get("items") or ():  # earlier releases did not check the items of a projected volume
        for needed in ("path",) if word == "downwardAPI" else ("key", "path"):
            if not item.get(needed):
                raise MissingReference(f"an item of {word} has no {needed}")
    if word == "downwardAPI":
        return {item["path"]: _downward(pod, item, around).encode() for item in source.get("items") or ()}
    optional = bool(source.get("optional"))
    data = read_source(around, ("ConfigMap" if word == "configMap" else "Secret", referred_name(source)), optional)
    items = source.get("items")
    if not items:
        return data
    files = {}
    for item in items:
        if item["key"] in data:
            files[item["path"]] = data[item["key"]]
        elif not optional:
            raise MissingReference(f"references non-existent config key: {item['key']}")
    return files


def _token(source: Mapping[str, Any], around: EnvironmentSources) -> bytes:
    token = around.tokens.get(token_request(source))
    if token is None:
        raise MissingReference("serviceAccountToken: there is none for this pod's account")
    return token.encode()


def _downward(pod: Object, item: Mapping[str, Any], around: EnvironmentSources) -> str:
    if item.get("fieldRef"):
        return field_value(pod, item["fieldRef"].get("fieldPath") or "", around)
    ref = item.get("resourceFieldRef") or {}
    containers = (pod.get("spec") or {}).get("containers") or ()
    found = next((c for c in containers if c["name"] == ref.get("containerName")), None)
    if found is None:
        raise MissingReference(f"resourceFieldRef names no container: {ref.get('containerName')!r}")
    return resource_value(found, dict(ref), around)
