"""Compares what a scenario needs with what this machine has, before anything of its run is started or written."""

from dataclasses import replace
from pathlib import Path

from capstan.connection.cluster_folder import load_spec
from capstan.execution import helm
from capstan.execution.context import RunEnvironment, cluster_spec
from capstan.runs.pod_network_choice import require_private_network
from capstan.scenario.images import named_images, required_images
from capstan.scenario.model import COMMAND, Scenario
from capstan.scenario.semantics import POD_ADDONS, possible_worlds, queries
from capstan.scenario.workloads.own_client import missing_extras
from cluster.base.errors import UsageError
from cluster.base.files.state_search import find_images
from cluster.base.libraries import install_command
from cluster.base.program import command_line
from cluster.base.wording import plural
from cluster.config.spec import ClusterSpec
from cluster.proc.platform import USE_LINUX, require_linux
from cluster.topology import upstream_programs
from nodes.images.catalogue import CATALOGUE
from nodes.images.reference import Reference
from nodes.images.registry import REGISTRY, Registry


def with_own_images(scenario: Scenario) -> Scenario:
    """Returns the scenario with the built-in names that the images at hand have.

    The simulator reads no image, so the verdict has to say where it took one of these for the built-in one."""
    names = {reference.name for reference in Registry(find_images()).references()}
    return replace(scenario, own_images=tuple(sorted(names & CATALOGUE.keys())))


def check_requirements(scenario: Scenario, cluster: Path | None = None) -> None:
    """Raises UsageError, with the commands that mend it, if a run on real processes lacks a program, a real image,
    its pod network or the library of a ready client. `cluster` is the folder of the running cluster in which it will
    run, if it gets none of its own."""
    from cluster.proc.programs import check_programs  # a simulated run does without this import

    helm.refuse_impossible(scenario)
    if _needs_real_pods(scenario):
        remedy = "give --world sim" if "sim" in possible_worlds(scenario) else USE_LINUX
        require_linux("the pods of this scenario run programs, which", remedy, place=scenario.place)
    if cluster is None:
        spec = cluster_spec(scenario, RunEnvironment("proc"))
        check_programs(upstream_programs(spec).values())
        _check_pod_network(spec, scenario.place)
    state = find_images().parent if cluster is None else cluster.absolute().parent
    folder = None if state.parent == Path.cwd() else state.parent
    registry = Registry(state / REGISTRY)
    images = _missing_images(scenario, cluster, registry) if scenario.real_images else []
    needs = [f"the real {plural('image', len(images))} {', '.join(images)}"] if images else []
    commands = [_command_for(image, registry, folder) for image in images]
    if extras := missing_extras(scenario):
        needs.append(f"the {plural('extra', len(extras))} {', '.join(extras)} for its clients")
        commands.append(install_command(extras))
    if needs:
        remedy = "\n    ".join(["run this first:", *commands])
        raise UsageError(f"this scenario needs {' and '.join(needs)}", place=scenario.place, remedy=remedy)


def _needs_real_pods(scenario: Scenario) -> bool:
    shape = scenario.shape
    asked = (each.asks_service or each.runs_program or each.type == COMMAND for each in scenario.workloads)
    has_programs = scenario.real_images or shape.charts or any(name in POD_ADDONS for name in shape.addons)
    return bool(any(asked) or has_programs or any(queries(scenario)))


def _command_for(image: str, registry: Registry, folder: Path | None) -> str:
    """An image that the user has built on a built-in base is in no registry, so its base has to be pulled."""
    built = registry.find(Reference.parse(image))
    if built is None:
        return command_line("image", "pull", image, folder=folder)
    return f"{command_line('image', 'pull', built.config.base, folder=folder)}  # and then build {image} again"


def _check_pod_network(spec: ClusterSpec, place: str) -> None:
    if spec.addresses.private and spec.pack:
        remedy = "give it `cluster: {pack: 0}`, or give --pod-network loopback"
        raise UsageError("packed workers cannot have the pod network private", place=place, remedy=remedy)
    if spec.addresses.private:
        require_private_network(place)


def _missing_images(scenario: Scenario, cluster: Path | None, registry: Registry) -> list[str]:
    if cluster is None and not named_images(scenario) and not scenario.shape.charts:
        remedy = "name the manifests under cluster.objects or with -f, name a cluster with --cluster, or leave it out"
        raise UsageError("`realImages` is set, but the scenario names no image", place=scenario.place, remedy=remedy)
    _check_runtime(scenario, cluster)
    if cluster is not None and load_spec(cluster).pull:
        return []
    return [image for image in required_images(scenario) if not _is_real(image, registry, scenario)]


def _check_runtime(scenario: Scenario, cluster: Path | None) -> None:
    from cluster.proc.sandbox import support

    text = "this scenario needs real images, which do not run"
    if cluster is not None:
        if (runtime := load_spec(cluster).runtime) != "container":
            remedy = "use a cluster with the runtime container, or a new one (without --cluster)"
            raise UsageError(f"{text} with the runtime {runtime}", place=scenario.place, remedy=remedy)
    elif cluster_spec(scenario, RunEnvironment("proc")).pack:
        raise UsageError(f"{text} on packed workers", place=scenario.place, remedy="cluster: {pack: 0}")
    elif why := support.unavailable():
        text = f"{text} where namespaces are forbidden ({why})"
        raise UsageError(text, place=scenario.place, remedy=support.remedy())


def _is_real(image: str, registry: Registry, scenario: Scenario) -> bool:
    try:
        reference = Reference.parse(image)
    except UsageError as error:
        raise UsageError(f"{image!r} is no name of an image", place=scenario.place, remedy=error.remedy) from None
    found = registry.find(reference)
    return found is not None and bool(found.config.layers)
