"""The status of a new APIService."""

from cluster.api.meta import Object, dict_or_empty, set_condition

LOCAL = ("True", "Local", "Local APIServices are always available")


def prepare(obj: Object, now: str) -> None:
    """One with a Service gets its condition when an apiserver has checked that Service."""
    is_local = not dict_or_empty(obj.get("spec")).get("service")
    obj["status"] = {"conditions": set_condition((), "Available", *LOCAL, now)} if is_local else {}
