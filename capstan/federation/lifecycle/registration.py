"""Creates, reads and deletes the Clusters of a hub on behalf of a user."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from capstan.federation.execution import members as federation
from capstan.manifests.access import unless_missing
from cluster.api.meta import Object, labels_of, name_of, parse_time
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from cluster.config.spec import ClusterSpec, Member
from cluster.federation.api import names

KIND = names.CLUSTER
LIMIT, PATIENCE = 60.0, 15.0
"""Seconds for which a hub is waited for while it works, and for which one that is up may stay silent."""
_POLL = 0.05
_SEE = "see `federation status`"


async def register(hub: Client, name: str, member: Member, spec: ClusterSpec) -> None:
    """Creates a member's Cluster. One that was there before the member, as after a restore, gets its new address."""
    wanted = federation.cluster_object(name, member, spec)
    address = {"metadata": {"annotations": wanted["metadata"]["annotations"]}}
    try:
        await federation.register(hub, name, member, spec)
        await hub.patch(KIND, name, {**address, "spec": {"apiEndpoint": wanted["spec"]["apiEndpoint"]}})
    except (StatusError, TimeoutError) as error:
        why = str(error) or "no answer in time"
        raise UsageError(f"the hub has not accepted its Cluster: {why}", place=name, status=1) from None


def member_of(cluster: Object) -> Member:
    """Returns the member that a Cluster describes, with the default size."""
    spec = cluster["spec"]
    places = {
        "provider": spec.get("provider", ""),
        "region": spec.get("region", ""),
        "zones": tuple(spec.get("zones", ())),
    }
    return Member(pull=spec.get("syncMode") == "Pull", labels=dict(labels_of(cluster)), **places)


async def wait_ready(hub: Client, members: Sequence[str]) -> None:
    try:
        await federation.wait_ready(hub, members)
    except TimeoutError as error:
        raise UsageError(str(error), remedy=_SEE, status=1) from None


async def wait_manager(hub: Client, stamp: float) -> None:
    """Waits until a manager has renewed its Lease since the wall time `stamp`. Before that, the Clusters show what was
    true when the hub stopped."""
    with suppress(TimeoutError):
        async with asyncio.timeout(LIMIT):
            while True:
                with suppress(StatusError):
                    if (
                        parse_time((await hub.get("Lease", names.MANAGER_LEASE, "kube-system"))["spec"]["renewTime"])
                        >= stamp
                    ):
                        return
                await asyncio.sleep(_POLL)
    raise UsageError(f"no federation-manager leads after {LIMIT:g} s", remedy="see `status`", status=1)


async def clusters(hub: Client, within: float = PATIENCE) -> dict[str, Object]:
    """Returns the Clusters by name. A hub that has just started is asked again. Raises UsageError."""
    with suppress(TimeoutError):
        async with asyncio.timeout(within):
            while True:
                with suppress(StatusError):
                    return {name_of(each): each for each in (await hub.list(names.CLUSTER))["items"]}
                await asyncio.sleep(_POLL)
    raise UsageError(f"the hub has not listed its Clusters within {within:g} s", remedy="see `status`", status=1)


async def unregister(hub: Client, name: str, *, force: bool, within: float = LIMIT) -> None:
    """Deletes a Cluster, and waits until the hub has cleaned up. With `force` the member keeps what it has.

    Raises TimeoutError; the Cluster then goes once the member can be reached."""
    await unless_missing(hub.delete(names.CLUSTER, name))
    if force:
        await unless_missing(hub.patch(names.CLUSTER, name, {"metadata": {"finalizers": None}}))
    async with asyncio.timeout(within):
        for kind, each in ((names.CLUSTER, name), ("Namespace", names.execution_space(name))):
            while await unless_missing(hub.get(kind, each)):  # noqa: ASYNC110
                await asyncio.sleep(_POLL)
