"""The structs of the schema tables, each beside the message that Kubernetes has in its place."""

from cluster.api.schemas.conversion import served_versions, struct_of
from cluster.api.schemas.schema import ListOf, MapOf, Struct
from cluster.api.wire import messages


def element(type):
    while isinstance(type, ListOf | MapOf):
        type = type.item if isinstance(type, ListOf) else type.value
    return type


def field_pairs():
    """(struct, its field or None, the message's field) for every field of every kind that is served."""
    waiting = [
        (struct_of(k.kind, k.api_version), messages.message_of(k.api_version, k.kind)) for k in served_versions()
    ]
    seen = set(waiting)
    for struct, message in waiting:
        for name, theirs in messages.json_fields(message).items():
            ours = struct.field(name)
            yield struct, ours, theirs
            if ours and isinstance(inner := element(ours.type), Struct) and (inner, theirs.type) not in seen:
                seen.add((inner, theirs.type))
                waiting.append((inner, theirs.type))
