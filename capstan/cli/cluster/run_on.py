"""run-on: a program of the user's as a process of one of the cluster's machines, with that machine's network."""

import os
import selectors
import signal
import socket
import subprocess
from contextlib import suppress

import click

from capstan.cli.command_server import client as command_client
from capstan.connection.cluster_folder import folder, load_spec, suggest
from capstan.lifecycle.options.option_names import cluster_option
from capstan.simulation.files import refuse_simulated
from cluster.base.errors import UsageError
from cluster.config.addresses import SEARCH_LIKE_A_POD
from cluster.config.cluster_names import HUB, cluster_of, in_world, seen_from
from cluster.proc.layout import Layout
from cluster.proc.netns.guest import start_on_node
from cluster.proc.network import seccomp
from cluster.proc.network.intercepted import start_intercepted
from cluster.proc.network.interceptor import Interceptor, Origin
from cluster.proc.platform import require_linux
from cluster.proc.syscalls import pidfd_open
from cluster.supervisor.control_protocol import Message, SelectorConnection, call_blocking
from cluster.supervisor.os_process import adopt_orphans, descendants, is_stopped

POWER_CHECK_SECONDS = 0.25
"""This constant is no longer used, since the supervisor reports when a machine goes off."""
RESOLVER = SEARCH_LIKE_A_POD


@click.command("run-on", context_settings={"ignore_unknown_options": True})
@click.argument("machine")
@click.argument("argv", nargs=-1, required=True, type=click.UNPROCESSED, metavar="-- COMMAND...")
@cluster_option()
@click.option("--cluster-dns", is_flag=True, help="Ask kube-dns for names, like a pod of the namespace default.")
def run_on_command(machine: str, argv: tuple[str, ...], cluster: str, cluster_dns: bool = False) -> int:
    """Run COMMAND on a MACHINE of the cluster: its network faults hold for the command's connections to the API, to
    Services and to pods. The command pauses with the machine, and is killed when the machine goes off.

    \b
    run-on worker-1 -- kubectl get pods --watch
    run-on worker-0 -- kopf run operator.py

    KUBECONFIG is the cluster's, and the exit status the command's. In a federation MACHINE may be a member's, such as
    east.worker-0; then KUBECONFIG and kube-dns are that member's."""
    require_linux("commands on a machine of the cluster", "run it in your own shell, where no fault reaches it")
    refuse_simulated(folder(cluster), "has no machines that could run a command")
    spec, layout = load_spec(folder(cluster)), Layout.of(folder(cluster))
    viewer, hub = layout.member or HUB, layout.world
    given, machine = machine, in_world(viewer, machine)
    if cluster_of(machine) != viewer:
        layout = hub.members().get(cluster_of(machine), hub)
        spec = load_spec(layout.root)
    if cluster_dns and spec.federation is not None and cluster_of(machine) == HUB:
        raise UsageError("a hub has no kube-dns", place="--cluster-dns", remedy="name a machine of a member")
    if cluster_dns and not spec.dns:
        up = "federation up --dns" if spec.federation or layout.member else "up --dns"
        remedy = f"{suggest(hub.root, 'down')}, then {suggest(hub.root, up)}"
        raise UsageError("this cluster has no kube-dns", place="--cluster-dns", remedy=remedy, status=1)
    nameserver, resolver = (spec.addresses.dns_ip, RESOLVER) if cluster_dns else ("", {})
    addresses = _machines_that_are_on(layout)
    if machine not in addresses:
        remedy = f"one of {', '.join(seen_from(viewer, each) for each in addresses)}"
        raise UsageError(f"no machine {given!r} is on", place="MACHINE", remedy=remedy)
    if why := seccomp.unavailable():
        raise UsageError(
            f"faults cannot reach a command here: {why}",
            remedy="see docs/reference/faults.md#what-is-reached",
            status=1,
        )
    adopt_orphans()
    env, ip = {**os.environ, **resolver, "KUBECONFIG": str(layout.root / "kubeconfig")}, addresses[machine]
    env[command_client.VARIABLE] = command_client.OFF  # a command server would not be on that machine
    listener = None
    if spec.addresses.private:
        child = start_on_node(argv, env, layout.netns, spec.addresses.inside(ip), nameserver)
    else:
        child, listener = start_intercepted(argv, env)
    try:
        _serve(layout, Origin(ip, machine, nameserver=nameserver), child, listener)
    finally:
        for pid in descendants(os.getpid()):  # without this process they could not connect any more
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    code = child.wait()
    return code if code >= 0 else 128 - code


def _machines_that_are_on(layout: Layout) -> dict[str, str]:
    hosts = call_blocking(layout.control, "hosts").values()
    return dict(sorted((host["machine"], host["ip"]) for host in hosts if host["state"] not in ("dead", "exited")))


def _serve(layout: Layout, origin: Origin, child: subprocess.Popen[bytes], listener: int | None) -> None:
    """Answers the command's calls until it ends. Raises UsageError if the machine or the cluster has ended it."""

    def on_signal(number: int, frame: object) -> None:
        if is_stopped(child.pid):  # its machine is paused, so it would not react
            child.kill()
        elif number == signal.SIGTERM:  # the terminal sends SIGINT to the command too
            child.terminate()

    def on_message(supervisor: SelectorConnection | None = None, message: Message | None = None) -> None:
        if message is None or message.get("event") == "off":
            raise UsageError(f"{origin.machine} has gone off, and the command with it", status=137)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, on_signal)
    with selectors.DefaultSelector() as selector, socket.socket(socket.AF_UNIX) as sock:
        if sock.connect_ex(str(layout.control)):
            on_message()
        supervisor = SelectorConnection(selector, sock, on_message, on_message)
        supervisor.send({"op": "guest", "req": 1, "machine": origin.machine, "pid": os.getpid()})
        Interceptor(selector, layout.network).add(origin, listener)
        selector.register(pidfd_open(child.pid), selectors.EVENT_READ, lambda events: None)
        ended = False
        while not ended:
            ended = child.poll() is not None  # and then one more look, at what the supervisor has said before
            for key, events in selector.select(0 if ended else None):
                key.data(events)
