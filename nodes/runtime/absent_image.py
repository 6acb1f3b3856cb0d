"""The messages for a container that runs without its real image."""

from cluster.api.placeholders import IMITATION_ID
from nodes.images.catalogue import CATALOGUE
from nodes.images.entry_point import is_absent


def how_to_load(image: str) -> str:
    return f"to run the real image: `capstan image pull {image}`, or `capstan image load FILE`; then delete the pod"


def absent_warning(image: str, what_runs: str) -> str:
    """Returns the text of the Event ImageAbsent, or "" if a built-in image stands for this one."""
    return f'image "{image}" is absent, so {what_runs}; {how_to_load(image)}' if is_absent(image) else ""


def imitation_warning(image: str, image_id: str) -> str:
    """Returns the text of the Event Imitation, or "" if no imitation runs in a container with this imageID."""
    if not image_id.startswith(IMITATION_ID):
        return ""
    name, _, built = image_id.removeprefix(IMITATION_ID).partition("@")
    remedy = "to run the real one, pull the image in your FROM and build again" if built else how_to_load(image)
    return f'a small imitation of {name} runs for the image "{image}" ({CATALOGUE[name].about}); {remedy}'


def why_not_found(image: str) -> str:
    """Explains why a command is missing in a container whose image the node does not have."""
    state = "is absent" if is_absent(image) else "is built in"
    return f'image "{image}" {state}, so only the commands of this machine are there; {how_to_load(image)}'
