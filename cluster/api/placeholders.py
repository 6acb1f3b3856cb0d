"""Recognises the containers in which a placeholder, or a guess of the simulator, stands in for the real program."""

from collections.abc import Mapping
from typing import Any

PLACEHOLDER_ID = "placeholder://"
"""The beginning of the imageID of a container whose image the node does not have."""
BUILTIN_ID = "builtin://"
"""The beginning of the imageID of a real container in which one of Capstan's own small programs runs."""
GUESS_ID = "guessed://"
"""The beginning of the imageID of a simulated container whose behaviour is a guess. An Event can be lost or expire, and
this stays."""


def placeholder_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images for which a placeholder runs in the pod."""
    return [
        entry.get("image", "")
        for entry in _statuses(pod)
        if str(entry.get("imageID")).startswith(PLACEHOLDER_ID) and "running" in (entry.get("state") or {})
    ]


def guessed_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers about which the simulator has guessed."""
    return [entry.get("image", "") for entry in _statuses(pod) if str(entry.get("imageID")).startswith(GUESS_ID)]


def builtin_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers for which a built-in image was started."""
    return [entry.get("image", "") for entry in _statuses(pod) if str(entry.get("imageID")).startswith(BUILTIN_ID)]


def started_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers that have been started."""
    return [entry.get("image", "") for entry in _statuses(pod) if entry.get("imageID")]


def _statuses(pod: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    status = pod.get("status") or {}
    return [entry for part in ("initContainerStatuses", "containerStatuses") for entry in status.get(part) or ()]


def marked_status(status: str, pod: Mapping[str, Any]) -> str:
    """Returns the STATUS of Capstan's own views: "Running:Placeholder" where kubectl shows "Running"."""
    return f"{status}:Placeholder" if placeholder_images(pod) else status
