"""Runs written by hand for the tests of checks: operations, faults, watch events and journal events."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from capstan.checkers.checker import Finding, Verdict
from capstan.checkers.registry import ManualCheckRequest, evaluate, judge_history
from capstan.history.record import NEVER, Kind, Operation, Outcome
from capstan.history.run import InjectedFault, Meta, ObjectEvent, Run, StoreWatchEvent

MACHINES = {
    **{f"store-{i}": f"master-{i}" for i in range(3)},
    **{f"apiserver-{i}": f"master-{i}" for i in range(3)},
    **{f"kubelet-{i}": f"worker-{i}" for i in range(3)},
    "controller-manager-0": "master-0",
}


def run(seconds: float = 20.0, **parts: Any) -> Run:
    """A run of 3 masters and 3 workers with these parts, all else empty."""
    meta = Meta("scenario", "A scenario", "sim", 1, "raft", seconds, "", "", machines=MACHINES)
    values: dict[str, Any] = {name: part if isinstance(part, Mapping) else tuple(part) for name, part in parts.items()}
    return Run(meta, "", **values)


def with_meta(case: Run, **fields: Any) -> Run:
    return replace(case, meta=replace(case.meta, **fields))


def run_check(check: str, run: Run, **options: Any) -> Finding:
    """The finding of one check, as `evaluate` returns it."""
    return evaluate(run, [ManualCheckRequest(check, options)]).results[0].finding


def run_alone(check: str, run: Run, **options: Any) -> Finding:
    """The finding of one check, even if the run is too thin for a verdict."""
    return judge_history(run, ManualCheckRequest(check, options))


def op(kind: Kind, value: Any, start: float, end: float, result: Any = None, **more: Any) -> Operation:
    """An answered operation of client "c" on "x"; `outcome`, `client`, `key`, `mode`, `site`, `error`, `revision`."""
    outcome: Outcome = more.pop("outcome", "ok")
    client = more.pop("client", "c")
    finish = NEVER if outcome == "unknown" else end
    return Operation(
        client, more.pop("process", 0), kind, more.pop("key", "x"), value, start, finish, outcome, result, **more
    )


def read(value: Any, start: float, end: float, **more: Any) -> Operation:
    return op("read", None, start, end, value, **more)


def write(value: Any, start: float, end: float, **more: Any) -> Operation:
    return op("write", value, start, end, **more)


def strike(action: str, since: float, until: float | None, *targets: str, **more: Any) -> InjectedFault:
    more.setdefault("proof", "nothing to hit" if more.get("error") else "confirmed")
    return InjectedFault(
        more.pop("id", "s1"), action, more.pop("name", f"{action} it"), "f:1", since, until, targets, **more
    )


def cut(since: float, until: float) -> InjectedFault:
    """A partition with master-0 on one side and the other masters on the other."""
    sides = (("master-0",), ("master-1", "master-2"))
    return strike("partition", since, until, groups=sides, name="partition master-0 | master-1,master-2")


def note(time: float, host: str, event: str, data: Mapping[str, Any] | None = None, boot: int = 1) -> tuple[Any, ...]:
    return (time, int(time * 1000), host, boot, event, dict(data or {}))


def seen(time: float, type: str, obj: Mapping[str, Any], observer: str = "observer") -> ObjectEvent:
    return ObjectEvent(time, str(obj["kind"]), type, obj, observer)


def watched(watcher: str, revision: int, value: Any = None, **more: Any) -> StoreWatchEvent:
    """A put on "x" at a time that is its revision."""
    time = more.pop("time", float(revision))
    return StoreWatchEvent(time, watcher, revision, more.pop("key", "x"), more.pop("type", "put"), value, **more)


def obj(kind: str, name: str, revision: int, **parts: Any) -> dict[str, Any]:
    """An object; `meta` is merged into its metadata, other parts are its own ("spec", "status")."""
    meta = {"name": name, "namespace": "default", "uid": f"uid-{name}", "resourceVersion": str(revision)}
    if kind in ("Node",):
        del meta["namespace"]
    return {"kind": kind, "metadata": {**meta, **parts.pop("meta", {})}, "spec": {}, "status": {}, **parts}


def node(name: str, revision: int, ready: bool = True, **parts: Any) -> dict[str, Any]:
    conditions = [{"type": "Ready", "status": "True" if ready else "Unknown"}]
    return obj("Node", name, revision, status={"conditions": conditions}, **parts)


def pod(name: str, revision: int, node: str = "", uid: str = "", **meta: Any) -> dict[str, Any]:
    return obj(
        "Pod", name, revision, meta={"uid": uid or f"uid-{name}", **meta}, spec={"nodeName": node} if node else {}
    )


def detail_keys(verdict: Verdict) -> tuple[str, ...]:
    return tuple(detail.key for detail in verdict.details)


def gap_keys(verdict: Verdict) -> tuple[str, ...]:
    return tuple(gap.key for gap in verdict.gaps)
