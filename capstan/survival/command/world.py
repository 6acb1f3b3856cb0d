"""Chooses between real containers and the simulator, by the images that are at hand, and then the pod network."""

from collections.abc import Iterable, Iterator
from pathlib import Path

from capstan.runs.pod_network_choice import best_pod_network, described, require_private_network
from capstan.scenario import stated_use
from capstan.scenario.model import WORLDS
from capstan.survival.application.model import Application
from cluster.api import views
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.base.files.state_search import find_images
from cluster.base.program import command_line
from cluster.base.wording import listed
from cluster.config.address_plan import LOOPBACK, PRIVATE
from cluster.proc.platform import IS_LINUX, require_linux
from nodes.images.catalogue import CATALOGUE, why_missing
from nodes.images.entry_point import is_absent, short_name
from nodes.images.reference import Reference
from nodes.images.registry import Registry


def choose_world(application: Application, wanted: str, directory: Path) -> tuple[str, list[str]]:
    """Returns the world, and sentences about what the choice costs."""
    if wanted not in ("", *WORLDS):
        raise UsageError(f"unknown world {wanted!r}", place="--world", remedy=f"one of {', '.join(WORLDS)}")
    if wanted == "sim":
        return "sim", []
    holders = [list(application.templates()), *application.objects("ConfigMap"), *application.objects("Secret")]
    if variable := stated_use.first_in(holders):
        if wanted:
            raise UsageError(f"{variable} has no effect on real containers", place="--world proc", remedy="--world sim")
        return "sim", [f"Only the simulator reads {variable}."]
    commands = f"`{command_line('image', 'pull')}`, `image load` or `image build`"
    if wanted:
        require_linux("real containers", "give --world sim", place="--world proc")
        if missing := [image for image in _unloaded(_tried(application), directory) if not _is_built_in(image)]:
            raise UsageError(
                f"not at hand: {listed(missing)}", place="--world proc", remedy=f"get them with {commands}"
            )
        return "proc", []
    if why := _obstacle():
        return "sim", [f"Real containers do not run here, because {why}."]
    # Loading the images shows trust in the application. Its commands would also run in a built-in image.
    if missing := _unloaded(_all(application), directory):
        how = ", or give --world proc to run the commands of the manifests in built-in images"
        how = how if all(map(_is_built_in, missing)) else ""
        return "sim", [f"For real containers, get the images {listed(missing)} with {commands}{how}."]
    return "proc", []


def refuse_unasked_commands(application: Application, directory: Path) -> None:
    """Raises UsageError unless all images are loaded. A `survive.yaml` that has come with the manifests and names real
    containers is no request of the user's."""
    if missing := _unloaded(_all(application), directory):
        text = f"it asks for real containers, which would run the commands of the manifests in {listed(missing)}"
        raise UsageError(text, place="survive.yaml", remedy="give --world proc if you trust them, or --world sim")


def imitated_images(application: Application, directory: Path) -> tuple[str, ...]:
    """Returns the images for which something else runs than their own program. A built-in shell or Python does run
    the user's own commands."""
    unloaded = _unloaded(_tried(application), directory)
    return tuple(image for image in unloaded if not _is_built_in(image) or CATALOGUE[short_name(image)].program)


def choose_pod_network(wanted: str, world: str) -> tuple[str, list[str]]:
    """Returns the pod network, and sentences about it. Simulated pods gain nothing from private addresses."""
    if not wanted and world == "sim":
        return LOOPBACK, []
    if wanted == PRIVATE and world == "proc":
        require_private_network("--pod-network private")
    name, sentence = (wanted, described(wanted)) if wanted else best_pod_network()
    return name, [sentence]


def _obstacle() -> str:
    if not IS_LINUX:
        return "they need Linux"
    from cluster.proc.sandbox import support

    return (why := support.unavailable()) and f"namespaces are forbidden ({why})"


def _all(application: Application) -> Iterator[Object]:
    return (template for _, template in application.templates())


def _tried(application: Application) -> Iterator[Object]:
    return (template for ref, template in application.templates() if ref in application.workloads or ref.kind == "Job")


def _unloaded(templates: Iterable[Object], directory: Path) -> list[str]:
    registry = Registry(find_images(directory))
    images = dict.fromkeys(image for template in templates for image in views.images(template))
    return [image for image in images if (name := _reference(image)) is None or registry.find(name) is None]


def _is_built_in(image: str) -> bool:
    name = _reference(image)
    return name is not None and not is_absent(image) and not why_missing(name)


def _reference(image: str) -> Reference | None:
    """Returns None for a placeholder that a pipeline replaces. The simulator needs no name."""
    try:
        return Reference.parse(image)
    except UsageError:
        return None
