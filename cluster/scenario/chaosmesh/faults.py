"""Chaos Mesh's kinds of chaos as entries of our timeline: NetworkChaos, PodChaos, StressChaos, TimeChaos, IOChaos.

Must not drop a field: what has no counterpart is a problem with its place; what has one only in part is a note that the
scenario carries in words.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from cluster.scenario.actions import _VOLUME_CALLS, ACTIONS
from cluster.scenario.chaosmesh.selectors import FieldReader, SelectedTargets, _words, parse_target
from cluster.scenario.fields import INVALID, parse_field, with_defaults
from cluster.scenario.model import Step, Target
from cluster.scenario.parse_context import ParseContext
from cluster.scenario.yaml_source import YamlPart
from cluster.units import MAX_SECONDS

_UNITS = {"ns": 1e-9, "us": 1e-6, "\u00b5s": 1e-6, "\u03bcs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
_GO = re.compile(r"(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)")
_RATES = {"bps": 0, "kbps": 1, "mbps": 2, "gbps": 3, "tbps": 4}
"""Bytes a second, by powers of 1024, as Chaos Mesh counts them."""
_RATE = re.compile(r"(\d+)\s*(bps|kbps|mbps|gbps|tbps)", re.ASCII | re.IGNORECASE)
_CLUSTERS = {"remoteCluster": "is another cluster; run it there"}


class MeshConverter:
    """One file's conversion: its reading, the namespace of the current resource, notes for the scenario's reader."""

    def __init__(self, reading: ParseContext) -> None:
        self.reading = reading
        self.namespace = "default"
        self.deadline = 0.0
        """Of the template of a Workflow that is read; 0 outside of one."""
        self.notes: list[str] = []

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
    given = FieldReader(spec, mesh.reading)
    action = given.text("action")
    source = parse_target(spec, mesh.namespace, mesh.reading, network=True)
    lasting = mesh.duration(given.optional("duration"))
    direction = given.text("direction", "to")
    other = given.optional("target")
    given.read_names |= {"selector", "mode", "value"}
    target = parse_target(other, mesh.namespace, mesh.reading, network=True) if other is not None else None
    if other is not None:
        FieldReader(other, mesh.reading, {"selector", "mode", "value"}).reject_unread()
    details = {name: part for name in NETEM if (part := given.optional(name)) is not None}
    given.reject_unread(
        {
            "externalTargets": "are outside of the cluster; nothing of ours reaches them",
            "device": "is a network card; our links have none",
            "targetDevice": "is a network card; our links have none",
            **_CLUSTERS,
        }
    )
    if direction not in ("to", "from", "both"):
        mesh.problem(spec.fields()["direction"], f"direction {direction!r} is not known", "to, from or both")
    if source is None or (other is not None and target is None):
        return []
    there = () if target is None else (target[0],)
    if action == "partition":
        for name, part in details.items():
            mesh.problem(part, f"{name!r} is not for a partition", "remove it")
        return [_cut(spec, mesh, (source[0], there), direction, lasting)]
    wanted = tuple(details) if action == "netem" else (action,)
    if action not in (*NETEM, "netem") or not all(name in details for name in wanted) or not wanted:
        where = spec.fields().get("action", spec)
        known = ("partition", "netem", *NETEM)
        mesh.problem(where, f"action {action!r} without its fields, or not known", f"one of {', '.join(known)}")
        return []
    for name in set(details) - set(wanted):
        mesh.problem(details[name], f"{name!r} beside action {action}", "action: netem has several at once")
    sides: dict[str, Any] = {"from": (source[0],), "to": there, "both": direction == "both"}
    if direction == "from":
        sides["from"], sides["to"] = there, (source[0],)
    return [step for name in wanted for step in NETEM[name](details[name], mesh, sides, lasting)]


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


def _bandwidth(part: YamlPart, mesh: MeshConverter, sides: Sides, lasting: float) -> list[Step]:
    given = FieldReader(part, mesh.reading)
    rate, limit = given.required("rate", "such as 1mbps"), given.required("limit", "bytes that may wait")
    buffer = given.optional("buffer")
    given.reject_unread()
    match = _RATE.fullmatch((rate.text if rate else "") or "")
    if rate is not None and match is None:
        mesh.problem(rate, f"{rate.text!r} is not a rate", "such as 1mbps: bytes a second, by powers of 1024")
    if limit is not None and not (limit.text or "").isdecimal():
        mesh.problem(limit, f"{limit.text!r} is not a number of bytes", "such as 20971520")
    if rate is None or limit is None or match is None or not (limit.text or "").isdecimal():
        return []
    per_second = float(int(match[1]) * 1024 ** _RATES[match[2].lower()])
    if not per_second:
        mesh.problem(rate, "a rate of nothing", "loss: 100% is that")
        return []
    if buffer is not None:
        mesh.notes.append("a burst (`buffer`) is treated as part of the rate")
    queue = int(limit.text or "0") / per_second
    return [mesh.entry(part, "bandwidth", {**sides, "rate": per_second, "queue": queue}, lasting)]


NETEM: Mapping[str, Callable[[YamlPart, MeshConverter, Sides, float], list[Step]]] = {
    "delay": _delay,
    "loss": _share_of("loss"),
    "duplicate": _share_of("duplicate"),
    "corrupt": _share_of("corrupt"),
    "bandwidth": _bandwidth,
}


def pod_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading, {"selector", "mode", "value"})
    action = given.text("action")
    found = parse_target(spec, mesh.namespace, mesh.reading)
    duration = given.optional("duration")
    lasting = mesh.duration(duration) or mesh.deadline
    grace = given.optional("gracePeriod")
    containers = given.optional("containerNames")
    given.reject_unread(_CLUSTERS)
    where = spec.fields().get("action", spec)
    if action not in ("pod-kill", "pod-failure", "container-kill"):
        mesh.problem(where, f"action {action!r} is not known", "pod-kill, pod-failure or container-kill")
    if found is None:
        return []
    target, chosen = found
    if action != "pod-kill" and grace is not None:
        mesh.problem(grace, "gracePeriod is for pod-kill", "remove it")
    if action == "pod-kill" and not chosen.hosts:
        if containers is not None:
            mesh.problem(containers, "containerNames is for container-kill", "remove it")
        return _delete_pods(spec, mesh, target, chosen, grace)
    if action == "pod-failure":
        if containers is not None:
            mesh.problem(containers, "containerNames is for container-kill", "remove it")
        if not lasting:
            mesh.problem(duration or spec, "pod-failure needs a duration", "duration: 30s")
        return [mesh.entry(spec, "kill", {"targets": (target,)}, lasting)]
    if containers is None and not chosen.hosts:
        mesh.problem(spec, "container-kill needs containerNames", "containerNames: [NAME]")
    return [mesh.entry(spec, "restart", {"targets": (target,), **_containers(containers, chosen, mesh)})]


def _containers(names: YamlPart | None, chosen: SelectedTargets, mesh: MeshConverter) -> dict[str, Any]:
    """Returns `containerNames` as a field of an action."""
    if names is not None and chosen.hosts:
        mesh.notes.append("a component is one process: containerNames names all of it")
    return {} if chosen.hosts else {"containers": tuple(_words(names, mesh.reading))}


_EVERY_CONTAINER = "without containerNames the fault is on every container of a pod, not on its first alone"


def _stress_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading, {"selector", "mode", "value"})
    found = parse_target(spec, mesh.namespace, mesh.reading)
    lasting, names = mesh.duration(given.optional("duration")), given.optional("containerNames")
    stressors = given.required("stressors", "such as {cpu: {workers: 1, load: 50}}")
    given.reject_unread({"stressngStressors": "are options of stress-ng; use stressors", **_CLUSTERS})
    if found is None or stressors is None:
        return []
    if found[1].hosts:
        mesh.problem(spec, "components are no containers, and cannot be put under stress", "select other pods")
        return []
    kinds = FieldReader(stressors, mesh.reading)
    args: dict[str, Any] = {"targets": (found[0],), **_containers(names, found[1], mesh)}
    for kind in ("cpu", "memory"):
        if (part := kinds.optional(kind)) is None:
            continue
        fields = FieldReader(part, mesh.reading)
        workers = _number(fields.required("workers", "such as 1"), 64, mesh)
        if kind == "cpu":
            args["cpu"] = workers * mesh.percent(fields.optional("load"), 1.0)
        elif (size := fields.required("size", "such as 256MB")) is not None:
            read = parse_field(ACTIONS["stress"].fields["memory"], size, mesh.reading)
            args["memory"] = 2.0**20 if read is INVALID else read
        fields.reject_unread({"options": "are those of stress-ng, which does not run here"})
    kinds.reject_unread()
    return [mesh.entry(spec, "stress", args, lasting)]


def _number(part: YamlPart | None, most: int, mesh: MeshConverter) -> int:
    """Returns a whole number from 1 to `most`, and 1 after a problem."""
    if part is None:
        return 1
    if not re.fullmatch(r"\d{1,4}", part.text or "", re.ASCII) or not 1 <= int(part.text or "") <= most:
        mesh.problem(part, f"{part.text!r} is not possible here", f"a number from 1 to {most}")
        return 1
    return int(part.text or "")


def _delete_pods(
    spec: YamlPart, mesh: MeshConverter, target: Target, chosen: SelectedTargets, grace: YamlPart | None
) -> list[Step]:
    seconds = 0.0
    if grace is not None:
        if not re.fullmatch(r"\d{1,6}", grace.text or "", re.ASCII):
            mesh.problem(grace, f"{grace.text!r} is not a number of seconds", "0 or more")
        else:
            seconds = float(grace.text or "0")
    if not chosen.pods:
        mesh.problem(spec, "pods by their nodes cannot be deleted here", "labelSelectors or pods")
        return []
    words = target.text.partition(" of ")
    amount = words[0] if words[1] else "all"
    if amount != "all" and (len(chosen.pods) > 1 or chosen.pods[0][1]):
        mesh.problem(
            spec, f"{amount} of several sets of pods cannot be said here", "mode: all, or one namespace and label"
        )
        return []
    steps = []
    for namespace, name, labels in chosen.pods:
        if not name and not labels:
            mesh.problem(spec, "all pods of a namespace cannot be deleted at once here", "labelSelectors or pods")
            continue
        args = {
            "kind": "Pod",
            "name": name,
            "labels": labels.replace("+", ","),
            "namespace": namespace,
            "grace": seconds,
        }
        steps.append(mesh.entry(spec, "delete", {**args, "amount": amount}))
    return steps


def time_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading, {"selector", "mode", "value"})
    found = parse_target(spec, mesh.namespace, mesh.reading)
    offset = given.required("timeOffset", "such as -10m")
    by = mesh.duration(offset, signed=True)
    lasting = mesh.duration(given.optional("duration"))
    clocks, names = given.optional("clockIds"), given.optional("containerNames")
    given.reject_unread(_CLUSTERS)
    for item in clocks.items() if clocks is not None else ():
        if item.text != "CLOCK_REALTIME":
            mesh.problem(item, f"{item.text} cannot be moved here", "CLOCK_REALTIME; for what is measured: clockDrift")
    if found is None:
        return []
    if found[1].hosts:
        mesh.notes.append("the clock of the whole machine jumps, not of a component alone")
    elif names is None:
        mesh.notes.append(_EVERY_CONTAINER)
    args = {"targets": (found[0],), "by": by, **_containers(names, found[1], mesh)}
    return [mesh.entry(spec, "clockJump", args, lasting)]


ERRORS = {"28": "full", "5": "write-error"}
METHODS = ("write", "fsync", "flush")
_CALLS = {
    **{name: name for name in ("open", "read", "write", "mkdir", "rename")},
    **{"create": "open", "opendir": "open", "fsync": "sync", "fsyncdir": "sync", "lookup": "stat", "getattr": "stat"},
    **{"readdir": "list", "unlink": "remove", "rmdir": "remove"},
}
"""Chaos Mesh's methods, which are those of FUSE, as the calls of a pod."""


def io_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading, {"selector", "mode", "value"})
    action = given.text("action")
    found = parse_target(spec, mesh.namespace, mesh.reading)
    lasting = mesh.duration(given.optional("duration"))
    args: dict[str, Any] = {"probability": mesh.percent(given.optional("percent"), 1.0)}
    args["files"] = _files(given)
    on_pods, named = found is not None and not found[1].hosts, given.optional("methods")
    methods = _methods(named, mesh, tuple(_CALLS) if on_pods else METHODS)
    delay, errno, mistake = given.optional("delay"), given.optional("errno"), given.optional("mistake")
    containers = given.optional("containerNames")
    given.reject_unread(
        {"attr": "cannot be said here; files of ours have no attributes", "remoteCluster": "is another cluster"}
    )
    if found is not None:
        args |= _containers(containers, found[1], mesh)
    if on_pods:
        args["calls"] = tuple(dict.fromkeys(_CALLS[method] for method in methods)) or _VOLUME_CALLS
        args["volume"] = given.text("volumePath").rstrip("/")
        mesh.notes += [_EVERY_CONTAINER] if containers is None else []
    where = spec.fields().get("action", spec)
    only = {"latency": delay, "fault": errno, "mistake": mistake}
    for name, part in only.items():
        if name != action and part is not None:
            mesh.problem(part, f"not for action {action}", f"it is for {name}")
    if action == "latency":
        args |= {"way": "slow", "by": mesh.duration(delay)}
        if delay is None:
            mesh.problem(spec, "'delay' is missing", "such as 100ms")
    elif action == "fault" and on_pods:
        args |= {"way": "error", "errno": _number(errno, 133, mesh)}
        if errno is None:
            mesh.problem(spec, "'errno' is missing", "such as 5 (EIO)")
    elif action == "mistake" and on_pods:
        mesh.problem(where, "the data in a pod's volume cannot be changed", "latency or fault")
    elif action == "fault":
        args["way"] = _fault(errno, methods, spec, mesh)
    elif action == "mistake":
        args["way"] = "flip"
        _corruption_fault(mistake, spec, mesh)
    elif action == "attrOverride":
        mesh.problem(
            where, "attrOverride cannot be done: files of ours have no attributes", "latency, fault or mistake"
        )
    else:
        mesh.problem(where, f"action {action!r} is not known", "latency, fault or mistake")
    if found is None or "way" not in args:
        return []
    return [mesh.entry(spec, "disk", {**args, "targets": (found[0],)}, lasting)]


def _files(given: FieldReader) -> tuple[str, ...]:
    """Patterns of our files: what `path` says below `volumePath`."""
    volume, path = given.text("volumePath").rstrip("/"), given.text("path")
    inside = path.removeprefix(volume).lstrip("/") if volume else path.lstrip("/")
    inside = inside.replace("**/*", "*").replace("**", "*")
    return () if inside in ("", "*") else (inside,)


def _methods(part: YamlPart | None, mesh: MeshConverter, known: tuple[str, ...]) -> list[str]:
    found = []
    for item in part.items() if part is not None else ():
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
    for name in ("maxOccurrences", "maxLength"):
        if given.optional(name) is not None:
            mesh.notes.append(f"{name}: one bit of what is written is flipped, however much that is")
    given.reject_unread()
