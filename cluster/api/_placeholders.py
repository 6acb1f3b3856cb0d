"""Recognises the containers in which a placeholder stands in for an image that the node does not have."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

PLACEHOLDER_ID = "placeholder://"
"""The beginning of the imageID of such a container."""


def placeholder_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images for which a placeholder runs in the pod."""
    status = pod.get("status") or {}
    return [
        entry.get("image", "")
        for part in ("initContainerStatuses", "containerStatuses")
        for entry in status.get(part) or ()
        if str(entry.get("imageID")).startswith(PLACEHOLDER_ID) and "running" in (entry.get("state") or {})
    ]


def marked_status(status: str, pod: Mapping[str, Any]) -> str:
    """Returns the STATUS of Capstan's own views: "Running:Placeholder" where kubectl shows "Running"."""
    return f"{status}:Placeholder" if placeholder_images(pod) else status
