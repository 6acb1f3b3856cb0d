"""The fault that each experiment of Litmus makes of its variables."""

import operator
import re
from collections.abc import Callable, Mapping
from typing import Any

from capstan.scenario.actions import GRACEFUL, TAINT_EFFECTS
from capstan.scenario.importers.chaosmesh.faults import THROTTLING, bytes_per_second
from capstan.scenario.importers.litmus.experiment import Experiment, over_ranges
from capstan.scenario.model import Step
from cluster.api.validation.formats import label_value, qualified_name

_VM_BYTES = 256 * 2.0**20
"""The memory that stress-ng's `--vm` workers share unless they are given an amount."""
_SSH_COMMAND = re.compile(r"""(?:-o ?\S+ )*(["']?)(?:sudo )?(?P<command>[\w /-]+?)\1(?: ?; ?true)?""", re.ASCII)
_SHUTDOWN = re.compile(r"(?:systemctl )?(?P<verb>reboot|poweroff|halt)(?P<force>(?: -ff?| --force)*)")
_SHUTDOWN_ALIASES = {"shutdown -r now": "reboot", **dict.fromkeys(("shutdown now", "shutdown -h now"), "poweroff")}
_SIZE = re.compile(r"(\d{1,9})([kmg]?)(b|bit)?", re.ASCII | re.IGNORECASE)
_STATUS_CODES = (200, 201, 202, 204, 300, 301, 302, 304, 307, 400, 401, 403, 404, 500, 501, 502, 503, 504)
"""The only ones that pod-http-status-code takes."""


def _pod_delete(e: Experiment) -> list[Step]:
    return e.repeated("delete", {"grace": 0.0 if e.choice("FORCE", "false", "true") == "true" else -1.0}, 30)


def _cpu_hog(e: Experiment) -> list[Step]:
    where = e.variables.get("CPU_CORES", e.part)
    if not (cores := e.drawn("CPU_CORES", 0, 64)):
        how = "without CPU_CORES" if where is e.part else "with CPU_CORES 0"
        e.mesh.problem(where, f"{how} it takes all cores of your machine", "set CPU_CORES, such as to 1")
    return _stress(e, _busy_cores(cores or 1, e.drawn("CPU_LOAD", 100, 100, 1)))


def _busy_cores(workers: float, load: float = 100) -> float:
    return over_ranges(lambda count, percent: count * percent / 100, workers, load)


def _in_bytes(amount: float, unit: float = 2.0**20) -> float:
    return over_ranges(lambda count: count * unit, amount)


def _cpu_hog_exec(e: Experiment) -> list[Step]:
    if e.text("CPU_LOAD"):
        e.mesh.notes.append("as in Litmus, pod-cpu-hog-exec uses whole cores, whatever CPU_LOAD says")
    return _stress(e, _busy_cores(e.number("CPU_CORES", 1, 64, 1)))


def _memory_hog(e: Experiment) -> list[Step]:
    """The workers of stress-ng share the amount, and each keeps a core busy with writing to its part."""
    return _stress(e, _busy_cores(e.drawn("NUMBER_OF_WORKERS", 4, 64, 1)), _megabytes(e))


def _memory_hog_exec(e: Experiment) -> list[Step]:
    """One `dd` fills a buffer of that size again and again."""
    if e.text("NUMBER_OF_WORKERS"):
        e.mesh.notes.append("as in Litmus, pod-memory-hog-exec runs one process, whatever NUMBER_OF_WORKERS says")
    return _stress(e, 1.0, _megabytes(e), seconds=30)


def _megabytes(e: Experiment) -> float:
    return _in_bytes(e.drawn("MEMORY_CONSUMPTION", 500, 900_000, 1))


def _stress(e: Experiment, cpu: float, memory: float = 0.0, seconds: int = 60) -> list[Step]:
    e.mesh.notes.append(THROTTLING)
    args = {"targets": e.targets, "cpu": cpu, "memory": memory, "containers": e.containers()}
    return e.lasting("stress", args, seconds)


def _disk_fill(e: Experiment) -> list[Step]:
    percent, size = e.drawn("FILL_PERCENTAGE", 80, 1000, 1), e.drawn("EPHEMERAL_STORAGE_MEBIBYTES", 0, 900_000)
    if not size:
        e.mesh.notes.append("without a limit of ephemeral-storage Litmus fails, and here the node's size counts")
    args = {"targets": e.targets, "disk": _in_bytes(size), "diskPercent": percent, "containers": e.containers()}
    return e.lasting("stress", args)


def _node_cpu_hog(e: Experiment) -> list[Step]:
    where = e.variables.get("CPU_LOAD", e.part)
    cores, load = e.drawn("NODE_CPU_CORE", 0, 64), e.drawn("CPU_LOAD", 100, 100)
    if not load and where.text == "0":
        e.mesh.problem(where, "with CPU_LOAD 0 the stress only sleeps, in Litmus too", "set CPU_LOAD, such as to 100")
    amount = {"cpu": _busy_cores(cores, load)} if cores else {"cpuPercent": load}
    return e.lasting("stress", {"targets": e.targets, **amount}, 30)


def _node_memory_hog(e: Experiment) -> list[Step]:
    """The percentage wins over the size, and neither exceeds what is allocatable.

    Litmus 1 calls the percentage MEMORY_PERCENTAGE."""
    percent = e.drawn("MEMORY_CONSUMPTION_PERCENTAGE", e.number("MEMORY_PERCENTAGE", 0, 100), 100)
    if percent:
        e.note_overridden("MEMORY_CONSUMPTION_MEBIBYTES", "MEMORY_CONSUMPTION_PERCENTAGE")
    size, cores = e.drawn("MEMORY_CONSUMPTION_MEBIBYTES", 0, 900_000), e.drawn("NUMBER_OF_WORKERS", 1, 64, 1)
    amount = {"memory": _in_bytes(size)} if size else {"memoryPercent": percent or 30}
    return e.lasting("stress", {"targets": e.targets, "cpu": _busy_cores(cores), "upToAllocatable": True, **amount})


def _node_drain(e: Experiment) -> list[Step]:
    """The duration also limits the drain itself."""
    drain, wait = e.lasting("drain", {"targets": e.targets})
    return [e.mesh.changed(drain, time_limit=drain.lasting), wait]


def _node_io_stress(e: Experiment) -> list[Step]:
    """Beside the workers that write, stress-ng runs some for the CPU and for the memory, which each keep a core busy.

    The percentage wins over the size, which is in GiB despite its name."""
    if percent := e.drawn("FILESYSTEM_UTILIZATION_PERCENTAGE", 0, 100):
        e.note_overridden("FILESYSTEM_UTILIZATION_BYTES", "FILESYSTEM_UTILIZATION_PERCENTAGE")
    size = e.drawn("FILESYSTEM_UTILIZATION_BYTES", 0, 90_000)
    amount = {"disk": _in_bytes(size, 2.0**30)} if size else {"diskPercent": percent or 10}
    cores = over_ranges(operator.add, e.drawn("CPU", 1, 32, 1), e.drawn("VM_WORKERS", 1, 32, 1))
    writers = e.text("NUMBER_OF_WORKERS", "4")
    e.mesh.notes.append(
        f"node-io-stress takes disk space, CPU and memory, but its writers (NUMBER_OF_WORKERS={writers}) slow no "
        "other program here; in a scenario, `disk` with `way: slow` does"
    )
    return e.lasting("stress", {"targets": e.targets, "cpu": _busy_cores(cores), "memory": _VM_BYTES, **amount}, 120)


def _docker_service_kill(e: Experiment) -> list[Step]:
    e.mesh.notes.append("the containers go on while their runtime is down, as under containerd or with live-restore")
    return e.lasting("runtime", {"targets": e.targets, "way": "down"}, 90)


def _node_taint(e: Experiment) -> list[Step]:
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


def _node_restart(e: Experiment) -> list[Step]:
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


def _latency(e: Experiment) -> list[Step]:
    by, jitter = e.number("NETWORK_LATENCY", 2000, 10**7) / 1000, e.number("JITTER", 0, 10**7) / 1000
    return e.on_links("delay", {"by": by, "jitter": jitter, "correlation": e.number("CORRELATION", 0, 100) / 100})


def _share(action: str, variable: str) -> Callable[[Experiment], list[Step]]:
    def read(e: Experiment) -> list[Step]:
        if variable in e.variables and "-" in (e.variables[variable].text or ""):
            share = over_ranges(lambda percent: percent / 100, e.drawn(variable, 100, 100, takes_zero=True))
        else:
            share = e.mesh.percent(e.variables.pop(variable, None), 1.0)
        return e.on_links(action, {"probability": share, "correlation": e.number("CORRELATION", 0, 100) / 100})

    return read


def _rate_limit(e: Experiment) -> list[Step]:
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


def _partition(e: Experiment) -> list[Step]:
    """Litmus cuts with a NetworkPolicy, which stops new connections by the side that opens them."""
    where = e.variables.get("POLICY_TYPES", e.part)
    if e.text("POLICY_TYPES", "all").lower() != "all":
        e.mesh.problem(where, "only POLICY_TYPES `all` is read", "`apply` the NetworkPolicy in a scenario instead")
    e.mesh.notes.append(
        "unlike a NetworkPolicy, the isolation also stops the kubelet's probes and what other policies allow"
    )
    return e.lasting("isolate", {"targets": e.targets, "kinds": ("tcp.syn", "udp.*")}, 30)


def _dns_error(e: Experiment) -> list[Step]:
    if e.text("TARGET_CONTAINER"):
        e.mesh.notes.append("a DNS fault acts on all containers of a pod, whatever TARGET_CONTAINER says")
    names, exact = e.json("TARGET_HOSTNAMES", list), e.choice("MATCH_SCHEME", "exact", "substring") == "exact"
    return e.lasting("dns", {"targets": e.targets, "names": tuple(n if exact else f"*{n}*" for n in names)})


def _http_status(e: Experiment) -> list[Step]:
    """Litmus draws one of the listed codes that it takes, and without a list one of all those."""
    where, known = e.variables.get("STATUS_CODE", e.part), list(map(str, _STATUS_CODES))
    listed = dict.fromkeys(e.text("STATUS_CODE").replace(",", " ").split() or known)
    codes = [int(code) for code in listed if code in known]
    others = [code for code in listed if code not in known]
    if not codes:
        e.mesh.problem(where, f"Litmus does not take the STATUS_CODE {', '.join(others)}", f"any of {', '.join(known)}")
    elif others:
        e.mesh.notes.append(f"as in Litmus, STATUS_CODE leaves out {', '.join(others)}")
    modifies = e.choice("MODIFY_RESPONSE_BODY", "true", "false") == "true"
    for name in () if modifies else ("RESPONSE_BODY", "CONTENT_TYPE"):
        e.note_overridden(name, "MODIFY_RESPONSE_BODY=false")
    body = _http_body(e) if modifies else {}
    return e.on_http(*({"status": code, **body} for code in codes or [500]))


def _http_body(e: Experiment) -> dict[str, Any]:
    return {"body": e.text("RESPONSE_BODY"), "setHeaders": {"Content-Type": e.text("CONTENT_TYPE", "text/plain")}}


def _http_headers(e: Experiment) -> list[Step]:
    phase = e.choice("HEADER_MODE", "response", "request")
    return e.on_http({"phase": phase, "setHeaders": e.json("HEADERS_MAP", dict)})


_Reader = Callable[[Experiment], list[Step]]
ON_ONE_NODE: Mapping[str, _Reader] = {
    "kubelet-service-kill": lambda e: e.lasting("kill", {"targets": e.targets}, 90),
    "docker-service-kill": _docker_service_kill,
    "node-taint": _node_taint,
    "node-restart": _node_restart,
    "node-poweroff": _node_restart,
    "node-drain": _node_drain,
}
ON_NODES: Mapping[str, _Reader] = {
    **ON_ONE_NODE,
    "node-cpu-hog": _node_cpu_hog,
    "node-memory-hog": _node_memory_hog,
    "node-io-stress": _node_io_stress,
}
EXPERIMENTS: Mapping[str, _Reader] = {
    "pod-delete": _pod_delete,
    "container-kill": lambda e: e.repeated("restart", {"containers": e.containers()}, 20, same_pods=True),
    "pod-cpu-hog": _cpu_hog,
    "pod-cpu-hog-exec": _cpu_hog_exec,
    "pod-memory-hog": _memory_hog,
    "pod-memory-hog-exec": _memory_hog_exec,
    "disk-fill": _disk_fill,
    **ON_NODES,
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
