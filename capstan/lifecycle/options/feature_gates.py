"""Reads and checks the value of `up --feature-gates`."""

from collections.abc import Iterator
from contextlib import contextmanager

from cluster.base.errors import UsageError
from cluster.config import feature_gates
from cluster.config.spec import ClusterSpec

OPTION = "--feature-gates"
HELP = "Kubernetes' feature gates, such as NodeControllerLeaseCircuitBreaker=false; `none` gives all their defaults."


@contextmanager
def _placed() -> Iterator[None]:
    try:
        yield
    except UsageError as error:
        raise UsageError(error.args[0], place=OPTION, remedy=error.remedy) from None


def read(text: str) -> dict[str, bool]:
    """Raises UsageError."""
    if text in ("", "none"):
        return {}
    pairs = (word.partition("=") for word in text.split(","))
    with _placed():
        return feature_gates.read((name.strip(), value.strip()) for name, _, value in pairs)


def check(spec: ClusterSpec) -> None:
    """Raises UsageError for a gate that no component of the cluster would read."""
    components = set() if spec.only else {"kubelet", "controller-manager"}  # a worker may join later
    with _placed():
        feature_gates.check_readers(spec.feature_gates, components - set(spec.without))
