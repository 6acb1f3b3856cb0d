"""kube-proxy's one decision, as `capstan why` reads it."""

from cluster.journal.decisions.values import Decision, Saw


def routed(service: str, endpoints: int, kind: str, key: str, revision: int, *, is_gone: bool = False) -> Decision:
    """A Service has so many ready endpoints now, after a change of the Service or EndpointSlice with this key."""
    seen = Saw(f"{kind}/{key}", revision, ("removed",) if is_gone else ("created", "ready", "removed"))
    return Decision(f"Service/{service}", "service-routed", {"endpoints": endpoints}, (seen,))
