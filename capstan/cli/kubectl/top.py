"""top: CPU and memory that nodes and pods use, as their kubelets measure it; <unknown> where there is no figure."""

from collections.abc import Mapping, Sequence
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.kubectl.get import print_none_found
from capstan.cli.kubectl.objects import namespace_options
from capstan.cli.session import command
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.kinds import BUILT_IN
from cluster.api.meta import Object, key_of, name_of, namespace_of
from cluster.api.quantity import bytes_of, cpu_millis
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client

Figures = dict[str, int]
"""cpu in thousandths of a core, memory in bytes."""
FIELDS = ("cpu", "memory")
MIB = 1 << 20
UNKNOWN = "<unknown>"


@click.command("top")
@click.argument("words", nargs=-1, metavar="node|pod [NAME]")
@namespace_options
@click.option("-A", "--all-namespaces", "everywhere", is_flag=True, help="Look in all namespaces.")
@click.option("-l", "--selector", "labels", default="", help="Only objects with these labels.")
@click.option("--sort-by", "sort", default="", help="Sort by cpu or memory, the largest first.")
@click.option("--containers", is_flag=True, help="Print a row for each container.")
@click.option("--no-headers", is_flag=True, help="Leave out the names of columns.")
@command
async def top_command(words: tuple[str, ...], namespace: str, cluster: str, **flags: Any) -> int:
    """Show the CPU and memory that nodes or pods use now.

    \b
    top nodes
    top pods -A --sort-by cpu"""
    kind, name = _parse_words(words)
    if flags["sort"] not in ("", *FIELDS):
        raise UsageError(f"{flags['sort']!r} is not possible", place="--sort-by", remedy="cpu or memory")
    if name and flags["labels"]:
        raise UsageError("a name and a selector cannot be mixed", place="-l")
    if name and flags["everywhere"]:
        raise UsageError("a resource cannot be retrieved by name across all namespaces", place="-A")
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        if kind == "Node":
            columns, rows = await _nodes(client, name, flags)
        else:
            columns, rows = await _pods(client, name, "" if flags["everywhere"] else namespace, flags)
    if rows:
        print(out.render_table(columns, rows, header=not flags["no_headers"]), flush=True)
    else:
        print_none_found("" if kind == "Node" or flags["everywhere"] else namespace)
    return 0


def _parse_words(words: Sequence[str]) -> tuple[str, str]:
    """("Node" or "Pod", name or ""). UsageError for anything else."""
    word, slash, name = (words[0] if words else "").partition("/")
    rest = ([name] if slash else []) + list(words[1:])
    kind = BUILT_IN.kinds_for_word(word)[0].key if word and BUILT_IN.knows(word) else word
    if kind not in ("Node", "Pod") or len(rest) > 1 or (slash and not name):
        raise UsageError(
            "name nodes or pods", place=" ".join(("top", *words)), remedy="top node [NAME] or top pod [NAME]"
        )
    return kind, rest[0] if rest else ""


async def _nodes(client: Client, name: str, flags: Mapping[str, Any]) -> tuple[list[str], list[list[str]]]:
    if name:
        nodes = [await client.get("Node", name)]
        measured = await _one(client, "NodeMetrics", name, "")
    else:
        nodes = (await client.list("Node", labels=flags["labels"]))["items"]
        measured = (await client.list("NodeMetrics", labels=flags["labels"]))["items"]
    if nodes and not measured:
        raise _not_yet("node", name, len(nodes))
    used = {name_of(item): _figures(item["usage"]) for item in measured}
    names = _sorted([name_of(node) for node in nodes if name_of(node) in used], used, flags["sort"])
    silent = sorted(name_of(node) for node in nodes if name_of(node) not in used)
    able = {name_of(node): _figures((node.get("status") or {}).get("allocatable") or {}) for node in nodes}
    rows = [[each, *_node_cells(used[each], able[each])] for each in names]
    rows += [[each, *[UNKNOWN] * 4] for each in silent]
    return ["NAME", "CPU(cores)", "CPU(%)", "MEMORY(bytes)", "MEMORY(%)"], rows


def _node_cells(used: Figures, able: Figures) -> list[str]:
    cpu, memory = _cells(used)
    shares = [f"{used[field] * 100 // able[field]}%" if able[field] else UNKNOWN for field in FIELDS]
    return [cpu, shares[0], memory, shares[1]]


async def _pods(
    client: Client, name: str, namespace: str, flags: Mapping[str, Any]
) -> tuple[list[str], list[list[str]]]:
    if name:
        pods = [await client.get("Pod", name, namespace)]
        measured = await _one(client, "PodMetrics", name, namespace)
    else:
        pods = (await client.list("Pod", namespace, labels=flags["labels"]))["items"]
        measured = (await client.list("PodMetrics", namespace, labels=flags["labels"]))["items"]
    if pods and not measured:
        raise _not_yet("pod", name, len(pods))
    containers = {
        key_of(item): {one["name"]: _figures(one["usage"]) for one in item["containers"]} for item in measured
    }
    used = {
        key: {field: sum(one[field] for one in parts.values()) for field in FIELDS} for key, parts in containers.items()
    }
    by_key = {key_of(item): item for item in measured}
    rows = []
    for key in _sorted(list(used), used, flags["sort"]):
        home = [namespace_of(by_key[key])] if flags["everywhere"] else []
        pod = name_of(by_key[key])
        if flags["containers"]:
            parts = containers[key]
            rows += [[*home, pod, part, *_cells(parts[part])] for part in _sorted(list(parts), parts, flags["sort"])]
        else:
            rows.append([*home, pod, *_cells(used[key])])
    columns = ["NAMESPACE"] if flags["everywhere"] else []
    columns += ["POD"] if flags["containers"] else []
    return [*columns, "NAME", "CPU(cores)", "MEMORY(bytes)"], rows


async def _one(client: Client, kind: str, name: str, namespace: str) -> list[Object]:
    """[] if there are no figures."""
    try:
        return [await client.get(kind, name, namespace)]
    except StatusError as error:
        if error.reason != "NotFound":
            raise
        return []


def _not_yet(what: str, name: str, count: int) -> UsageError:
    text = f"no figures yet: its {'kubelet does not answer' if what == 'node' else 'containers do not run'}"
    if not name:
        why = "no kubelet answers" if what == "node" else "no container runs, or its kubelet does not answer"
        text = f"no figures yet of {count} {what}{'s' if count > 1 else ''}: {why}"
    return UsageError(text, place=f"top {what} {name}".strip(), remedy=f"see `get {what}s`", status=1)


def _figures(quantities: Mapping[str, Any]) -> Figures:
    return {"cpu": cpu_millis(quantities.get("cpu", 0)), "memory": bytes_of(quantities.get("memory", 0))}


def _cells(used: Figures) -> list[str]:
    return [f"{used['cpu']}m", f"{used['memory'] // MIB}Mi"]


def _sorted(names: Sequence[str], used: Mapping[str, Figures], field: str) -> list[str]:
    """By name, or the largest first."""
    return sorted(names, key=lambda name: (-used[name][field] if field else 0, name))
