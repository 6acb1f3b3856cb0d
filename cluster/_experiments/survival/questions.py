"""Finds the Services to ask, and the ways in which each might answer. A run without faults chooses among them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cluster._base.errors import UsageError
from cluster._containers.simulated.manifest import claimed_ports
from cluster._experiments.scenario.application import seems_http, url_options
from cluster._experiments.survival.application import Application, Ref, Service, is_for_metrics
from cluster._kubernetes.api.meta import Object, dict_or_empty, labels_of, list_or_empty

_GREETINGS: Mapping[int, Mapping[str, Any]] = {
    6379: {"send": "PING\r\n"},
    26379: {"send": "PING\r\n"},
    11211: {"send": "version\r\n"},
    5432: {"sendHex": "0000000804d2162f"},  # asks whether the server speaks TLS
    5672: {"sendHex": "414d515000000901"},  # the header of AMQP 0-9-1
    3306: {"reply": True},
    4222: {"reply": True},
}
"""What makes the usual server of a port reply. Only a reply tells a server that works from one that hangs."""
_MOST_PORTS, _MOST_PATHS = 3, 2


@dataclass(frozen=True, slots=True)
class Question:
    """One way to ask a Service: a workload of the type `protocol` at a port, with further options."""

    protocol: str
    port: int
    options: Mapping[str, Any] = field(default_factory=dict)

    @property
    def sees_hangs(self) -> bool:
        return self.protocol == "http" or bool(self.options)

    def __str__(self) -> str:
        if self.protocol == "http":
            any_status = ", any status below 500" if "status" in self.options else ""
            return f"GET {self.options['path']} at port {self.port}{any_status}"
        return f"TCP at port {self.port}, {'with a reply' if self.options else 'connections only'}"


def choose_services(application: Application, skipped: Sequence[str]) -> tuple[list[Service], list[str]]:
    """Returns the Services to ask, and a sentence for each other one. Raises UsageError if there is none to ask."""
    services = list(application.services.values())
    for name in skipped:
        if not any(name in _names(each) for each in services):
            remedy = f"one of {', '.join(each.name for each in services) or 'none'}"
            raise UsageError(f"there is no Service {name}", place="--skip", remedy=remedy)
    chosen, notes = [], []
    for service in services:
        if why := "it was skipped" if set(skipped) & _names(service) else _obstacle(application, service):
            notes.append(f"Service {service.name} was not asked, because {why}.")
        elif not _is_duplicate(service, services):
            chosen.append(service)
    if not chosen:
        remedy = " ".join(notes).rstrip(".") or "add the Service through which its clients reach it"
        raise UsageError("the application has no Service that could be asked", remedy=remedy)
    return chosen, notes


def _names(service: Service) -> set[str]:
    ref = service.ref
    return {ref.name, f"{ref.name}.{ref.namespace}", f"{ref.namespace}/{ref.name}"}


def _obstacle(application: Application, service: Service) -> str:
    selector = service.spec.get("selector")
    if not selector:
        return "it selects no pods"
    if not service.ports:
        return "it has no TCP port"
    if service.workloads:
        return ""
    near = (obj for kind in ("Deployment", "StatefulSet") for obj in application.objects(kind, service.ref.namespace))
    if any(selector.items() <= labels_of(each["spec"]["template"]).items() for each in near):
        return "its workload has no replicas"
    labels = ",".join(f"{key}={value}" for key, value in selector.items())
    text = f"Service {service.name} can never answer: no workload in its namespace has pods with the labels {labels}"
    remedy = f"correct the selector, add the workload, or leave the Service out with --skip {service.name}"
    raise UsageError(text, place=application.manifests[service.ref].place_of("spec.selector"), remedy=remedy)


def require_a_server(application: Application, service: Service, world: str) -> None:
    """Raises UsageError if no port of the Service leads to a container, as far as the manifests show.

    A program may listen on a number that it does not declare. The simulator could only guess that it does."""
    containers = [each for ref in service.workloads for each in application.workloads[ref].lasting_containers]
    names = {port["name"] for each in containers for port in each.get("ports") or () if "name" in port}
    claims = [claimed_ports(each) for each in containers]
    numbers = {number for each in claims for number in each}
    is_open = world != "sim" or not all(claims)
    targets = [port["targetPort"] for port in service.ports]
    if not any(each in names or each in numbers or (is_open and isinstance(each, int)) for each in targets):
        declared = ", ".join(map(str, [*sorted(numbers), *sorted(names)])) or "none"
        text = f"Service {service.name} leads to the port {targets[0]}, but its containers declare {declared}"
        remedy = f"correct the targetPort, declare that port, or leave the Service out with --skip {service.name}"
        raise UsageError(text, place=application.manifests[service.ref].place_of("spec.ports"), remedy=remedy)


def _is_duplicate(service: Service, services: Sequence[Service]) -> bool:
    """Returns whether it is the headless companion of an ordinary Service, as StatefulSets have one."""
    return service.is_headless and any(
        not each.is_headless and each.workloads == service.workloads for each in services
    )


def from_urls(application: Application, services: Sequence[Service], urls: Sequence[str]) -> dict[Ref, Question]:
    """Returns the question that each URL states for its Service. The host of an Ingress means the Service behind it."""
    objects = [each.object for each in application.manifests.values()]
    found = {}
    for url in urls:
        try:
            options = url_options(url, "", objects, complete=True)
        except UsageError as error:
            raise UsageError(error.args[0], place="--url", remedy=error.remedy) from None
        service, question = _through_ingress(application, services, options) or _direct(services, options, url)
        found[service.ref] = question
    return found


def _through_ingress(
    application: Application, services: Sequence[Service], options: Mapping[str, Any]
) -> tuple[Service, Question] | None:
    routes = [(service, *route) for service in services for route in _routes(application, service)]
    fitting = [each for each in routes if each[2] == options.get("host") and options["path"].startswith(each[3])]
    if not fitting:
        return None
    service, port, host, _ = max(fitting, key=lambda each: len(each[3]))
    return service, Question("http", port, {"path": options["path"], "headers": {"Host": host}})


def _direct(services: Sequence[Service], options: Mapping[str, Any], url: str) -> tuple[Service, Question]:
    ref = Ref("Service", options.get("namespace", ""), options.get("service", ""))
    service = next((each for each in services if each.ref == ref), None)
    if service is None:
        remedy = f"name one of {', '.join(each.name for each in services)}"
        raise UsageError(f"{url} leads to none of the Services that are asked", place="--url", remedy=remedy)
    ports, port = [each["port"] for each in service.ports], int(options["port"])
    if port not in ports:
        remedy = f"such as http://{service.name}:{ports[0]}{options['path']}"
        raise UsageError(f"Service {service.name} has no port {port}", place="--url", remedy=remedy)
    return service, Question("http", port, {"path": options["path"]})


def candidates(application: Application, service: Service, world: str) -> list[Question]:
    """Returns the ways to ask a Service, the most telling first. The last one only connects."""
    routes = list(_routes(application, service))
    probed = {each["port"]: _probed_paths(application, service, each) for each in service.ports}
    routed = {port for port, _, _ in routes}
    ports = sorted(service.ports, key=lambda p: (p["port"] not in routed, is_for_metrics(p), not probed[p["port"]]))
    found: list[Question] = []
    for port in ports[:_MOST_PORTS]:
        number = port["port"]
        greeting = _GREETINGS.get(number) or _GREETINGS.get(port["targetPort"])
        if greeting and not probed[number]:
            found.append(Question("tcp", number, greeting))
        elif world == "proc" or probed[number] or number in routed or _seems_http(port):
            found += _http_questions(number, [each[1:] for each in routes if each[0] == number], probed[number])
        else:
            found.append(Question("tcp", number, {"send": "\r\n"}))
    return [*found, Question("tcp", ports[0]["port"])]


def _http_questions(port: int, routes: Sequence[tuple[str, str]], probed: Sequence[str]) -> list[Question]:
    """A page comes before a probe's path, since only a page makes the program call what it depends on."""
    options: list[dict[str, Any]] = [
        {"path": path} | ({"headers": {"Host": host}} if host else {}) for host, path in routes[:_MOST_PATHS]
    ]
    options += [{"path": path} for path in dict.fromkeys(("/", *probed[:_MOST_PATHS])) if {"path": path} not in options]
    return [Question("http", port, each) for each in (*options, {"path": "/", "status": ["200-499"]})]


def _seems_http(port: Object) -> bool:
    """Guesses more boldly than a hunt does, since the run without faults tries the guess."""
    names = (port.get("appProtocol"), *(str(port.get(each)).partition("-")[0] for each in ("name", "targetPort")))
    return seems_http(port) or seems_http({"name": port["targetPort"], "port": port["targetPort"]}) or "web" in names


def _probed_paths(application: Application, service: Service, port: Object) -> list[str]:
    """Returns the paths that plain HTTP probes ask at the port to which this one of the Service leads."""
    paths = []
    for container in (each for ref in service.workloads for each in application.workloads[ref].containers):
        numbers = {each.get("name"): each["containerPort"] for each in container.get("ports") or ()}
        for kind in ("readinessProbe", "livenessProbe", "startupProbe"):
            get = (container.get(kind) or {}).get("httpGet")
            if get and get["scheme"] == "HTTP":
                same = numbers.get(get["port"], get["port"]) == numbers.get(port["targetPort"], port["targetPort"])
                paths += [f"/{get['path'].lstrip('/')}"] if same else []
    return list(dict.fromkeys(paths))


def _routes(application: Application, service: Service) -> Iterator[tuple[int, str, str]]:
    """Yields the Service's port, the host and the path of each Ingress rule or HTTPRoute that leads to it."""
    numbers = {key: each["port"] for each in service.ports for key in (each["port"], each.get("name"))}
    for name, port, host, path in (*_of_ingresses(application, service), *_of_routes(application, service)):
        is_plain = path.startswith("/") and path.isascii() and not set(path) & set("()*$^[ ")
        if name == service.ref.name and port in numbers:
            yield numbers[port], "" if "*" in host else host, path if is_plain else "/"


def _of_ingresses(application: Application, service: Service) -> Iterator[tuple[str, Any, str, str]]:
    for ingress in application.objects("Ingress", service.ref.namespace):
        for rule in ingress["spec"].get("rules") or ():
            for entry in (rule.get("http") or {}).get("paths") or ():
                if backend := entry["backend"].get("service"):
                    port = backend["port"].get("number") or backend["port"].get("name")
                    yield backend["name"], port, rule.get("host", ""), entry.get("path") or "/"


def _of_routes(application: Application, service: Service) -> Iterator[tuple[str, Any, str, str]]:
    for route in application.objects("HTTPRoute", service.ref.namespace):
        spec = dict_or_empty(route.get("spec"))
        host = str(next(iter(list_or_empty(spec.get("hostnames"))), ""))
        for rule in map(dict_or_empty, list_or_empty(spec.get("rules"))):
            match = dict_or_empty(next(iter(list_or_empty(rule.get("matches"))), None))
            path = str(dict_or_empty(match.get("path")).get("value", "/"))
            for backend in map(dict_or_empty, list_or_empty(rule.get("backendRefs"))):
                if isinstance(backend.get("port"), int):
                    yield str(backend.get("name")), backend["port"], host, path
