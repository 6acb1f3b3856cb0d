"""The table of `status`: a row for each host, or in a large cluster one for each pack or group of workers."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from capstan.cli import output as out
from cluster.config.cluster_names import split
from cluster.config.name_ranges import FEW, in_order, ranges, summary

Host = Mapping[str, Any]
HEADER = ("MACHINE", "HOST", "PID", "BOOT", "STATE", "RSS", "PROGRAM")


def host_table(hosts: Sequence[Host], daemons: Mapping[str, Host], *, every_row: bool = False) -> str:
    """Returns the table as text. `daemons` has the processes of the packs."""
    hosts = sorted(hosts, key=lambda host: (host["machine"], host["name"]))
    workers = sorted(filter(_is_on_worker, hosts), key=lambda host: in_order(host["machine"]))
    if every_row or len({host["machine"] for host in workers}) <= FEW:
        return _table([_row(host) for host in hosts])
    groups: defaultdict[str, list[Host]] = defaultdict(list)
    for host in workers:
        groups[host.get("pack") or f"{host['name'].rpartition('-')[0]}-*"].append(host)
    rows = [_row(host) for host in hosts if not _is_on_worker(host)]
    rows += [_group_row(name, members, daemons.get(name)) for name, members in groups.items()]
    troubled = [host for host in workers if host["state"] != "running"]
    if len(troubled) <= FEW:
        rows, troubled = rows + [_row(host) for host in troubled], []
    lines = [f"{state}: {', '.join(ranges(names))}" for state, names in _by_state(troubled).items()]
    return "\n".join((_table(rows), *lines, f"`status --all` shows each of the {len(hosts)} hosts"))


def _is_on_worker(host: Host) -> bool:
    return split(host["machine"])[1].startswith("worker-")


def _by_state(hosts: Sequence[Host]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for host in hosts:
        found.setdefault(host["state"], []).append(host["name"])
    return found


def _table(rows: Sequence[Sequence[str]]) -> str:
    header = HEADER if any(row[-1] for row in rows) else HEADER[:-1]
    return out.render_table(header, [row[: len(header)] for row in rows])


def _row(host: Host) -> list[str]:
    memory = _megabytes(host["rss"]) if host["rss"] or "pack" not in host else f"in {host['pack']}"
    return [
        host["machine"],
        host["name"],
        str(host["pid"] or "-"),
        str(host["boot"]),
        host["state"],
        memory,
        _runs(host),
    ]


def _group_row(name: str, hosts: Sequence[Host], pack: Host | None) -> list[str]:
    running = sum(host["state"] == "running" for host in hosts)
    process = (str(pack["pid"] or "-"), str(pack["boot"])) if pack else ("-", "-")
    memory = _megabytes(pack["rss"] if pack else sum(host["rss"] for host in hosts))
    programs = ", ".join(dict.fromkeys(filter(None, map(_runs, hosts))))
    machines = summary((host["machine"] for host in hosts), ",")
    return [machines, name, *process, f"{running} of {len(hosts)} running", memory, programs]


def _megabytes(size: int) -> str:
    return f"{size / 1e6:.0f} MB" if size else "-"


def _runs(host: Host) -> str:
    return str(host.get("program") or host.get("lab", {}).get("code", ""))
