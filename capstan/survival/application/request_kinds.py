"""Finds the Services to ask, and the ways in which each might answer. A run without faults chooses among them."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from capstan.scenario.application import names_another_protocol, seems_http, url_options
from capstan.survival.application.model import PROBES, WORKLOAD_KINDS, Application, Ref, Service, is_for_metrics
from capstan.survival.application.options import Stated, names_of
from capstan.survival.application.routes import Route, routes_of
from cluster.api.meta import Object
from cluster.base.errors import UsageError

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
_HEALTH = "gRPC's health check"
OF_TCP = ("send", "sendHex", "reply")
"""A stated request with one of these options is no HTTP."""


@dataclass(frozen=True, slots=True)
class Question:
    """One way to ask a Service: a workload of the type `protocol` at a port, with further options."""

    protocol: str
    port: int
    options: Mapping[str, Any] = field(default_factory=dict)
    is_stated: bool = False

    @property
    def takes_any_status(self) -> bool:
        return "status" in self.options and not self.is_stated

    @property
    def sees_hangs(self) -> bool:
        return self.protocol == "http" or bool(self.options)

    def __str__(self) -> str:
        if self.protocol == "tcp":
            return f"TCP at port {self.port}, {'with a reply' if self.options else 'connections only'}"
        request = f"{self.options.get('method', 'GET')} {self.options.get('path', '/')}"
        parts = [f"{_HEALTH if self.options.get('grpc') else request} at port {self.port}"]
        if self.options.get("tls"):
            parts.append("with TLS")
        if self.takes_any_status:
            parts.append("any status below 500")
        return ", ".join(parts)


def choose_services(application: Application, skipped: Sequence[str]) -> tuple[list[Service], dict[Ref, str]]:
    """Returns the Services to ask, and why each other one is not. Raises UsageError for an unknown name to skip."""
    services = list(application.services.values())
    for name in skipped:
        if not any(name in names_of(service.ref) for service in services):
            remedy = f"one of {', '.join(service.name for service in services) or 'none'}"
            raise UsageError(f"there is no Service {name}", place="--skip", remedy=remedy)
    unasked = {service.ref: why for service in services if (why := _obstacle(application, service, skipped))}
    askable = [service for service in services if service.ref not in unasked]
    # A headless Service is often only the companion of an ordinary one, as that of a StatefulSet is.
    reached = {ref for service in askable if not service.is_headless for ref in service.workloads}
    return [each for each in askable if not (each.is_headless and reached.issuperset(each.workloads))], unasked


def is_skipped(service: Service, skipped: Sequence[str]) -> bool:
    return any(name in skipped for name in names_of(service.ref))


def _obstacle(application: Application, service: Service, skipped: Sequence[str]) -> str:
    if is_skipped(service, skipped):
        return "it was skipped"
    if not service.spec.get("selector"):
        return "it selects no pods"
    if not service.ports:
        return "it has no TCP port"
    if not service.workloads and any(ref.kind in WORKLOAD_KINDS for ref in application.behind(service.ref)):
        return "its workload has no replicas"
    if not service.workloads:
        return "no workload here runs pods for it"
    if not any(_number(application, service, port["targetPort"]) for port in service.ports):
        return "its pods lack the port that it names"
    return ""


def _number(application: Application, service: Service, port: int | str) -> int:
    """Returns the number of a port of the Service's pods, or 0 for a name that none has."""
    if isinstance(port, int):
        return port
    declared = (each for container in application.containers_of(service) for each in container.get("ports") or ())
    return next((each["containerPort"] for each in declared if each.get("name") == port), 0)


def from_urls(application: Application, services: Sequence[Service], urls: Sequence[str]) -> dict[Ref, Question]:
    """Returns the question that each URL states for its Service. The host of an Ingress means the Service behind it."""
    objects = [manifest.object for manifest in application.manifests.values()]
    found = {}
    for url in urls:
        try:
            options = url_options(url, "", objects, complete=True)
        except UsageError as error:
            raise UsageError(error.args[0], place="--url", remedy=error.remedy) from None
        service, question = _through_ingress(application, services, options) or _direct(services, options, url)
        found[service.ref] = question
    return found


def stated_question(application: Application, service: Service, stated: Stated) -> Question:
    """Returns the request that the user has stated. Raises UsageError if the Service lacks its port."""
    options = dict(stated.request)
    usual = candidates(application, service, "sim")[0].port
    wanted = str(options.pop("port", usual))
    port = next((port["port"] for port in service.ports if wanted in (str(port["port"]), port.get("name"))), None)
    if port is None:
        remedy = f"one of {', '.join(str(port['port']) for port in service.ports)}"
        raise UsageError(f"Service {service.name} has no port {wanted}", place=stated.place, remedy=remedy)
    return Question("tcp" if options.keys() & set(OF_TCP) else "http", port, options, is_stated=True)


def _through_ingress(
    application: Application, services: Sequence[Service], options: Mapping[str, Any]
) -> tuple[Service, Question] | None:
    fitting = []
    for service in services:
        for route in _routes(application, service):
            if route.host == options.get("host") and options["path"].startswith(route.path):
                fitting.append((service, route))
    if not fitting:
        return None
    service, route = max(fitting, key=lambda pair: len(pair[1].path))
    return service, Question("http", int(route.port), {"path": options["path"], "headers": {"Host": route.host}})


def _direct(services: Sequence[Service], options: Mapping[str, Any], url: str) -> tuple[Service, Question]:
    ref = Ref("Service", options.get("namespace", ""), options.get("service", ""))
    service = next((service for service in services if service.ref == ref), None)
    if service is None:
        remedy = f"name one of {', '.join(service.name for service in services)}"
        raise UsageError(f"{url} leads to none of the Services that are asked", place="--url", remedy=remedy)
    ports, port = [given["port"] for given in service.ports], int(options["port"])
    if port not in ports:
        remedy = f"such as http://{service.name}:{ports[0]}{options['path']}"
        raise UsageError(f"Service {service.name} has no port {port}", place="--url", remedy=remedy)
    return service, Question("http", port, {"path": options["path"]})


def candidates(application: Application, service: Service, world: str) -> list[Question]:
    """Returns the ways to ask a Service, the most telling first. The last one only connects."""
    routes = list(_routes(application, service))
    probed = {port["port"]: _probed_paths(application, service, port) for port in service.ports}
    routed = {route.port for route in routes}
    ports = [port for port in service.ports if _number(application, service, port["targetPort"])]
    ports.sort(key=lambda port: (port["port"] not in routed, is_for_metrics(port), not probed[port["port"]]))
    found: list[Question] = []
    for port in ports[:_MOST_PORTS]:
        number, target = port["port"], _number(application, service, port["targetPort"])
        greeting = _GREETINGS.get(number) or _GREETINGS.get(target)
        if world == "proc":
            found += _beyond_plain_http(application, service, port)
        if greeting and not probed[number]:
            found.append(Question("tcp", number, greeting))
        elif world == "proc" or probed[number] or number in routed or _seems_http(port, target):
            found += _http_questions(number, [route for route in routes if route.port == number], probed[number])
        else:
            found.append(Question("tcp", number, {"send": "\r\n"}))
    return [*found, Question("tcp", ports[0]["port"])]


def _beyond_plain_http(application: Application, service: Service, port: Object) -> Iterator[Question]:
    """Yields the ways that the names or the probes of a port suggest. No simulated program would tell a wrong guess."""
    names = f"{port.get('name', '')} {port.get('appProtocol', '')} {port['targetPort']}".lower()
    checks = _probes_at(application, service, port, "grpc")
    if checks or "grpc" in names:
        name = (checks[0].get("service") or "") if checks else ""
        yield Question("http", port["port"], {"grpc": True, "grpcService": name})
    elif "https" in names or port["port"] in (443, 8443):
        yield Question("http", port["port"], {"path": "/", "tls": True})


def _http_questions(port: int, routes: Sequence[Route], probed: Sequence[str]) -> list[Question]:
    """A page comes before a probe's path, since only a page makes the program call what it depends on."""
    options: list[dict[str, Any]] = []
    for *_, host, path in routes[:_MOST_PATHS]:
        options.append({"path": path, "headers": {"Host": host}} if host else {"path": path})
    for path in ("/", *probed[:_MOST_PATHS]):
        if {"path": path} not in options:
            options.append({"path": path})
    return [Question("http", port, asked) for asked in (*options, {"path": "/", "status": ["200-499"]})]


def _seems_http(port: Object, target: int) -> bool:
    """Guesses more boldly than a hunt does, since the run without faults tries the guess."""
    if names_another_protocol(port):
        return False
    names = (port.get("appProtocol"), *(str(port.get(key)).partition("-")[0] for key in ("name", "targetPort")))
    return seems_http(port) or seems_http({"name": port["targetPort"], "port": target}) or "web" in names


def _probes_at(application: Application, service: Service, port: Object, kind: str) -> list[Object]:
    """Returns each `httpGet` or `grpc` with which a probe asks the port to which this one of the Service leads."""
    target = _number(application, service, port["targetPort"])
    actions = (each.get(probe, {}).get(kind) for each in application.containers_of(service) for probe in PROBES)
    return [action for action in actions if action and _number(application, service, action["port"]) == target]


def _probed_paths(application: Application, service: Service, port: Object) -> list[str]:
    gets = _probes_at(application, service, port, "httpGet")
    return list(dict.fromkeys(f"/{get['path'].lstrip('/')}" for get in gets if get["scheme"] == "HTTP"))


def _routes(application: Application, service: Service) -> Iterator[Route]:
    """Yields each Ingress rule or HTTPRoute that leads to the Service, with a port, host and path for a request."""
    for route in routes_of(application, service.ref.namespace):
        port = route.port_of(service)
        if route.service != service.ref or port is None or not route.path:
            continue
        is_plain = route.path.startswith("/") and route.path.isascii() and not set(route.path) & set("()*$^[ ")
        host = "" if "*" in route.host else route.host
        yield route._replace(port=port["port"], host=host, path=route.path if is_plain else "/")
