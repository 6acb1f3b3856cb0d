"""How `kubectl get` prints Ingresses, IngressClasses and NetworkPolicies."""

from cluster.api.core.printers import load_balancer_addresses
from cluster.api.meta import Object, annotations_of, name_of
from cluster.api.printers import NONE, Printer, age, format_few, format_selector, joined


def _ingress(ingress: Object, now: float) -> list[str]:
    spec = ingress.get("spec") or {}
    hosts = [rule["host"] for rule in spec.get("rules") or () if rule.get("host")]
    return [
        name_of(ingress),
        spec.get("ingressClassName") or NONE,
        format_few(hosts) if hosts else "*",
        ",".join(load_balancer_addresses(ingress.get("status") or {})),
        "80, 443" if spec.get("tls") else "80",
        age(ingress, now),
    ]


def _ingress_class(obj: Object, now: float) -> list[str]:
    spec = obj.get("spec") or {}
    found = spec.get("parameters")
    parameters = NONE
    if found:
        group = f".{found['apiGroup']}" if found.get("apiGroup") else ""
        parameters = f"{found.get('kind', '')}{group}/{found.get('name', '')}"
    default = annotations_of(obj).get("ingressclass.kubernetes.io/is-default-class") == "true"
    return [name_of(obj) + (" (default)" if default else ""), spec.get("controller") or "", parameters, age(obj, now)]


def _network_policy(obj: Object, now: float) -> list[str]:
    return [name_of(obj), format_selector((obj.get("spec") or {}).get("podSelector") or {}), age(obj, now)]


def _service_cidr(obj: Object, now: float) -> list[str]:
    return [name_of(obj), joined((obj.get("spec") or {}).get("cidrs") or ()), age(obj, now)]


def _ip_address(obj: Object, now: float) -> list[str]:
    parent = (obj.get("spec") or {}).get("parentRef") or {}
    resource = f"{parent.get('resource', '')}.{parent.get('group', '')}".rstrip(".")
    return [name_of(obj), "/".join(filter(None, (resource, parent.get("namespace"), parent.get("name"))))]


SERVICE_CIDR = Printer(("NAME", "CIDRS", "AGE"), _service_cidr)
IP_ADDRESS = Printer(("NAME", "PARENTREF"), _ip_address)
INGRESS = Printer(("NAME", "CLASS", "HOSTS", "ADDRESS", "PORTS", "AGE"), _ingress)
INGRESS_CLASS = Printer(("NAME", "CONTROLLER", "PARAMETERS", "AGE"), _ingress_class)
NETWORK_POLICY = Printer(("NAME", "POD-SELECTOR", "AGE"), _network_policy)
