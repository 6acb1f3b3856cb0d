"""Decides whether a scenario's own cluster on real processes gets kube-dns.

Names are on by default, as with `up`. They are left out if no pod can look one up, because the pods of kube-dns would
only delay the run, and be among the targets of its faults.
"""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from capstan.execution.context import RunEnvironment, cluster_spec
from capstan.federation.scenario.members import all_objects
from capstan.lifecycle.addons import upstream_of
from capstan.lifecycle.options.runtime_choice import with_runtime
from capstan.scenario.model import COMMAND, Scenario
from capstan.scenario.semantics import walk_steps
from cluster.base.errors import UsageError
from nodes.images.catalogue import CATALOGUE
from nodes.images.reference import Reference
from nodes.images.registry import Registry

_CONFIGURING = ("command", "args", "env", "envFrom", "volumeMounts")
"""The fields of a container through which a manifest can give a built-in image a DNS name to look up."""


def with_names(environment: RunEnvironment, scenario: Scenario, registry: Path) -> RunEnvironment:
    """Returns the environment with kube-dns set up as by `up`, if a pod or a client could look up a name."""
    shape, spec = scenario.shape, cluster_spec(scenario, environment)
    manifests = (all_objects(shape), [step.args for step in walk_steps(scenario.entries)])
    wanted = shape.dns
    if wanted is None:
        has_programs = bool(shape.charts) or any(
            each.runs_program or each.type == COMMAND for each in scenario.workloads
        )
        wanted = has_programs or _may_look_up_names(manifests, Registry(registry))
    workers = spec.workers + sum(each.member.workers for each in (shape.members or {}).values())
    if spec.dns or not wanted or spec.pack or not workers or environment.runtime == "simulated":
        return environment
    chosen = with_runtime({"runtime": environment.runtime, "workers": workers, "dns": True}, {"runtime"})
    spec = replace(spec, runtime=environment.runtime, dns=True, dns_upstream=chosen.get("dns_upstream", ""))
    return replace(environment, dns=True, dns_upstream=upstream_of(spec))


def _may_look_up_names(data: Any, registry: Registry) -> bool:
    if isinstance(data, Mapping):
        if any(data.get(field) for field in _CONFIGURING):
            return True
        if isinstance(image := data.get("image"), str) and not _is_built_in(image, registry):
            return True
        data = list(data.values())
    return isinstance(data, list | tuple) and any(_may_look_up_names(each, registry) for each in data)


def _is_built_in(image: str, registry: Registry) -> bool:
    try:
        reference = Reference.parse(image)
        return reference.name in CATALOGUE and registry.find(reference) is None
    except UsageError, OSError:
        return False
