"""Adds an application to a scenario: its manifests, its being ready as the steady state, and clients for its URL."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.model import CheckSpec, Scenario, Workload
from capstan.scenario.parse_context import gateway_kind, manifests_in, placed_objects
from cluster.api.meta import dict_or_empty, list_or_empty, name_of, namespace_of
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError

Object = Mapping[str, Any]

URL_WORKLOAD = "url"
_HTTP_PORTS = (80, 3000, 5000, 8000, 8080)
_SERVICE = re.compile(r"([a-z][-a-z0-9]*)(?:\.([a-z0-9][-a-z0-9]*)(\.svc(?:\.cluster\.local\.?)?)?)?", re.ASCII)
_URL_REMEDY = "name a Service or the host of an Ingress, such as http://web:8080/health or http://web.shop.svc/"


class OutsideError(UsageError):
    """A URL names something that is not in the cluster."""


def read_manifests(paths: Sequence[str]) -> tuple[Object, ...]:
    """Returns the objects in files and folders, namespaces first. Raises UsageError with the place of a mistake."""
    return tuple(obj for obj, _ in read_with_places(paths))


def read_with_places(paths: Sequence[str]) -> list[tuple[Object, str]]:
    """Returns the objects of `read_manifests`, each with its place."""
    found: list[tuple[Object, str]] = []
    for path in map(Path, paths):
        if not path.exists():
            raise UsageError("there is no such file or folder", place=str(path), remedy="-f takes manifests")
        objects = [pair for file in _files(path) for pair in _objects_in(file)]
        if not objects:
            raise UsageError("it holds no objects", place=str(path), remedy="-f takes manifests")
        found += objects
    return sorted(found, key=lambda pair: pair[0]["kind"] != "Namespace")


def files_with_objects(paths: Sequence[str]) -> list[Path]:
    """Returns the files from which `read_manifests` gets its objects."""
    return [file for path in paths for file in _files(Path(path)) if _objects_in(file)]


def _files(path: Path) -> list[Path]:
    return manifests_in(path) if path.is_dir() else [path]


def _objects_in(file: Path) -> list[tuple[Object, str]]:
    return placed_objects(read_text(file), str(file))


def names_another_protocol(port: Object) -> bool:
    """Returns whether a Service's port says that it speaks no plain HTTP/1, whatever its number suggests."""
    named = port.get("appProtocol") or str(port.get("name")).partition("-")[0]
    return named in ("grpc", "h2c", "kubernetes.io/h2c", "http2", "https", "tls")


def seems_http(port: Object) -> bool:
    """Returns whether the name, the appProtocol or the number of a Service's port suggests that it speaks HTTP."""
    if names_another_protocol(port):
        return False
    return (
        "http" in (port.get("appProtocol"), str(port.get("name")).partition("-")[0]) or port.get("port") in _HTTP_PORTS
    )


def with_objects(
    scenario: Scenario, objects: Sequence[Object], *, steady: Sequence[str] = (), real_first: bool = False
) -> Scenario:
    """Returns the scenario with these objects, whose workloads and pods have to be ready in the steady state.

    `steady` are further conditions for that. With `real_first`, a scenario that has an application runs on real
    processes unless another world is asked for."""
    asked = {"ingress" for each in scenario.workloads if each.options.get("host")}
    asked |= {"ingress" for obj in objects if gateway_kind(obj)}
    shape = scenario.shape
    shape = replace(shape, objects=(*shape.objects, *objects), addons=(*shape.addons, *(asked - set(shape.addons))))
    awaited = [obj for obj in objects if shape.members is None or obj["kind"] != "Pod"]  # a hub runs none
    ready = [condition(text) for text in (*ready_conditions(awaited), *steady)]
    state = replace(scenario.steady, conditions=tuple(dict.fromkeys([*ready, *scenario.steady.conditions])))
    checks = scenario.checks
    if (nemesis := scenario.nemesis) is not None and not checks:  # those that are added here replace none of its own
        scenario = replace(scenario, nemesis=replace(nemesis, fields={"addChecks": True, **nemesis.fields}))
    if ready and all(check.check != "steady-state" for check in checks):
        checks = (*checks, CheckSpec(scenario.place, "steady-state"))
    worlds = tuple(sorted(scenario.worlds, key=lambda w: w != "proc")) if objects and real_first else scenario.worlds
    return replace(scenario, shape=shape, steady=state, checks=checks, worlds=worlds)


def ready_conditions(objects: Sequence[Object]) -> Iterator[str]:
    for obj in objects:
        namespace = namespace_of(obj) or "default"
        if obj["kind"] in ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet"):
            yield f"{obj['kind'].lower()} {namespace}/{name_of(obj)} is rolled out"
        elif obj["kind"] == "Pod":
            yield f"pods {namespace}/.metadata.name={name_of(obj)} are Ready"


def with_clients(scenario: Scenario, url: str, at_least: float | None, *, complete: bool) -> Scenario:
    """Returns the scenario with clients that ask for `url`, of whose requests this share has to be answered.
    Without a share it is 99%, unless a nemesis adds its checks, which know under which faults an answer is due.
    `complete`: the cluster will have no other objects than the scenario's, so a Service that they lack is an error."""
    try:
        options = url_options(url, "", scenario.shape.objects, complete=complete)
    except UsageError as error:
        raise UsageError(error.args[0], place="--url", remedy=error.remedy) from None
    if scenario.shape.members is not None:
        remedy = "write a workload of type http with `cluster: MEMBER` into the scenario"
        raise UsageError("a hub has no pods that could answer", place="--url", remedy=remedy)
    workload = Workload("--url", "http", URL_WORKLOAD, options=options)
    scenario = with_objects(scenario, ())
    checks = scenario.checks
    if at_least is not None or not (scenario.nemesis and scenario.nemesis.fields.get("addChecks")):
        share = 0.99 if at_least is None else at_least
        checks += (CheckSpec("--url", "availability", {"workload": URL_WORKLOAD, "atLeast": share}),)
    added = replace(scenario, workloads=(*scenario.workloads, workload), checks=checks)
    return with_objects(added, (), steady=has_endpoints(options))


def has_endpoints(options: Mapping[str, Any]) -> list[str]:
    """Returns the condition that the Service in these options of the workload `http` can answer, if they name one."""
    return [f"endpoints {options['namespace']}/{options['service']} >= 1"] if "service" in options else []


def url_options(url: str, namespace: str, objects: Sequence[Object], *, complete: bool = False) -> dict[str, Any]:
    """Returns the options with which the workload `http` asks for a URL. Raises UsageError if it cannot.

    A Service without a namespace is in `namespace`, or else where the only Service of that name among `objects` is."""
    try:
        parts = urlsplit(url if "://" in url else f"http://{url}")
        host, port = parts.hostname or "", parts.port
    except ValueError as error:
        raise UsageError(f"{url!r} is no URL: {error}", remedy=_URL_REMEDY) from None
    if not host or host == "localhost" or re.fullmatch(r"[\d.]+|.*:.*", host):
        raise OutsideError(f"{url!r} does not name anything in the cluster", remedy=_URL_REMEDY)
    if parts.scheme != "http" or parts.username is not None or re.search(r"[^!-~]", url):
        raise UsageError(f"{url!r} is not a plain http URL without a user", remedy=_URL_REMEDY)
    options: dict[str, Any] = {"path": (parts.path or "/") + (f"?{parts.query}" if parts.query else "")}
    hosts = [name for obj in objects for name in _hosts(obj)]
    match = _SERVICE.fullmatch(host)
    if match is None or any(host in (name, name.replace("*", host.partition(".")[0])) for name in hosts):
        if port not in (None, 80):
            raise UsageError(f"the Ingress controller does not answer on port {port}", remedy="leave the port out")
        if complete and not any(obj["kind"] in ("Ingress", "HTTPRoute") for obj in objects):
            raise OutsideError(f"{host} is no Service, and the application has no Ingress", remedy=_URL_REMEDY)
        return {"host": host, **options}
    services = [(namespace_of(obj) or "default", name_of(obj)) for obj in objects if obj["kind"] == "Service"]
    homes = [where for where, name in services if name == match[1]]
    where = match[2] or namespace or (homes[0] if len(homes) == 1 else "default")
    if complete and where not in homes:
        known = ", ".join(f"http://{name}.{home}" for home, name in services)
        remedy = f"one of {known}" if known else "give its manifest with -f, or use a running cluster with --cluster"
        raise UsageError(f"the application has no Service {match[1]} in the namespace {where}", remedy=remedy)
    return {"service": match[1], "namespace": where, "port": str(80 if port is None else port), **options}


def _hosts(obj: Object) -> list[str]:
    """Returns the host names that an Ingress or an HTTPRoute answers for."""
    spec = dict_or_empty(obj.get("spec"))
    if obj["kind"] == "Ingress":
        return [str(dict_or_empty(rule).get("host")) for rule in list_or_empty(spec.get("rules"))]
    return list(map(str, list_or_empty(spec.get("hostnames")))) if obj["kind"] == "HTTPRoute" else []
