"""What the server completes in a new Job, before admission and defaults (Kubernetes: pkg/registry/batch/job)."""

from typing import Any

from cluster.api.batch.validation import PREFIX, UID, expected_labels
from cluster.api.meta import Object, dict_or_empty, name_of, uid_of
from cluster.api.schemas.strategy import init_status


def prepare_job(obj: Object, now: str) -> None:
    """The selector and the labels of its pods, unless `manualSelector` is true."""
    init_status(obj, now)
    spec = dict_or_empty(obj.get("spec"))
    if spec.get("manualSelector") is True:
        return
    labels = expected_labels(name_of(obj), uid_of(obj))
    obj |= _with_entries(obj, ("spec", "template", "metadata", "labels"), labels)
    obj |= _with_entries(obj, ("spec", "selector", "matchLabels"), {PREFIX + UID: uid_of(obj)})


def _with_entries(value: Any, way: tuple[str, ...], entries: dict[str, str]) -> Any:
    """Returns a copy in which the map at the end of the way has these entries too. A wrong shape stays as it is."""
    value = {} if value is None else value
    if type(value) is not dict:
        return value
    return {**value, way[0]: _with_entries(value.get(way[0]), way[1:], entries)} if way else {**entries, **value}
