"""The subresource certificatesigningrequests/NAME/approval, which changes conditions and metadata only.

Which users may approve is decided by `admission/certificates.py`. Source: Kubernetes,
pkg/registry/certificates/certificates/strategy.go.
"""

from collections.abc import Callable
from functools import partial

from cluster.api import meta as m
from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.patching.patch import apply
from cluster.apiserver import errors
from cluster.apiserver.call import Call
from cluster.apiserver.registry.decoder import decode, decode_request_object
from cluster.apiserver.registry.strategy import (
    PreparedWrite,
    check_preconditions,
    default_and_validate,
    finish_update,
)
from cluster.apiserver.registry.subresources import metadata_through_status
from cluster.apiserver.registry.writes import WriteVerbs

SUBRESOURCE = "approval"


def set_approval_conditions(kind: Kind, stamp: str, old: Object, given: Object) -> PreparedWrite:
    """Take over metadata and conditions; those without times get `stamp`. Certificate and spec stay."""
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    status = given.get("status")
    found = (status.get("conditions") if type(status) is dict else None) or []
    conditions = found
    if type(found) is list and all(type(condition) is dict for condition in found):
        conditions = [{"lastUpdateTime": stamp, "lastTransitionTime": stamp, **_without_empty_times(c)} for c in found]
    metadata = old["metadata"] | {name: given["metadata"].get(name) for name in metadata_through_status(kind)}
    new = {**old, "metadata": metadata, "status": {**(old.get("status") or {}), "conditions": conditions}}
    return finish_update(old, default_and_validate(kind, new, old, subresource=SUBRESOURCE))


def _without_empty_times(condition: Object) -> Object:
    """Without times that are empty, as kubectl sends them."""
    times = ("lastUpdateTime", "lastTransitionTime")
    return {name: value for name, value in condition.items() if value is not None or name not in times}


class Approvals:
    def __init__(self, writes: WriteVerbs, now: Callable[[], float]) -> None:
        self._writes = writes
        self._now = now

    async def update(self, kind: Kind, call: Call) -> Object:
        given = decode_request_object(kind, call)
        stamp = m.timestamp(self._now())
        return await self._writes.change_status(
            kind, m.name_of(given), call, partial(set_approval_conditions, kind, stamp, given=given), SUBRESOURCE
        )

    async def patch(self, kind: Kind, call: Call) -> Object:
        patch, type, stamp = call.args.any("patch"), call.args.text("type"), m.timestamp(self._now())
        if type == "apply":
            raise errors.bad_request("an approval is updated or patched, not applied")

        def change(old: Object) -> PreparedWrite:
            new = decode(kind, apply(old, patch, type), call, patch)
            if m.name_of(new) != m.name_of(old):
                raise errors.bad_request("a patch may not change name or namespace")
            return set_approval_conditions(kind, stamp, old, new)

        return await self._writes.change_status(kind, call.args.key(kind), call, change, SUBRESOURCE)
