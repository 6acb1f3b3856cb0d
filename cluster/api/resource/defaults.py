"""Defaults of requests for devices."""

from cluster.api.meta import Object, deep_copy, dict_or_empty, list_or_empty


def _request(request: Object) -> None:
    if request.get("allocationMode") == "ExactCount":
        request.setdefault("count", 1)


DEFAULTS = {"ExactDeviceRequest": _request, "DeviceSubRequest": _request}


def stamp_taints(obj: Object, now: str) -> None:
    """Gives the taints of a new ResourceSlice or DeviceTaintRule the time at which they were added."""
    spec = obj["spec"] = deep_copy(obj.get("spec"))
    devices = list_or_empty(dict_or_empty(spec).get("devices"))
    taints = [taint for device in devices for taint in list_or_empty(dict_or_empty(device).get("taints"))]
    for taint in (*taints, dict_or_empty(spec).get("taint")):
        if isinstance(taint, dict) and taint.get("timeAdded") is None:
            taint["timeAdded"] = now
