"""Reduces a container's manifest to what decides its simulated behaviour, so that replicas share one model."""

import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any

from cluster.api.variables import expand
from nodes.container_model.commands import UNKNOWN
from nodes.container_model.syntax import NAME
from nodes.images.catalogue import CATALOGUE
from nodes.images.entry_point import entry_point, short_name

Object = Mapping[str, Any]

_HANDLERS = ("startupProbe", "readinessProbe", "livenessProbe", "postStart", "preStop")
START_SECONDS = "CAPSTAN_START_SECONDS"
"""The variable that says how long a simulated program needs until it listens and passes its probes."""
_READ_BY_SERVERS = re.compile(
    rf"PATH|{START_SECONDS}|CAPSTAN_LISTEN_PORT|PG(?:PORT|DATA)|(?:WHOAMI|POSTGRES|MYSQL|MARIADB)_\w+"
)
_SERVICE_LINK = re.compile(r"\w+_SERVICE_(?:HOST|PORT\w*)|\w+_PORT_\d+_\w+|(?!CAPSTAN_LISTEN|MYSQL_TCP)\w+_PORT")
_PASSWORDS = {"postgres": "POSTGRES_PASSWORD", "mysql": "MYSQL_ROOT_PASSWORD"}


@dataclass(frozen=True, slots=True)
class Handler:
    """A probe or a hook. `field` is its name in the manifest, and `kind` is exec, httpGet, tcpSocket or grpc."""

    field: str
    kind: str
    command: tuple[str, ...] = ()
    port: int = 0
    path: str = ""
    tls: bool = False
    host: str = ""


@dataclass(frozen=True, slots=True)
class Manifest:
    """What matters of one container.

    `env` has name and value of the variables that its commands mention or a built-in server reads. `mounts` has the
    paths of the volumes that such a server would see. `writable` has the folders in which a script can make files.
    `must_end` marks an init container or a Job's. `input` is "", "open" or "once". `neighbours` are the containers that
    run beside it. `own_image` says that the user has built or loaded an image of this name. `ports` are those that it
    claims, and are known only beside neighbours."""

    image: str
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    env: tuple[tuple[str, ...], ...] = ()
    mounts: tuple[str, ...] = ()
    writable: tuple[str, ...] = ()
    working_dir: str = "/"
    read_only: bool = False
    must_end: bool = False
    input: str = ""
    handlers: tuple[Handler, ...] = ()
    neighbours: tuple[Manifest, ...] = ()
    own_image: bool = False
    ports: tuple[int, ...] = ()

    @property
    def variables(self) -> dict[str, str]:
        return {pair[0]: pair[1] for pair in self.env}

    @property
    def start_seconds(self) -> float:
        """The time that its program needs to start. It is 0 unless `START_SECONDS` is a plain number."""
        given = self.variables.get(START_SECONDS, "")
        return float(given) if re.fullmatch(r"[0-9]{1,9}(\.[0-9]{1,9})?", given) else 0.0

    def is_post_start(self, action: Object) -> bool:
        """Returns whether the action is the command of its postStart hook, which runs while the program starts."""
        command = tuple((action.get("exec") or {}).get("command") or ())
        return bool(command) and any(each.field == "postStart" and each.command == command for each in self.handlers)


def manifest_of(spec: Object, container: Object, of_job: bool, env: Mapping[str, str] | None = None) -> Manifest:
    """Reads one container of a pod's spec. `env` is its environment. Without it, a variable is unknown if its value
    is not in the manifest."""
    init = spec.get("initContainers") or ()
    lasting = [*(spec.get("containers") or ()), *(each for each in init if each.get("restartPolicy") == "Always")]
    name = container.get("name")
    others = [each for each in lasting if each.get("name") != name]
    is_init = len(others) == len(lasting) and any(each.get("name") == name for each in init)
    must_end = is_init or (of_job and any(each.get("name") == name for each in spec.get("containers") or ()))
    mine = _alone(spec, container, env, must_end)
    if is_init or not others:
        return mine
    beside = (replace(_alone(spec, each, None, must_end=False), ports=claimed_ports(each)) for each in others)
    return replace(mine, neighbours=tuple(beside), ports=claimed_ports(container))


def claimed_ports(container: Object) -> tuple[int, ...]:
    """Returns the ports that a container declares, or without any those that its probes ask."""
    declared = (each.get("containerPort") for each in container.get("ports") or ())
    probed = (each.port for each in _handlers(container) if each.field.endswith("Probe") and not each.host)
    return tuple(each for each in declared if type(each) is int) or tuple(filter(None, probed))


def claims_other_ports(container: Object) -> bool:
    """Returns whether a container with a built-in image claims ports, and none of them is that image's."""
    ports = claimed_ports(container)
    return bool(ports) and CATALOGUE[short_name(container["image"])].port not in ports


@lru_cache(maxsize=1024)
def overlaps(one: str, other: str) -> bool:
    """Returns whether one of two absolute paths is the other, or lies below it."""
    return posixpath.commonpath([one, other]) in (one, other)


def _alone(spec: Object, container: Object, env: Mapping[str, str] | None, must_end: bool) -> Manifest:
    image, handlers = str(container.get("image") or ""), _handlers(container)
    command, args = ([str(word) for word in container.get(field) or ()] for field in ("command", "args"))
    text = " ".join([*command, *args, *(word for handler in handlers for word in handler.command)])
    mentioned, built_in = set(NAME.findall(text)), CATALOGUE.get(entry_point(image, command, args).image)
    if env is None:
        password = _PASSWORDS.get(built_in.program if built_in else "", "")
        env = _stated_environment(container, {*filter(str.isupper, (*mentioned, password))})
    paths = [_absolute(mount.get("mountPath")) for mount in container.get("volumeMounts") or ()]
    read_only = bool((container.get("securityContext") or {}).get("readOnlyRootFilesystem"))
    return Manifest(
        image,
        tuple(expand(word, env) for word in command),
        tuple(expand(word, env) for word in args),
        tuple((name, value) for name, value in env.items() if name in mentioned or _is_read(name)),
        tuple(path for path in paths if built_in and any(overlaps(path, own) for own in built_in.owns)),
        _writable(spec, container, paths, read_only) if ">" in text else (),
        _absolute(container.get("workingDir")),
        read_only,
        must_end,
        "once" if container.get("stdinOnce") else "open" if container.get("stdin") or container.get("tty") else "",
        handlers,
    )


def _is_read(name: str) -> bool:
    return bool(_READ_BY_SERVERS.fullmatch(name)) and not _SERVICE_LINK.fullmatch(name)


def _absolute(path: object) -> str:
    return posixpath.normpath("/" + str(path or "").lstrip("/"))


def _stated_environment(container: Object, wanted: set[str]) -> dict[str, str]:
    env = {name: f"{UNKNOWN}${name}" for name in sorted(wanted)} if container.get("envFrom") else {}
    for entry in container.get("env") or ():
        name = str(entry.get("name"))
        env[name] = f"{UNKNOWN}${name}" if entry.get("valueFrom") else expand(str(entry.get("value") or ""), env)
    return env


def _writable(spec: Object, container: Object, paths: list[str], read_only: bool) -> tuple[str, ...]:
    """A volume that the spec does not list comes from a StatefulSet's templates, and is a claim."""
    volumes = {volume.get("name"): volume for volume in spec.get("volumes") or ()}
    found = [] if read_only or any(overlaps(path, "/tmp") for path in paths) else ["/tmp"]
    for path, mount in zip(paths, container.get("volumeMounts") or (), strict=True):
        sources = {kind: source for kind, source in volumes.get(mount.get("name"), {}).items() if kind != "name"}
        is_folder = sources.keys() <= {"emptyDir", "persistentVolumeClaim", "ephemeral"}
        limited = any(each.get("readOnly") or each.get("sizeLimit") for each in (mount, *sources.values()) if each)
        if is_folder and not limited and not any(posixpath.dirname(other) == path for other in paths):
            found.append(path)
    return tuple(found)


def _handlers(container: Object) -> tuple[Handler, ...]:
    given = {**container, **(container.get("lifecycle") or {})}
    found = []
    for field in filter(given.get, _HANDLERS):
        if (action := given[field].get("exec")) is not None:
            found.append(Handler(field, "exec", tuple(map(str, action.get("command") or ()))))
        for kind in ("httpGet", "tcpSocket", "grpc"):
            if (action := given[field].get(kind)) is None:
                continue
            named = {port.get("name"): port.get("containerPort") for port in container.get("ports") or ()}
            port = str(named.get(action.get("port"), action.get("port")))
            if port.isascii() and port.isdigit():  # the kubelet itself fails a probe of a name that no port has
                found.append(network_handler(field, kind, {**action, "port": port}))
    return tuple(found)


def network_handler(field: str, kind: str, action: Object) -> Handler:
    """Reads an httpGet, tcpSocket or grpc whose port is a number."""
    path, host = str(action.get("path") or ""), str(action.get("host") or "")
    return Handler(field, kind, (), int(action["port"]), path, action.get("scheme") == "HTTPS", host)
