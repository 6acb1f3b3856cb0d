"""Chooses between real containers and the simulator, by the images that are at hand, and then the pod network."""

from __future__ import annotations

import sys
from pathlib import Path

from cluster._base.address_plan import LOOPBACK, PRIVATE
from cluster._base.errors import UsageError
from cluster._base.program import command_line
from cluster._base.state_search import find_images
from cluster._containers.images.catalogue import CATALOGUE, why_missing
from cluster._containers.images.entry_point import is_absent, short_name
from cluster._containers.images.reference import Reference
from cluster._containers.images.registry import Registry
from cluster._entrances.admin.pod_network_choice import best_pod_network, described, require_private_network
from cluster._experiments.scenario.model import WORLDS
from cluster._experiments.survival.application import Application
from cluster._experiments.survival.trials import listed
from cluster._kubernetes.api import views
from cluster._world.proc.platform import require_linux


def choose_world(application: Application, wanted: str, directory: Path) -> tuple[str, list[str]]:
    """Returns the world, and sentences about what that choice costs."""
    if wanted not in ("", *WORLDS):
        raise UsageError(f"unknown world {wanted!r}", place="--world", remedy=f"one of {', '.join(WORLDS)}")
    if wanted == "sim":
        return "sim", []
    if wanted:
        require_linux()
    elif why := _obstacle():
        return "sim", [f"Real containers do not run here, because {why}."]
    registry = Registry(find_images(directory))
    unloaded = [image for image in _images(application) if not _is_loaded(image, registry)]
    if missing := [image for image in unloaded if is_absent(image) or why_missing(Reference.parse(image))]:
        commands = f"`{command_line('image', 'pull')}`, `image load` or `image build`"
        if wanted:
            raise UsageError(
                f"not at hand: {listed(missing)}", place="--world proc", remedy=f"get them with {commands}"
            )
        return "sim", [f"For real containers, get the images {listed(missing)} with {commands}."]
    if small := [image for image in unloaded if CATALOGUE[short_name(image)].program]:
        return "proc", [f"Small built-in programs ran for {listed(small)}; `image pull` gets the real ones."]
    return "proc", []


def choose_pod_network(wanted: str, world: str) -> tuple[str, list[str]]:
    """Returns the pod network, and sentences about it. Simulated pods gain nothing from private addresses."""
    if not wanted and world == "sim":
        return LOOPBACK, []
    if wanted == PRIVATE and world == "proc":
        require_private_network("--pod-network private")
    name, sentence = (wanted, described(wanted)) if wanted else best_pod_network()
    return name, [sentence]


def _obstacle() -> str:
    if sys.platform != "linux":
        return "they need Linux"
    from cluster._world.proc.sandbox import support

    return (why := support.unavailable()) and f"namespaces are forbidden ({why})"


def _images(application: Application) -> list[str]:
    pods = [each.pod for each in application.workloads.values()]
    jobs = ((each.get("spec") or {}).get("template") or {} for each in application.objects("Job"))
    pods += [each["spec"] for each in jobs if each.get("spec")]
    return list(dict.fromkeys(image for pod in pods for image in views.images({"spec": pod})))


def _is_loaded(image: str, registry: Registry) -> bool:
    try:
        return registry.find(Reference.parse(image)) is not None
    except UsageError as error:
        raise UsageError(f"{image!r} is no name of an image", remedy=error.remedy) from None
