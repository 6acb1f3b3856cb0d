"""Defaults of the group apps that depend on other fields (Kubernetes: pkg/apis/apps/v1/defaults.go)."""

from cluster.api.meta import Object


def _deployment_strategy(strategy: Object) -> None:
    if strategy.get("type") == "RollingUpdate" and "rollingUpdate" not in strategy:
        strategy["rollingUpdate"] = {"maxSurge": "25%", "maxUnavailable": "25%"}


def _daemon_set_strategy(strategy: Object) -> None:
    rolls = strategy.get("type") == "RollingUpdate"
    if type(given := strategy.get("rollingUpdate", {} if rolls else None)) is dict:
        strategy["rollingUpdate"] = {"maxUnavailable": 1 if rolls else 0, "maxSurge": 0, **given}


def _claim_template(claim: Object) -> None:
    for name, value in (("apiVersion", "v1"), ("kind", "PersistentVolumeClaim")):
        if type(claim.get(name, "")) is str:
            claim[name] = value


def _stateful_set_strategy(strategy: Object) -> None:
    """A strategy that names its type gets no settings."""
    if "type" not in strategy:
        strategy["type"] = "RollingUpdate"
        strategy.setdefault("rollingUpdate", {"partition": 0, "maxUnavailable": 1})


DEFAULTS = {
    "DeploymentStrategy": _deployment_strategy,
    "DaemonSetUpdateStrategy": _daemon_set_strategy,
    "StatefulSetClaimTemplate": _claim_template,
    "StatefulSetUpdateStrategy": _stateful_set_strategy,
}
