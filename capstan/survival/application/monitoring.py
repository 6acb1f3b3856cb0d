"""Recognises the programs and settings for metrics, traces and logs. An application answers without them."""

import re

from capstan.survival.application.model import Application, Service, Workload, image_name

_COLLECTORS = (
    "prometheus|vmagent|telegraf|opentelemetry|otel|otelcol|alloy|promtail|fluentd|fluent-bit|logstash|filebeat|"
    "metricbeat|statsd|pushgateway|blackbox-exporter|node-exporter|cadvisor|kube-state-metrics|gatus|vector$"
)
_STORES_AND_VIEWERS = (
    "grafana|alertmanager|thanos|mimir|victoria|jaeger|zipkin|kibana|apm-server|pyroscope|loki$|tempo$"
)
_ADDRESS_OF_TELEMETRY = re.compile(
    r"(?<![a-z])(otel|otlp|(open)?telemetry|jaeger|zipkin|tracing|traces?|(dog)?statsd|metrics|prometheus|apm|syslog|"
    r"""logging|logs?|fluentd?|sentry_dsn|dd_agent)(?![a-z])[\w.-]{0,80}["']?(=|: +| +(?!-))\S+""",
    re.I,
)
_SCRAPE_TARGETS = re.compile(r"^( *)scrape_configs:.*(\n(\1[ -].*)?$)*", re.M)


def is_monitoring(workload: Workload) -> bool:
    return _runs(workload, f"{_COLLECTORS}|{_STORES_AND_VIEWERS}")


def is_collector(workload: Workload) -> bool:
    """Returns whether the hosts in its settings are only what it scrapes, or where it sends its data."""
    return _runs(workload, _COLLECTORS)


def leads_to_monitoring(application: Application, service: Service) -> bool:
    return bool(service.workloads) and all(is_monitoring(application.workloads[ref]) for ref in service.workloads)


def is_scraped(application: Application, service: Service) -> bool:
    """Returns whether it seems to exist only so that a scraper finds the pod of an agent on each node."""
    if service.spec["type"] != "ClusterIP" or any(ref.kind != "DaemonSet" for ref in service.workloads):
        return False
    agents = (application.workloads[ref] for ref in service.workloads)
    return service.serves_metrics or all(is_collector(agent) and _has_only_status(agent, service) for agent in agents)


def _has_only_status(agent: Workload, service: Service) -> bool:
    """Returns whether all ports of the Service are ones that its probes ask. A collector takes its data at others."""
    probes = (*agent.probes("readinessProbe"), *agent.probes("livenessProbe"))
    asked = {probe["httpGet"]["port"] for probe in probes if probe.get("httpGet")}
    for container in agent.containers:
        for port in container.get("ports") or ():
            spellings = {port.get("name"), port["containerPort"]}
            if spellings & asked:
                asked |= spellings
    return all(port["targetPort"] in asked for port in service.spec.get("ports") or ())


def without_telemetry(settings: str) -> str:
    """Returns the settings without scrape targets, and without those such as OTEL_EXPORTER_OTLP_ENDPOINT."""
    return _ADDRESS_OF_TELEMETRY.sub("", _SCRAPE_TARGETS.sub("", settings))


def _runs(workload: Workload, programs: str) -> bool:
    matches = [re.match(rf"({programs})\b", image_name(container)) for container in workload.containers]
    if all(matches):
        return True
    # Beside another program it may be a sidecar, so the workload has to be named after it.
    return any(match[0] in workload.ref.name for match in matches if match)
