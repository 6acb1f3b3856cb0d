"""Says whether a scenario's cluster can have its feature gates, and which of them a running cluster lacks."""

from capstan.scenario.model import ClusterShape
from cluster.config import feature_gates
from cluster.config.spec import ClusterSpec


def check_gates(shape: ClusterShape) -> None:
    """Raises UsageError, without a place, for a gate that is unknown or that no component would read."""
    components = {"kubelet", "controller-manager"} if shape.only == "cluster" else set()
    feature_gates.check_readers(gates_of(shape), components)


def gates_of(shape: ClusterShape) -> dict[str, bool]:
    return feature_gates.read(shape.feature_gates.items())


def missing_gates(shape: ClusterShape, spec: ClusterSpec) -> list[str]:
    """Returns the option of `up` that a running cluster would have needed for the shape's gates."""
    wanted = gates_of(shape)
    if all(feature_gates.is_enabled(spec.feature_gates, name) == value for name, value in wanted.items()):
        return []
    return [f"`up --feature-gates {feature_gates.as_flag(wanted)}`"]
