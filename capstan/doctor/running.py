"""A cluster that is up: its processes, its store, and what its apiservers cannot read.

A process has failed if it has ended or is stopped. That it is slow is at most a warning.
"""

import asyncio
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from capstan.connection.cluster_folder import hides_faults, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor.finding import Finding
from capstan.nemesis.live.fault_list import beside_hosts, choices_beside_hosts, label, orphans_in
from cluster.base.errors import StatusError
from cluster.base.printable import printable
from cluster.base.wording import first_few
from cluster.config.cluster_names import cluster_of
from cluster.config.name_ranges import FEW, ranges
from cluster.config.spec import ClusterSpec
from cluster.proc.layout import Layout
from cluster.proc.network.link import NAME as _DATA_PATH
from cluster.supervisor.os_process import is_stopped
from cluster.supervisor.standstill import stopped_error
from cluster.topology import apiservers, members

PATIENCE = 10.0
"""Seconds that `doctor` waits for a leader, and for an apiserver's answer."""
RIVALS = 0.2
"""Seconds in which other members may still name a later term than the first leader that answers."""
RECENT = 60.0
"""Seconds for which a failed write to a journal is reported."""
_RECENT_END = 600.0
"""Seconds for which it is reported that the data path had to be started again."""

Status = Mapping[str, Any]


def answering(status: Status, names: Sequence[str]) -> list[str]:
    return [name for name in names if status["hosts"].get(name, {}).get("state") == "running"]


def check_failures(where: Path, status: Status) -> Iterator[Finding]:
    """What no command has caused."""
    if "fork_server" in status and is_stopped(status["fork_server"]):
        yield Finding.of("processes", stopped_error("fork server", status["fork_server"]))
    for name, host in status["hosts"].items():
        if name in status.get("restarting", ()):
            text = f"{name} has exited, and waits to be started again: {host['reason'] or 'its kubelet has stopped it'}"
            yield Finding("warning", "processes", text, suggest(where, f"why {name}"), host=name)
        elif host["state"].startswith(("exit", "signal")):
            text = f"{name} has ended by itself: {host.get('reason') or host['state']}"
            remedy = f"once the cause is gone, {suggest(where, f'restart {name}')}"
            yield Finding("error", "processes", text, remedy, host=name)
        elif host["state"] == "running" and is_stopped(host["pid"]):
            remedy = f"`kill -CONT {host['pid']}`"
            yield Finding("error", "processes", f"{name} is stopped by a signal", remedy, host=name)
    yield from check_data_path(where, status)
    failed = status.get("journal_error")
    if failed and status["now"] - failed["time"] < RECENT:
        problem, _, remedy = failed["error"].partition("; ")
        yield Finding("warning", "disk", problem, remedy, "records of journals were dropped")


def check_data_path(where: Path, status: Status) -> Iterator[Finding]:
    found = status.get("daemons", {}).get(_DATA_PATH)
    if found is None:
        return
    name, lost = f"the data path (the process `{_DATA_PATH}`)", "no connection leaves or reaches a pod"
    log = f"see {Layout.of(where).world.log(_DATA_PATH)}"
    if found["pid"] and is_stopped(found["pid"]):
        yield Finding("error", "network", f"{name} is stopped by a signal", f"`kill -CONT {found['pid']}`", lost)
    elif found["ended"] and not found["pid"]:
        yield Finding("error", "network", f"{name} has ended by itself: {found['ended']['how']}", log, lost)
    elif found["ended"] and (ago := status["now"] - found["ended"]["time"]) < _RECENT_END:
        text = f"{name} ended by itself {ago:.0f} s ago ({found['ended']['how']}), and was started again"
        yield Finding("warning", "network", text, log, "the connections of pods were broken")


def check_faults(where: Path, status: Status) -> Iterator[Finding]:
    """What commands have caused."""
    if hides_faults(where):
        yield Finding("warning", "faults", "hidden during a round of the gym", suggest(where, "gym check"))
        return
    yield from stopped_hosts(where, status)
    orphans = orphans_in(status)
    for fault in orphans:
        text = f"{label(fault)} is left on {first_few(fault['src'])} by a program that has ended"
        yield Finding("warning", "faults", text, suggest(where, "heal --all"))
    others = [fault for fault in beside_hosts(status) if fault not in orphans]
    if names := list(map(label, others)):
        words = "heal --all" if any("parts" in fault for fault in others) else "heal"
        yield Finding("warning", "faults", f"in force: {first_few(names)}", suggest(where, words))
    if names := choices_beside_hosts(status):
        yield Finding("warning", "faults", f"in force: {first_few(names)}", suggest(where, "heal --all"))


def stopped_hosts(where: Path, status: Status) -> Iterator[Finding]:
    """Yields the machines that are off and the hosts that are killed or paused, each with its remedy."""
    on = {host["machine"] for host in status["hosts"].values() if host["state"] != "dead"}
    on |= {host["machine"] for host in status["hosts"].values()} - set(status["off"])
    hosts = {name: host for name, host in status["hosts"].items() if host["machine"] in on}
    hosts = {name: host for name, host in hosts.items() if name not in status.get("restarting", ())}
    if off := sorted({host["machine"] for host in status["hosts"].values()} - on):
        targets = _as_targets(off, [host["machine"] for host in status["hosts"].values()])
        yield Finding("warning", "faults", f"powered off: {first_few(off)}", suggest(where, f"poweron {targets}"))
    for state, done, verb in (("dead", "killed", "restart"), ("stopped", "paused", "resume")):
        if names := [name for name, host in hosts.items() if host["state"] == state]:
            targets = _as_targets(names, list(status["hosts"]))
            yield Finding("warning", "faults", f"{done}: {first_few(names)}", suggest(where, f"{verb} {targets}"))


def _as_targets(names: Sequence[str], among: Sequence[str]) -> str:
    """Returns the names as a command's targets, with `cluster:NAME` for a whole cluster of a federation."""
    if len(set(map(cluster_of, among))) == 1:
        return " ".join(names if len(names) <= FEW else ranges(names))
    partly = {cluster_of(name) for name in among if name not in names}
    return " ".join(dict.fromkeys(n if cluster_of(n) in partly else f"cluster:{cluster_of(n)}" for n in names))


async def store_leader(running: RunningCluster, status: Status, timeout: float) -> str:
    """Empty if no member that answers within `timeout` leads."""
    if not running.spec.has_store:
        return ""
    store, names = await running.store(), members(running.spec)
    leaders: list[tuple[int, str]] = []

    async def ask(name: str) -> None:
        with suppress(StatusError):
            found = await store.status(name, timeout=timeout)
            if found.role == "leader":
                leaders.append((found.term, found.name))

    asking = {asyncio.create_task(ask(name)) for name in (names if running.spec.etcd else answering(status, names))}
    while asking and not leaders:
        _, asking = await asyncio.wait(asking, timeout=RIVALS)
    for task in asking:
        task.cancel()
    return max(leaders, default=(0, ""))[1]


async def check_store(connected: RunningCluster, status: Status) -> list[Finding]:
    from capstan.connection.store_clients import SAME_REVISIONS

    where, spec, names = connected.folder, connected.spec, members(connected.spec)
    if spec.engine == "eventual" or not spec.has_store:
        return []
    running, end = answering(status, names), time.monotonic() + PATIENCE
    while not (leader := await store_leader(connected, status, PATIENCE)):
        if spec.etcd is None and 2 * len(running) <= len(names):
            text = f"the store has no leader: {len(running)} of {len(names)} members run"
            remedy = f"bring back {first_few([n for n in names if n not in running])}"
            return [Finding("error", "store", text, remedy, why=_why_no_leader(where))]
        if connected.is_simulated:  # waiting for an election would move the cluster's time
            why, remedy = _why_no_leader(where), f"see {suggest(where, 'store status')}"
            return [Finding("warning", "store", "the store has no leader at present", remedy, why=why)]
        if time.monotonic() > end:
            text, why = f"no leader of the store has answered for {PATIENCE:g} s", _why_no_leader(where)
            text += "" if why else ": a fault, or a machine that is overloaded"
            return [Finding("warning", "store", text, f"see {suggest(where, 'store status')}", why=why)]
        await asyncio.sleep(0.2)
    with suppress(StatusError):
        if spec.engine in SAME_REVISIONS and await _alarms(connected, leader):
            steps = _more_space(where, spec)
            return [Finding("error", "store", "the store's quota is used up, and it refuses writes (NOSPACE)", steps)]
    return []


async def _alarms(running: RunningCluster, leader: str) -> Sequence[str]:
    from capstan.connection.store_clients import maintenance_client

    if running.spec.store_alone and running.spec.engine == "raft":  # the request for alarms would be a log entry
        return (await (await running.store()).status(leader, timeout=PATIENCE)).alarms
    return await (await maintenance_client(running)).alarm(timeout=PATIENCE)


def _why_no_leader(where: Path) -> str:
    """Returns the explainer's headline, if that says what keeps the store from having a leader that works."""
    from capstan.why.gathering.why import answer_if_any  # slow imports, which a store with a leader avoids
    from capstan.why.indexes.decisions import TAKEOVERS

    answer = answer_if_any(where, "leader:store")
    if answer is None or answer.origin not in ("fault", "machine"):
        return ""
    if answer.steps[-1].rule in TAKEOVERS:
        return ""  # it explains the last election, and the record does not show that the winner has failed since
    return printable(answer.headline)


def _more_space(where: Path, spec: ClusterSpec) -> str:
    if spec.engine != "etcd":
        return f"{suggest(where, 'store compact')} or a larger `store quota`, then `store alarm clear`"
    larger = "start etcd with a larger --quota-backend-bytes"
    if spec.runs_etcd:
        larger = f"{suggest(where, 'down')} and {suggest(where, 'up --store-option quotaBytes=BYTES')} with more bytes"
    return f"{larger}, or `store compact` and `etcdctl defrag` on each member; then `store alarm clear`"


async def check_unreadable(running: RunningCluster, status: Status, timeout: float) -> list[Finding]:
    """By the first apiserver that answers."""
    rpc = await running.rpc()

    async def ask(name: str) -> Any:
        with suppress(StatusError):
            return await rpc.call(name, "encryption.unreadable", {}, timeout=timeout)

    asking = [asyncio.create_task(ask(name)) for name in answering(status, apiservers(running.spec))]
    found = None
    while asking and found is None:
        done, rest = await asyncio.wait(asking, return_when=asyncio.FIRST_COMPLETED)
        found, asking = next((task.result() for task in done if task.result() is not None), None), list(rest)
    for task in asking:
        task.cancel()
    back, restart = (suggest(running.folder, words) for words in ("secrets import COPY", "restart kind:apiserver"))
    return [
        Finding(
            "error",
            "secrets",
            f"{first_few(names)} cannot be read: {why.partition('; ')[0]}",
            f"{back}, then {restart}",
        )
        for why, names in (found or {}).items()
    ]
