"""Recognises the containers in which a placeholder, an imitation or a guess stands in for the real program."""

from collections.abc import Mapping
from typing import Any

PLACEHOLDER_ID = "placeholder://"
"""The beginning of the imageID of a container whose image the node does not have."""
BUILTIN_ID = "builtin://"
"""The beginning of the imageID of a real container that runs without the files of its image."""
IMITATION_ID = "imitation://"
"""It is this instead if one of Capstan's own small programs runs there in the place of a real server."""
GUESS_ID = "guessed://"
"""The beginning of the imageID of a simulated container whose behaviour is a guess. An Event can be lost or expire, and
this stays."""
IMITATION, NOT_PULLED = "Imitation", "NotPulled"
"""The reasons of Events. The second takes the place of Pulled where a container runs without its image."""


def placeholder_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images for which a placeholder runs in the pod."""
    return _running_images(pod, PLACEHOLDER_ID)


def _running_images(pod: Mapping[str, Any], prefix: str) -> list[str]:
    return [
        entry.get("image", "")
        for entry in _statuses(pod)
        if str(entry.get("imageID")).startswith(prefix) and "running" in (entry.get("state") or {})
    ]


def guessed_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers about which the simulator has guessed."""
    return [entry.get("image", "") for entry in _statuses(pod) if str(entry.get("imageID")).startswith(GUESS_ID)]


def builtin_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers for which a built-in image was started."""
    prefixes = BUILTIN_ID, IMITATION_ID
    return [entry.get("image", "") for entry in _statuses(pod) if str(entry.get("imageID")).startswith(prefixes)]


def started_images(pod: Mapping[str, Any]) -> list[str]:
    """Returns the images of the pod's containers that have been started."""
    return [entry.get("image", "") for entry in _statuses(pod) if entry.get("imageID")]


def _statuses(pod: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    status = pod.get("status") or {}
    return [entry for part in ("initContainerStatuses", "containerStatuses") for entry in status.get(part) or ()]


def marked_status(status: str, pod: Mapping[str, Any]) -> str:
    """Returns the STATUS of Capstan's own views, such as "Running:Placeholder" where kubectl shows "Running"."""
    if placeholder_images(pod):
        return f"{status}:Placeholder"
    if status == "Running" and _running_images(pod, IMITATION_ID):
        return f"{status}:Imitation"
    return status
