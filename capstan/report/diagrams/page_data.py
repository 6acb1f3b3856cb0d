"""The data for the diagrams of a page: a header of plain data, and tables of whole numbers for `column_codec`.

Times are microseconds in tables and seconds in the header. Tables contain indexes into lists of texts in the header.
"""

import json
import math
import re
from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice, starmap
from typing import Any

from capstan.checkers.kubernetes.containers import container_runs
from capstan.history.members import cluster_of_client
from capstan.history.record import NEVER, Operation
from capstan.history.run import ObjectEvent, Run
from capstan.report.availability import operation_label
from capstan.report.diagrams.fault_bands import Band
from capstan.report.diagrams.hosts import HostTimeline, leaders_by_term
from capstan.report.diagrams.map_data import node_on_map, pod_on_map, timer_spans
from capstan.report.latency import OUTCOMES, Series
from capstan.report.messages import Message
from cluster.api.coordination.holder import holder_of
from cluster.api.meta import key_of
from cluster.base.errors import REASONS
from cluster.config.cluster_names import HUB, cluster_of
from cluster.journal.raft_summary import SUMMARY_FIELDS

Tables = dict[str, dict[str, Sequence[int]]]
BodyOf = Callable[[str, int], str]
"""Returns the masked body of a message by its sender and id."""
MAX_BODIES = 48 << 20
"""The different bodies in a page have at most this many characters, before it is compressed."""
_NO_ROOM = "(body left out: the page is full; choose a later time with --around)"
_SUMMARY_COLUMNS = tuple(f"raft{at}" for at in range(max(map(len, SUMMARY_FIELDS.values()))))
MAX_TEXT_LENGTH = 120
"""Most characters of one value in a tooltip."""
MESSAGE_ID_RANGE = 1 << 32
"""The higher bits of a message's id are the boot of its sender, which has a column of its own."""
_FEW = 10
"""The values of a read that can be counted at a glance."""
_ROWS = 2048
"""Rows that are turned into columns at once."""
_OPEN_REQUEST = re.compile(r"(-client-\d+)\.\d+$")
"""The requests that a client has open together are recorded under the names CLIENT, CLIENT.1, CLIENT.2 and so on."""


class StringTable:
    """A list of distinct texts; `index_of` adds a text if it is new."""

    def __init__(self, *first: str) -> None:
        self._numbers: dict[str, int] = {}
        for text in first:
            self.index_of(text)

    def index_of(self, text: str) -> int:
        return self._numbers.setdefault(text, len(self._numbers))

    @property
    def list(self) -> list[str]:
        return [*self._numbers]


class _BodyTable:
    """The bodies of a page's messages, as long as there is room. Index 0 stands for no body."""

    def __init__(self, body_of: BodyOf | None) -> None:
        self.texts = StringTable("")
        self._body_of = body_of
        self._last = 0
        self._size = 0

    def index_of(self, message: Message) -> int:
        if self._body_of is None or not message.size:
            return 0
        text = self._body_of(message.src, message.id) if self._size < MAX_BODIES else _NO_ROOM
        index = self.texts.index_of(text)
        if index > self._last:
            self._last = index
            self._size += len(text)
        return index


def _summary_cells(message: Message) -> list[int]:
    """Each number is stored plus one, so that 0 stands for none. A student's Raft may have sent anything."""
    cells = [0] * len(_SUMMARY_COLUMNS)
    for at, value in enumerate(message.summary[: len(cells)]):
        if isinstance(value, int) and 0 <= value < 1 << 48:
            cells[at] = value + 1
    return cells


def micros(seconds: float) -> int:
    return round(seconds * 1e6)


def explain_error(operation: Operation) -> str:
    """The name of its error, with what that means."""
    name = operation.error
    if name == "StreamBroken":  # to a client; the registry speaks of the streams of the bus
        return f"{name} (the connection could not be made, or ended before the whole answer)"
    return f"{name} ({REASONS[name].doc})" if name in REASONS else name


def operations_table(operations: Iterable[Operation], header: dict[str, Any]) -> dict[str, Sequence[int]]:
    """`took` is the time until the client stopped waiting, or -1 if that is not known. Clients are in the order of
    their first operation, and `rowOf` has the index in `rows` for each."""
    clients, kinds, keys, modes, sites, texts = (
        StringTable(),
        StringTable(),
        StringTable(),
        StringTable(),
        StringTable(),
        StringTable(""),
    )
    labels, errors = StringTable(), {}

    def row(number: int, o: Operation) -> tuple[int, ...]:
        if o.error:
            errors[str(texts.index_of(o.error))] = explain_error(o)
        took = -1 if (end := _end_of_waiting(o)) == NEVER else micros(end) - micros(o.start)
        value, result = texts_of(o)
        return (
            micros(o.start), took, clients.index_of(o.client), o.process, kinds.index_of(o.kind), keys.index_of(o.key),
            OUTCOMES.index(o.outcome), modes.index_of(o.mode), sites.index_of(o.site), texts.index_of(value),
            texts.index_of(result), texts.index_of(o.error), labels.index_of(operation_label(o)), number,
        )  # fmt: skip

    names = ("+start", "took", "client", "process", "kind", "key", "outcome", "mode", "site", "value", "result",
             "error", "label", "+number")  # fmt: skip
    table = _columns(names, starmap(row, enumerate(operations)))
    rows = StringTable()
    row_of = [rows.index_of(_OPEN_REQUEST.sub(r"\1", str(client))) for client in clients.list]
    header["operations"] = {
        "rows": rows.list, "rowOf": row_of,
        "clients": clients.list, "kinds": kinds.list, "keys": keys.list, "modes": modes.list, "sites": sites.list,
        "texts": texts.list, "outcomes": list(OUTCOMES), "labels": labels.list, "errors": errors,
    }  # fmt: skip
    order = sorted(table["+number"], key=table["+start"].__getitem__)
    return _columns(names, zip(*(map(column.__getitem__, order) for column in table.values()), strict=True))


def texts_of(o: Operation) -> tuple[str, str]:
    """Returns the value and the result of an operation as people read them. Each is empty if there is none."""
    value, result = o.value, o.result
    if o.kind == "own":  # both are JSON text already
        value, result = (None if text == "null" else text for text in (value[1], result))
    elif o.kind == "transfer":
        value, result = f"{value[2]} from {value[0]} to {value[1]}", "refused" if result is False else None
    elif o.kind == "dequeue" and o.outcome == "ok" and result is None:
        result = "empty"
    elif o.kind == "acquire" and type(result) is int:
        result = f"token {result}"
    elif o.kind == "send" and result is not None:
        result = f"offset {result}"
    elif o.kind == "read" and isinstance(result, tuple) and len(result) > _FEW:
        result = f"{len(result)} values: {text_of(result[:MAX_TEXT_LENGTH])}"
    return text_of(value), text_of(result)


def _end_of_waiting(operation: Operation) -> float:
    return operation.failure.time if operation.end == NEVER and operation.failure else operation.end


def messages_table(
    messages: Iterable[Message], hosts: Sequence[HostTimeline], header: dict[str, Any], body_of: BodyOf | None = None
) -> dict[str, Sequence[int]]:
    """`took`: time until the arrival or the drop, -1 if it is not known. `fate`: 0 for delivered messages, else an
    index into `fates`. `flags`: 1 for a repeated delivery, 2 without a `send` record."""
    names, kinds, fates = StringTable(*(host.name for host in hosts)), StringTable(), StringTable("")
    bodies = _BodyTable(body_of)
    rows = (
        (
            micros(m.sent),
            -1 if m.arrived is None else max(0, micros(m.arrived) - micros(m.sent)),
            names.index_of(m.src),
            names.index_of(m.dst),
            m.boot,
            m.to_boot,
            m.id % MESSAGE_ID_RANGE,
            m.corr % MESSAGE_ID_RANGE,
            m.size,
            kinds.index_of(m.kind),
            fates.index_of(m.fate),
            m.lamport,
            m.arrival_lamport,
            m.copy | (not m.sender_logged) << 1,
            bodies.index_of(m),
            *_summary_cells(m),
        )  # fmt: skip
        for m in messages
    )
    columns = ("+sent", "took", "src", "dst", "boot", "toBoot", "+id", "+corr", "size", "kind", "fate", "+lamport",
               "+arrival", "flags", "body", *_SUMMARY_COLUMNS)  # fmt: skip
    table = _columns(columns, rows)
    header["kinds"], header["fates"] = kinds.list, fates.list
    header["bodies"], header["raftFields"] = bodies.texts.list, SUMMARY_FIELDS
    header["hostNames"] = names.list
    return table


def api_writes(run: Run) -> list[list[Any]]:
    """Writes of API objects in the order of time: [time, apiserver, kind, key, revision, verb, user, [host, boot, id]
    of the request or None]."""
    found = []
    for record in run.records:
        if record[4] != "write" or not isinstance(record[5], Mapping):
            continue
        data = record[5]
        message, key = data.get("message"), str(data.get("key", ""))
        key = _in_cluster(cluster_of(record[2]) if run.members else HUB, key)
        found.append([
            record[0], record[2], str(data.get("kind", "")), key, str(data.get("revision", "")),
            str(data.get("verb", "")), str(data.get("user", "")),
            list(message) if isinstance(message, list | tuple) and len(message) == 3 else None,
        ])  # fmt: skip
    return sorted(found, key=lambda row: row[0])


def object_histories(events: Iterable[ObjectEvent]) -> list[dict[str, Any]]:
    """The changes of each object, as the first observer saw them: {"kind", "key", "changes": [[time, revision, what]]}.

    `what` is None for a deletion, else the object as `summarize_object` describes it."""
    found: dict[tuple[str, str], dict[str, Any]] = {}
    observer = ""
    for event in events:
        observer = observer or event.observer
        if event.observer != observer:
            continue
        key = key_of(event.object)
        history = found.setdefault((event.kind, key), {"kind": event.kind, "key": key, "changes": []})
        revision = str(event.object.get("metadata", {}).get("resourceVersion", ""))
        history["changes"].append([event.time, revision, None if event.type == "DELETED" else summarize_object(event)])
    return [found[place] for place in sorted(found)]


def _in_cluster(cluster: str, name: str) -> str:
    return name if cluster == HUB or not name else f"{cluster}.{name}"


def _objects_of_all_clusters(run: Run) -> list[dict[str, Any]]:
    """Returns the histories, in which the keys of a member's objects and its pods' nodes begin with its name."""
    found = object_histories(run.events)
    for name, member in run.members.items():
        for history in object_histories(member.events):
            for _, _, what in history["changes"] if history["kind"] == "Pod" else ():
                if what:
                    what["node"] = _in_cluster(name, what["node"])
            found.append(history | {"key": _in_cluster(name, history["key"])})
    return [history | {"kind": history["kind"].partition(".")[0]} for history in found]  # as in `api_writes`


def summarize_object(event: ObjectEvent) -> Any:
    """Returns what the map needs of a Pod or a Node, and a short text for other kinds."""
    obj = event.object
    status = obj.get("status") or {}
    if event.kind == "Pod":
        return {**pod_on_map(obj), "uid": obj["metadata"].get("uid", "")}
    if event.kind == "Node":
        return node_on_map(obj)
    if event.kind == "Lease":
        return f"held by {holder_of(obj)}"
    if event.kind in ("EndpointSlice", "Endpoints"):
        count = sum(bool((e.get("conditions") or {}).get("ready")) for e in obj.get("endpoints") or ())
        count += sum(len(s.get("addresses") or ()) for s in obj.get("subsets") or ())
        return f"{count} ready"
    if event.kind == "Event":
        return f"{obj.get('reason', '')}: {obj.get('message', '')}"[:MAX_TEXT_LENGTH]
    if "replicas" in (obj.get("spec") or {}):
        return f"{status.get('readyReplicas', 0)} of {obj['spec']['replicas']} ready"
    if "desiredNumberScheduled" in status:
        return f"{status.get('numberReady', 0)} of {status['desiredNumberScheduled']} ready"
    return "exists"


def build_page_data(
    run: Run,
    messages: Iterable[Message],
    hosts: Sequence[HostTimeline],
    bands: Sequence[Band],
    plots: Series,
    body_of: BodyOf | None = None,
) -> tuple[dict[str, Any], Tables]:
    """(header, tables) for `column_codec.pack`."""
    meta = run.meta
    header: dict[str, Any] = {
        "seconds": meta.seconds,
        "began": meta.began,
        "engine": meta.engine,
        "replayable": meta.world == "sim" and bool(meta.digest),
        "bands": [band.data() for band in bands],
        "phases": [[name, *span] for name, span in meta.phases.items()],
        "moments": [[m.time, m.text, m.place, m.outcome] for m in run.moments],
        "hosts": [_host(host) | ({"cluster": cluster_of(host.name)} if run.members else {}) for host in hosts],
        "terms": [list(term) for term in leaders_by_term(hosts)],
        "series": plots.data(),
        "containers": [
            [c.uid, c.name, c.node, c.since, None if math.isinf(c.until) else c.until] for c in container_runs(run)
        ],
        "timers": timer_spans(run.records),
        "writes": api_writes(run),
        "objects": _objects_of_all_clusters(run),
    }
    tables: Tables = {
        "operations": operations_table(run.operations, header),
        "messages": messages_table(messages, hosts, header, body_of),
    }
    times = (o.start if o.end == NEVER else o.end for o in run.operations)
    header["operations"]["stopped"] = micros(max([meta.phases.get("timeline", (0, meta.seconds))[1], *times]))
    header["operations"]["clusters"] = [cluster_of_client(run, str(name)) for name in header["operations"]["clients"]]
    return header, tables


def _host(host: HostTimeline) -> dict[str, Any]:
    return {
        "name": host.name,
        "machine": host.machine,
        "component": host.component,
        "member": host.member,
        "life": host.life,
        "roles": host.roles,
        "logs": host.logs,
        "logTerms": host.log_terms,
        "offices": host.elections,
        "notes": [[time, event, text_of(data)] for time, event, data in host.notes],
        **({"added": True, "decisions": host.decisions} if host.added else {}),
    }


def _columns(names: Sequence[str], rows: Iterable[tuple[int, ...]]) -> dict[str, Sequence[int]]:
    """Columns of few rows are lists. Long ones are arrays of the narrowest type that holds their numbers."""
    rest = iter(rows)
    first = list(islice(rest, _ROWS))
    if len(first) < _ROWS:
        return {name: [row[at] for row in first] for at, name in enumerate(names)}
    columns = [array("b") for _ in names]
    while first:
        for at, values in enumerate(zip(*first, strict=True)):
            bits = max(max(values), ~min(values)).bit_length() + 1
            if bits > 8 * columns[at].itemsize:
                columns[at] = array("h" if bits <= 16 else "i" if bits <= 32 else "q", columns[at])
            columns[at].extend(values)
        first = list(islice(rest, _ROWS))
    return dict(zip(names, columns, strict=True))


def text_of(value: Any) -> str:
    """A value as readable text: JSON where possible, at most `MAX_TEXT_LENGTH` characters."""
    if value is None:
        return ""
    if isinstance(value, str):
        text = value
    else:
        try:
            text = json.dumps(value, ensure_ascii=False, default=_plain)
        except TypeError, ValueError:
            text = repr(value)
    return text if len(text) <= MAX_TEXT_LENGTH else text[: MAX_TEXT_LENGTH - 3] + "..."


def _plain(value: Any) -> Any:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else repr(value)
