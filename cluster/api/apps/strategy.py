"""The annotation in which the server counts the changes of a DaemonSet's template."""

from cluster.api.meta import Object, dict_or_empty

TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"


def _count(obj: Object) -> int:
    text = dict_or_empty(obj["metadata"].get("annotations")).get(TEMPLATE_GENERATION)
    return max(1, int(text)) if type(text) is str and text.isascii() and text.isdecimal() and len(text) < 19 else 1


def _set_count(obj: Object, count: int) -> None:
    annotations = obj["metadata"].get("annotations")
    if annotations is None or type(annotations) is dict:
        obj["metadata"]["annotations"] = {**(annotations or {}), TEMPLATE_GENERATION: str(count)}


def prepare_daemon_set(obj: Object, now: str) -> None:
    _set_count(obj, _count(obj))


def complete_daemon_set(new: Object, old: Object) -> None:
    _set_count(new, _count(old) + (new["spec"]["template"] != old["spec"]["template"]))
