"""Compares a Service's target ports with the ports of its pods."""

from collections.abc import Sequence
from typing import NamedTuple

from capstan.why.chain import Part
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import Place, place_of, root_at
from capstan.why.indexes.objects import Object, subject
from cluster.api import views
from cluster.base.wording import listed
from nodes.container_model.manifest import manifest_of
from nodes.container_model.model import model_of

_WANTS, _HAS = "a port of its pods", "one that they do not declare"


class Ports(NamedTuple):
    """The numbers and names that a pod declares, and the ports on which its well-known servers usually listen."""

    declared: tuple[str, ...]
    usual: tuple[str, ...]

    def rule_out(self, target: int | str) -> bool:
        """A container need not declare a port that it listens on, so a number counts only beside known ones."""
        known = (*self.declared, *self.usual)
        return str(target) not in known and (bool(known) or isinstance(target, str))

    def __str__(self) -> str:
        if self.declared:
            return f"declare only {listed(self.declared)}"
        return f"declare none, and usually listen on {listed(self.usual)}" if self.usual else "declare none"


def of_ports(inquiry: Inquiry, service: Object, pods: Sequence[Object]) -> list[Part]:
    place, own = Place(service), views.service_ports(service)
    by_ports: dict[Ports, list[Object]] = {}
    for pod in pods:
        by_ports.setdefault(_ports_of(pod), []).append(pod)
    for number, port in enumerate(own if pods else ()):
        if all(ports.rule_out(port.target) for ports in by_ports):
            text = f"{place} sends port {port.port} to the port {port.target} of its pods, which {_ports_of(pods[0])}"
            owner = subject(place_of(inquiry, pods[0]).owner)
            return [Part(_WANTS, _HAS, (), root_at(inquiry, place, f"spec.ports[{number}].targetPort", text, owner))]
    for ports, alike in by_ports.items():
        if own and all(ports.rule_out(port.target) for port in own):
            other = place_of(inquiry, alike[0])
            text = f"the selector of {place} also matches {other}, whose containers {ports}"
            root = root_at(inquiry, place, "spec.selector", text, subject(other.owner))
            return [Part(_WANTS, _HAS, (), root, len(alike))]
    return []


def _ports_of(pod: Object) -> Ports:
    ports = [port for each in views.containers(pod) for port in each.get("ports") or ()]
    declared = {str(port["containerPort"]) for port in ports}
    declared.update(port["name"] for port in ports if port.get("name"))
    models = [model_of(manifest_of(pod["spec"], each, of_job=False)) for each in views.containers(pod)]
    is_known = not any(model.is_opaque or model.guess for model in models)
    usual = {str(model.server.port) for model in models if model.server and is_known}
    return Ports(tuple(sorted(declared)), tuple(sorted(usual)))
