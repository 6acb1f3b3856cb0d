"""Defaults of requests for devices."""

from __future__ import annotations

from cluster.api.meta import Object


def _request(request: Object) -> None:
    if request.get("allocationMode") == "ExactCount":
        request.setdefault("count", 1)


DEFAULTS = {"ExactDeviceRequest": _request, "DeviceSubRequest": _request}
