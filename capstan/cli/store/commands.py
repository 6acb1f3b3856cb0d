"""`store`: status of the members, leadership, and maintenance: compaction, hashes, quota, alarms, leases, conflicts."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.cli.store.backup import backup_command, restore_command, verify_command
from capstan.cli.store.members import member_group
from capstan.cli.store.recover import recover_command
from capstan.connection.cluster_folder import suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.connection.store_clients import SAME_REVISIONS, MaintenanceClient, maintenance_client, raft_only
from cluster.base.errors import StatusError, UsageError
from cluster.proc.layout import Layout
from cluster.topology import members
from store.client.client import Conflicts, MemberStatus
from store.engines import Store

CONFLICTS_TIMEOUT = 5.0
"""Timeout, in seconds, of a request for a replica's conflicts."""


@click.command("conflicts")
@click.option(
    "--limit",
    type=click.IntRange(min=1),
    default=100,
    show_default=True,
    help="Most conflicts to show of each replica.",
)
@out.as_json
@command
async def conflicts_command(limit: int, output: str, cluster: str) -> int:
    """List acknowledged writes that lost against concurrent ones, the newest last (engine eventual)."""
    async with RunningCluster.named(cluster) as running:
        if running.spec.engine != "eventual":
            remedy = "only a cluster of `up --store eventual` has them"
            raise UsageError(f"engine {running.spec.engine} has no conflicts", place="store conflicts", remedy=remedy)
        store, names = await running.store(), members(running.spec)
        answers = await asyncio.gather(*(_conflicts(store, name, limit) for name in names))
    by_name = dict(zip(names, answers, strict=True))
    counts = [
        {
            "member": name,
            "answers": answer is not None,
            "met": answer.total if answer else 0,
            "refused": answer.refused if answer else 0,
            "hints": sum(answer.hints.values()) if answer else 0,
        }
        for name, answer in by_name.items()
    ]
    lost = _lost(answers)
    tables = [
        out.render_table(
            ["MEMBER", "MET", "REFUSED", "HINTS"],
            [[c["member"], *(str(c[x]) if c["answers"] else "-" for x in ("met", "refused", "hints"))] for c in counts],
        )
    ]
    if lost:
        rows = [[one["key"], _stamp(one["stamp"]), _stamp(one["lost_to"]), str(one["writes"])] for one in lost]
        tables.append(out.render_table(["KEY", "LOST", "TO", "WRITES"], rows))
    print(out.to_json({"members": counts, "lost": lost}) if output == "json" else "\n\n".join(tables))
    return 0 if all(c["answers"] for c in counts) else 1


async def _conflicts(store: Store, name: str, limit: int) -> Conflicts | None:
    """None if the replica does not answer."""
    try:
        return await store.conflicts(name, limit, timeout=CONFLICTS_TIMEOUT)
    except StatusError:
        return None


def _lost(answers: Sequence[Conflicts | None]) -> list[dict[str, Any]]:
    """Each conflict once: several replicas may report it, and the one that saw all its writes counts most."""
    found: dict[Any, dict[str, Any]] = {}
    for answer in answers:
        for one in answer.lost if answer is not None else ():
            key = one.key.decode(errors="backslashreplace")
            row = {"key": key, "stamp": list(one.stamp), "lost_to": list(one.lost_to), "writes": one.writes}
            place = (one.stamp, one.key)
            if place not in found or found[place]["writes"] < one.writes:
                found[place] = row
    return [found[place] for place in sorted(found)]


def _stamp(stamp: Sequence[Any]) -> str:
    """As in `cap`: the replica that took the write, the time by its clock, and a counter within that microsecond."""
    wall, logical, replica = stamp
    return f"{replica} at {wall / 1e6:.6f}+{logical}"


ANSWER = 0.5
"""Timeout, in seconds, of a request for a member's status."""
_RUNNING_TIMEOUT = 2.0
"""The same for a member whose process runs. It includes the handshake, which is slow on a busy machine."""
QUORUM_TIMEOUT = 5.0
"""Timeout, in seconds, of a request that needs a majority."""
CATCH_UP = 10.0
"""Timeout, in seconds, for a member to reach the revision of a hash."""
MOST = (1 << 63) - 1
NUMBER = click.IntRange(1, MOST)
"""Revisions and lease ids have 63 bits."""


def print_result(output: str, data: Any, text: str) -> None:
    print(out.to_json(data) if output == "json" else text)


@click.group("store")
def store_command() -> None:
    """Manage the store: members, leadership, backups, maintenance."""


store_command.add_command(member_group)
for _command in (backup_command, restore_command, recover_command, verify_command, conflicts_command):
    store_command.add_command(_command)


# ── status of the members ──────────────────────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class MemberReport:
    """One member. `status`: None if it does not answer; `state`: of its process."""

    name: str
    machine: str
    status: MemberStatus | None
    state: str


async def member_reports(running: RunningCluster) -> list[MemberReport]:
    """The reports of all members, requested at once."""
    store, names = await running.store(), members(running.spec)
    hosts = await running.world.call("hosts")
    waits = {name: _RUNNING_TIMEOUT if hosts.get(name, {}).get("state") == "running" else ANSWER for name in names}
    answers = await asyncio.gather(*(_answer(store.status(name, timeout=waits[name])) for name in names))
    return [
        MemberReport(
            name, str(hosts.get(name, {}).get("machine", "")), answer, str(hosts.get(name, {}).get("state", ""))
        )
        for name, answer in zip(names, answers, strict=True)
    ]


async def _answer(request: Any) -> Any:
    """None for an error."""
    try:
        return await request
    except StatusError:
        return None


def leader_among(found: Sequence[MemberReport]) -> MemberStatus | None:
    leaders = [one.status for one in found if one.status is not None and one.status.role == "leader"]
    return max(leaders, key=lambda status: status.term, default=None)


async def disks(running: RunningCluster) -> dict[str, int]:
    """The id of the disk with which each member may vote, as the leader knows it; {} without one, or without raft."""
    if running.spec.engine != "raft":
        return {}
    _, admin = await raft_only(running, "store status")
    try:
        return {member.name: member.disk_id for member in (await admin.members(timeout=ANSWER)).members}
    except StatusError:
        return {}


def describe(one: MemberReport, leader: MemberStatus | None, disks: Mapping[str, int]) -> dict[str, Any]:
    """The report as data. `lag`: how many applied entries it is behind the leader; None without a leader."""
    status = one.status
    if status is None:
        return {"name": one.name, "machine": one.machine, "answers": False, "state": one.state}
    role = status.role
    if leader is not None and one.name in leader.learners:
        role = "learner"
    elif leader is not None and leader.disk_id and one.name not in leader.members:
        role = "no member"
    elif disks.get(one.name, 0) not in (0, status.disk_id):
        role = OTHER_DISK
    data = {"name": one.name, "machine": one.machine, "answers": True, **status._asdict()}
    lag = None if leader is None else max(0, leader.applied - status.applied)
    return {**data, "role": role, "lag": lag}


def _of_etcd(data: dict[str, Any]) -> dict[str, Any]:
    """Returns a member's description with None for each value that etcd's status lacks."""
    return data | dict.fromkeys(_NOT_FROM_ETCD) if data["answers"] else data


_NOT_FROM_ETCD = (
    *("compacted", "learners", "last", "disk_id", "quota", "alarms"),
    *("snapshot", "snapshot_bytes", "wal_bytes", "wal_segments", "awaits_retransmission", "has_slow_disk"),
)
OTHER_DISK = "other disk"
"""Shown instead of a role: the member has lost its vote and log with its old disk, so it may not vote."""
COLUMNS = ("MEMBER", "ROLE", "TERM", "LEADER", "APPLIED", "LAG", "REVISION", "COMPACTED", "SIZE", "SNAPSHOT", "WAL")


def octets(number: int) -> str:
    """12 B, 3.4 KB, 5.6 MB."""
    for unit, size in (("GB", 1e9), ("MB", 1e6), ("KB", 1e3)):
        if number >= size:
            return f"{number / size:.1f} {unit}"
    return f"{number} B"


def row(data: dict[str, Any]) -> list[str]:
    if not data["answers"]:
        return [data["name"], "no answer", *["-"] * (len(COLUMNS) - 1)]
    quota = f" of {octets(data['quota'])}" if data["quota"] else ""
    snapshot = f"{data['snapshot']} ({octets(data['snapshot_bytes'])})" if data["snapshot"] else "-"
    log = f"{octets(data['wal_bytes'])} in {data['wal_segments']}" if data["wal_segments"] else "-"
    size = f"{octets(data['size'])}{quota}" if data["disk_id"] != 0 or data["wal_segments"] else "-"
    numbers = (data["term"], data["leader"] or "-", data["applied"], "-" if data["lag"] is None else data["lag"])
    disk = f"{data['disk_id']:x}" if data["disk_id"] else "-"
    words = (
        *numbers,
        data["revision"],
        "-" if data["compacted"] is None else data["compacted"],
        size,
        snapshot,
        log,
        disk,
    )
    return [data["name"], data["role"], *[str(word) for word in words]]


def _no_leader(running: RunningCluster, found: Sequence[MemberReport]) -> str:
    answering = sum(one.status is not None for one in found)
    if 2 * answering <= len(found):
        return "no leader: a majority of the members must run and reach each other"
    hint = suggest(running.folder, "why leader:store")
    return f"no leader, although {answering} of {len(found)} members answer; {hint} gives the reason"


@store_command.command("status")
@out.as_json
@command
async def status_command(output: str, cluster: str) -> int:
    """Show each member: role, term, applied entries, lag behind the leader, sizes. Exit status 1 without a leader."""
    async with RunningCluster.named(cluster, time="looks") as running:
        found, known_disks = await member_reports(running), await disks(running)
        log, leader = Layout.of(running.folder).log, leader_among(found)
        rows = [describe(one, leader, known_disks) for one in found]
        alarms: list[str] | None = sorted({alarm for one in found if one.status for alarm in one.status.alarms})
        if running.spec.engine == "etcd":  # its alarms take a request of their own, which needs a leader
            rows, alarms = [_of_etcd(data) for data in rows], None
            if leader is not None:
                with suppress(StatusError):
                    alarms = sorted(await (await maintenance_client(running)).alarm(timeout=ANSWER))
    table = out.render_table([*COLUMNS, "DISK"], [row(data) for data in rows])
    led = leader is not None or any(data.get("role") == "replica" for data in rows)
    notes = [f"alarms: {', '.join(alarms)}; `store alarm --help`"] if alarms else []
    notes += [] if led else [_no_leader(running, found)]
    for name in [data["name"] for data in rows if data.get("role") == OTHER_DISK]:
        remedy = f"`store member remove {name}`, then `store member add {name}`"
        notes.append(f"{name} has come back with another disk, and may not vote: {remedy}")
    for one in found:
        if one.status is None and one.state == "exited":
            notes.append(f"{one.name} has ended by itself; see {log(one.name)}")
    print_result(
        output,
        {"leader": leader.name if leader else "", "alarms": alarms, "members": rows},
        "\n\n".join([table, *notes]),
    )
    return 0 if led else 1


@store_command.command("move-leader")
@click.argument("member", metavar="[NAME]", default="")
@out.as_json
@command
async def move_leader_command(member: str, output: str, cluster: str) -> int:
    """Make the member NAME the leader, or else the one with the most complete log."""
    async with RunningCluster.named(cluster) as running:
        _, admin = await raft_only(running, "store move-leader")
        leader = await admin.move_leader(member)
    print_result(output, {"leader": leader}, f"{leader} leads")
    return 0


# ── the key space ────────────────────────────────────────────────────────────────────────────────────────────


@store_command.command("compact")
@click.argument("revision", type=NUMBER, required=False)
@click.option("--keep-revisions", "keep", type=click.IntRange(min=0), default=None, help="Number of revisions to keep.")
@out.as_json
@command
async def compact_command(revision: int | None, keep: int | None, output: str, cluster: str) -> int:
    """Delete old versions of keys: before REVISION (default: the newest), or before those of --keep-revisions."""
    if revision is not None and keep is not None:
        raise UsageError(
            "REVISION and --keep-revisions exclude each other", place="store compact", remedy="leave one out"
        )
    async with RunningCluster.named(cluster) as running:
        store = await running.store()
        at = revision if revision is not None else await store.revision(timeout=QUORUM_TIMEOUT) - (keep or 0)
        if at < 1:
            raise UsageError(
                f"there are no {keep} revisions yet",
                place="--keep-revisions",
                remedy="nothing to do",
                status=1,
            )
        await store.compact(at, timeout=QUORUM_TIMEOUT)
    print_result(output, {"compacted": at}, f"compacted to revision {at}")
    return 0


@store_command.command("hash")
@click.option("--revision", type=NUMBER, default=None, help="Revision to compare.  [default: the newest]")
@out.as_json
@command
async def hash_command(revision: int | None, output: str, cluster: str) -> int:
    """Compare all keys of the members, at one revision, by a hash.

    Exit status 1 if they differ, or if a member does not answer."""
    async with RunningCluster.named(cluster) as running:
        store = await running.store()
        if running.spec.engine not in SAME_REVISIONS:
            if revision is not None:
                raise UsageError(
                    f"engine {running.spec.engine} has only the newest revision",
                    place="--revision",
                    remedy="leave it out",
                )
            at = 0
        else:
            at = revision or await store.revision(timeout=QUORUM_TIMEOUT)
        rows = await asyncio.gather(*(_hash(store, name, at) for name in members(running.spec)))
    same = len({row["hash"] for row in rows}) == 1 and all(row["hash"] for row in rows)
    table = out.render_table(
        ["MEMBER", "REVISION", "HASH"],
        [[row["name"], str(row["revision"] or "-"), row["hash"] or row["error"]] for row in rows],
    )
    print_result(output, {"same": same, "members": rows}, table + ("" if same else f"\n\n{_not_the_same(rows)}"))
    return 0 if same else 1


def _not_the_same(rows: Sequence[Mapping[str, Any]]) -> str:
    """Different hashes are a fault of the store; a missing one is not."""
    if len({row["hash"] for row in rows if row["hash"]}) > 1:
        return "the members differ"
    silent = [row["name"] for row in rows if not row["hash"]]
    return f"no hash of {', '.join(silent)}"


async def _hash(store: Any, name: str, at: int) -> dict[str, Any]:
    """A member that lags behind gets some time to catch up."""
    loop = asyncio.get_running_loop()
    end = loop.time() + CATCH_UP
    while True:
        try:
            revision, digest = await store.hash(name, at, timeout=QUORUM_TIMEOUT)
            return {"name": name, "revision": revision, "hash": digest, "error": ""}
        except StatusError as error:
            if error.reason != "FutureRevision" or loop.time() >= end:
                return {"name": name, "revision": 0, "hash": "", "error": str(error)}
        await asyncio.sleep(0.1)


@store_command.command("alarm")
@click.argument("action", type=click.Choice(["list", "clear"]), default="list")
@out.as_json
@command
async def alarm_command(action: str, output: str, cluster: str) -> int:
    """List the store's alarms, or clear them.

    The alarm NOSPACE means that the quota is used up, and that writes are refused. Delete keys, run `store compact`,
    and then run `store alarm clear`."""
    async with RunningCluster.named(cluster) as running:
        alarms = await (await maintenance_client(running)).alarm(action, timeout=QUORUM_TIMEOUT)
    print_result(output, {"alarms": list(alarms)}, "\n".join(alarms) or "no alarms")
    return 0


@store_command.command("quota")
@click.argument("size", metavar="[BYTES]", type=click.IntRange(0, MOST), required=False)
@out.as_json
@command
async def quota_command(size: int | None, output: str, cluster: str) -> int:
    """Show the size of the key space and its limit, or set the limit to BYTES (0: none).

    Above the limit writes are refused, also after it was raised, until `store alarm clear`."""
    async with RunningCluster.named(cluster) as running:
        store, _ = await raft_only(running, "store quota")
        if size is not None:
            await store.quota(size, timeout=QUORUM_TIMEOUT)
        found = await member_reports(running)
    if (leader := leader_among(found)) is None:
        raise StatusError("NoQuorum", _no_leader(running, found))
    quota = octets(leader.quota) if leader.quota else ""
    size_now = octets(leader.size)
    print_result(
        output,
        {"quota": leader.quota, "size": leader.size},
        f"{size_now} of {quota}" if quota else f"{size_now}, no limit",
    )
    return 0


@store_command.command("lease")
@click.argument("action", type=click.Choice(["list", "grant", "keepalive", "revoke"]), default="list")
@click.argument("number", type=NUMBER, required=False)
@out.as_json
@command
async def lease_command(action: str, number: int | None, output: str, cluster: str) -> int:
    """List, grant, renew and revoke leases.

    \b
    store lease list [ID]
    store lease grant SECONDS
    store lease keepalive ID
    store lease revoke ID"""
    if number is None and action != "list":
        what = "SECONDS" if action == "grant" else "ID"
        raise UsageError(f"{what} is missing", place=f"store lease {action}", remedy=f"store lease {action} 60")
    async with RunningCluster.named(cluster) as running:
        store = await maintenance_client(running)
        data, text = await _lease(store, action, number or 0)
    print_result(output, data, text)
    return 0


async def _lease(store: MaintenanceClient, action: str, number: int) -> tuple[Any, str]:
    if action == "grant":
        lease = await store.lease_grant(number, timeout=QUORUM_TIMEOUT)
        return {"id": lease.id, "ttl": lease.granted}, f"lease {lease.id} granted for {lease.granted} s"
    if action == "keepalive":
        ttl = await store.lease_keepalive(number, timeout=QUORUM_TIMEOUT)
        return {"id": number, "ttl": ttl}, f"lease {number} has {ttl} s again"
    if action == "revoke":
        gone = await store.lease_revoke(number, timeout=QUORUM_TIMEOUT)
        return {"id": number, "deleted": gone}, f"lease {number} revoked, {gone} keys deleted"
    ids = [number] if number else [id for id, _ in await store.leases(timeout=QUORUM_TIMEOUT)]
    leases = [await store.lease(id, keys=True, timeout=QUORUM_TIMEOUT) for id in ids]
    rows = [
        {"id": lease.id, "ttl": lease.granted, "remaining": round(lease.remaining, 3), "keys": len(lease.keys)}
        for lease in leases
    ]
    table = out.render_table(
        ["LEASE", "TTL", "REMAINING", "KEYS"],
        [[str(r["id"]), f"{r['ttl']} s", f"{r['remaining']:.1f} s", str(r["keys"])] for r in rows],
    )
    return rows, table if rows else "no leases"
