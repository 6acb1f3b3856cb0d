"""The functions with which earlier releases handled the versions of a kind."""

from collections.abc import Sequence

from cluster._kubernetes.api.field_sets import Changes, Path
from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.managed_fields import UPDATE, Entry, Manager, refuse_conflicts, serialize_entries
from cluster._kubernetes.api.meta import Object
from cluster._kubernetes.apiserver.call import Call, VerbHandler

OTHER_VERSION_MANAGER = "\0"


def entries_for_change(manager: Manager, changes: Changes) -> list[Object]:
    fields = frozenset(changes.touched)
    return serialize_entries([Entry(manager.name, UPDATE, manager.version, manager.time, fields, manager.subresource)])


def check_conflicts(others: Sequence[Entry], touched: set[Path]) -> None:
    refuse_conflicts(others, {entry.version: touched for entry in others})


def with_version_conversion(kind: Kind, handler: VerbHandler) -> VerbHandler:
    """Adds the warning of a deprecated version. The verbs convert by themselves today."""

    async def warning(_: Kind, call: Call) -> object:
        call.warn([kind.model.warning] if kind.model and kind.model.warning else [])
        return await handler(kind, call)

    return warning
