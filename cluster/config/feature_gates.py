"""The feature gates of Kubernetes that change how a cluster reacts to a fault, under their names there.

Their defaults are those of the release that the cluster reports. A user sets them to get an earlier release's reaction.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from cluster.base.errors import UsageError

type FeatureGates = Mapping[str, bool]
"""The gates that the user has set. All others have their defaults."""

LEASE_CIRCUIT_BREAKER = "NodeControllerLeaseCircuitBreaker"
STATUS_ON_KUBELET_RESTART = "ChangeContainerStatusOnKubeletRestart"
_VALUES = {"true": True, "false": False}


@dataclass(frozen=True, slots=True)
class Gate:
    default: bool
    component: str
    """The component that reads the gate."""


GATES: Mapping[str, Gate] = {
    STATUS_ON_KUBELET_RESTART: Gate(False, "kubelet"),
    LEASE_CIRCUIT_BREAKER: Gate(True, "controller-manager"),
}


def is_enabled(gates: FeatureGates, name: str) -> bool:
    return gates.get(name, GATES[name].default)


def of_component(gates: FeatureGates, component: str) -> dict[str, bool]:
    return {name: value for name, value in gates.items() if GATES[name].component == component}


def read(pairs: Iterable[tuple[str, object]]) -> dict[str, bool]:
    """Takes names with booleans or their words. Raises UsageError, without a place."""
    gates: dict[str, bool] = {}
    for name, written in pairs:
        if name not in GATES:
            raise UsageError(f"unknown feature gate {name!r}", remedy=f"one of {', '.join(GATES)}")
        value = _VALUES.get(str(written).lower())
        if value is None:
            raise UsageError(f"the feature gate {name} is not true or false", remedy=f"{name}=true or {name}=false")
        if gates.setdefault(name, value) != value:
            raise UsageError(f"the feature gate {name} is both true and false", remedy="name it once")
    return gates


def check_readers(gates: FeatureGates, components: Collection[str]) -> None:
    """Raises UsageError, without a place, for a gate that none of a cluster's `components` reads."""
    for name in gates:
        if (reader := GATES[name].component) not in components:
            raise UsageError(f"the feature gate {name} has no effect without a {reader}", remedy="leave it out")


def as_flag(gates: FeatureGates) -> str:
    """Returns the value of `--feature-gates`, which is the same for `up` and for Kubernetes' programs."""
    return ",".join(f"{name}={str(value).lower()}" for name, value in gates.items())
