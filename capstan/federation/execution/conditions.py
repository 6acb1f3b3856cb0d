"""Evaluates the conditions on what a hub has decided, and joins what a condition finds in several members."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from capstan.scenario.model import Condition
from cluster.api.kinds import lookup
from cluster.base.errors import UsageError
from cluster.world.interface import HostStatus

Object = Mapping[str, Any]

_OF_WHAT_RUNS = ("ready", "running", "available")
"""These counts are 0 in a member whose workers are off, whatever its store last said."""


def binding_of(template: str, bindings: Iterable[Object]) -> Object | None:
    """Returns the binding of KIND/NAME or KIND/NAMESPACE/NAME."""
    word, _, rest = template.partition("/")
    namespace, _, name = rest.rpartition("/")
    try:
        word = lookup(word).kind
    except UsageError:
        word = word.partition(".")[0]  # a custom resource, named by its kind
    for binding in bindings:
        bound = (binding.get("spec") or {}).get("resource") or {}
        same = str(bound.get("kind")).lower() == word.lower() and bound.get("name") == name
        if same and bound.get("namespace") in (namespace or "default", "", None):
            return binding
    return None


def of_placement(binding: Object | None, condition: Condition) -> bool | float | None:
    if condition.predicate == "exists":
        return binding is not None
    if binding is None:
        return None
    replicas = {each["name"]: each.get("replicas") or 0 for each in binding["spec"].get("clusters") or ()}
    match condition.predicate:
        case "clusters":
            return float(len(replicas))
        case "is on":
            return condition.value in replicas
        case "evicting":
            return float(len(binding["spec"].get("gracefulEvictionTasks") or ()))
    return float(replicas.get(condition.where, 0) if condition.where else sum(replicas.values()))


def is_dark(hosts: Mapping[str, HostStatus]) -> bool:
    """Returns whether none of a member's apiservers runs, so that its objects cannot be seen."""
    return not any(name.startswith("apiserver-") and "." not in name for name in _in_state(hosts, "running"))


def in_the_dark(condition: Condition, hosts: Mapping[str, HostStatus]) -> float | None:
    """Returns what is known of a member that cannot be seen: nothing runs on workers that are off."""
    workers = {name: each for name, each in hosts.items() if each.machine.startswith("worker-") and "." not in name}
    of_what_runs = condition.predicate in _OF_WHAT_RUNS or condition.subject == "endpoints"
    return 0.0 if of_what_runs and len(_in_state(workers, "down")) == len(workers) else None


def _in_state(hosts: Mapping[str, HostStatus], state: str) -> list[str]:
    return [name for name, status in hosts.items() if status.state == state]


def in_all(values: Sequence[Any], negated: bool) -> bool | None:
    """Returns the value with which a predicate, or its negation, holds only if it does in every member."""
    if any(value is not None and bool(value) is negated for value in values):
        return negated
    return None if not values or None in values else not negated
