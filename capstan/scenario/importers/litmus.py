"""Reads a ChaosEngine of Litmus: its experiments on pods and nodes become a timeline, one after the other.

As in Litmus, a variable that the engine does not set comes from the ChaosExperiment of that name: the one in the same
file, or else that of Litmus' hub. An empty variable has the default of the experiment's program. Any variable, probe or
experiment without a counterpart is a problem with its place. A variable that Litmus would not read either gets a note.
The scenario is checked as one of Chaos Mesh is.
"""

import json
import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from typing import Any

from capstan.scenario import yaml_source
from capstan.scenario.actions import FIRST, GRACEFUL, TAINT_EFFECTS
from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.importers.chaosmesh.faults import THROTTLING, MeshConverter, bytes_per_second, number
from capstan.scenario.importers.chaosmesh.reader import scenario, take_objects, word
from capstan.scenario.importers.chaosmesh.selectors import FieldReader, SelectedTargets, as_target, selector_text
from capstan.scenario.model import Condition, Scenario, Step, Target
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.yaml_source import YamlPart
from cluster.api.pod_selectors import TERM
from cluster.api.validation.formats import label_value, qualified_name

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
)
_OWN_COMPONENTS = (
    *("configMaps", "secrets", "experimentAnnotations", "experimentImage", "experimentImagePullSecrets"),
    *("nodeSelector", "resources", "statusCheckTimeouts", "tolerations"),
)
"""These three only say how the pods of Litmus itself run."""
_WITHOUT_COUNTERPART: Mapping[str, Mapping[str, str]] = {
    "*": {"POD_TERMINATION_ORDER": "random", "AUXILIARY_APPINFO": ""},
    "pod-delete": {"RANDOMNESS": "false", "INTER_POD_KILL_INTERVAL_SECONDS": "0"},
    "container-kill": {"SIGNAL": "sigkill", "INTER_POD_KILL_INTERVAL_SECONDS": "0"},
    "pod-cpu-hog-exec": {"CHAOS_INJECT_COMMAND": "md5sum /dev/zero"},
    "pod-network-*": {
        "NETWORK_INTERFACE": "eth0",
        **dict.fromkeys(("DESTINATION_IPS", "DESTINATION_HOSTS", "DESTINATION_PORTS", "SOURCE_PORTS"), ""),
    },
    "pod-network-partition": dict.fromkeys(("POD_SELECTOR", "NAMESPACE_SELECTOR", "PORTS"), ""),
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
_RECOVERY = 180.0
"""Seconds for which Litmus waits for the pods to be Ready, between two rounds."""
_KEEP_PODS_RUNNING = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")
_VM_BYTES = 256 * 2.0**20
"""The memory that stress-ng's `--vm` workers share unless they are given an amount."""
_SSH_COMMAND = re.compile(r"""(?:-o ?\S+ )*(["']?)(?:sudo )?(?P<command>[\w /-]+?)\1(?: ?; ?true)?""", re.ASCII)
_SHUTDOWN = re.compile(r"(?:systemctl )?(?P<verb>reboot|poweroff|halt)(?P<force>(?: -ff?| --force)*)")
_SHUTDOWN_ALIASES = {"shutdown -r now": "reboot", **dict.fromkeys(("shutdown now", "shutdown -h now"), "poweroff")}
_SIZE = re.compile(r"(\d{1,9})([kmg]?)(b|bit)?", re.ASCII | re.IGNORECASE)


@dataclass(slots=True)
class _Experiment:
    """One experiment of an engine. Its variables are taken one by one, so that the rest can be reported.

    `of_hub` has the values of those that nothing in the file sets. `ready` says that the selected pods are Ready."""

    part: YamlPart
    mesh: MeshConverter
    variables: dict[str, YamlPart]
    of_hub: Mapping[str, str]
    targets: tuple[Target, ...] = ()
    ready: Condition | None = None
    is_serial: bool = False

    def text(self, name: str, default: str = "") -> str:
        found = self.variables.pop(name, None)
        return (found.text or "").strip() if found is not None else self.of_hub.get(name, default)

    def choice(self, name: str, default: str, other: str) -> str:
        """Returns which of its two possible values a variable has."""
        where = self.variables.get(name, self.part)
        if (given := self.text(name, default)).lower() not in (default, other):
            self.mesh.problem(where, f"{name} cannot be {given!r}", f"{default} or {other}")
        return given.lower()

    def number(self, name: str, default: int, most: int = 86400, least: int = 0) -> int:
        found = self.variables.pop(name, None)
        return int(self.of_hub.get(name, default)) if found is None else number(found, most, self.mesh, least)

    def note_overridden(self, name: str, winner: str) -> None:
        """Takes a variable that has no effect beside another, and says so if it is set."""
        if self.text(name) not in ("", "0"):
            self.mesh.notes.append(f"as in Litmus, {name} has no effect beside {winner}")

    def json(self, name: str, kind: type) -> Any:
        """Returns the list or mapping of texts that a variable holds as JSON."""
        where = self.variables.get(name, self.part)
        try:
            found = json.loads(self.text(name) or json.dumps(kind()))
        except ValueError, RecursionError:
            found = None
        values = found.values() if isinstance(found, dict) else found
        if not isinstance(found, kind) or not all(isinstance(value, str) for value in values):
            self.mesh.problem(where, f"{name} is no JSON {'list' if kind is list else 'object'} of texts")
            return kind()
        return found

    def containers(self) -> tuple[str, ...]:
        names = self.text("TARGET_CONTAINER") or FIRST
        return () if names == "all" else tuple(names.replace(",", " ").split())

    def lasting(self, action: str, args: Mapping[str, Any], seconds: int = 60) -> list[Step]:
        """Returns a fault that lasts for the experiment's duration, and the wait for its end."""
        seconds = self.number("TOTAL_CHAOS_DURATION", seconds, least=1)
        return self.in_turns([self.mesh.entry(self.part, action, args, float(seconds)), self.wait(seconds)])

    def in_turns(self, steps: list[Step]) -> list[Step]:
        """Returns these entries, under `SEQUENCE: serial` for one target after the other."""
        if not self.is_serial:
            return steps
        return [self.mesh.changed(self.mesh.nested(self.part, "sequence", steps), one_by_one=True)]

    def repeated(self, action: str, args: Mapping[str, Any], seconds: int, *, same_pods: bool = False) -> list[Step]:
        """Returns the rounds of a fault. Each begins an interval after the one before, once the pods are Ready."""
        seconds = self.number("TOTAL_CHAOS_DURATION", seconds, least=1)
        every = self.number("CHAOS_INTERVAL", 10, least=1)
        first = self.mesh.entry(self.part, action, {"targets": self.targets, **args})
        again = replace(first, after=float(every), when=self.ready, within=_RECOVERY, same_targets=same_pods)
        more = math.ceil(seconds / every) - 1
        if more:
            self.mesh.notes.append(
                "all rounds are struck even if the pods recover slowly, whereas Litmus skips late ones"
            )
        if self.is_serial:
            first = self.mesh.changed(first, when=self.ready, within=_RECOVERY)
        if self.is_serial and not same_pods:  # each round goes through newly chosen pods
            return [step for _ in range(more + 1) for step in self.in_turns([replace(first), self.wait(every)])]
        return self.in_turns([first, *(replace(again) for _ in range(more)), self.wait(every)])

    def wait(self, seconds: int) -> Step:
        return self.mesh.entry(self.part, "wait", {"for": float(seconds)})

    def on_links(self, action: str, args: Mapping[str, Any]) -> list[Step]:
        self.text("TARGET_CONTAINER")  # all containers of a pod share its network
        return self.lasting(action, {"from": self.targets, **args})

    def on_http(self, args: Mapping[str, Any]) -> list[Step]:
        self.text("TARGET_CONTAINER")
        port, share = self.number("TARGET_SERVICE_PORT", 80, 65535, 1), self.number("TOXICITY", 100, 100) / 100
        return self.lasting("http", {"targets": self.targets, "port": port, "probability": share, **args})


def _pod_delete(e: _Experiment) -> list[Step]:
    return e.repeated("delete", {"grace": 0.0 if e.choice("FORCE", "false", "true") == "true" else -1.0}, 30)


def _cpu_hog(e: _Experiment) -> list[Step]:
    where = e.variables.get("CPU_CORES", e.part)
    if not (cores := e.number("CPU_CORES", 0, 64)):
        how = "without CPU_CORES" if where is e.part else "with CPU_CORES 0"
        e.mesh.problem(where, f"{how} it takes all cores of your machine", "set CPU_CORES, such as to 1")
    return _stress(e, (cores or 1) * e.number("CPU_LOAD", 100, 100, 1) / 100)


def _cpu_hog_exec(e: _Experiment) -> list[Step]:
    if e.text("CPU_LOAD"):
        e.mesh.notes.append("as in Litmus, pod-cpu-hog-exec uses whole cores, whatever CPU_LOAD says")
    return _stress(e, e.number("CPU_CORES", 1, 64, 1))


def _memory_hog(e: _Experiment) -> list[Step]:
    """The workers of stress-ng share the amount, and each keeps a core busy with writing to its part."""
    return _stress(e, e.number("NUMBER_OF_WORKERS", 4, 64, 1), _megabytes(e))


def _memory_hog_exec(e: _Experiment) -> list[Step]:
    """One `dd` fills a buffer of that size again and again."""
    if e.text("NUMBER_OF_WORKERS"):
        e.mesh.notes.append("as in Litmus, pod-memory-hog-exec runs one process, whatever NUMBER_OF_WORKERS says")
    return _stress(e, 1, _megabytes(e), seconds=30)


def _megabytes(e: _Experiment) -> float:
    return e.number("MEMORY_CONSUMPTION", 500, 900_000, 1) * 2.0**20


def _stress(e: _Experiment, cpu: float, memory: float = 0.0, seconds: int = 60) -> list[Step]:
    e.mesh.notes.append(THROTTLING)
    args = {"targets": e.targets, "cpu": float(cpu), "memory": memory, "containers": e.containers()}
    return e.lasting("stress", args, seconds)


def _disk_fill(e: _Experiment) -> list[Step]:
    percent, size = e.number("FILL_PERCENTAGE", 80, 1000, 1), e.number("EPHEMERAL_STORAGE_MEBIBYTES", 0, 900_000)
    if not size:
        e.mesh.notes.append("without a limit of ephemeral-storage Litmus fails, and here the node's size counts")
    args = {"targets": e.targets, "disk": size * 2.0**20, "diskPercent": percent, "containers": e.containers()}
    return e.lasting("stress", args)


def _node_cpu_hog(e: _Experiment) -> list[Step]:
    where = e.variables.get("CPU_LOAD", e.part)
    cores, load = e.number("NODE_CPU_CORE", 0, 64), e.number("CPU_LOAD", 100, 100)
    if not load and where.text == "0":
        e.mesh.problem(where, "with CPU_LOAD 0 the stress only sleeps, in Litmus too", "set CPU_LOAD, such as to 100")
    amount = {"cpu": cores * load / 100} if cores else {"cpuPercent": load}
    return e.lasting("stress", {"targets": e.targets, **amount}, 30)


def _node_memory_hog(e: _Experiment) -> list[Step]:
    """The percentage wins over the size, and neither exceeds what is allocatable.

    Litmus 1 calls the percentage MEMORY_PERCENTAGE."""
    percent = e.number("MEMORY_CONSUMPTION_PERCENTAGE", e.number("MEMORY_PERCENTAGE", 0, 100), 100)
    if percent:
        e.note_overridden("MEMORY_CONSUMPTION_MEBIBYTES", "MEMORY_CONSUMPTION_PERCENTAGE")
    size, cores = e.number("MEMORY_CONSUMPTION_MEBIBYTES", 0, 900_000), e.number("NUMBER_OF_WORKERS", 1, 64, 1)
    amount = {"memory": size * 2.0**20} if size else {"memoryPercent": percent or 30}
    return e.lasting("stress", {"targets": e.targets, "cpu": float(cores), "upToAllocatable": True, **amount})


def _node_drain(e: _Experiment) -> list[Step]:
    """The duration also limits the drain itself."""
    drain, wait = e.lasting("drain", {"targets": e.targets})
    return [e.mesh.changed(drain, time_limit=drain.lasting), wait]


def _node_io_stress(e: _Experiment) -> list[Step]:
    """Beside the workers that write, stress-ng runs some for the CPU and for the memory, which each keep a core busy.

    The percentage wins over the size, which is in GiB despite its name."""
    if percent := e.number("FILESYSTEM_UTILIZATION_PERCENTAGE", 0, 100):
        e.note_overridden("FILESYSTEM_UTILIZATION_BYTES", "FILESYSTEM_UTILIZATION_PERCENTAGE")
    size = e.number("FILESYSTEM_UTILIZATION_BYTES", 0, 90_000)
    amount = {"disk": size * 2.0**30} if size else {"diskPercent": percent or 10}
    cores = e.number("CPU", 1, 32, 1) + e.number("VM_WORKERS", 1, 32, 1)
    writers = e.number("NUMBER_OF_WORKERS", 4, 4096, 1)
    e.mesh.notes.append(
        f"node-io-stress takes disk space, CPU and memory, but its writers (NUMBER_OF_WORKERS={writers}) slow no "
        "other program here; in a scenario, `disk` with `way: slow` does"
    )
    return e.lasting("stress", {"targets": e.targets, "cpu": float(cores), "memory": _VM_BYTES, **amount}, 120)


def _docker_service_kill(e: _Experiment) -> list[Step]:
    e.mesh.notes.append("the containers go on while their runtime is down, as under containerd or with live-restore")
    return e.lasting("runtime", {"targets": e.targets, "way": "down"}, 90)


def _node_taint(e: _Experiment) -> list[Step]:
    """TAINTS is KEY[=VALUE][:EFFECT]. Despite its name, it holds one taint."""
    where, given = e.variables.get("TAINTS", e.part), e.text("TAINTS")
    label, has_effect, effect = given.partition(":")
    key, has_value, value = label.partition("=")
    effect = effect if has_effect else "NoExecute"
    value = value if has_value else "node-taint"
    remedy = "one taint, such as chaos=true:NoExecute"
    if not given:
        e.mesh.problem(where, "TAINTS is missing", remedy)
    elif qualified_name(key) or label_value(value) or effect not in TAINT_EFFECTS:
        e.mesh.problem(where, f"TAINTS cannot be {given!r}", f"{remedy}; the effects are {', '.join(TAINT_EFFECTS)}")
    return e.lasting("taint", {"targets": e.targets, "key": f"{key}={value}", "effect": effect})


def _node_restart(e: _Experiment) -> list[Step]:
    """Litmus runs REBOOT_COMMAND over ssh, and its node-poweroff is this experiment with another command.

    With `--force` systemd stops no service first, so the kubelet ends no pod. It still syncs the disks."""
    where, given = e.variables.get("REBOOT_COMMAND", e.part), e.text("REBOOT_COMMAND", "sudo systemctl reboot")
    if (shutdown := _shutdown_in(given)) is None:
        text = f"REBOOT_COMMAND cannot be {given!r}, because a node has no shell here"
        e.mesh.problem(where, text, "`sudo systemctl reboot` or `sudo systemctl poweroff`, with or without --force")
        e.text("TOTAL_CHAOS_DURATION")
        return []
    if shutdown["verb"] != "reboot":
        e.mesh.notes.append("Litmus leaves the machine off, and here it boots again after TOTAL_CHAOS_DURATION")
        how = {"unsynced": "kept"} if shutdown["force"] else {"way": GRACEFUL}
        return e.lasting("poweroff", {"targets": e.targets, **how}, 30)
    e.mesh.notes.append("a reboot takes no time here, and the run then goes on for TOTAL_CHAOS_DURATION")
    reboot = e.mesh.entry(e.part, "restart", {"targets": e.targets, "way": "abrupt" if shutdown["force"] else GRACEFUL})
    return [reboot, e.wait(e.number("TOTAL_CHAOS_DURATION", 30, least=1))]


def _shutdown_in(arguments: str) -> re.Match[str] | None:
    """Returns the `verb` and the `force` of the shutdown that these arguments of ssh ask for, if they do only that."""
    if (found := _SSH_COMMAND.fullmatch(" ".join(arguments.split()))) is None:
        return None
    command = re.sub(r"^(/usr)?/s?bin/", "", found["command"])
    return _SHUTDOWN.fullmatch(_SHUTDOWN_ALIASES.get(command, command))


def _latency(e: _Experiment) -> list[Step]:
    by, jitter = e.number("NETWORK_LATENCY", 2000, 10**7) / 1000, e.number("JITTER", 0, 10**7) / 1000
    return e.on_links("delay", {"by": by, "jitter": jitter, "correlation": e.number("CORRELATION", 0, 100) / 100})


def _share(action: str, variable: str) -> Callable[[_Experiment], list[Step]]:
    def read(e: _Experiment) -> list[Step]:
        share = e.mesh.percent(e.variables.pop(variable, None), 1.0)
        return e.on_links(action, {"probability": share, "correlation": e.number("CORRELATION", 0, 100) / 100})

    return read


def _rate_limit(e: _Experiment) -> list[Step]:
    if bursts := [name for name in ("BURST", "MIN_BURST", "PEAK_RATE") if e.text(name)]:
        e.mesh.notes.append(
            f"a link never exceeds its rate here, so there are no bursts for {', '.join(bursts)} to shape"
        )
    rate = bytes_per_second(e.variables.pop("NETWORK_BANDWIDTH", None), e.mesh) or 125_000.0
    where = e.variables.get("LIMIT", e.part)
    if (size := _SIZE.fullmatch(limit := e.text("LIMIT", "2mb"))) is None:
        e.mesh.problem(where, f"LIMIT cannot be {limit!r}", "a size as tc reads it, such as 2mb")
        return []
    waiting = int(size[1]) * 1024 ** " kmg".index(size[2].lower() or " ") / (8 if limit.lower().endswith("bit") else 1)
    return e.on_links("bandwidth", {"rate": rate, "queue": min(round(waiting / rate, 3), 86400.0)})


def _partition(e: _Experiment) -> list[Step]:
    """Litmus cuts with a NetworkPolicy, which stops new connections by the side that opens them."""
    where = e.variables.get("POLICY_TYPES", e.part)
    if e.text("POLICY_TYPES", "all").lower() != "all":
        e.mesh.problem(where, "only POLICY_TYPES `all` is read", "`apply` the NetworkPolicy in a scenario instead")
    e.mesh.notes.append(
        "unlike a NetworkPolicy, the isolation also stops the kubelet's probes and what other policies allow"
    )
    return e.lasting("isolate", {"targets": e.targets, "kinds": ("tcp.syn", "udp.*")}, 30)


def _dns_error(e: _Experiment) -> list[Step]:
    e.text("TARGET_CONTAINER")
    names, exact = e.json("TARGET_HOSTNAMES", list), e.choice("MATCH_SCHEME", "exact", "substring") == "exact"
    return e.lasting("dns", {"targets": e.targets, "names": tuple(n if exact else f"*{n}*" for n in names)})


def _http_status(e: _Experiment) -> list[Step]:
    if "STATUS_CODE" not in e.variables:
        e.mesh.problem(e.part, "STATUS_CODE is missing", "one code, such as 503")
    status, body = e.number("STATUS_CODE", 500, 599, 200), _http_body(e)
    modifies = e.choice("MODIFY_RESPONSE_BODY", "true", "false") == "true"
    return e.on_http({"status": status, **(body if modifies else {})})


def _http_body(e: _Experiment) -> dict[str, Any]:
    return {"body": e.text("RESPONSE_BODY"), "setHeaders": {"Content-Type": e.text("CONTENT_TYPE", "text/plain")}}


def _http_headers(e: _Experiment) -> list[Step]:
    phase = e.choice("HEADER_MODE", "response", "request")
    return e.on_http({"phase": phase, "setHeaders": e.json("HEADERS_MAP", dict)})


_Reader = Callable[[_Experiment], list[Step]]
_ON_ONE_NODE: Mapping[str, _Reader] = {
    "kubelet-service-kill": lambda e: e.lasting("kill", {"targets": e.targets}, 90),
    "docker-service-kill": _docker_service_kill,
    "node-taint": _node_taint,
    "node-restart": _node_restart,
    "node-poweroff": _node_restart,
    "node-drain": _node_drain,
}
_ON_NODES: Mapping[str, _Reader] = {
    **_ON_ONE_NODE,
    "node-cpu-hog": _node_cpu_hog,
    "node-memory-hog": _node_memory_hog,
    "node-io-stress": _node_io_stress,
}
_EXPERIMENTS: Mapping[str, _Reader] = {
    "pod-delete": _pod_delete,
    "container-kill": lambda e: e.repeated("restart", {"containers": e.containers()}, 20, same_pods=True),
    "pod-cpu-hog": _cpu_hog,
    "pod-cpu-hog-exec": _cpu_hog_exec,
    "pod-memory-hog": _memory_hog,
    "pod-memory-hog-exec": _memory_hog_exec,
    "disk-fill": _disk_fill,
    **_ON_NODES,
    "pod-network-latency": _latency,
    "pod-network-loss": _share("loss", "NETWORK_PACKET_LOSS_PERCENTAGE"),
    "pod-network-corruption": _share("corrupt", "NETWORK_PACKET_CORRUPTION_PERCENTAGE"),
    "pod-network-duplication": _share("duplicate", "NETWORK_PACKET_DUPLICATION_PERCENTAGE"),
    "pod-network-rate-limit": _rate_limit,
    "pod-network-partition": _partition,
    "pod-dns-error": _dns_error,
    "pod-http-latency": lambda e: e.on_http({"by": e.number("LATENCY", 6000, 10**7) / 1000}),
    "pod-http-reset-peer": lambda e: e.on_http({"abort": True, "by": e.number("RESET_TIMEOUT", 0, 10**7) / 1000}),
    "pod-http-status-code": _http_status,
    "pod-http-modify-body": lambda e: e.on_http(_http_body(e)),
    "pod-http-modify-header": _http_headers,
}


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
    app, experiments = given.optional("appinfo") or yaml_source.null_part(spec), given.optional("experiments")
    if given.text("auxiliaryAppInfo"):
        mesh.problem(spec.fields()["auxiliaryAppInfo"], "other applications are not read", "give them with `run -f`")
    given.reject_unread({"selectors": "are not read; use appinfo"})
    info = FieldReader(app, mesh.reading, {"appkind"})
    namespace = info.text("appns") or word(part.fields().get("metadata", part), "namespace") or "default"
    labels = info.text("applabel").replace(" ", "")
    info.reject_unread()
    if labels and not all(re.fullmatch(TERM, term, re.ASCII) for term in labels.split(",")):
        mesh.problem(app, f"applabel {labels!r} cannot be said here", "such as app=web")
        return []
    if word(app, "appkind"):
        mesh.notes.append("pods are selected by applabel alone, whatever the kind of their workload")
    items = _items(experiments, mesh)
    return [step for item in items for step in _experiment(item, namespace, labels.replace(",", "+"), installed, mesh)]


def _items(part: YamlPart | None, mesh: MeshConverter) -> list[YamlPart]:
    if part is not None and not part.is_list:
        mesh.problem(part, f"{part.describe_type()} where a list is meant", "begin each item with `- name:`")
    return part.items() if part is not None else []


def _note_own(names: Sequence[str], mesh: MeshConverter) -> None:
    if names:
        mesh.notes.append(f"what only configures Litmus itself is ignored: {', '.join(names)}")


def _experiment(
    part: YamlPart, namespace: str, labels: str, installed: Mapping[str, Variables], mesh: MeshConverter
) -> list[Step]:
    if (name := word(part, "name")) not in _EXPERIMENTS:
        _refuse(part, name, mesh)
        return []
    e = _with_variables(part, name, installed, mesh)
    choose = _choose_nodes if name in _ON_NODES else _choose_pods
    if not choose(e, name, namespace, labels):
        return []
    ramp, steps = e.number("RAMP_TIME", 0), _EXPERIMENTS[name](e)
    _report_unread(e, name)
    return [e.wait(ramp), *steps, e.wait(ramp)] if ramp else steps


def _refuse(part: YamlPart, name: str, mesh: MeshConverter) -> None:
    for pattern, (reason, remedy) in _REFUSED.items():
        if fnmatchcase(name, pattern):
            mesh.problem(part, f"the experiment {name!r} of Litmus cannot be done here: {reason}", remedy)
            return
    mesh.problem(part, f"Capstan does not read the experiment {name!r} of Litmus", f"one of {', '.join(_EXPERIMENTS)}")


def _choose_nodes(e: _Experiment, name: str, namespace: str, labels: str) -> bool:
    """Sets the experiment's targets, and returns whether it has any."""
    is_single = name in _ON_ONE_NODE
    of_app = _nodes_of_application(e, namespace, labels)
    if names := _named_nodes(e, name):
        words, amount = _stand_ins(e, names, of_app)
    elif is_single:
        words, amount = (_labelled_nodes(e) or of_app,), "one"
    else:
        words, amount = (_labelled_nodes(e) or "workers",), _amount(e.number("NODES_AFFECTED_PERC", 0, 100))
    if labels:
        e.mesh.expect_ready(SelectedTargets((), False, ((namespace, "", labels),)))
    if not is_single:
        _read_sequence(e, is_single=amount == "one" or len(names) == 1)
    if name == "kubelet-service-kill":  # the machine would stand for its kube-proxy too
        return _aim(e, SelectedTargets(("kind:kubelet",), True, machines=words), amount)
    return _aim(e, SelectedTargets(words, True), amount)


def _nodes_of_application(e: _Experiment, namespace: str, labels: str) -> str:
    """Without `applabel`, Litmus takes the node of any pod. Only the manifests can tell that there will be a pod."""
    if labels:
        return f"nodes-of:{namespace}/{labels}"
    has_pods = any(obj.get("kind") in _KEEP_PODS_RUNNING for obj in e.mesh.objects)
    return "nodes-of:.status.phase=Running" if has_pods else "workers"


def _named_nodes(e: _Experiment, name: str) -> list[str]:
    """Returns the names or the address that the experiment gives for its nodes. They win over all other ways."""
    variable = "TARGET_NODE" if name in _ON_ONE_NODE else "TARGET_NODES"
    if name in ("node-restart", "node-poweroff") and "TARGET_NODE_IP" in e.variables:
        if variable in e.variables:
            e.mesh.notes.append(f"TARGET_NODE names the machine, so its address {e.text('TARGET_NODE_IP')} is not used")
        else:
            variable = "TARGET_NODE_IP"
    where = e.variables.get(variable, e.part)
    names = e.text(variable).replace(",", " ").split()
    if len(names) > 1 and name in _ON_ONE_NODE:
        e.mesh.problem(where, f"{variable} names {len(names)} nodes, and {name} takes one", "one experiment for each")
    for other in ("NODE_LABEL", "NODES_AFFECTED_PERC") if names else ():
        e.note_overridden(other, variable)
    return names


def _stand_ins(e: _Experiment, names: Sequence[str], of_app: str) -> tuple[tuple[str, ...], str]:
    """Returns the machines that these names mean, and how many of them. The names of another cluster mean `of_app`."""
    if all(re.fullmatch(r"worker-\d+", each, re.ASCII) for each in names):
        return tuple(names), "all"
    amount = f"at most {len(names)}"
    e.mesh.notes.append(f"nodes are named like worker-0 here, so `{amount} of {of_app}` stands for {', '.join(names)}")
    return (of_app,), amount


def _labelled_nodes(e: _Experiment) -> str:
    """Returns the target that NODE_LABEL means, or "" without it."""
    terms = e.text("NODE_LABEL").replace(" ", "").replace("==", "=").replace(",", "+")
    return f"label:{terms}" if terms else ""


def _choose_pods(e: _Experiment, name: str, namespace: str, labels: str) -> bool:
    """Sets the experiment's targets, and returns whether it has any."""
    mesh = e.mesh
    names = [] if name == "pod-network-partition" else e.text("TARGET_PODS").replace(",", " ").split()
    percent = 100 if name == "pod-network-partition" or names else e.number("PODS_AFFECTED_PERC", 0, 100)
    if e.text("PODS_AFFECTED_PERC"):
        mesh.notes.append(f"as in Litmus, PODS_AFFECTED_PERC does not narrow {'TARGET_PODS' if names else name}")
    if not names and not labels:
        mesh.problem(e.part, "it names no pods", "appinfo.applabel, or TARGET_PODS")
        return False
    pods = tuple((namespace, each, "") for each in names) or ((namespace, "", labels),)
    chosen = SelectedTargets(
        tuple(f"pod:{namespace}/{n}" for n in names) or (f"pods:{namespace}/{labels}",), False, pods
    )
    if labelled := _labelled_nodes(e):
        chosen = replace(chosen, machines=(labelled,))
    if not _aim(e, chosen, _amount(percent)):
        return False
    for each in pods:  # unlike a selector of Chaos Mesh, the target needs every pod that it names
        mesh.expect_ready(replace(chosen, pods=(each,)))
    e.ready = condition(f"pods {';'.join(selector_text(*each) for each in pods)} are Ready")
    if name != "pod-network-partition":
        _read_sequence(e, is_single=not percent or len(names) == 1)
    return True


def _amount(percent: int) -> str:
    return {0: "one", 100: "all"}.get(percent, f"{percent}% rounded down")


def _aim(e: _Experiment, chosen: SelectedTargets, amount: str) -> bool:
    target = as_target(chosen, amount, e.part, e.mesh.reading)
    e.targets = (target,) if target else ()
    return bool(e.targets)


def _read_sequence(e: _Experiment, *, is_single: bool) -> None:
    e.is_serial = e.choice("SEQUENCE", "parallel", "serial") == "serial" and not is_single


def _report_unread(e: _Experiment, name: str) -> None:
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


def _with_variables(part: YamlPart, name: str, installed: Mapping[str, Variables], mesh: MeshConverter) -> _Experiment:
    """The engine's variables replace those of the ChaosExperiment, even if they are empty."""
    given = {**installed.get(name, {}), **_variables(part, mesh)}
    of_hub = {} if name in installed else {key: value for key, value in _HUB.get(name, {}).items() if key not in given}
    if of_hub:
        values = ", ".join(f"{key}={value}" for key, value in of_hub.items())
        mesh.notes.append(f"{name} has {values}, as its ChaosExperiment on the hub of Litmus says")
    return _Experiment(part, mesh, {key: value for key, value in given.items() if value is not None}, of_hub)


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
    for item in _items(FieldReader(part, mesh.reading).optional("env"), mesh):
        variable = FieldReader(item, mesh.reading)
        name, value = variable.text("name"), variable.optional("value")
        if not name:
            mesh.problem(item, "a variable needs a name", "{name: TOTAL_CHAOS_DURATION, value: '30'}")
        else:
            found[name] = value if variable.text("value") else None
        variable.reject_unread()
    return found
