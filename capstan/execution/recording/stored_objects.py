"""Reads objects from the disks of the store's members, so that a fault can name a pod while the API is away."""

from typing import Any

from capstan.execution.context import RunContext
from cluster.api.kinds import KINDS
from cluster.base.errors import HaltError
from cluster.bus.wire import WireError, unpack
from cluster.config.spec import OWN_KEY_SPACE
from store.config import Config
from store.mvcc.values import prefix_end
from store.offline import read_disk, read_state, survey


async def list_from_disk(context: RunContext, kind: str) -> dict[str, Any] | None:
    """Returns a list like an apiserver's, from the member with the newest log. Returns None if no disk can be read."""
    spec = context.spec
    if spec.engine not in OWN_KEY_SPACE or any(name.startswith("store") for name in spec.replace):
        return None
    config = Config((), quota_bytes=int(spec.store_options.get("quota_bytes", Config(()).quota_bytes)))
    prefix, items = KINDS[kind].storage_prefix.encode(), []
    try:
        disks = {name: context.world.disk_of(name) for name in context.members}
        newest = survey({name: await read_disk(name, disk) for name, disk in disks.items()}).newest
        if newest is None:
            return None
        space = (await read_state(context.world.disk_of(newest.name), config)).space
        for _, value, _, modified, *_ in space.walk(prefix, prefix_end(prefix), 0):
            stored = unpack(value)
            metadata = {**stored["metadata"], "resourceVersion": str(modified)}
            items.append({"kind": kind, **stored, "metadata": metadata})
    except HaltError, OSError, KeyError, WireError:  # a member that runs may have removed a file meanwhile
        return None
    return {"metadata": {"resourceVersion": str(space.revision)}, "items": items}
