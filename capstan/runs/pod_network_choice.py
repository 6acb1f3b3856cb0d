"""Chooses the pod network of a run's own cluster on real containers, and refuses one that the machine cannot have."""

from cluster.base.errors import UsageError
from cluster.config.address_plan import LOOPBACK, PRIVATE
from cluster.proc.platform import require_linux


def best_pod_network() -> tuple[str, str]:
    """Returns `private` where the machine allows it and else `loopback`, with a sentence that says which and why."""
    from cluster.proc.netns import support  # a simulated run does without this import

    if why := support.unavailable():
        return LOOPBACK, f"The pod network is loopback, because private is not possible here: {why}."
    return PRIVATE, described(PRIVATE)


def described(pod_network: str) -> str:
    return f"The pod network is {pod_network}."


def require_private_network(place: str) -> None:
    """Raises UsageError if this machine allows no private pod network."""
    require_linux("private networks of pods", "give --pod-network loopback", place=place)
    from cluster.proc.netns import support

    if why := support.unavailable():
        remedy = f"{support.remedy()}; or give --pod-network loopback"
        raise UsageError(f"the pod network private is not possible here: {why}", place=place, remedy=remedy)
