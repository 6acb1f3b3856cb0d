"""logs and exec, by requests to the pod's kubelet."""

import asyncio
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from capstan.cli.cluster.component_logs import print_component_log
from capstan.cli.cluster.journal import print_journal, print_journal_of_run
from capstan.cli.kubectl.objects import namespace_options
from capstan.cli.session import command
from capstan.connection.cluster_folder import suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.lifecycle.options.option_names import cluster_option
from capstan.manifests.kinds import api_kind, resolve
from capstan.manifests.pods import container_of, kubelet_of
from cluster.api.meta import Object, name_of
from cluster.base.errors import StatusError, UsageError
from cluster.base.units import parse_duration
from cluster.client.client import Client


async def find_pods(client: Client, word: str, namespace: str) -> list[Object]:
    """The pod of that name, or the pods of deployment/NAME, replicaset/NAME, daemonset/NAME or service/NAME, running
    ones first."""
    if "/" not in word:
        return [await client.get("Pod", word, namespace)]
    target = (await resolve(client, (word,)))[0]
    if target.kind.key == "Pod":
        return [await client.get("Pod", target.name, namespace)]
    owner = await client.get(api_kind(target.kind), target.name, namespace)
    selector = owner.get("spec", {}).get("selector") or {}
    labels = selector if target.kind.key == "Service" else selector.get("matchLabels", {})
    text = ",".join(f"{k}={v}" for k, v in sorted(labels.items()))
    pods: list[Object] = (await client.list("Pod", namespace, labels=text))["items"] if text else []
    if not pods:
        raise UsageError("it has no pod", place=word, remedy="see `get pods`", status=1)
    return sorted(pods, key=lambda p: p.get("status", {}).get("phase") != "Running")


async def find_pod(client: Client, word: str, namespace: str, *, silent: bool = False) -> Object:
    """The first of `find_pods`; prints which one if there are several."""
    pods = await find_pods(client, word, namespace)
    if len(pods) > 1 and not silent:
        print(f"Found {len(pods)} pods, using pod/{name_of(pods[0])}", file=sys.stderr)
    return pods[0]


async def _kubelet(running: RunningCluster, pod: Object) -> str:
    """The pod's kubelet. UsageError if it does not run."""
    kubelet = kubelet_of(pod)
    await running.require_running(kubelet)
    return kubelet


@click.command("logs")
@click.argument("pod", required=False, metavar="POD")
@click.option("-c", "--container", default="", help="Name of the container.  [default: the first]")
@click.option("-f", "--follow", is_flag=True, help="Go on printing until the container ends.")
@click.option("-p", "--previous", is_flag=True, help="Print the log from before the container's last restart.")
@click.option("--tail", type=click.IntRange(min=-1), default=-1, help="Number of last lines to print; -1 for all.")
@click.option("-l", "--selector", "labels", default="", help="Print the logs of all pods with these labels.")
@click.option("--prefix", is_flag=True, help="Begin each line with the name of its pod.")
@click.option("--since", default="", metavar="DURATION", help="Only what was written in the last 5s, 2m or 3h.")
@click.option("--component", default="", help="A process of the cluster instead of a pod: store-0, kubelet-1, ...")
@click.option("--journal", is_flag=True, help="Print the messages of --component, or of all hosts; -f decodes them.")
@click.option(
    "--kind", default="", metavar="PATTERNS", help="With --journal: only these kinds, as in 'raft.*,pod.bind'."
)
@click.option("--peer", default="", metavar="PATTERNS", help="With --journal: only messages to and from these hosts.")
@click.option("--run", default="", metavar="DIR", help="With --journal: read this recorded run, and not a cluster.")
@click.option("--bodies", is_flag=True, help="With --journal: print whole bodies, also those of a simulated --run.")
@namespace_options
@cluster_option()
def logs_command(pod: str | None, namespace: str, cluster: str, **flags: Any) -> int:
    """Print the log of a container or of a process of the cluster, or the messages between the processes.

    \b
    logs web-0 -f
    logs deployment/web --tail=10
    logs -l app=web --prefix
    logs --component store-0 --since 1m
    logs --journal -f --component 'store-*' --kind 'raft.*vote*'"""
    if bool(pod) + bool(flags["labels"]) + bool(flags["component"] or flags["journal"]) != 1:
        remedy = "logs POD, logs deployment/NAME, logs -l SELECTOR, logs --component NAME or logs --journal"
        raise UsageError("name a pod, labels or a component", place="logs", remedy=remedy)
    for name in ("kind", "peer", "run", "bodies"):
        if flags[name] and not flags["journal"]:
            raise UsageError("is for a journal", place=f"--{name}", remedy="add --journal")
    for name in ("previous", "container"):
        if flags[name] and (flags["component"] or flags["journal"]):
            remedy = "leave it out; a component has one log for all its boots, and --since shortens that"
            raise UsageError("is for the log of a pod", place=f"--{name}", remedy=remedy)
    flags["since"] = parse_duration(flags["since"], place="--since") if flags["since"] else None
    if flags["run"]:  # a replay has an event loop of its own
        return print_journal_of_run(Path(flags["run"]), flags)
    return asyncio.run(_logs_of_cluster(pod, namespace, cluster, flags))


async def _logs_of_cluster(pod: str | None, namespace: str, cluster: str, flags: dict[str, Any]) -> int:
    if flags["journal"]:
        return await print_journal(cluster, flags)
    if flags["component"]:
        return await print_component_log(cluster, flags)
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        if pod:
            found = [await find_pod(client, pod, namespace)]
        else:
            found = (await client.list("Pod", namespace, labels=flags["labels"]))["items"]
            if not found:
                print(f"No resources found in {namespace} namespace.", file=sys.stderr)
        if flags["follow"]:
            with running.world.following():
                await asyncio.gather(*(_log(running, p, flags) for p in found))
        else:
            for one in found:
                await _log(running, one, flags)
    return 0


async def _log(running: RunningCluster, pod: Object, flags: dict[str, Any]) -> None:
    body = {
        "namespace": pod["metadata"]["namespace"],
        "pod": name_of(pod),
        "container": container_of(pod, flags["container"]),
        "tail": flags["tail"] if flags["tail"] >= 0 else None,
        "previous": flags["previous"],
        "follow": flags["follow"],
        "within": flags["since"],
    }
    prefix = f"[pod/{body['pod']}/{body['container']}] ".encode() if flags["prefix"] else b""
    kubelet, rpc = await _kubelet(running, pod), await running.rpc()
    rest = b""
    try:
        async with rpc.stream(kubelet, "kubelet.logs", body) as chunks:
            async for chunk in chunks:
                rest = _print_lines(rest + chunk, prefix) if prefix else _write(chunk)
    except StatusError as error:
        if error.reason != "StreamBroken":
            raise
        text = f"{kubelet} does not answer (any more): {error.message}"
        raise UsageError(text, remedy=f"see {suggest(running.folder, 'status')} and `faults`", status=1) from None
    if rest:
        _write(prefix + rest + b"\n")


def _print_lines(data: bytes, prefix: bytes) -> bytes:
    """Print the complete lines. Returns the rest."""
    *lines, rest = data.split(b"\n")
    _write(b"".join(prefix + line + b"\n" for line in lines))
    return rest


def _write(data: bytes, *, error: bool = False) -> bytes:
    stream = sys.stderr if error else sys.stdout
    stream.flush()
    stream.buffer.write(data)
    stream.buffer.flush()
    return b""


def _bytes(data: bytes | str) -> bytes:
    return data.encode() if isinstance(data, str) else data


@click.command("exec")
@click.option("-c", "--container", default="", help="Name of the container.  [default: the first]")
@click.option("-i", "--stdin", is_flag=True, hidden=True)
@click.option("-t", "--tty", is_flag=True, hidden=True)
@click.option(
    "--timeout", default="60s", show_default=True, metavar="DURATION", help="Kill the command after this time."
)
@namespace_options
@click.argument("pod", metavar="POD")
@click.argument("argv", nargs=-1, type=click.UNPROCESSED, metavar="-- COMMAND [ARG...]")
@command
async def exec_command(
    pod: str, argv: tuple[str, ...], container: str, namespace: str, cluster: str, **flags: Any
) -> int:
    """Run a command in a container, and end with its exit status.

    \b
    exec web-0 -- ls /etc"""
    if not argv:
        raise UsageError("the command is missing", place="exec", remedy="exec POD -- COMMAND")
    if flags["stdin"] or flags["tty"]:
        print(
            "-i and -t are ignored: exec has no standard input or terminal here; kubectl exec -it has", file=sys.stderr
        )
    timeout = parse_duration(flags["timeout"], place="--timeout")
    async with RunningCluster.named(cluster) as running:
        found = await find_pod(await running.client(), pod, namespace, silent=True)
        answer = await _execute(running, found, container_of(found, container), argv, timeout)
    _write(_bytes(answer["stdout"]))
    _write(_bytes(answer["stderr"]), error=True)
    code = int(answer["code"])
    if code:
        print(f"command terminated with exit code {code}", file=sys.stderr)
    return code


async def _execute(running: RunningCluster, pod: Object, container: str, argv: Sequence[str], timeout: float) -> Object:
    body = {
        "namespace": pod["metadata"]["namespace"],
        "pod": name_of(pod),
        "container": container,
        "argv": list(argv),
        "timeout": timeout,
    }
    kubelet = await _kubelet(running, pod)
    rpc = await running.rpc()
    answer: Object = await rpc.call(kubelet, "kubelet.exec", body, timeout=timeout + 1.0)
    return answer
