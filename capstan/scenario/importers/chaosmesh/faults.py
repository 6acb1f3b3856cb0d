"""Chaos Mesh's kinds of chaos as entries of our timeline: NetworkChaos, PodChaos, StressChaos, TimeChaos, IOChaos and
BlockChaos. `protocols.py` has those on DNS and HTTP.

Must not drop a field: what has no counterpart is a problem with its place; what has one only in part is a note that the
scenario carries in words.
"""

import math
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from capstan.scenario.actions import ACTIONS, FIRST, VOLUME_CALLS
from capstan.scenario.fields import INVALID, parse_field, with_defaults
from capstan.scenario.importers.chaosmesh.selectors import (
    FieldReader,
    SelectedTargets,
    lasting_terms,
    parse_target,
    read_items,
    read_words,
    selector_text,
)
from capstan.scenario.model import Step, Target, Workload
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.yaml_source import YamlPart, null_part
from cluster.base.units import MAX_SECONDS

_UNITS = {"ns": 1e-9, "us": 1e-6, "\u00b5s": 1e-6, "\u03bcs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
_GO = re.compile(r"(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)")
_RATE = re.compile(r"(\d{1,15})\s*([kmgt]?)(bps|bit)", re.ASCII | re.IGNORECASE)
_SELECTION = ("selector", "mode", "value")
_MAY_FINISH = ("Job", "CronJob", "Pod")
AT_ONCE = 0.1
"""Seconds after which a tool begins what has only waited for the end of something else."""
THROTTLING = (
    "CPU limits throttle real containers only in a delegated cgroup, and simulated requests only if they have a cost"
)


class MeshConverter:
    """One file's conversion: its reading, the namespace of the current resource, notes for the scenario's reader."""

    def __init__(self, reading: ParseContext) -> None:
        self.reading = reading
        self.namespace = "default"
        self.deadline = 0.0
        """Of the template of a Workflow that is read; 0 outside of one."""
        self.notes: list[str] = []
        self.steady: list[str] = []
        """Conditions that say that the selected pods are Ready."""
        self.workloads: list[Workload] = []
        self.objects: list[Mapping[str, Any]] = []
        """The application: ordinary objects in the file, and those that the user has given beside it."""
        self.url = ""
        """Where the user says that the application answers."""
        self.span = 0.0
        """Seconds that the resources which have been read so far last."""
        self.templates = 0
        """How often the Workflows have used a template so far."""
        self._cluster: str | None = None

    def _fields(self, spec: YamlPart) -> FieldReader:
        """Returns the reader of a chaos's spec, without the fields that all kinds have."""
        given = FieldReader(spec, self.reading, set(_SELECTION))
        cluster = given.text("remoteCluster")
        if self._cluster not in (None, cluster):
            self.problem(spec, "experiments for several clusters in one file", "one file for each remoteCluster")
        elif cluster:
            self.notes.append(f"the cluster of the run takes the place of the remote cluster {cluster}")
        self._cluster = cluster
        return given

    def target(self, part: YamlPart) -> tuple[Target, SelectedTargets] | None:
        may_finish = any(obj.get("kind") in _MAY_FINISH for obj in self.objects)
        found = parse_target(part, self.namespace, self.reading, pods_may_finish=may_finish)
        if found is not None:
            self.expect_ready(found[1])
        return found

    def expect_ready(self, chosen: SelectedTargets) -> None:
        """Makes the selected pods part of the steady state, unless they are selected for not running."""
        self.notes += chosen.notes
        lasting = (selector_text(namespace, name, lasting_terms(terms)) for namespace, name, terms in chosen.pods)
        if running := dict.fromkeys(each for each in lasting if ".status.phase=" not in each):
            self.steady.append(f"pods {';'.join(running)} are Ready")

    def changed(self, step: Step, **changes: Any) -> Step:
        """Returns the entry with other values, which takes its place among those that are validated."""
        changed = replace(step, **changes)
        self.reading.steps[:] = [(changed if each is step else each, part) for each, part in self.reading.steps]
        return changed

    def nested(self, part: YamlPart, action: str, steps: list[Step]) -> Step:
        """Returns one entry for all of these: a `sequence` or a `parallel`, unless there is only one."""
        if len(steps) == 1:
            return steps[0]
        nested = Step(part.place, action, steps=tuple(steps))
        self.reading.steps.append((nested, part))
        return nested

    def problem(self, part: YamlPart, text: str, remedy: str = "") -> None:
        self.reading.problems.add(part, text, remedy)

    def duration(self, part: YamlPart | None, *, signed: bool = False) -> float:
        """Seconds of Go's notation; 0 for none, and after a problem."""
        if part is None:
            return 0.0
        seconds = go_duration(part.text or "")
        if seconds is None or (seconds < 0 and not signed):
            self.problem(part, f"{part.text!r} is not a duration", "such as 300ms, 10s or 1m30s")
            return 0.0
        return seconds

    def percent(self, part: YamlPart | None, default: float = 0.0) -> float:
        """A number from 0 to 100 as a share."""
        if part is None:
            return default
        text = part.text or ""
        if not re.fullmatch(r"\d+(\.\d+)?", text, re.ASCII) or float(text) > 100:
            self.problem(part, f"{text!r} is not a percentage", "a number from 0 to 100")
            return default
        return float(text) / 100

    def entry(self, part: YamlPart, action: str, args: Mapping[str, Any], lasting: float = 0.0) -> Step:
        step = Step(part.place, action, with_defaults(ACTIONS[action].fields, args), lasting=lasting)
        self.reading.steps.append((step, part))
        return step


def go_duration(text: str) -> float | None:
    """Seconds of a duration in Go's notation ("-1m30s"); None if it is none, or longer than anything here lasts."""
    bare = text[1:] if text[:1] in ("-", "+") else text
    parts = _GO.findall(bare)
    if bare != "0" and (not parts or "".join(n + u for n, u in parts) != bare):
        return None
    seconds = sum(float(number) * _UNITS[unit] for number, unit in parts)
    return None if seconds > MAX_SECONDS else -seconds if text.startswith("-") else seconds


def network_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    action = given.text("action")
    source = mesh.target(spec)
    lasting = mesh.duration(given.optional("duration"))
    direction = given.text("direction", "to")
    other = given.optional("target")
    target = mesh.target(other) if other is not None else None
    if other is not None:
        FieldReader(other, mesh.reading, set(_SELECTION)).reject_unread()
    details = {name: part for name in NETEM if (part := given.optional(name)) is not None}
    for name in ("device", "targetDevice"):
        if given.text(name, "eth0") != "eth0":
            mesh.problem(spec.fields()[name], f"{name!r} is another network card", "a pod has only eth0 here")
    if given.text("partitionBehavior", "drop") != "drop":
        mesh.problem(spec.fields()["partitionBehavior"], "a partition only drops packets here", "drop")
    outside = "are outside of the cluster, where no fault reaches; run a stand-in as a pod, and name it in `target`"
    given.reject_unread({"externalTargets": outside})
    if direction not in ("to", "from", "both"):
        mesh.problem(spec.fields()["direction"], f"direction {direction!r} is not known", "to, from or both")
    if source is None or (other is not None and target is None):
        return []
    there = () if target is None else (target[0],)
    sides: dict[str, Any] = {"from": (source[0],), "to": there, "both": direction == "both"}
    if direction == "from":
        sides["from"], sides["to"] = there, (source[0],)
    if action == "partition":
        for name, part in details.items():
            mesh.problem(part, f"{name!r} is not for a partition", "remove it")
        if target is not None and _share_hosts(source[1], target[1]):  # a host cannot be on two sides of a partition
            return [mesh.entry(spec, "loss", sides, lasting)]
        return [_cut(spec, mesh, (source[0], there), direction, lasting)]
    _note_shaping(action, direction, details, mesh, source[1], target and target[1])
    if action == "netem" and len(details) > 1:
        details.pop("bandwidth", None)
    wanted = tuple(details) if action == "netem" else (action,)
    if action not in (*NETEM, "netem") or not all(name in details for name in wanted) or not wanted:
        where = spec.fields().get("action", spec)
        known = ("partition", "netem", *NETEM)
        mesh.problem(where, f"action {action!r} without its fields, or not known", f"one of {', '.join(known)}")
        return []
    for name in set(details) - set(wanted):
        mesh.problem(details[name], f"{name!r} beside action {action}", "action: netem has several at once")
    steps = [step for name in wanted for step in NETEM[name](details[name], mesh, sides, lasting)]
    steps[1:] = [mesh.changed(step, same_targets=True) for step in steps[1:]]
    return steps


def _note_shaping(
    action: str,
    direction: str,
    details: Mapping[str, YamlPart],
    mesh: MeshConverter,
    source: SelectedTargets,
    target: SelectedTargets | None,
) -> None:
    """Notes where a fault other than a partition would do less under Chaos Mesh, which shapes what a pod sends."""
    if action == "netem" and "bandwidth" in details:
        left_out = "so it is left out" if len(details) > 1 else "and would do nothing"
        mesh.notes.append(f"Chaos Mesh does not read `bandwidth` under the action netem, {left_out}")
    if target is None and direction != "to":
        mesh.notes.append(f"Chaos Mesh itself refuses the direction `{direction}` without a `target`")
    elif target is not None and not (source.hosts or target.hosts):
        mesh.notes.append(
            "Chaos Mesh knows the other side only by its pods' addresses, so it spares what is sent to the address of "
            "a Service; here the fault reaches that too"
        )


def _share_hosts(one: SelectedTargets, other: SelectedTargets) -> bool:
    def kinds(chosen: SelectedTargets) -> set[str]:
        return {re.sub(r"^kind:|-\d+$", "", word) for word in chosen.words if chosen.hosts}

    by_name = not any(word.startswith("kind:") for word in (*one.words, *other.words))
    return one.hosts and bool(set(one.words) & set(other.words) if by_name else kinds(one) & kinds(other))


def _cut(
    spec: YamlPart, mesh: MeshConverter, sides: tuple[Target, tuple[Target, ...]], direction: str, lasting: float
) -> Step:
    source, target = sides
    if not target:
        way = {"to": "out", "from": "in"}.get(direction, "both")
        return mesh.entry(spec, "isolate", {"targets": (source,), "direction": way}, lasting)
    groups = [(source,), target]
    if direction == "from":
        groups.reverse()
    return mesh.entry(spec, "partition", {"between": tuple(groups), "oneWay": direction != "both"}, lasting)


Sides = Mapping[str, Any]


def _delay(part: YamlPart, mesh: MeshConverter, sides: Sides, lasting: float) -> list[Step]:
    given = FieldReader(part, mesh.reading)
    by = mesh.duration(given.required("latency", "how much"))
    jitter = mesh.duration(given.optional("jitter"))
    correlation = mesh.percent(given.optional("correlation"))
    given.reject_unread({"reorder": "of a delay cannot be said here; an experiment of its own in our format: reorder"})
    more = {"by": by, "jitter": jitter, "correlation": correlation, "distribution": "uniform" if jitter else "constant"}
    return [mesh.entry(part, "delay", {**sides, **more}, lasting)]


def _share_of(name: str) -> Callable[[YamlPart, MeshConverter, Sides, float], list[Step]]:
    def read(part: YamlPart, mesh: MeshConverter, sides: Sides, lasting: float) -> list[Step]:
        given = FieldReader(part, mesh.reading)
        probability = mesh.percent(given.required(name, "a percentage"))
        correlation = mesh.percent(given.optional("correlation"))
        given.reject_unread()
        return [mesh.entry(part, name, {**sides, "probability": probability, "correlation": correlation}, lasting)]

    return read


def bytes_per_second(part: YamlPart | None, mesh: MeshConverter) -> float:
    """Reads a rate as tc does, by powers of 1000. Returns 0 after a problem."""
    if part is None:
        return 0.0
    match = _RATE.fullmatch(part.text or "")
    if match is None:
        mesh.problem(part, f"{part.text!r} is not a rate", "such as 1mbit, or 1mbps for bytes")
        return 0.0
    rate = int(match[1]) * 1000.0 ** " kmgt".index(match[2].lower() or " ") / (8 if match[3].lower() == "bit" else 1)
    if rate < 1:
        mesh.problem(part, "a rate of nothing", "loss: 100% is that")
        return 0.0
    return min(rate, 1e12)


def _bandwidth(part: YamlPart, mesh: MeshConverter, sides: Sides, lasting: float) -> list[Step]:
    given = FieldReader(part, mesh.reading)
    rate = bytes_per_second(given.required("rate", "such as 1mbps"), mesh)
    limit = number(given.required("limit", "bytes that may wait"), 2**32, mesh)
    if bursts := [name for name in ("buffer", "peakrate", "minburst") if given.optional(name) is not None]:
        mesh.notes.append(
            f"a link never exceeds its rate here, so there are no bursts for {', '.join(bursts)} to shape"
        )
    given.reject_unread()
    args = {**sides, "rate": rate, "queue": min(limit / (rate or 1), 86400.0)}
    return [mesh.entry(part, "bandwidth", args, lasting)] if rate else []


def _rate(part: YamlPart, mesh: MeshConverter, sides: Sides, lasting: float) -> list[Step]:
    given = FieldReader(part, mesh.reading)
    rate = bytes_per_second(given.required("rate", "such as 1mbps"), mesh)
    given.reject_unread()
    return [mesh.entry(part, "bandwidth", {**sides, "rate": rate}, lasting)] if rate else []


NETEM: Mapping[str, Callable[[YamlPart, MeshConverter, Sides, float], list[Step]]] = {
    "delay": _delay,
    "loss": _share_of("loss"),
    "duplicate": _share_of("duplicate"),
    "corrupt": _share_of("corrupt"),
    "bandwidth": _bandwidth,
    "rate": _rate,
}


def pod_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    action = given.text("action")
    found = mesh.target(spec)
    lasting = mesh.duration(given.optional("duration"))
    grace = given.optional("gracePeriod")
    containers = given.optional("containerNames")
    given.reject_unread()
    where = spec.fields().get("action", spec)
    if action not in ("pod-kill", "pod-failure", "container-kill"):
        mesh.problem(where, f"action {action!r} is not known", "pod-kill, pod-failure or container-kill")
        return []
    if found is None:
        return []
    target, chosen = found
    seconds = number(grace, 999_999, mesh, least=0) if grace is not None else 0
    if action != "pod-kill" and grace is not None and seconds:
        mesh.problem(grace, "gracePeriod is for pod-kill", "remove it")
    if action != "container-kill" and containers is not None:
        mesh.problem(containers, "containerNames is for container-kill", "remove it")
    if action != "pod-failure" and lasting:
        mesh.notes.append(f"as in Chaos Mesh, {action} strikes once, whatever its duration says")
    if action == "pod-kill" and chosen.hosts and seconds:
        mesh.notes.append("a component restarts at once, whatever gracePeriod says")
    if action == "pod-kill" and not chosen.hosts:
        return [mesh.entry(spec, "delete", {"targets": (target,), "grace": float(seconds)})]
    if action == "pod-failure":
        return [mesh.entry(spec, "kill" if chosen.hosts else "idle", {"targets": (target,)}, lasting)]
    if containers is None and not chosen.hosts:
        mesh.problem(spec, "container-kill needs containerNames", "containerNames: [NAME]")
    return [mesh.entry(spec, "restart", {"targets": (target,), **_containers(containers, chosen, mesh)})]


def _containers(names: YamlPart | None, chosen: SelectedTargets, mesh: MeshConverter) -> dict[str, Any]:
    """Returns `containerNames` as a field of an action. Without names, Chaos Mesh takes each pod's first container."""
    if names is not None and chosen.hosts:
        mesh.notes.append("a component is one process: containerNames names all of it")
    return {} if chosen.hosts else {"containers": tuple(read_words(names, mesh.reading)) or (FIRST,)}


def only_pods(spec: YamlPart, mesh: MeshConverter, why: str) -> tuple[Target, SelectedTargets] | None:
    """Returns the target of a chaos that is not possible for components, for the reason `why`."""
    found = mesh.target(spec)
    if found is not None and found[1].hosts:
        mesh.problem(spec, f"components are no containers, and {why}", "select other pods")
        return None
    return found


def stress_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    found = only_pods(spec, mesh, "cannot be put under stress")
    lasting, names = mesh.duration(given.optional("duration")), given.optional("containerNames")
    stressors = given.required("stressors", "such as {cpu: {workers: 1, load: 50}}")
    given.reject_unread({"stressngStressors": "are options of stress-ng; use stressors"})
    if found is None or stressors is None:
        return []
    kinds = FieldReader(stressors, mesh.reading)
    args: dict[str, Any] = {"targets": (found[0],), "containers": tuple(read_words(names, mesh.reading))}
    timeout = math.inf
    if (part := kinds.optional("cpu")) is not None:
        fields = FieldReader(part, mesh.reading)
        workers = number(fields.required("workers", "such as 1"), 64, mesh)
        load = mesh.percent(fields.optional("load"), 1.0)
        options = _stress_options(fields.optional("options"), mesh)
        mesh.notes.append(THROTTLING)
        args["cpu"] = options.get("cpu", workers) * options.get("cpu-load", load * 100) / 100
        timeout = options.get("timeout", math.inf)
        fields.reject_unread()
    if (part := kinds.optional("memory")) is not None:
        fields = FieldReader(part, mesh.reading)
        number(fields.required("workers", "such as 1"), 64, mesh)  # they share the size
        size = fields.required("size", "such as 256MB")
        if size is not None and (share := re.fullmatch(r"(100|[1-9]\d?)%", size.text or "", re.ASCII)):
            args["memoryPercent"] = int(share[1])
            mesh.notes.append(f"{size.text} is taken of the container's memory limit, or without one of its node")
        elif size is not None:
            read = parse_field(ACTIONS["stress"].fields["memory"], size, mesh.reading)
            args["memory"] = 2.0**20 if read is INVALID else read
        if fields.optional("oomScoreAdj") is not None:
            mesh.notes.append("over its memory limit the whole container is killed, whatever oomScoreAdj says")
        fields.reject_unread({"options": "are those of memStress, which does not run here"})
    kinds.reject_unread()
    if timeout >= (lasting or mesh.deadline or math.inf):
        return [mesh.entry(spec, "stress", args, lasting)]
    # The timeout ends stress-ng, and another program holds the memory.
    memory: dict[str, Any] = {name: args.pop(name) for name in ("memory", "memoryPercent") if name in args}
    steps = [mesh.entry(spec, "stress", args, float(timeout))]
    if memory:
        held = mesh.entry(spec, "stress", {**args, "cpu": 0.0, **memory}, lasting)
        steps.append(mesh.changed(held, same_targets=True))
    return steps


_STRESS_OPTIONS = {"cpu": 64, "cpu-load": 100, "timeout": 999_999, "hdd": 64}
"""The options of stress-ng that are read, with their largest values."""


def _stress_options(part: YamlPart | None, mesh: MeshConverter) -> dict[str, int]:
    """Reads options of stress-ng. They follow `workers` and `load` on its command line, and so override them."""
    found = {}
    for item in read_items(part, mesh.reading):
        match = re.fullmatch(r"--([a-z-]+)[ =]+(\d{1,6})s?", (item.text or "").strip(), re.ASCII)
        if match is None or not 0 < int(match[2]) <= _STRESS_OPTIONS.get(match[1], 0):
            text = f"{item.text!r} is an option of stress-ng, which does not run here"
            mesh.problem(item, text, "only --cpu, --cpu-load and --timeout, each with a number, are carried over")
        elif match[1] == "hdd":
            mesh.notes.append(f"`{item.text}` is left out: the stress uses the CPU, and does not write to a disk")
        else:
            found[match[1]] = int(match[2])
    return found


def number(part: YamlPart | None, most: int, mesh: MeshConverter, least: int = 1) -> int:
    """Returns a whole number from `least` to `most`, and `least` for none and after a problem."""
    if part is None:
        return least
    if not re.fullmatch(r"\d{1,10}", part.text or "", re.ASCII) or not least <= int(part.text or "") <= most:
        mesh.problem(part, f"{part.text!r} is not possible here", f"a number from {least} to {most}")
        return least
    return int(part.text or "")


def time_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    found = mesh.target(spec)
    offset = given.required("timeOffset", "such as -10m")
    by = mesh.duration(offset, signed=True)
    lasting = mesh.duration(given.optional("duration"))
    clocks, names = given.optional("clockIds"), given.optional("containerNames")
    given.reject_unread()
    for item in read_items(clocks, mesh.reading):
        if item.text != "CLOCK_REALTIME":
            mesh.problem(item, f"{item.text} cannot be moved here", "CLOCK_REALTIME; for what is measured: clockDrift")
    if found is None:
        return []
    if found[1].hosts:
        mesh.notes.append("the clock of the whole machine jumps, not of a component alone")
    args = {"targets": (found[0],), "by": by, **_containers(names, found[1], mesh)}
    return [mesh.entry(spec, "clockJump", args, lasting)]


def block_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    found = only_pods(spec, mesh, "have no block device")
    lasting, names = mesh.duration(given.optional("duration")), given.optional("containerNames")
    volume, delay = given.required("volumeName", "a volume of the pod"), given.required("delay", "{latency: 10ms}")
    if (action := given.text("action")) != "delay":
        mesh.problem(spec.fields().get("action", spec), f"action {action!r} is not known", "delay")
    given.reject_unread()
    if found is None or volume is None or delay is None:
        return []
    details = FieldReader(delay, mesh.reading)
    by = mesh.duration(details.required("latency", "how much"))
    details.reject_unread(dict.fromkeys(("jitter", "correlation"), "cannot be said here: every call waits as long"))
    mesh.notes.append("a volume is no block device here, so only its syncs wait, as if all reads came from the cache")
    args = {
        "targets": (found[0],),
        "containers": tuple(read_words(names, mesh.reading)),
        "volume": given.text("volumeName"),
    }
    return [mesh.entry(spec, "disk", {**args, "way": "slow", "by": by, "calls": ("sync",)}, lasting)]


ERRORS = {"28": "full", "5": "write-error"}
METHODS = ("write", "fsync", "flush")
_CALLS = {
    **{name: name for name in ("open", "read", "write", "mkdir", "rename")},
    **{"create": "open", "opendir": "open", "fsync": "sync", "fsyncdir": "sync", "lookup": "stat", "getattr": "stat"},
    **{"readdir": "list", "unlink": "remove", "rmdir": "remove"},
}
"""Chaos Mesh's methods, which are those of FUSE, as the calls of a pod."""


def io_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    action = given.text("action")
    found = mesh.target(spec)
    lasting = mesh.duration(given.optional("duration"))
    args: dict[str, Any] = {"probability": mesh.percent(given.optional("percent"), 1.0)}
    args["files"] = _files(given, mesh)
    on_pods, named = found is not None and not found[1].hosts, given.optional("methods")
    methods = _methods(named, mesh, tuple(_CALLS) if on_pods else METHODS)
    delay, errno, mistake = given.optional("delay"), given.optional("errno"), given.optional("mistake")
    containers = given.optional("containerNames")
    attributes = given.optional("attr")
    given.reject_unread()
    if found is not None:
        args |= _containers(containers, found[1], mesh)
    if on_pods:
        args["calls"] = tuple(dict.fromkeys(_CALLS[method] for method in methods)) or VOLUME_CALLS
        args["volume"] = given.text("volumePath").rstrip("/")
    elif found is not None and methods and action != "fault":
        mesh.notes.append(f"{action} reaches the same calls of a component, whatever methods says")
    where = spec.fields().get("action", spec)
    only = {"latency": delay, "fault": errno, "mistake": mistake, "attrOverride": attributes}
    for name, part in only.items():
        if name != action and part is not None:
            mesh.problem(part, f"not for action {action}", f"it is for {name}")
    if action == "latency":
        args |= {"way": "slow", "by": mesh.duration(delay)}
        if delay is None:
            mesh.problem(spec, "'delay' is missing", "such as 100ms")
    elif action == "fault" and on_pods:
        args |= {"way": "error", "errno": number(errno, 133, mesh)}
        if errno is None:
            mesh.problem(spec, "'errno' is missing", "such as 5 (EIO)")
    elif action == "mistake" and on_pods:
        mesh.problem(where, "the data in a pod's volume cannot be changed", "latency or fault")
    elif action == "fault":
        args["way"] = _fault(errno, methods, spec, mesh)
    elif action == "mistake":
        args["way"] = "flip"
        _corruption_fault(mistake, spec, mesh)
    elif action == "attrOverride" and on_pods:
        args |= {"way": "permissions", "calls": (), "mode": _permissions(attributes, methods, spec, mesh)}
    elif action == "attrOverride":
        mesh.problem(where, "attrOverride cannot be done: files of components have no attributes", "latency or fault")
    else:
        mesh.problem(where, f"action {action!r} is not known", "latency, fault or mistake")
    if found is None or "way" not in args:
        return []
    return [mesh.entry(spec, "disk", {**args, "targets": (found[0],)}, lasting)]


def _permissions(attributes: YamlPart | None, methods: list[str], spec: YamlPart, mesh: MeshConverter) -> str:
    """Returns the permissions of an attrOverride, which Chaos Mesh has as a decimal number, in octal."""
    given = FieldReader(attributes or null_part(spec), mesh.reading)
    mode = number(given.required("perm", "attr: {perm: 256}, in decimal"), 0o7777, mesh, least=0)
    given.reject_unread(dict.fromkeys(given.part.fields(), "cannot be overridden here; only perm can"))
    if methods and not {"lookup", "getattr"} & set(methods):
        mesh.problem(spec, "only lookup and getattr report attributes here", "leave out methods")
    mesh.notes.append("`stat` reports the wrong permissions, and the true ones still decide what a program may do")
    return f"{mode:04o}"


def _files(given: FieldReader, mesh: MeshConverter) -> tuple[str, ...]:
    """Patterns of our files: what `path` says below `volumePath`."""
    volume, path = given.text("volumePath").rstrip("/"), given.text("path")
    inside = path.removeprefix(volume).lstrip("/") if volume else path.lstrip("/")
    if path and not path.startswith(("/", "**")):
        mesh.notes.append(f"Chaos Mesh compares `path` with whole paths, so {path} would match no file there")
    elif inside and "**" not in inside:
        mesh.notes.append(f"{path} also reaches the files in the folders that it matches; in Chaos Mesh that needs **")
    inside = inside.replace("**/*", "*").replace("**", "*")
    return () if inside in ("", "*") else (inside,)


def _methods(part: YamlPart | None, mesh: MeshConverter, known: tuple[str, ...]) -> list[str]:
    found = []
    for item in read_items(part, mesh.reading):
        if (item.text or "").lower() not in known:
            mesh.problem(item, f"method {item.text!r} cannot fail here", f"one of {', '.join(known)}")
        else:
            found.append((item.text or "").lower())
    return found


def _fault(errno: YamlPart | None, methods: list[str], spec: YamlPart, mesh: MeshConverter) -> str:
    if errno is None:
        mesh.problem(spec, "'errno' is missing", "5 (EIO) or 28 (ENOSPC)")
        return "write-error"
    way = ERRORS.get(errno.text or "")
    if way is None:
        mesh.problem(errno, f"errno {errno.text!r} is not possible here", "5 (EIO) or 28 (ENOSPC)")
        return "write-error"
    if way == "write-error" and methods and "write" not in methods:
        return "sync-error"
    if way == "full" and methods and "write" not in methods:
        mesh.problem(errno, "only a write finds the disk full", "methods: [write]")
    return way


def _corruption_fault(mistake: YamlPart | None, spec: YamlPart, mesh: MeshConverter) -> None:
    if mistake is None:
        mesh.problem(spec, "'mistake' is missing", "mistake: {filling: random}")
        return
    given = FieldReader(mistake, mesh.reading)
    filling = given.optional("filling")
    if filling is not None and filling.text not in ("random", "zero"):
        mesh.problem(filling, f"filling {filling.text!r} is not known", "random or zero")
    for name in ("filling", "maxOccurrences", "maxLength"):
        if given.optional(name) is not None:
            mesh.notes.append(f"{name}: one bit of what is written is flipped, however much that is")
    given.reject_unread()
