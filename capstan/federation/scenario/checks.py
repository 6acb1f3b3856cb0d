"""Finds the mistakes that would leave a federation's check unknown, so that they are reported before the run."""

from collections.abc import Iterator, Mapping
from typing import Any

from capstan.scenario.model import CheckSpec, ClusterShape
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import StatusError

NAMES = ("replicas-over-clusters", "runs-once", "clusters-converge", "hub-loss-harmless", "cluster-failover")


def problems(check: CheckSpec, shape: ClusterShape) -> Iterator[tuple[str, str]]:
    """Yields each problem with its remedy."""
    name, options = check.check, check.options
    if name not in NAMES:
        return
    if shape.members is None:
        yield f"{name} needs a federation", "cluster.members: [east, west]"
    if name == "runs-once" and bool(options.get("pods")) == bool(options.get("job")):
        yield "runs-once needs either `pods` or `job`", "runs-once: {pods: app=billing}, or {job: invoices}"
    if name == "replicas-over-clusters" and not options.get("pods"):
        yield "replicas-over-clusters needs `pods`", "replicas-over-clusters: {pods: app=web, atMost: 3}"
    least, most = options.get("atLeast"), options.get("atMost")
    if isinstance(least, int) and isinstance(most, int) and least > most:
        yield f"atLeast is {least}, which is more than atMost", f"atLeast: {most}, atMost: {least}"
    yield from selector_problems(options)


def selector_problems(options: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    try:
        parse_pods(str(options.get("pods") or ""))
    except StatusError:
        yield f"pods: {options['pods']!r} is no selector", "labels, such as app=web or shop/app=web"
