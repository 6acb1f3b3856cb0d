"""The JSON documents of an image, in the OCI's and in Docker's form: index, manifest and configuration."""

import hashlib
import json
import platform
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from nodes.images.registry import ImageConfig
from nodes.images.streams import BadImage

MAX_DOCUMENT = 8 * 10**6
MAX_LAYERS = 127
MAX_NESTING = 4
INDEXES = ("application/vnd.oci.image.index.v1+json", "application/vnd.docker.distribution.manifest.list.v2+json")
MANIFESTS = ("application/vnd.oci.image.manifest.v1+json", "application/vnd.docker.distribution.manifest.v2+json")
_CONFIGS = ("application/vnd.oci.image.config.v1+json", "application/vnd.docker.container.image.v1+json", "")
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64", "i686": "386", "armv7l": "arm"}
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")


@dataclass(frozen=True, slots=True)
class Descriptor:
    """A reference from one document to another, or to a layer. `platform` is "os/architecture", or empty."""

    digest: str
    size: int
    media_type: str = ""
    platform: str = ""
    variant: str = ""
    annotations: Mapping[str, str] = field(default_factory=dict)
    urls: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Manifest:
    """The image for this machine. `digests` are those of the documents that led to it, its own last."""

    config: Descriptor
    layers: tuple[Descriptor, ...]
    digests: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Configuration:
    """An image's configuration. Its digest is the image's ID, and `diff_ids` are those of its uncompressed layers."""

    digest: str
    diff_ids: tuple[str, ...]
    config: ImageConfig


def this_platform() -> str:
    return f"linux/{_ARCHITECTURES.get(platform.machine(), platform.machine())}"


def digest_of(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def check_digest(what: str, found: str, expected: str) -> None:
    if found != expected:
        raise BadImage(f"{what} has the wrong digest: {found} instead of {expected}")


def document[T](data: bytes, what: str, kind: type[T]) -> T:
    try:
        value = json.loads(data)
    except ValueError, RecursionError:
        raise BadImage(f"{what} is not JSON") from None
    if not isinstance(value, kind):
        raise BadImage(f"{what} is not what an image has")
    return value


def member[T](holder: Any, name: str, kind: type[T]) -> T:
    """Returns a field of a JSON object, or the empty value of its type if it is missing or null."""
    if not isinstance(holder, dict):
        raise BadImage(f"what should hold the field {name!r} is no JSON object")
    value = holder.get(name)
    if value is None:
        return kind()
    if not isinstance(value, kind):
        raise BadImage(f"the field {name!r} has the wrong type")
    return value


def strings(holder: Any, name: str) -> tuple[str, ...]:
    values = member(holder, name, list)
    if not all(isinstance(value, str) for value in values):
        raise BadImage(f"the field {name!r} is no list of strings")
    return tuple(values)


def is_digest(text: str) -> bool:
    return _DIGEST.fullmatch(text) is not None


def _digest(text: str) -> str:
    if not is_digest(text):
        raise BadImage(f"{text[:80]!r} is no SHA-256 digest")
    return text


def _descriptor(data: Any) -> Descriptor:
    where = member(data, "platform", dict)
    return Descriptor(
        _digest(member(data, "digest", str)),
        member(data, "size", int),
        member(data, "mediaType", str),
        f"{member(where, 'os', str)}/{member(where, 'architecture', str)}" if where else "",
        member(where, "variant", str),
        {name: str(value) for name, value in member(data, "annotations", dict).items()},
        strings(data, "urls"),
    )


def entries_of(index: Mapping[str, Any]) -> list[Descriptor]:
    """Returns the images and indexes that an index lists, without signatures and attestations."""
    entries = map(_descriptor, member(index, "manifests", list))
    return [
        each
        for each in entries
        if each.media_type in (*INDEXES, *MANIFESTS, "")
        and each.platform != "unknown/unknown"
        and "io.containerd.manifest.subject" not in each.annotations
    ]


def for_this_machine(entries: list[Descriptor]) -> Descriptor:
    """Returns the entry for this machine's platform. Of several variants it takes the lowest, which every processor
    runs. Raises BadImage."""
    fitting = [each for each in entries if each.platform == this_platform()]
    fitting = fitting or [each for each in entries if not each.platform]
    if not fitting:
        raise _other_platform(", ".join(sorted({each.platform for each in entries})) or "no platform")
    return min(fitting, key=lambda each: each.variant)


def _other_platform(platforms: str) -> BadImage:
    here = this_platform()
    return BadImage(f"it is for {platforms}, and this machine is {here}", f"build or pull it with --platform {here}")


def outdated_manifest() -> BadImage:
    return BadImage("its manifest is of an unknown or outdated kind", "copy the image with a current skopeo")


def manifest_of(data: bytes, read: Callable[[Descriptor], bytes]) -> Manifest:
    """Follows a manifest, or an index of platforms, to the image for this machine. `read` fetches a document."""
    digests = []
    for _ in range(MAX_NESTING):
        digests.append(digest_of(data))
        found = document(data, "its manifest", dict)
        if "manifests" not in found:
            break
        chosen = for_this_machine(entries_of(found))
        data = read(chosen)
        check_digest("its manifest", digest_of(data), chosen.digest)
    if "config" not in found:
        raise outdated_manifest()
    config = _descriptor(found["config"])
    if config.media_type not in _CONFIGS:
        raise BadImage(f"it is no container image but {config.media_type[:100]}", "name a container image")
    return Manifest(config, tuple(map(_descriptor, member(found, "layers", list))), tuple(digests))


def configuration_of(data: bytes, digest: str, layers: int) -> Configuration:
    """Reads the configuration of an image with that many layers, and checks `digest` unless that is empty."""
    check_digest("its configuration", digest_of(data), digest or digest_of(data))
    whole = document(data, "its configuration", dict)
    system, architecture = member(whole, "os", str) or "linux", member(whole, "architecture", str)
    if architecture and f"{system}/{_ARCHITECTURES.get(architecture, architecture)}" != this_platform():
        raise _other_platform(f"{system}/{architecture}")
    diff_ids = tuple(map(_digest, strings(member(whole, "rootfs", dict), "diff_ids")))
    if len(diff_ids) != layers:
        raise BadImage(f"it has {layers} layers, but its configuration names {len(diff_ids)}")
    if layers > MAX_LAYERS:
        raise BadImage(f"it has more than the limit of {MAX_LAYERS} layers", "merge some steps of its Dockerfile")
    run = member(whole, "config", dict)
    ports = (port.partition("/")[0] for port in member(run, "ExposedPorts", dict))
    config = ImageConfig(
        entrypoint=strings(run, "Entrypoint"),
        cmd=strings(run, "Cmd"),
        env={name: value for name, _, value in (each.partition("=") for each in strings(run, "Env")) if name},
        working_dir=member(run, "WorkingDir", str),
        ports=tuple(sorted({int(port) for port in ports if port.isdecimal() and len(port) < 6})),
        labels={name: str(value) for name, value in member(run, "Labels", dict).items()},
        user=member(run, "User", str),
        stop_signal=member(run, "StopSignal", str),
        volumes=tuple(sorted(member(run, "Volumes", dict))),
    )
    return Configuration(digest_of(data), diff_ids, config)
