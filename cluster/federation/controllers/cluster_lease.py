"""The heartbeat of a member that pulls: its agent renews a Lease in the hub, and the hub sets Ready=Unknown without it.

The hub measures the silence on its own monotonic clock, from the start of its manager's term at the earliest. It
compares timestamps only for equality, so the clocks of the two clusters need not agree.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.config.spec import FederationSettings
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Ask, Emit, Object, Plan, Update, Verify
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers.reconciler import Reconciler

_NEVER = "ClusterStatusNeverUpdated", "no agent has reported; is a member of this name running, and in the mode pull?"
_STOPPED = "ClusterStatusUnknown", "the member's agent has stopped renewing its Lease in the hub"


@dataclass(slots=True)
class _Renewal:
    due: float = -math.inf
    lease: Object | None = None
    """The hub's answer to the last renewal, or None if that one failed."""


def renewer(settings: FederationSettings, cluster: str) -> Reconciler:
    work = partial(_renew, settings)
    return Reconciler(
        Controller("cluster-lease-controller", (), lambda *_: (), work, memory=_Renewal, extra_keys=(cluster,))
    )


def _renew(settings: FederationSettings, view: View, key: str, ctx: Context) -> Plan:
    """A renewal that fails is not a failure of the plan, since the queue's backoff could outlast the grace."""
    if ctx.monotonic < ctx.memory.due:
        return Plan(requeue_after=ctx.memory.due - ctx.monotonic)
    ctx.memory.due = ctx.monotonic + settings.lease_renew
    spec = {
        "holderIdentity": key,
        "leaseDurationSeconds": math.ceil(settings.lease_duration),
        "renewTime": meta.micro_timestamp(ctx.now),
    }
    return Plan((Ask((partial(_write_lease, ctx.memory, key, spec),), lambda _: ()),), requeue_after=0.0)


async def _write_lease(renewal: _Renewal, cluster: str, spec: Object, client: Client) -> Object:
    """Renews the Lease that the hub has last answered with. So an agent that can send to the hub but receives nothing,
    and therefore gets no Works, stops renewing."""
    metadata = {"name": cluster, "namespace": names.execution_space(cluster)}
    lease, renewal.lease = renewal.lease, None
    try:
        lease = lease or await client.get("Lease", cluster, metadata["namespace"])
        written = await client.update({**lease, "spec": spec})
    except StatusError as error:
        if error.reason != "NotFound":
            raise
        head = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}
        written = await client.create({**head, "metadata": metadata, "spec": spec})
    renewal.lease = written
    return written


def monitor(settings: FederationSettings) -> Reconciler:
    kinds, work = (names.CLUSTER, "Lease"), partial(reconcile, settings)
    return Reconciler(Controller("cluster-monitor", kinds, _keys, work, memory=dict, observe=observe))


def observe(last_signs: dict[str, float], kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    """Records when each member last gave a sign of life."""
    name = meta.name_of(new or old or {})
    if kind == names.CLUSTER:
        if new is None:
            last_signs.pop(name, None)
        elif names.readiness(old) != names.readiness(new) or fields_changed(old, new, "spec.syncMode", "metadata.uid"):
            last_signs[name] = monotonic
    elif renewed_by(old, new):
        last_signs[name] = monotonic


def renewed_by(old: Object | None, new: Object | None) -> str:
    """Returns the member whose agent has made this change of a Lease, or ""."""
    if new is None or not fields_changed(old, new, "spec.renewTime"):
        return ""
    return meta.name_of(new) if meta.namespace_of(new) == names.execution_space(meta.name_of(new)) else ""


def reconcile(settings: FederationSettings, view: View, key: str, ctx: Context) -> Plan:
    cluster = view.get(names.CLUSTER, "", key)
    if cluster is None or not names.pulls(cluster) or (ready := names.readiness(cluster)) == "Unknown":
        return DONE
    left = ctx.memory[key] + (settings.monitor_grace if ready else settings.startup_grace) - ctx.monotonic
    if left > 0:
        return Plan(requeue_after=left)
    space, status = names.execution_space(key), cluster.get("status") or {}
    lease, why = view.get("Lease", space, key), _STOPPED if ready else _NEVER
    conditions = meta.set_condition(status.get("conditions") or (), "Ready", "Unknown", *why, meta.timestamp(ctx.now))
    # A live read shows whether the agent is silent or the watch lags.
    check = Verify("Lease", space, key, "unchanged", "", lease["metadata"]["resourceVersion"] if lease else "")
    write = Update({**cluster, "status": {**status, "conditions": conditions}}, "status")
    return Plan((check, write, Emit(cluster, "Warning", *why)))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == names.CLUSTER and new is not None:
        yield meta.name_of(new)
