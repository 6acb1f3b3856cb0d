"""Reads from a workload's settings which Services it names. That is a guess at what its program calls."""

import re
from collections.abc import Iterator

from capstan.survival.application import monitoring
from capstan.survival.application.model import Application, Ref, Workload

_HOST = re.compile(r"(?P<lead>//|@)?(?<![\w.-])(?P<host>[a-z0-9][a-z0-9.-]{0,252})(?![\w.-])(?P<port>:(\d|\$))?")
_SETTING = re.compile(r"""^[ \t"'-]*(?P<key>[\w.-]{1,80})["']?\s*[=:]\s*["']?(?P<value>[a-z0-9.,-]+)["',]*\s*$""", re.M)
_NAMES_A_HOST = re.compile(r"host|addr|url|uri|server|endpoint|broker|upstream|backend|(service|svc)s?$", re.I)
_OF_THE_KUBELET = re.compile(r"\b([A-Z][A-Z0-9_]{0,62})_SERVICE_HOST\b")


def named_services(application: Application, workload: Workload) -> list[Ref]:
    """Returns the Services of other workloads that its settings name as a host, and that it may need for an answer."""
    settings, services = application.settings_of(workload), application.services
    is_monitoring = monitoring.is_monitoring(workload)
    if monitoring.is_collector(workload):
        return []
    if not is_monitoring:  # a dashboard does need the store of its metrics
        settings = monitoring.without_telemetry(settings)
    named = [ref for ref in _named_in(settings, workload) if ref in services]
    others = [ref for ref in named if workload.ref not in services[ref].workloads]
    return [ref for ref in others if is_monitoring or not monitoring.leads_to_monitoring(application, services[ref])]


def named_hosts(application: Application, workload: Workload) -> list[Ref]:
    """Returns each Service that a host in its settings could mean, whether it exists or not."""
    return _named_in(application.settings_of(workload), workload)


def _named_in(settings: str, workload: Workload) -> list[Ref]:
    hosts = _hosts(settings)
    return list(dict.fromkeys(ref for host in hosts for ref in _meant_by(host, workload.ref.namespace)))


def _hosts(text: str) -> Iterator[str]:
    """A plain word counts only where a host stands, since `user` or `web` may well mean something else."""
    for found in _HOST.finditer(text):
        if found["lead"] or found["port"] or ".svc" in found["host"]:
            yield found["host"]
    for found in _SETTING.finditer(text):
        if _NAMES_A_HOST.search(found["key"]):
            yield from found["value"].split(",")
    yield from (name.lower().replace("_", "-") for name in _OF_THE_KUBELET.findall(text))


def _meant_by(host: str, namespace: str) -> Iterator[Ref]:
    labels = host.partition(".svc")[0].rstrip(".").split(".")
    if len(labels) <= 2:  # a Service, or one pod of it
        yield Ref("Service", namespace, labels[-1] if labels[0][-1:].isdigit() else ".".join(labels))
    if len(labels) in (2, 3):
        yield Ref("Service", labels[-1], labels[-2])
