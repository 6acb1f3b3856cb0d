"""Says what a workload with the field `client` needs of its scenario and of this machine."""

from collections.abc import Iterable, Iterator, Mapping
from importlib.util import find_spec
from typing import Any

from capstan.federation.scenario.members import member_shape
from capstan.scenario.limits import MAX_OWN_CLIENTS
from capstan.scenario.model import Scenario, Workload
from capstan.scenario.sections import WORKLOAD, WORKLOADS
from capstan.scenario.workloads import own_programs
from capstan.scenario.workloads.ready_clients import READY_CLIENTS
from capstan.scenario.yaml_source import suggest

TYPES = ("register", "append", "lock", *(name for name, spec in WORKLOADS.items() if spec.needs_client))
MAX_BANKS = 100
USUAL_CHECKS: Mapping[str, tuple[str, ...]] = {
    "register": ("linearizable", "lost-writes", "replicas-agree"),
    "append": ("list-append", "lost-writes", "replicas-agree"),
    "lock": ("lock-exclusive", "fencing-tokens"),
    **{type: (type, "replicas-agree") for type in ("set", "counter", "bank", "rw-register")},
    **{type: (type,) for type in ("queue", "unique-ids", "log")},
    "custom": (),
}
"""The checks that a hunt makes for each type of workload, unless its scenario names others."""
NOT_SIMULATED = "a client is a real program, and the simulator runs none"


def usual_checks(type: str, clients: int) -> list[str]:
    """Returns the USUAL_CHECKS that so many clients can decide. A single client has no other to agree with."""
    return [name for name in USUAL_CHECKS.get(type, ()) if clients > 1 or name != "replicas-agree"]


def checks_of_hunt(workloads: Iterable[Mapping[str, Any]]) -> list[str | dict[str, Any]]:
    """Returns the checks for those of the workloads that have a client. Both are written as in a file."""
    names = {
        name: None
        for each in workloads
        if "client" in each
        for name in usual_checks(each["type"], each.get("clients", WORKLOAD["clients"].default))
    }
    # A run counts under its first violated check, and a loss explains most of the anomalies that follow it.
    checks: list[str | dict[str, Any]] = []
    for name in sorted(names, key=lambda name: name != "lost-writes"):
        # The user has not asked for this check, so clients that all ask one pod must not make each run unknown.
        checks.append({name: {"pods": 1}} if name == "replicas-agree" else name)
    return checks


def option_of(workload: Workload, name: str) -> Any:
    return workload.options.get(name, WORKLOADS[workload.type].options[name].default)


def problems(workload: Workload, scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yields each mistake that concerns a workload's client or generator, with the remedy."""
    if workload.client is not None:
        yield from _type_problems(workload, workload.client.use)
        yield from (_host_problems if workload.calls_hosts else _place_problems)(workload, scenario)
        label = workload.name or workload.type
        if sum(label == (other.name or other.type) for other in scenario.workloads) > 1:
            yield f"checks cannot tell this workload from another one called {label!r}", "give it a `name`"
    elif WORKLOADS[workload.type].needs_client:
        remedy = "add `client: {command: [python3, client.py]}`, as docs/reference/your-client.md describes"
        if scenario.shape.add:
            remedy = f"add `client: {{hosts: {next(iter(scenario.shape.add))}}}`, so that your hosts perform it"
        yield f"workload {workload.type} needs a client that performs it on your system", remedy
    yield from own_programs.generator_problems(workload, scenario)


def _type_problems(workload: Workload, use: str) -> Iterator[tuple[str, str]]:
    if workload.type not in TYPES:
        yield f"workload {workload.type} cannot have a client", f"a workload of type {', '.join(TYPES)}"
    elif use in READY_CLIENTS and workload.type not in (known := READY_CLIENTS[use].workloads):
        remedy = f"one of {', '.join(known)}, or a `command` of your own"
        yield f"the client for {use} cannot perform the workload {workload.type}", remedy
    if workload.type == "lock" and workload.options.get("pods"):
        yield "with `pods`, the locks are in Capstan's store", "leave out `pods` or `client`"
    if workload.type == "bank" and workload.keys > MAX_BANKS:
        yield f"{workload.keys} banks would have to be opened before the timeline", f"at most {MAX_BANKS} keys"


def _place_problems(workload: Workload, scenario: Scenario) -> Iterator[tuple[str, str]]:
    if "proc" not in scenario.worlds:
        yield NOT_SIMULATED, "worlds: [proc]"
    shape = member_shape(scenario.shape, workload.cluster)
    if shape.only == "store" or not shape.workers or shape.pack:
        yield "a client needs a cluster whose workers run real pods", "cluster: {only: cluster, workers: 1, pack: 0}"
    if workload.at and workload.client is not None and workload.client.pod is not None:
        yield "a client runs either in a `pod` or `at` a machine", "leave out one of the two"
    if workload.clients > MAX_OWN_CLIENTS:
        yield f"{workload.clients} clients would be as many processes", f"at most {MAX_OWN_CLIENTS}"


def _host_problems(workload: Workload, scenario: Scenario) -> Iterator[tuple[str, str]]:
    assert workload.client is not None
    kind, added = workload.client.hosts, list(scenario.shape.add)
    if kind not in added:
        remedy = suggest(kind, added) if added else f"cluster: {{add: {{{kind}: {kind}.py:run}}}}"
        yield f"client.hosts: no hosts {kind!r} are added", remedy
    if workload.at:
        yield "each client is beside the host that it calls", "leave out `at`"
    if workload.reads != WORKLOAD["reads"].default:
        yield "a request does not tell a host the mode `reads`", "leave it out, and give your hosts `args`"
    if workload.clients > MAX_OWN_CLIENTS:
        yield f"{workload.clients} clients would each read all keys in the end", f"at most {MAX_OWN_CLIENTS}"


def missing_extras(scenario: Scenario) -> list[str]:
    """Returns the extras of Capstan that the scenario's ready clients need, and that are not installed."""
    needed = (READY_CLIENTS[each.client.use] for each in scenario.workloads if each.client and each.client.use)
    return sorted({each.extra for each in needed if find_spec(each.library) is None})


def program_words(scenario: Scenario) -> list[str]:
    """Returns every word that may name a file of its clients on machines, checks, generators, hosts or charts."""
    words = [word for w in scenario.workloads if w.client and w.client.pod is None for word in w.client.command]
    for _, program in own_programs.programs(scenario):
        words += [program.rpartition(":")[0]] if isinstance(program, str) else program
    words += [each.options["run"].rpartition(":")[0] for each in own_programs.rules_of(scenario)]
    words += [hosts.file for hosts in scenario.shape.add.values()]
    words += [word for each in scenario.shape.charts for word in (each.chart, *each.files)]
    return list(dict.fromkeys(words))
