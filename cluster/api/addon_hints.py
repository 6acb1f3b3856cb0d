"""Why a Service or an Ingress gets no address, and what to do; "" if there is nothing to say."""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api.meta import annotations_of, name_of

Object = Mapping[str, Any]


def ingress_class(ingress: Object) -> str:
    named = (ingress.get("spec") or {}).get("ingressClassName")
    return named or annotations_of(ingress).get("kubernetes.io/ingress.class", "")


def without_cloud(service: Object) -> str:
    spec = service.get("spec") or {}
    if spec.get("type") != "LoadBalancer" or spec.get("loadBalancerClass") or _has_address(service):
        return ""
    return "a LoadBalancer stays <pending> in a cluster without a cloud: `capstan down`, then `capstan up --cloud`"


def without_class(ingress: Object, classes: Iterable[Object]) -> str:
    names, wanted = sorted(map(name_of, classes)), ingress_class(ingress)
    if not names:
        return "an Ingress has no effect in a cluster without a controller: `capstan down`, then `capstan up --ingress`"
    if wanted and wanted not in names:
        return f"an Ingress of the class {wanted!r} has no effect: the classes are {', '.join(names)}"
    return ""


def _has_address(service: Object) -> bool:
    return bool(((service.get("status") or {}).get("loadBalancer") or {}).get("ingress"))
