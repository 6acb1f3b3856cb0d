"""Reads a ChaosEngine of Litmus: its experiments on pods and nodes become a timeline, one after the other.

As in Litmus, a variable that the engine does not set comes from the ChaosExperiment of that name: the one in the same
file, or else that of Litmus' hub. An empty variable has the default of the experiment's program. Any variable, probe or
experiment without a counterpart is a problem with its place. A variable that Litmus would not read either gets a note.
The scenario is checked as one of Chaos Mesh is.
"""

from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any

from capstan.scenario import yaml_source
from capstan.scenario.importers.chaosmesh.faults import MeshConverter
from capstan.scenario.importers.chaosmesh.reader import scenario, take_objects, word
from capstan.scenario.importers.chaosmesh.selectors import FieldReader, read_items
from capstan.scenario.importers.litmus import application
from capstan.scenario.importers.litmus.application import PodGroup
from capstan.scenario.importers.litmus.experiment import Experiment
from capstan.scenario.importers.litmus.faults import EXPERIMENTS, ON_NODES
from capstan.scenario.importers.litmus.targets import choose_nodes, choose_pods
from capstan.scenario.model import Scenario, Step
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.yaml_source import YamlPart

Variables = dict[str, YamlPart | None]
"""Variables by name. An empty one is None."""
GROUP = "litmuschaos.io/"
_OWN_FIELDS = (
    *("chaosServiceAccount", "annotationCheck", "jobCleanUpPolicy", "components", "monitoring"),
    *("terminationGracePeriodSeconds", "defaultHealthCheck"),
)
_OWN_VARIABLES = (
    *("LIB", "LIB_IMAGE", "LIB_IMAGE_PULL_POLICY", "TC_IMAGE", "STRESS_IMAGE", "CONTAINER_RUNTIME", "SOCKET_PATH"),
    *("PROXY_PORT", "SET_HELPER_DATA", "INSTANCE_ID", "STATUS_CHECK_DELAY", "STATUS_CHECK_TIMEOUT"),
    *("DEFAULT_HEALTH_CHECK", "TERMINATION_GRACE_PERIOD_SECONDS", "CHAOS_KILL_COMMAND"),
    *("CONTAINER_PATH", "CONTAINER_API_TIMEOUT", "DATA_BLOCK_SIZE", "SSH_USER"),
    *("CHAOSENGINE", "CHAOS_SERVICE_ACCOUNT", "CHAOS_UID", "EXPERIMENT_NAME", "JOB_CLEANUP_POLICY", "POD_NAME"),
)
_OWN_COMPONENTS = (
    *("configMaps", "secrets", "experimentAnnotations", "experimentImage", "experimentImagePullSecrets"),
    *("nodeSelector", "resources", "statusCheckTimeouts", "tolerations"),
)
"""These three only say how the pods of Litmus itself run."""
_WITHOUT_COUNTERPART: Mapping[str, Mapping[str, str]] = {
    "*": {"POD_TERMINATION_ORDER": "random", "AUXILIARY_APPINFO": "", "CHAOS_NAMESPACE": ""},
    "pod-delete": {"RANDOMNESS": "false", "INTER_POD_KILL_INTERVAL_SECONDS": "0"},
    "container-kill": {"SIGNAL": "sigkill", "INTER_POD_KILL_INTERVAL_SECONDS": "0"},
    "pod-cpu-hog-exec": {"CHAOS_INJECT_COMMAND": "md5sum /dev/zero"},
    "pod-network-*": {
        "NETWORK_INTERFACE": "eth0",
        **dict.fromkeys(("DESTINATION_IPS", "DESTINATION_HOSTS", "DESTINATION_PORTS", "SOURCE_PORTS"), ""),
    },
    "pod-network-partition": dict.fromkeys(("POD_SELECTOR", "NAMESPACE_SELECTOR", "PORTS"), ""),
    "pod-dns-error": {"CHAOS_TYPE": "error"},
    "pod-http-*": {"NETWORK_INTERFACE": "eth0", "CONTENT_ENCODING": ""},
}
"""Maps a pattern of experiments to the variables that only Litmus reads, each with the one value that fits."""
_HUB: Mapping[str, Mapping[str, str]] = {
    "pod-delete": {"TOTAL_CHAOS_DURATION": "15", "CHAOS_INTERVAL": "5", "FORCE": "true"},
    "pod-cpu-hog": {"CPU_CORES": "1"},
    "pod-memory-hog": {"NUMBER_OF_WORKERS": "1"},
    "pod-memory-hog-exec": {"TOTAL_CHAOS_DURATION": "60"},
    "pod-network-partition": {"TOTAL_CHAOS_DURATION": "60"},
    "node-cpu-hog": {"TOTAL_CHAOS_DURATION": "60"},
    "node-memory-hog": {"TOTAL_CHAOS_DURATION": "120"},
    "node-io-stress": {"FILESYSTEM_UTILIZATION_PERCENTAGE": "10"},
    "kubelet-service-kill": {"TOTAL_CHAOS_DURATION": "60"},
    "node-restart": {"TOTAL_CHAOS_DURATION": "60"},
    "node-poweroff": {"TOTAL_CHAOS_DURATION": "60", "REBOOT_COMMAND": "sudo systemctl poweroff --force --force"},
    "pod-http-latency": {"LATENCY": "2000"},
}
"""The variables in which the ChaosExperiments of Litmus' hub differ from the defaults of their programs."""
_REFUSED: Mapping[str, tuple[str, str]] = {
    **dict.fromkeys(
        ("ec2-stop-*", "ec2-terminate-*", "gcp-vm-instance-stop*", "azure-instance-stop", "vm-poweroff"),
        ("it stops a machine through its provider's API, and no provider runs these machines", "use node-poweroff"),
    ),
    "redfish-node-restart": ("it calls a server's management controller, which these lack", "use node-restart"),
    **dict.fromkeys(
        ("ebs-loss-*", "gcp-vm-disk-loss*", "azure-disk-loss"),
        ("it detaches a disk through its provider's API", "in a scenario, `disk` with `way: error` fails a volume"),
    ),
}
"""Maps a pattern of experiments on the machines of a provider to the reason for their refusal, and its remedy."""


def read(text: str, place: str, objects: Sequence[Mapping[str, Any]] = ()) -> Scenario:
    """Returns the scenario, in which all engines of the file begin at the same time. Raises FileError."""
    parts, mesh = yaml_source.compose_all(text, place), MeshConverter(ParseContext(place))
    for part in parts:
        if word(part, "apiVersion").startswith("argoproj.io/"):
            mesh.problem(part, "this is a workflow of Litmus for Argo", "put each ChaosEngine of it into a file")
    mesh.reading.problems.raise_if_any()
    resources = take_objects(parts, GROUP, mesh, objects)
    engines = [part for part in resources if word(part, "kind") != "ChaosExperiment"] or resources
    installed = dict(_installed(part, mesh) for part in resources if word(part, "kind") == "ChaosExperiment")
    groups = [steps for part in engines if (steps := _engine(part, installed, mesh))]
    return scenario(engines[0], groups, "Litmus", text, mesh)


def _installed(part: YamlPart, mesh: MeshConverter) -> tuple[str, Variables]:
    """Returns the name and the variables of a ChaosExperiment. Its other fields only say how Litmus itself runs."""
    definition = part.fields().get("spec", part).fields().get("definition", part)
    return word(part.fields().get("metadata", part), "name"), _env(definition, mesh)


def _engine(part: YamlPart, installed: Mapping[str, Variables], mesh: MeshConverter) -> list[Step]:
    if (kind := word(part, "kind")) != "ChaosEngine":
        mesh.problem(part, f"of the files of Litmus only a ChaosEngine is read, and this is a {kind}", "run its engine")
        return []
    if (spec := FieldReader(part, mesh.reading).required("spec", "of a ChaosEngine")) is None:
        return []
    given = FieldReader(spec, mesh.reading)
    if given.text("engineState", "active") != "active":
        mesh.problem(spec.fields()["engineState"], "the engine is stopped", "engineState: active")
    _note_own([name for name in _OWN_FIELDS if given.optional(name) is not None], mesh)
    namespace = word(part.fields().get("metadata", part), "namespace") or "default"
    before = len(mesh.reading.problems.found)
    app, experiments = application.of_engine(given, namespace, mesh), given.optional("experiments")
    if len(mesh.reading.problems.found) > before:
        return []
    if given.text("auxiliaryAppInfo"):
        mesh.problem(spec.fields()["auxiliaryAppInfo"], "other applications are not read", "give them with `run -f`")
    given.reject_unread()
    items = read_items(experiments, mesh.reading)
    return [step for item in items for step in _experiment(item, namespace, app, installed, mesh)]


def _note_own(names: Sequence[str], mesh: MeshConverter) -> None:
    if names:
        mesh.notes.append(f"what only configures Litmus itself is ignored: {', '.join(names)}")


def _experiment(
    part: YamlPart, namespace: str, app: list[PodGroup], installed: Mapping[str, Variables], mesh: MeshConverter
) -> list[Step]:
    if (name := word(part, "name")) not in EXPERIMENTS:
        _refuse(part, name, mesh)
        return []
    e = _with_variables(part, name, installed, mesh)
    if (targets := e.variables.pop("TARGETS", None)) is not None:
        if app:
            mesh.notes.append(f"as in Litmus, the TARGETS of {name} replace the engine's application")
        before, app = len(mesh.reading.problems.found), application.of_variable(targets, mesh)
        if len(mesh.reading.problems.found) > before:
            return []
    if not (choose_nodes(e, app) if name in ON_NODES else choose_pods(e, app, namespace)):
        return []
    ramp, steps = e.number("RAMP_TIME", 0), EXPERIMENTS[name](e)
    _report_unread(e, name)
    return [e.wait(ramp), *steps, e.wait(ramp)] if ramp else steps


def _refuse(part: YamlPart, name: str, mesh: MeshConverter) -> None:
    for pattern, (reason, remedy) in _REFUSED.items():
        if fnmatchcase(name, pattern):
            mesh.problem(part, f"the experiment {name!r} of Litmus cannot be done here: {reason}", remedy)
            return
    mesh.problem(part, f"Capstan does not read the experiment {name!r} of Litmus", f"one of {', '.join(EXPERIMENTS)}")


def _report_unread(e: Experiment, name: str) -> None:
    _note_own([own for own in _OWN_VARIABLES if e.text(own)], e.mesh)
    tables = (table for pattern, table in _WITHOUT_COUNTERPART.items() if fnmatchcase(name, pattern))
    fitting = {variable: value for table in tables for variable, value in table.items()}
    for variable, value in e.variables.items():
        if variable not in fitting:
            e.mesh.notes.append(f"{variable} means nothing to {name}, and is ignored")
        elif not fitting[variable]:
            e.mesh.problem(value, f"{variable} has no counterpart in {name} here", "remove it")
        elif (value.text or "").lower() != fitting[variable]:
            e.mesh.problem(value, f"{variable} cannot be {value.text!r} here", f"only {fitting[variable]}")


def _with_variables(part: YamlPart, name: str, installed: Mapping[str, Variables], mesh: MeshConverter) -> Experiment:
    """The engine's variables replace those of the ChaosExperiment, even if they are empty."""
    given = {**installed.get(name, {}), **_variables(part, mesh)}
    of_hub = {} if name in installed else {key: value for key, value in _HUB.get(name, {}).items() if key not in given}
    if of_hub:
        values = ", ".join(f"{key}={value}" for key, value in of_hub.items())
        mesh.notes.append(f"{name} has {values}, as its ChaosExperiment on the hub of Litmus says")
    return Experiment(name, part, mesh, {key: value for key, value in given.items() if value is not None}, of_hub)


def _variables(part: YamlPart, mesh: MeshConverter) -> Variables:
    """Returns the variables of an engine's experiment, and reports all else that it has."""
    given = FieldReader(part, mesh.reading, {"name"})
    spec = FieldReader(given.optional("spec") or yaml_source.null_part(part), mesh.reading)
    components = spec.optional("components") or yaml_source.null_part(part)
    given.reject_unread()
    spec.reject_unread({"probe": "is not read; remove it, and let `run --url` ask the application"})
    own = FieldReader(components, mesh.reading, {"env"})
    _note_own([name for name in _OWN_COMPONENTS if own.optional(name) is not None], mesh)
    own.reject_unread()
    return _env(components, mesh)


def _env(part: YamlPart, mesh: MeshConverter) -> Variables:
    found: Variables = {}
    for item in read_items(FieldReader(part, mesh.reading).optional("env"), mesh.reading):
        variable = FieldReader(item, mesh.reading)
        name, value = variable.text("name"), variable.optional("value")
        if not name:
            mesh.problem(item, "a variable needs a name", "{name: TOTAL_CHAOS_DURATION, value: '30'}")
        else:
            found[name] = value if variable.text("value") else None
        variable.reject_unread()
    return found
