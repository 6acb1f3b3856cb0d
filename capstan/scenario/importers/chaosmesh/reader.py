"""Reads Chaos Mesh's resources: a file of them becomes a scenario whose timeline does the same to our cluster.

All resources of a file begin at the same time, and ordinary objects in it are applied before. `KINDS` has the kinds of
chaos; Schedule, Workflow and StatusCheck are read too. The run is checked by `faults-hit` and by the steady state: all
nodes are Ready, the store is writable, and the selected pods are Ready.

A Schedule's first strike comes one period after the start. A cron expression is read if it is a plain period (hourly,
every five minutes): a scenario has no wall clock. In a Workflow a chaos lasts as long as its `deadline`, and the next
task of a Serial begins after it.
"""

import math
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import PurePath
from typing import Any

from capstan.scenario import semantics, yaml_source
from capstan.scenario.actions import ACTIONS
from capstan.scenario.application import with_objects
from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.importers.chaosmesh.faults import (
    AT_ONCE,
    MeshConverter,
    block_chaos,
    go_duration,
    io_chaos,
    network_chaos,
    number,
    pod_chaos,
    stress_chaos,
    time_chaos,
)
from capstan.scenario.importers.chaosmesh.protocols import dns_chaos, http_chaos, status_check
from capstan.scenario.importers.chaosmesh.selectors import FieldReader, read_items
from capstan.scenario.model import CheckSpec, ClusterShape, Scenario, SteadyState, Step
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.yaml_source import YamlPart
from cluster.base.errors import UsageError

GROUP = "chaos-mesh.org/v1alpha1"
_Reader = Callable[[YamlPart, MeshConverter], list[Step]]
KINDS: Mapping[str, _Reader] = {
    "NetworkChaos": network_chaos,
    "PodChaos": pod_chaos,
    "StressChaos": stress_chaos,
    "TimeChaos": time_chaos,
    "IOChaos": io_chaos,
    "BlockChaos": block_chaos,
    "DNSChaos": dns_chaos,
    "HTTPChaos": http_chaos,
}
FIELDS = {kind: f"{kind.removesuffix('Chaos').lower()}Chaos" for kind in KINDS}
"""Where a Schedule or a Workflow's template has the spec of each kind."""
_REFUSED = {
    **{
        f"{name}Chaos": f"it calls the API of {name}, and these machines are processes; `poweroff` a worker instead"
        for name in ("AWS", "Azure", "GCP")
    },
    **dict.fromkeys(
        ("PhysicalMachineChaos", "PhysicalMachine"),
        "it is for machines outside of the cluster that run chaosd; name a worker in a scenario instead",
    ),
    **dict.fromkeys(
        ("PodHttpChaos", "PodIOChaos", "PodNetworkChaos", "WorkflowNode"),
        "the controller of Chaos Mesh writes it for an experiment; run that experiment",
    ),
    "JVMChaos": "it rewrites Java methods with an agent that Capstan does not have; HTTPChaos can fail their requests",
    "KernelChaos": "it makes the kernel fail, which all pods share with your machine; IOChaos can fail their calls",
    "RemoteCluster": "it is no experiment, but registers a cluster; remove it",
    "Task": "it runs a container and branches on its output; a scenario can `apply` a Job and `await` it",
}
"""The kinds and templates of Chaos Mesh that cannot be done, with "reason; remedy"."""
STRIKES = 3
"""Of a Schedule, which itself has no end."""
_MOST_TEMPLATES = 1000
"""A template becomes entries each time that it is used, and a scenario with many more could not be read again."""
_CRON = {
    "@hourly": 3600.0,
    "@daily": 86400.0,
    "@midnight": 86400.0,
    "@weekly": 604800.0,
    "* * * * *": 60.0,
    "0 * * * *": 3600.0,
    "0 0 * * *": 86400.0,
}


def read(text: str, place: str, objects: Sequence[Mapping[str, Any]] = (), url: str = "") -> Scenario:
    """The scenario. FileError with every problem of the file. `objects` and `url` are an application that the user has
    given beside the file, which a StatusCheck may ask."""
    parts = yaml_source.compose_all(text, place)
    if not parts:
        raise UsageError("an empty file", place=place, remedy=f"a resource of {GROUP}")
    mesh = MeshConverter(ParseContext(place))
    mesh.url = url
    resources = take_objects(parts, "chaos-mesh.org/", mesh, objects)
    groups = []
    # A continuous StatusCheck without a duration lasts as long as the others, so it is read after them.
    for part in sorted(resources, key=lambda part: word(part, "kind") == "StatusCheck"):
        if steps := _resource(part, mesh):
            groups.append(steps)
            mesh.span = max(mesh.span, semantics.minimum_duration(steps))
    return scenario((resources or parts)[0], groups, "Chaos Mesh", text, mesh)


def word(part: YamlPart, name: str) -> str:
    found = part.fields().get(name)
    return (found.text if found is not None else "") or ""


def take_objects(
    parts: Sequence[YamlPart], group: str, mesh: MeshConverter, given: Sequence[Mapping[str, Any]]
) -> list[YamlPart]:
    """Keeps the documents that are ordinary API objects as the application, and returns the others."""
    resources = []
    for part in parts:
        if (version := word(part, "apiVersion")) and not version.startswith(group):
            mesh.objects += mesh.reading.objects(part)
        else:
            resources.append(part)
    mesh.objects += given
    return resources


def scenario(first: YamlPart, groups: list[list[Step]], tool: str, text: str, mesh: MeshConverter) -> Scenario:
    """Returns the scenario in which these lists of entries begin at the same time. Raises FileError."""
    reading = mesh.reading
    timeline = tuple(step for steps in groups for step in steps)
    if len(groups) > 1:
        timeline = (mesh.nested(first, "parallel", [mesh.nested(first, "sequence", steps) for steps in groups]),)
    strikes = any(ACTIONS[step.action].group != "control" for step in semantics.walk_steps(timeline))
    steady = ("all nodes are Ready", "store is writable", *dict.fromkeys(mesh.steady))
    stem = PurePath(reading.file).stem or "experiment"
    if not timeline and not reading.problems.found:
        mesh.problem(first, "it does nothing", "an experiment")
    reading.problems.raise_if_any()
    scenario = Scenario(
        first.place,
        stem,
        f"{_first_name(first) or stem}, from {tool}",
        teaches=" ".join(f"Note: {note}." for note in dict.fromkeys(mesh.notes)),
        shape=_shape(reading),
        workloads=tuple(mesh.workloads),
        steady=SteadyState(tuple(map(condition, steady))),
        timeline=timeline,
        seconds=max(10.0, semantics.minimum_duration(timeline)),
        checks=tuple(CheckSpec(first.place, name) for name in ("faults-hit", "steady-state")[not strikes :]),
        text=text,
    )
    semantics.validate_timeline(scenario, reading)
    reading.problems.raise_if_any()
    return with_objects(scenario, mesh.objects, real_first=True)


def _first_name(part: YamlPart) -> str:
    metadata = part.fields().get("metadata")
    name = metadata.fields().get("name") if metadata is not None else None
    return (name.text if name is not None else "") or ""


def _shape(reading: ParseContext) -> ClusterShape:
    """As large as the machines that are named need it, and at least 3 + 3. It has kube-dns if that is selected."""
    terms = (term for target, _ in reading.targets for term in (*target.included, *target.excluded, *target.on))
    names = [term.arg for term in terms if term.role == "name"]
    numbered = [m for name in names if (m := re.fullmatch(r"([a-z-]+)-(\d{1,4})", name, re.ASCII))]
    worker = ("worker", "kubelet", "proxy")
    workers = max([3, *(int(m[2]) + 1 for m in numbered if m[1] in worker)])
    masters = max([3, *(int(m[2]) + 1 for m in numbered if m[1] not in worker)])
    texts = " ".join(target.text for target, _ in reading.targets)
    addons = ("dns",) if "pods:kube-system/k8s-app=kube-dns" in texts else ()
    return ClusterShape(masters=min(masters, 9), workers=min(workers, 2000), addons=addons, stated=frozenset())


def _resource(part: YamlPart, mesh: MeshConverter) -> list[Step]:
    if not part.is_mapping:
        mesh.problem(part, f"{part.describe_type()} where a resource of Chaos Mesh is meant", f"apiVersion: {GROUP}")
        return []
    given = FieldReader(part, mesh.reading)
    version, kind = given.text("apiVersion"), given.text("kind")
    if version != GROUP:
        mesh.problem(part.fields().get("apiVersion", part), f"apiVersion {version!r} is not known", GROUP)
    metadata = given.optional("metadata")
    mesh.namespace = "default"
    if metadata is not None:
        fields = FieldReader(metadata, mesh.reading)
        mesh.namespace = fields.text("namespace", "default") or "default"
        for name in ("name", "labels", "annotations"):
            fields.optional(name)
        _not_paused(metadata, mesh)
        fields.reject_unread(dict.fromkeys(metadata.fields(), "is written by a cluster; remove it"))
    spec = given.required("spec", f"of a {kind}")
    given.reject_unread({"status": "is written by a cluster; remove it"})
    readers = {**KINDS, "Schedule": schedule, "Workflow": workflow, "StatusCheck": status_check}
    if kind not in readers:
        _refuse(part, "kind", list(readers), mesh)
        return []
    if spec is not None and not spec.is_mapping:
        mesh.problem(spec, f"{spec.describe_type()} where a mapping is meant")
    return readers[kind](spec, mesh) if spec is not None and spec.is_mapping else []


def _refuse(part: YamlPart, field: str, known: list[str], mesh: MeshConverter) -> None:
    """Reports the kind in this field. One that Chaos Mesh has is no typing error, and gets its reason."""
    kind, where = word(part, field), part.fields().get(field, part)
    if kind in _REFUSED:
        reason, _, remedy = _REFUSED[kind].partition("; ")
        mesh.problem(where, f"{field} {kind!r} cannot be done here: {reason}", remedy)
    else:
        mesh.problem(where, f"{field} {kind!r} is not known", yaml_source.suggest(kind, known))


def _not_paused(metadata: YamlPart, mesh: MeshConverter) -> None:
    annotations = metadata.fields().get("annotations")
    for key, part in annotations.fields().items() if annotations is not None else ():
        if key == "experiment.chaos-mesh.org/pause" and part.text == "true":
            mesh.problem(part, "the experiment is paused", "remove the annotation")


# ── Schedule ──


def schedule(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    steps = _scheduled(spec, {**KINDS, "Workflow": workflow}, mesh)
    if any(step.repeat == STRIKES for step in steps):
        mesh.notes.append(f"a Schedule has no end, and here it begins {STRIKES} times")
    return steps


def _scheduled(spec: YamlPart, readers: Mapping[str, _Reader], mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading)
    when, kind = given.required("schedule", "such as @every 30s"), given.text("type")
    if kind not in readers:
        _refuse(spec, "type", list(readers), mesh)
        return []
    inner = given.required(FIELDS.get(kind, "workflow"), f"the spec of the {kind}")
    policy = given.text("concurrencyPolicy", "Forbid")
    if given.optional("historyLimit") is not None:
        mesh.notes.append("historyLimit only configures the controller of Chaos Mesh, and is ignored")
    late = given.optional("startingDeadlineSeconds")
    patience = math.inf if late is None else number(late, 2**31, mesh)
    given.reject_unread()
    if policy not in ("Forbid", "Allow"):
        mesh.problem(spec.fields()["concurrencyPolicy"], f"{policy!r} is not known", "Forbid or Allow")
    period = _period(when, mesh) if when is not None else 0.0
    steps = readers[kind](inner, mesh) if inner is not None else []
    if not period or not steps:
        return []
    longest, repeat = semantics.minimum_duration(steps), STRIKES
    every = period if policy == "Allow" and kind != "Workflow" else _start_of_next(longest, period, patience)
    if late is not None and every in (period, longest + AT_ONCE):
        mesh.notes.append("startingDeadlineSeconds has no effect, because no turn of the Schedule is that late")
    if kind == "Workflow":  # the pause of a repetition begins when its entries have ended
        every = round(every - longest, 9)
        if policy == "Allow" and longest > period:
            mesh.notes.append("a Workflow does not begin again while it runs, whatever concurrencyPolicy says")
    elif policy == "Forbid" and any(ACTIONS[step.action].reversible and not step.lasting for step in steps):
        mesh.notes.append("a chaos without a duration never ends, so its Schedule begins it only once")
        repeat = 1
    return [mesh.changed(mesh.nested(spec, "sequence", steps), every=every, repeat=repeat, after=period)]


def _start_of_next(longest: float, period: float, patience: float) -> float:
    """Returns the seconds from one start to the next, if none may begin while another lasts.

    Chaos Mesh makes up for a missed turn as soon as it may, unless that turn lies more than `patience` back."""
    if longest < period:
        return period
    return longest + AT_ONCE if longest % period < patience else period * (longest // period + 1)


def _period(part: YamlPart, mesh: MeshConverter) -> float:
    text = " ".join((part.text or "").split())
    if text.startswith("@every "):
        found = go_duration(text.removeprefix("@every "))
        if not found or found < 0:
            mesh.problem(part, f"{text!r} is not a period", "such as @every 30s")
        return max(found or 0.0, 0.0)
    if text in _CRON:
        return _CRON[text]
    if match := re.fullmatch(r"\*/(\d{1,2}) \* \* \* \*", text, re.ASCII):
        return int(match[1]) * 60.0 if int(match[1]) and 60 % int(match[1]) == 0 else _uneven(part, text, mesh)
    if match := re.fullmatch(r"0 \*/(\d{1,2}) \* \* \*", text, re.ASCII):
        return int(match[1]) * 3600.0 if int(match[1]) and 24 % int(match[1]) == 0 else _uneven(part, text, mesh)
    return _uneven(part, text, mesh)


def _uneven(part: YamlPart, text: str, mesh: MeshConverter) -> float:
    mesh.problem(
        part, f"{text!r} is not a plain period: a scenario has no wall clock", "such as @every 30s or */5 * * * *"
    )
    return 0.0


# ── Workflow ──


def workflow(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = FieldReader(spec, mesh.reading)
    entry, templates = given.required("entry", "the name of a template"), given.required("templates", "a list")
    given.reject_unread()
    if entry is None or templates is None:
        return []
    named: dict[str, YamlPart] = {}
    for item in read_items(templates, mesh.reading):
        name = item.fields().get("name")
        if name is None or not name.text:
            mesh.problem(item, "a template without a name", "name: ...")
        elif name.text in named:
            mesh.problem(name, f"two templates are called {name.text!r}", "another name")
        else:
            named[name.text] = item
    return _template(entry, named, mesh, ())


def _template(ref: YamlPart, named: Mapping[str, YamlPart], mesh: MeshConverter, above: tuple[str, ...]) -> list[Step]:
    """What a template does, as entries one after the other."""
    name = ref.text or ""
    if name not in named:
        remedy = yaml_source.suggest(name, named) if named else "templates: [...]"
        mesh.problem(ref, f"there is no template {name!r}", remedy)
        return []
    if name in above:
        mesh.problem(ref, f"{name!r} is inside of itself", "templates form a tree")
        return []
    mesh.templates += 1
    if mesh.templates > _MOST_TEMPLATES:
        text = f"its templates are used more than {_MOST_TEMPLATES:,} times"
        mesh.problem(ref, text, "repeat a chaos with a template of the type Schedule")
        mesh.reading.problems.raise_if_any()
    part = named[name]
    given = FieldReader(part, mesh.reading)
    given.optional("name")
    kind = given.text("templateType")
    deadline = mesh.duration(given.optional("deadline"))
    if kind in ("Serial", "Parallel"):
        children = given.required("children", "names of templates")
        given.reject_unread()
        inner = [_template(c, named, mesh, (*above, name)) for c in read_items(children, mesh.reading)]
        return _nest(part, kind, [steps for steps in inner if steps], deadline, mesh)
    if kind == "Suspend":
        given.reject_unread()
        if not deadline:
            mesh.problem(part, "Suspend needs a deadline", "deadline: 10s")
        return [mesh.entry(part, "wait", {"for": deadline})]
    if kind == "Schedule":
        inner_spec = given.required("schedule", "what and when")
        given.reject_unread()
        found = _scheduled(inner_spec, KINDS, mesh) if inner_spec is not None else []
        return _until(part, found[0], deadline, mesh) if found else []
    if kind == "StatusCheck":
        inner_spec = given.required("statusCheck", "the spec of the StatusCheck")
        if given.flag("abortWithStatusCheck"):
            mesh.notes.append("a StatusCheck that fails makes the run violated, but the Workflow goes on to its end")
    elif kind in KINDS:
        inner_spec = given.required(FIELDS[kind], f"the spec of the {kind}")
    else:
        _refuse(part, "templateType", [*KINDS, "Serial", "Parallel", "Suspend", "Schedule", "StatusCheck"], mesh)
        return []
    given.reject_unread()
    if kind in KINDS and inner_spec is not None and "duration" in inner_spec.fields():
        mesh.notes.append("Chaos Mesh refuses a duration in a Workflow, and here a chaos ends with it or its deadline")
    mesh.deadline = deadline
    steps = KINDS.get(kind, status_check)(inner_spec, mesh) if inner_spec is not None else []
    mesh.deadline = 0.0
    return _limit_duration(part, steps, deadline, mesh) if kind in KINDS else steps


def _until(part: YamlPart, step: Step, deadline: float, mesh: MeshConverter) -> list[Step]:
    """Returns a repeated strike, as often as the deadline allows. That also ends a chaos which still lasts."""
    if deadline <= step.after:
        text = "a Schedule in a Workflow needs a deadline after its first turn"
        mesh.problem(part, text, f"such as deadline: {5 * step.after:g}s")
        return []
    repeat = 1 if step.repeat == 1 else math.ceil(round((deadline - step.after) / step.every, 9))
    lasting = [each for each in step.steps or (step,) if ACTIONS[each.action].reversible]
    left = round(deadline - step.after - (repeat - 1) * step.every, 9)
    # Under `Allow`, several strikes may still last, so each fault gets a name by which all of them are healed.
    names = {
        id(each): f"scheduled-{mesh.templates}-{place}"
        for place, each in enumerate(lasting)
        if not each.lasting or each.lasting > left
    }
    inner = tuple(mesh.changed(each, name=names.get(id(each), "")) for each in step.steps)
    again = mesh.changed(step, repeat=repeat, steps=inner, name=names.get(id(step), ""))
    heals = [mesh.entry(part, "heal", {"name": name}) for name in names.values()]
    end = mesh.nested(part, "sequence", [mesh.entry(part, "wait", {"for": deadline}), *heals])
    return [Step(part.place, "parallel", steps=(again, end))]


def _limit_duration(part: YamlPart, steps: list[Step], deadline: float, mesh: MeshConverter) -> list[Step]:
    """The chaos for as long as its deadline, and then the next."""
    lasting = [s for s in steps if ACTIONS[s.action].reversible]
    if lasting and not deadline:
        mesh.problem(part, "a chaos in a Workflow needs a deadline", "deadline: 30s")
    found = [mesh.changed(s, lasting=min(s.lasting or deadline, deadline)) if s in lasting else s for s in steps]
    return [*found, mesh.entry(part, "wait", {"for": deadline})] if deadline and found else found


def _nest(part: YamlPart, kind: str, inner: list[list[Step]], deadline: float, mesh: MeshConverter) -> list[Step]:
    if not inner:
        return []
    if kind == "Serial":
        nested = Step(part.place, "sequence", steps=tuple(step for steps in inner for step in steps))
    else:
        whole = [steps[0] if len(steps) == 1 else Step(part.place, "sequence", steps=tuple(steps)) for steps in inner]
        nested = Step(part.place, "parallel", steps=tuple(whole))
    needs = semantics.minimum_duration((nested,))
    if deadline and needs > deadline + 1e-6:
        mesh.problem(part, f"its tasks last {needs:g} s, and it is cut off after {deadline:g} s", "a longer deadline")
    mesh.reading.steps.append((nested, part))
    return [nested]
