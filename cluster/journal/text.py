"""Journals as text: an event in words for the log of a process, and whole records for `logs --journal`."""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import Any

from cluster.config.added_hosts import LOGGED, PRINTED, TASK_ENDED, TRACEBACK
from cluster.journal.decisions.values import DECISION, decision_of
from cluster.journal.decisions.words import sentence
from cluster.journal.raft_summary import summary_of
from cluster.journal.records import DELIVER, DROP, SEND, Record
from cluster.world.starvation import STARVED, measurement_text

DEBUG, INFO, WARNING, ERROR = 10, 20, 30, 40
"""The levels of Python's logging."""

Data = Mapping[str, Any]


def _role(data: Data) -> str:
    of = f" of {data['name']}" if data.get("name") else ""
    term = f" in term {data['term']}" if "term" in data else ""
    follows = f", the leader is {data['leader']}" if data.get("leader") and data["role"] != "leader" else ""
    return f"became {data['role']}{of}{term}{follows}"


def _watch_cache(data: Data) -> str:
    """Of an apiserver, which follows one member of the store."""
    event = data["event"]
    if event == "broken":
        return f"lost the store: the watch of {data['member']} broke: {data['error']}"
    if event == "lags":
        return f"lost the store: {data['member']} lags behind, another member is watched"
    rest = ", ".join(f"{key} {value}" for key, value in data.items() if key != "event")
    return f"watch cache {event}: {rest}"


def _container(data: Data) -> str:
    pod, name, attempt = data["id"].split("/")
    if data["state"] == "exited":
        return f"container {name} of pod {pod} ended with exit code {data['code']}"
    what = f"restarted container {name} (restart {attempt})" if attempt != "0" else f"started container {name}"
    return f"{what} of pod {data.get('pod', pod)}"


def _exited(data: Data) -> str:
    how = f"signal {data['signal']}" if data["signal"] else f"exit code {data['code']}"
    return f"ended by itself: {how} (pid {data['pid']})"


def _starved(data: Data) -> str:
    if data.get("stood_still"):
        return f"your machine stood still: {measurement_text(0.0, data['stood_still'])}"
    if data["goes_on"]:
        return f"your machine is too busy: {measurement_text(data['wait_ratio'])}"
    return "your machine runs the cluster's processes in time again"


def _fault(data: Data) -> str:
    rule = data["rule"]
    settings = ", ".join(f"{key} {value}" for key, value in rule.items() if value and key not in ("id", "type"))
    return f"fault {rule['id']} in force: {rule['type']}" + (f" ({settings})" if settings else "")


EVENTS: Mapping[str, tuple[int, str | Callable[[Data], str]]] = {
    # any process
    "boot": (DEBUG, "boot"),
    "exit": (DEBUG, "exit {error}"),
    "crash": (INFO, "killed"),
    "unheard": (WARNING, "refused a peer: {from}: {why}"),
    "bad-frame": (WARNING, "dropped a message: {reason}: {detail}"),
    "handler-failed": (ERROR, "a request failed by a bug: {kind}: {error}"),
    "role": (INFO, _role),
    PRINTED: (INFO, LOGGED[PRINTED]),
    TRACEBACK: (ERROR, LOGGED[TRACEBACK]),
    TASK_ENDED: (WARNING, LOGGED[TASK_ENDED]),
    DECISION: (INFO, lambda data: sentence(decision_of(data))),
    "lab": (INFO, "runs {code}"),
    "not-in-lab": (WARNING, "{error}"),
    # the supervisor, of the processes and machines of the cluster
    "start": (INFO, "started (pid {pid})"),
    "exited": (WARNING, _exited),
    "standstill": (WARNING, "stopped by a signal that no fault has sent (pid {pid})"),
    STARVED: (INFO, _starved),
    "pause": (INFO, "paused (pid {pid})"),
    "resume": (INFO, "resumed (pid {pid})"),
    "wipe": (INFO, "its disk was wiped"),
    "remove": (INFO, "removed"),
    "poweroff": (INFO, "machine {machine} switched off"),
    "poweron": (INFO, "machine {machine} switched on"),
    "skew": (INFO, "the clock of machine {machine} is off by {offset:g} s and runs {rate:g} times as fast"),
    "drift": (INFO, "timers of machine {machine} run {rate:g} times as fast"),
    "fault": (INFO, _fault),
    "held": (INFO, "fault {id} in force: {type}"),
    "not-restarted": (WARNING, "{host} could not be started again: {error}"),
    "not-healed": (WARNING, "the fault {id} could not be ended: {error}"),
    "not-released": (WARNING, "a fault of a program that has ended could not be undone: {error}"),
    "heal": (INFO, "fault {rule} healed"),
    "expire": (INFO, "fault {rule} expired"),
    # the store
    "snapshot": (INFO, "saved a snapshot ({bytes} bytes)"),
    "installed": (INFO, "installed a snapshot of the leader: index {index}, term {term}"),
    "awaits-retransmission": (WARNING, "the cut from {peer} has ended, but TCP tries again only in {seconds} s"),
    "snapshot-refused": (WARNING, "refused a snapshot of the leader: {error}"),
    "refused": (ERROR, "refused by {by}: {error}"),
    "disk-failed": (DEBUG, "the disk failed: {error}"),  # the process ends and logs why
    "refused-to-start": (DEBUG, "cannot start: {error}"),
    # the control plane
    "watch-cache": (WARNING, _watch_cache),
    "bound": (INFO, "bound pod {pod} to node {node}"),
    "failure": (WARNING, "{controller}: cannot {verb} {kind} for {key}: {reason}: {message}"),
    "program-starts": (INFO, "starting {program} with a Lease of {lease} s"),
    "program-ended": (WARNING, "{how}; it is started again"),
    "balance": (INFO, "apiserver on {machine} is {state}"),
    # nodes
    "registered": (DEBUG, "registered node {node}"),  # a decision says it
    "register-failed": (WARNING, "cannot register node {node}: {error}"),
    "renew-failed": (WARNING, "cannot renew the Lease of node {node}: {error}"),
    "container": (DEBUG, _container),  # a decision says it
    "runtime-unreachable": (WARNING, "the container runtime does not answer: {error}"),
    "signal-failed": (WARNING, "cannot send SIG{signal} to container {container}: {error}"),
    "remove-failed": (WARNING, "cannot remove pod {pod}: {error}"),
    "orphan-removed": (INFO, "removed the containers of pod {pod}, which was deleted"),
    "orphan-stays": (WARNING, "cannot remove the containers of pod {pod}, which was deleted: {error}"),
    "listen-failed": (WARNING, "cannot listen on {ip}:{port}: {error}"),
}
"""Event: the level at which a process logs it, and its words. Others: warnings if they have an error, else `debug`."""


def level_of(event: str, data: Data) -> int:
    if data.get("explained"):  # a decision says the same, with its reason
        return DEBUG
    found = EVENTS.get(event)
    if found is not None:
        return found[0]
    return WARNING if data.get("error") else DEBUG


def describe(event: str, data: Data) -> str:
    """An event in words; one that does not have the fields that it should is shown as it is."""
    found = EVENTS.get(event)
    if found is not None:
        words = found[1]
        try:
            return words.format_map(data) if isinstance(words, str) else words(data)
        except KeyError, ValueError, TypeError:
            pass
    return " ".join([event, *(f"{key}={value!r}" for key, value in data.items())])


def timestamp(seconds: float) -> str:
    """RFC 3339 in UTC, to the millisecond: "2026-01-31T12:00:00.250Z"."""
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds").removesuffix("+00:00") + "Z"


def format_record(record: Record, clock: Callable[[float], str] = timestamp) -> str:
    """A whole record as one line: time, host and boot, Lamport time, event and its fields."""
    time, lamport, host, boot, event, *data = record
    if event == SEND:
        kind, peer, id, corr, size = data[:5]
        fields = f"{kind} to {peer} id={id}" + (f" answers={corr}" if corr else "") + f" bytes={size}"
        fields += "".join(f" {name}={str(value).lower()}" for name, value in summary_of(record).items())
    elif event == DELIVER:
        kind, peer, peer_boot, id = data
        fields = f"{kind} from {peer}.{peer_boot} id={id}"
    elif event == DROP:
        kind, peer, id, why = data
        fields = f"{kind} peer={peer} id={id}: {why}"
    elif event == DECISION:
        fields = describe(event, data[0])
    else:
        fields = " ".join(f"{key}={value!r}" for key, value in (data[0] if data else {}).items())
    return f"{clock(time)} {host}.{boot} {lamport} {event} {fields}".rstrip()
