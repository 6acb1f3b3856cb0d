"""Does once, in the template of many clusters (cluster/supervisor/template.py), what their processes would
each do at their start. A single cluster leaves it to them, since its boot would wait for all of it."""

import importlib
from contextlib import suppress

from cluster.api.kinds import KINDS
from cluster.api.schemas.schema import REGISTRY
from cluster.base.errors import UsageError
from cluster.config.spec import parse
from cluster.topology import MODULES

LATE_MODULES = (
    "cluster.apiserver.outbound.transport",
    "cluster.apiserver.rest.webhook_client",
    "cluster.proc.netns.server",
    "cluster.proc.volumes.memory_server",
    "nodes.addons.dns.server",
    "nodes.runtime.programs.kube_dns",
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
