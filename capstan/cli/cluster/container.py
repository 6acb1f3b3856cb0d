"""container run, ps, logs, exec, port, stats, rm: docker's words, carried out with pods and Services."""

import asyncio
import secrets
import sys
import time
from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.cluster.image import local_registry, parse_pairs
from capstan.cli.kubectl.pods import exec_command, logs_command
from capstan.cli.kubectl.top import top_command
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.pods import kubelet_of
from cluster.api.meta import Object, name_of, uid_of
from cluster.api.printers import format_age
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from nodes.images.builder import parse_port
from nodes.images.catalogue import CATALOGUE
from nodes.images.reference import Reference

NAMESPACE = "default"
RESTART = {"no": "Never", "on-failure": "OnFailure", "always": "Always"}
WAIT = 60.0
"""Seconds for a pod to start, or to go."""
NOT_STARTED = 125
"""docker's exit status for a container that could not be started."""
REST_IS_THE_COMMAND = {"allow_interspersed_args": False}

cluster_option = click.option("--cluster", default="dev", show_default=True, help="Name of the cluster.")


def in_cluster(function: Callable[..., Coroutine[Any, Any, int | None]]) -> Callable[..., int]:
    """As `command`, but the function gets the running cluster."""

    async def run(cluster: str, options: dict[str, Any]) -> int:
        async with RunningCluster.named(cluster) as running:
            return await function(running, **options) or 0

    @cluster_option
    @wraps(function)
    def body(cluster: str, **options: Any) -> int:
        return asyncio.run(run(cluster, options))

    return body


@click.group("container")
def container_command() -> None:
    """Manage containers with docker's commands. Each is a pod of the namespace default; --cluster names the cluster."""


@container_command.command("run", context_settings=REST_IS_THE_COMMAND)
@click.option("--name", default="", help="Name of the pod; --cluster names the cluster.")
@click.option("-d", "--detach", is_flag=True, help="Return once it runs.")
@click.option("--rm", "remove", is_flag=True, help="Remove it when it ends.")
@click.option("-e", "--env", multiple=True, help="Set a variable: NAME=VALUE.")
@click.option("-p", "--publish", multiple=True, help="Publish a port through a Service: PORT:CONTAINER_PORT.")
@click.option("--restart", type=click.Choice(list(RESTART)), default="no", help="When to restart it.  [default: no]")
@click.option("--dry-run", is_flag=True, help="Only print the manifests.")
@click.argument("image")
@click.argument("args", nargs=-1, type=click.UNPROCESSED)
@in_cluster
async def run_command(running: RunningCluster, **flags: Any) -> int:
    """Run an image as a pod, print its output, and end with its exit status."""
    if flags["remove"] and (flags["detach"] or flags["restart"] != "no"):
        raise UsageError("not with -d or --restart", place="--rm", remedy="`container rm NAME` afterwards")
    pod, *services = _manifests(flags)
    if flags["dry_run"]:
        print("---\n".join(map(out.to_yaml, (pod, *services))), end="")
        return 0
    if running.spec.federation is not None:
        members = ", ".join(running.spec.federation.members)
        raise UsageError("the hub runs no pods", remedy=f"--cluster with one of its members: {members}")
    client = await running.client()
    pod, keep = await client.create(pod), False
    try:
        for service in services:
            owner = {"apiVersion": "v1", "kind": "Pod", "name": name_of(pod), "uid": uid_of(pod)}
            service["metadata"]["ownerReferences"] = [owner]
            await client.create(service)
        pod = await _wait(client, name_of(pod), _has_started)
        keep = not flags["remove"]
        if flags["detach"]:
            print(name_of(pod))
            return 0
        await _follow(running, pod)
        return int(_ending(await _wait(client, name_of(pod), lambda pod: bool(_ending(pod))))["exitCode"])
    finally:
        if not keep:
            await _remove(client, pod)


def _manifests(flags: dict[str, Any]) -> list[Object]:
    reference = Reference.parse(flags["image"])
    stem = "".join(c if c.isalnum() else "-" for c in reference.name[:40])
    name = flags["name"] or f"{stem}-{secrets.token_hex(3)}"
    published = [(parse_port(word.split(":")[0]), parse_port(word.split(":", 1)[-1])) for word in flags["publish"]]
    built, builtin = local_registry().find(reference), CATALOGUE.get(reference.name)
    exposed = built.config.ports if built else (builtin.port,) if builtin and builtin.port else ()
    container = {
        "name": "main",
        "image": flags["image"],
        "imagePullPolicy": "Always",
        "args": list(flags["args"]),
        "env": [{"name": key, "value": value} for key, value in parse_pairs(flags["env"], "-e").items()],
        "ports": [{"containerPort": port} for port in sorted({*exposed, *(inner for _, inner in published)})],
    }
    containers = [{key: value for key, value in container.items() if value}]
    specs: dict[str, Object] = {"Pod": {"restartPolicy": RESTART[flags["restart"]], "containers": containers}}
    if published:
        ports = [{"name": f"port-{outer}", "port": outer, "targetPort": inner} for outer, inner in published]
        specs["Service"] = {"selector": {"run": name}, "ports": ports}
    metadata = {"name": name, "namespace": NAMESPACE, "labels": {"run": name}}
    return [{"apiVersion": "v1", "kind": kind, "metadata": {**metadata}, "spec": spec} for kind, spec in specs.items()]


def _state(pod: Object, which: str = "state") -> Object:
    """Of its first container."""
    first = pod["spec"]["containers"][0]["name"]
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    return next((status.get(which) or {} for status in statuses if status["name"] == first), {})


def _ending(pod: Object) -> Object:
    return _state(pod).get("terminated") or _state(pod, "lastState").get("terminated") or {}


def _has_started(pod: Object) -> bool:
    """UsageError if it cannot."""
    if "running" in _state(pod) or _ending(pod):
        return True
    unscheduled = (c for c in (pod.get("status") or {}).get("conditions") or () if c.get("reason") == "Unschedulable")
    why = next(unscheduled, _state(pod).get("waiting") or {})
    if why.get("reason", "ContainerCreating") != "ContainerCreating":
        raise UsageError(f"{why['reason']}: {why.get('message', '')}", place=name_of(pod), status=NOT_STARTED)
    return False


async def _wait(client: Client, name: str, holds: Callable[[Object], bool]) -> Object:
    end = time.monotonic() + WAIT
    while not holds(pod := await client.get("Pod", name, NAMESPACE)):
        if time.monotonic() > end:
            remedy = "see whether its node runs, with `status`"
            raise UsageError(f"no news from its node for {WAIT:g} s", place=name, remedy=remedy, status=NOT_STARTED)
        await asyncio.sleep(0.05)
    return pod


async def _follow(running: RunningCluster, pod: Object) -> None:
    body = {"namespace": NAMESPACE, "pod": name_of(pod), "container": "main", "follow": True}
    async with (await running.rpc()).stream(kubelet_of(pod), "kubelet.logs", body) as chunks:
        async for chunk in chunks:
            sys.stdout.buffer.write(chunk)
            sys.stdout.buffer.flush()


async def _remove(client: Client, pod: Object) -> None:
    """Returns when its name is free."""
    try:
        for service in (await client.list("Service", NAMESPACE))["items"]:
            if any(owner["uid"] == uid_of(pod) for owner in service["metadata"].get("ownerReferences") or ()):
                await client.delete("Service", name_of(service), NAMESPACE)
        await client.delete("Pod", name_of(pod), NAMESPACE, uid=uid_of(pod), grace=1)
        await _wait(client, name_of(pod), lambda found: uid_of(found) != uid_of(pod))
    except StatusError as error:
        if error.reason != "NotFound":
            raise


@container_command.command("ps")
@click.option("-a", "--all", "everything", is_flag=True, help="Also list those that do not run.")
@in_cluster
async def ps_command(running: RunningCluster, everything: bool) -> None:
    """List containers."""
    client = await running.client()
    services = (await client.list("Service", NAMESPACE))["items"]
    rows = []
    for pod in (await client.list("Pod", NAMESPACE))["items"]:
        if everything or "running" in _state(pod):
            spec, ports = pod["spec"], ", ".join(_ports(pod, services))
            rows.append(
                [
                    name_of(pod),
                    spec["containers"][0]["image"],
                    _status(pod, running.world.wall_time()),
                    spec.get("nodeName", ""),
                    ports,
                ]
            )
    print(out.render_table(["NAME", "IMAGE", "STATUS", "NODE", "PORTS"], rows))


def _status(pod: Object, now: float) -> str:
    state = _state(pod)
    if "running" in state:
        return f"Up {format_age(state['running'].get('startedAt'), now)}"
    if ended := state.get("terminated"):
        return f"Exited ({ended['exitCode']}) {format_age(ended.get('finishedAt'), now)} ago"
    return str(state.get("waiting", {}).get("reason", "Created"))


def _ports(pod: Object, services: list[Object]) -> list[str]:
    labels = (pod["metadata"].get("labels") or {}).items()
    return [
        f"{port['targetPort']}/{port['protocol'].lower()} -> {spec['clusterIP']}:{port['port']}"
        for spec in (service["spec"] for service in services)
        if spec.get("selector") and spec["selector"].items() <= labels and spec.get("clusterIP", "None") != "None"
        for port in spec["ports"]
    ]


@container_command.command("port")
@click.argument("name")
@in_cluster
async def port_command(running: RunningCluster, name: str) -> None:
    """Show the addresses at which Services publish a container."""
    client = await running.client()
    for line in _ports(await client.get("Pod", name, NAMESPACE), (await client.list("Service", NAMESPACE))["items"]):
        print(line)


@container_command.command("rm")
@click.option("-f", "--force", is_flag=True, help="Remove a container even if it runs.")
@click.argument("names", nargs=-1, required=True)
@in_cluster
async def rm_command(running: RunningCluster, names: tuple[str, ...], force: bool) -> None:
    """Remove containers."""
    client = await running.client()
    pods = [await client.get("Pod", name, NAMESPACE) for name in names]
    for pod in pods:
        if "running" in _state(pod) and not force:
            raise UsageError("it is running", place=name_of(pod), remedy="-f stops it", status=1)
    for pod in pods:
        await _remove(client, pod)
        print(name_of(pod))


@container_command.command("logs")
@click.option("-f", "--follow", is_flag=True, help="Go on printing until the container ends.")
@click.option("-n", "--tail", type=click.IntRange(min=-1), default=-1, help="Number of last lines; -1 for all.")
@click.argument("pod", metavar="NAME")
@cluster_option
def container_logs_command(**options: Any) -> Any:
    """Print the log of a container, as `logs` does."""
    return click.get_current_context().invoke(logs_command, **options)


@container_command.command("exec", context_settings=REST_IS_THE_COMMAND)
@click.option("-i", "stdin", is_flag=True, hidden=True)
@click.option("-t", "tty", is_flag=True, hidden=True)
@click.argument("pod", metavar="NAME")
@click.argument("argv", nargs=-1, required=True, type=click.UNPROCESSED, metavar="COMMAND...")
@cluster_option
def container_exec_command(argv: tuple[str, ...], **options: Any) -> Any:
    """Run a command in a container, as `exec` does."""
    return click.get_current_context().invoke(exec_command, argv=argv[1:] if argv[0] == "--" else argv, **options)


@container_command.command("stats")
@click.option("--no-stream", is_flag=True, hidden=True, expose_value=False)
@click.argument("name", required=False)
@cluster_option
def stats_command(name: str | None, cluster: str) -> Any:
    """Show the CPU and memory that containers use now, as `top pods` does."""
    return click.get_current_context().invoke(top_command, words=("pod", name) if name else ("pod",), cluster=cluster)
