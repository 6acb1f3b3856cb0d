"""The status of a new APIService."""

from __future__ import annotations

from cluster._kubernetes.api.meta import Object, dict_or_empty, set_condition


def prepare(obj: Object, now: str) -> None:
    state = ("True", "Local", "Local APIServices are always available")
    if dict_or_empty(obj.get("spec")).get("service"):
        state = ("False", "NotAggregated", "this cluster forwards no requests to other API servers")
    obj["status"] = {"conditions": set_condition((), "Available", *state, now)}
