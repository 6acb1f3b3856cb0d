"""Does once, in the template of many clusters (cluster/_world/proc/supervisor/template.py), what their processes would
each do at their start. A single cluster leaves it to them, since its boot would wait for all of it."""

import importlib
from contextlib import suppress

from cluster._base.config import parse
from cluster._base.errors import UsageError
from cluster._kubernetes.api.kinds import KINDS
from cluster._kubernetes.api.schema import REGISTRY
from cluster._kubernetes.topology import MODULES

LATE_MODULES = (
    "cluster._kubernetes.apiserver.outbound.transport",
    "cluster._kubernetes.apiserver.rest.webhook_client",
    "cluster._world.proc.netns.server",
    "cluster._world.proc.volumes.memory_server",
    "nodes._addons.dns.server",
    "nodes._runtime.programs.kube_dns",
)


def prepare() -> None:
    for name in (*MODULES, *LATE_MODULES):
        module = importlib.import_module(name)
        if hasattr(module, "Config"):
            with suppress(UsageError):  # the types of its fields are known by then
                parse(module.Config, {"timing": {}})
    for kind in KINDS:
        if kind in REGISTRY:
            REGISTRY.struct(kind)
