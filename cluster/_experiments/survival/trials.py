"""Turns a fault into ordinary scenarios, with as few runs as it takes to strike each workload once."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from cluster._base.address_plan import LOOPBACK
from cluster._base.documents.dumper import Dumper
from cluster._base.units import format_duration, parse_duration
from cluster._experiments.survival.application import Ref, Service, Workload, patience
from cluster._experiments.survival.faults import FAULTS, Course, Entry, is_ready
from cluster._experiments.survival.observation import Observation
from cluster._experiments.survival.questions import Question
from cluster._experiments.survival.setup import STARTUP, Setup
from cluster._experiments.survival.staging import asked_name

FIRST = "first"
"""The name of the run without faults."""
_MOST_NAMED = 3
_BACK_OFF = 30.0
"""Seconds for which a kubelet may hold back a container that has ended several times."""


@dataclass(frozen=True, slots=True)
class Trial:
    """One run of one fault. `workloads` are those that it aims at, and `document` is its scenario as data."""

    name: str
    fault: str
    moment: str
    workloads: tuple[Ref, ...]
    document: Mapping[str, Any]
    is_running: bool = False
    """It takes place in the user's running cluster."""


def to_yaml(*documents: Mapping[str, Any]) -> str:
    return str(yaml.dump_all(documents, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=120))


def listed(names: Sequence[str]) -> str:
    """Returns "a, b and c", or "a, b, c and 4 more"."""
    shown = [*names[:_MOST_NAMED], f"{len(names) - _MOST_NAMED} more"] if len(names) > _MOST_NAMED + 1 else names
    return " and ".join(filter(None, (", ".join(shown[:-1]), *shown[-1:])))


def way_name(service: Service, number: int) -> str:
    """Returns the name of the clients that try one way of asking in the run without faults."""
    return f"{service.name}.{number}"


def first_trial(setup: Setup, ways: Mapping[Ref, Sequence[Question]]) -> Trial:
    """Returns the run without faults, which asks each Service in all its ways."""
    services, timeout = setup.application.services, setup.options.timeout
    clients = [
        _clients(setup, services[ref], question, 5.0, timeout) | {"name": way_name(services[ref], number)}
        for ref, questions in ways.items()
        for number, question in enumerate(questions)
    ]

    def answering(which: int, seconds: float) -> Entry:
        names = (way_name(services[ref], which % len(questions)) for ref, questions in ways.items())
        awaits = [{"await": f"operations of {name} answering >= 8", "within": f"{seconds:g}s"} for name in names]
        return {"parallel": awaits}

    # First every port has to take connections. A program may need a little longer until it has its dependencies.
    timeline = [answering(-1, 30.0), answering(0, 6.0)]
    document = _document(setup, FIRST, "Every Service answers", clients, timeline, fast=False)
    return Trial(FIRST, "", "nothing is broken", (), document, setup.is_running)


def trial_of(setup: Setup, fault: str, workloads: Sequence[Workload], suffix: str = "") -> Trial:
    """Returns the trial of a fault on these workloads. A fault on a node or a zone takes that of the first."""
    kind, application = FAULTS[fault], setup.application
    fast = setup.stage.is_fast if setup.is_running else kind.is_slow and setup.is_real
    course = Course(setup, workloads, kind, fast=fast)
    timeline = [course.answering(30.0), *kind.entries(course), course.answering(_BACK_OFF * kind.withholds)]
    refs = tuple(each.ref for each in workloads)
    name = "-".join([fault, *map(application.name_of, refs[: kind.aim != "all"])]) + suffix
    moment = moment_of(setup, fault, refs)
    rate, timeout = course.rate, course.timeout
    clients = [_clients(setup, application.services[r], setup.questions[r], rate, timeout) for r in course.asked]
    title = f"The application answers when {moment}"
    document = _document(setup, name, title, clients, timeline, fast=fast)
    return Trial(name, fault, moment, refs, document, setup.is_running)


def moment_of(setup: Setup, fault: str, workloads: Sequence[Ref]) -> str:
    """Returns the words for a fault on these workloads, such as "a pod of web is killed"."""
    kind, names = FAULTS[fault], list(map(setup.application.name_of, workloads))
    return kind.moment.format(names[0] if kind.aim in ("nodes", "zones") else listed(names))


def _clients(setup: Setup, service: Service, question: Question, rate: float, timeout: float) -> dict[str, Any]:
    name = service.ref.name if setup.is_running else asked_name(service)
    options = {"service": name, "namespace": service.ref.namespace, "port": question.port, **question.options}
    if service.is_headless and setup.is_running:
        options["resolve"] = True
    timing = {"clients": 1, "rate": rate, "timeout": format_duration(timeout)}
    return {"type": question.protocol, "name": service.name, **timing, "options": options}


def _document(
    setup: Setup, name: str, title: str, clients: Sequence[Entry], timeline: Sequence[Entry], *, fast: bool
) -> dict[str, Any]:
    stage, head = setup.stage, dict[str, Any]()
    if not setup.is_running:
        shape = {"masters": 1, "workers": stage.workers, "zones": list(stage.zones)}
        world = {"journal": "events", "dns": True, "pack": 0} if setup.is_real else {"startup": f"{STARTUP:g}s"}
        world |= {} if setup.options.pod_network == LOOPBACK else {"podNetwork": setup.options.pod_network}
        head["cluster"] = shape | {"profile": "fast" if fast else "kubernetes", "objects": [stage.file]} | world
    elif stage.zones:
        head["cluster"] = {"zones": list(stage.zones)}
    if not setup.is_real:
        head["standIns"] = ["*"]
    workloads = setup.application.workloads.values()
    limit = 40.0 + sum(sorted(_start_limit(each) for each in workloads)[-2:])
    steady = {"conditions": list(map(is_ready, workloads)), "within": format_duration(limit), "after": "1s"}
    return {
        "capstan": 1,
        "name": name,
        "title": title,
        "worlds": [setup.options.world],
        "seed": setup.options.seed,
        **head,
        "workloads": list(clients),
        "steadyState": steady,
        "timeline": list(timeline),
        "duration": format_duration(round(_scheduled(timeline) + 0.1, 3)),
        "settle": "0s",
        "checks": ["steady-state"],
    }


def _start_limit(workload: Workload) -> float:
    """Returns the time for which its probes wait before they look, for all pods that start one after the other."""
    probes = (*workload.probes("readinessProbe"), *workload.probes("startupProbe"))
    delay = sum(each.get("initialDelaySeconds", 0) + each["periodSeconds"] for each in probes)
    delay += sum(min(120, patience(each)) for each in workload.probes("startupProbe"))
    in_order = workload.spec.get("podManagementPolicy") == "OrderedReady"
    return float(min(600, (delay + workload.spec.get("minReadySeconds", 0)) * (workload.replicas if in_order else 1)))


def _scheduled(entries: Iterable[Entry]) -> float:
    """Returns the seconds that the entries' waits add up to, which a scenario's `duration` has to cover."""
    mappings = [each for each in entries if isinstance(each, dict)]
    return sum(parse_duration(each.get("wait", 0)) + _scheduled(each.get("parallel", ())) for each in mappings)


def groups(setup: Setup, fault: str, workloads: Sequence[Workload], placed: Observation) -> list[list[Workload]]:
    """Returns the workloads of each trial. For nodes and zones that is a forecast from where `placed` had the pods."""
    aim = FAULTS[fault].aim
    if aim in ("layers", "all"):
        return setup.layers(workloads) if aim == "layers" else [list(workloads)] * bool(workloads)
    fullest = _fullest(placed, by_zone=aim == "zones")
    found: dict[str, list[Workload]] = {}
    for workload in sorted(workloads, key=lambda each: len(fullest.get(each.ref, ()))):
        places = fullest.get(workload.ref) or [str(workload.ref)]
        found.setdefault(next((each for each in places if each in found), places[0]), []).append(workload)
    return list(found.values())


def struck(trial: Trial, seen: Observation, *, fully: bool = False) -> set[Ref]:
    """Returns the workloads that lost a pod. With `fully`, no other node or zone would have cost them more."""
    aim = FAULTS[trial.fault].aim
    if aim in ("layers", "all"):
        return set(trial.workloads)
    if not fully:
        return {pod.owner for pod in seen.pods if pod.node in seen.nodes and pod.is_serving(seen.since)}
    lost = {seen.zones[node] for node in seen.nodes} if aim == "zones" else seen.nodes
    return {ref for ref, places in _fullest(seen, by_zone=aim == "zones").items() if lost & set(places)}


def _fullest(seen: Observation, *, by_zone: bool) -> dict[Ref, list[str]]:
    """Returns, in the order of their names, the nodes or zones that had most of each workload's pods."""
    found = {}
    for owner, pods in seen.pods_by_owner().items():
        nodes = (pod.node for pod in pods if pod.is_serving(seen.since))
        if counts := Counter(seen.zones.get(node, "") if by_zone else node for node in nodes):
            found[owner] = sorted(place for place, count in counts.items() if count == max(counts.values()))
    return found
