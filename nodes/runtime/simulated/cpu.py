"""Gives a simulated container its place on its machine's CPU (cluster/world/cpu)."""

from cluster.base.errors import UsageError
from cluster.world.cpu.machine import MachineCpu, Server
from cluster.world.cpu.scheduler import Cgroup
from cluster.world.cpu.shortage import Shortage
from nodes.container_model.request_cost import request_cost
from nodes.runtime.interface import ContainerSpec, RuntimeFailure


def add_to_cpu(cpu: MachineCpu, spec: ContainerSpec) -> None:
    """Raises RuntimeFailure if the container states a wrong cost."""
    try:
        cost = request_cost(spec.env)
    except UsageError as error:
        raise RuntimeFailure("CreateContainerConfigError", str(error)) from None
    group = Cgroup(spec.cpu_request / 1000, spec.limits.get("cpu", 0) / 1000, cost.threads)
    subject = f"Pod/{spec.namespace}/{spec.pod_name}"
    cpu.add(spec.key.id, group, Server(cost.seconds, Shortage(subject, spec.key.name)) if cost.seconds else None)
