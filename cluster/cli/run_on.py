"""run-on: a program of the user's as a process of one of the cluster's machines, with that machine's network."""

from __future__ import annotations

import os
import selectors
import signal
import socket
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress

import click

from cluster._admin.session import folder, load_spec, suggest
from cluster.addresses import _SEARCH_LIKE_A_POD, dns_ip
from cluster.errors import UsageError
from cluster.world.proc._syscalls import pidfd_open
from cluster.world.proc.layout import Layout
from cluster.world.proc.network import seccomp
from cluster.world.proc.network.interceptor import Interceptor, Origin
from cluster.world.proc.supervisor.control_protocol import call_blocking
from cluster.world.proc.supervisor.os_process import adopt_orphans, descendants, die_with

POWER_CHECK_SECONDS = 0.25
RESOLVER = _SEARCH_LIKE_A_POD


@click.command("run-on", context_settings={"ignore_unknown_options": True})
@click.argument("machine")
@click.argument("argv", nargs=-1, required=True, type=click.UNPROCESSED, metavar="-- COMMAND...")
@click.option("--name", "cluster", default="dev", show_default=True, help="Name of the cluster.")
@click.option("--cluster-dns", is_flag=True, help="Ask kube-dns for names, like a pod of the namespace default.")
def run_on_command(machine: str, argv: tuple[str, ...], cluster: str, cluster_dns: bool = False) -> int:
    """Run COMMAND on a MACHINE of the cluster: its network faults hold for the command's connections to the API, to
    Services and to pods, and the command is killed when the machine goes off.

    \b
    run-on worker-1 -- kubectl get pods --watch
    run-on worker-0 -- kopf run operator.py

    KUBECONFIG is the cluster's, and the exit status the command's."""
    spec = load_spec(folder(cluster))
    if cluster_dns and not spec.dns:
        remedy = f"{suggest(folder(cluster), 'down')}, then {suggest(folder(cluster), 'up --dns')}"
        raise UsageError("this cluster has no kube-dns", place="--cluster-dns", remedy=remedy, status=1)
    nameserver, resolver = (dns_ip(spec.subnet), RESOLVER) if cluster_dns else ("", {})
    layout = Layout.of(folder(cluster))
    addresses = _machines_that_are_on(layout)
    if machine not in addresses:
        raise UsageError(f"no machine {machine!r} is on", place="MACHINE", remedy=f"one of {', '.join(addresses)}")
    if why := seccomp.unavailable():
        raise UsageError(f"faults cannot reach a command here: {why}", remedy="see docs/faults.md", status=1)
    if not layout.network.exists():
        remedy = f"{suggest(layout.root, 'up --runtime container')}, with a worker"
        raise UsageError("this cluster has no data path", remedy=remedy, status=1)
    adopt_orphans()
    child, listener = _start(argv, {**os.environ, **resolver, "KUBECONFIG": str(layout.root / "kubeconfig")})
    try:
        _serve(layout, Origin(addresses[machine], machine, nameserver=nameserver), child, listener)
    finally:
        for pid in descendants(os.getpid()):  # without this process they could not connect any more
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    code = child.wait()
    return code if code >= 0 else 128 - code


def _machines_that_are_on(layout: Layout) -> dict[str, str]:
    hosts = call_blocking(layout.control, "hosts").values()
    return dict(sorted((host["machine"], host["ip"]) for host in hosts if host["state"] not in ("dead", "exited")))


def _start(argv: Sequence[str], env: Mapping[str, str]) -> tuple[subprocess.Popen[bytes], int]:
    ours, theirs = socket.socketpair()
    parent = os.getpid()

    def prepare() -> None:
        die_with(parent)
        seccomp._hand_over(theirs, b".", [seccomp.install()])

    with ours, theirs:
        try:
            child = subprocess.Popen(argv, env=env, preexec_fn=prepare)
        except OSError as error:
            raise UsageError(str(error.strerror), place=argv[0], remedy="name a program", status=127) from None
        except subprocess.SubprocessError:
            remedy = "call run-on outside of pods and of another run-on"
            raise UsageError("a seccomp filter is refused", remedy=remedy, status=1) from None
        return child, socket.recv_fds(ours, 1, 1)[1][0]


def _serve(layout: Layout, origin: Origin, child: subprocess.Popen[bytes], listener: int) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal sends it to the command too
    signal.signal(signal.SIGTERM, lambda number, frame: child.terminate())
    with selectors.DefaultSelector() as selector:
        Interceptor(selector, layout.network).add(origin, listener)
        selector.register(pidfd_open(child.pid), selectors.EVENT_READ, lambda events: None)
        checked = time.monotonic()
        while child.poll() is None:
            for key, events in selector.select(POWER_CHECK_SECONDS):
                key.data(events)
            if time.monotonic() - checked >= POWER_CHECK_SECONDS:
                checked = time.monotonic()
                if origin.machine not in _machines_that_are_on(layout):
                    raise UsageError(f"{origin.machine} has gone off, and the command with it", status=137)
