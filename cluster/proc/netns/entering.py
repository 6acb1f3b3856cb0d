"""Moves a process with one thread into the network namespace of a pod or a node."""

import os
import tempfile
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from cluster.config.address_plan import USERS_MACHINE, AddressPlan
from cluster.config.addresses import MACHINE_NAME
from cluster.proc.machine_resolver import machine_resolver
from cluster.proc.netns.client import PodNetwork, ask
from cluster.proc.sandbox import kernel, namespaces


def enter_pod(pod: PodNetwork) -> tuple[int, int]:
    """Enters the pod's network, which is made for its first container. Returns the user namespace that owns it, and a
    /sys that shows its interfaces. The first is -1 with hostNetwork, and the second if the kernel refuses it."""
    user, network, *owner = ask(pod.server, "pod", pod=asdict(pod))[1]
    _enter(user, network)
    system = -1
    with suppress(OSError):  # parts of the machine's /sys are hidden
        system = kernel.new_mount("sysfs")
        kernel.make_read_only(system)
    return owner[0] if owner else -1, system


def enter_node(server: Path, ip: str, nameserver: str = "") -> None:
    """Enters the network of the machine with this address, as the same user and with the same files. Only
    /etc/resolv.conf and /etc/hosts differ, since localhost is now another."""
    ids = os.geteuid(), os.getegid()
    texts = {"/etc/resolv.conf": machine_resolver(AddressPlan.around(ip))}
    if nameserver:
        texts["/etc/resolv.conf"] = f"nameserver {nameserver}\n"
    with suppress(OSError):
        texts["/etc/hosts"] = f"{Path('/etc/hosts').read_text()}\n{USERS_MACHINE}\t{MACHINE_NAME}\n"
    _enter(*ask(server, "node", ip=ip)[1])
    for path in filter(os.path.exists, texts):
        with kernel.doing(f"replace {path}"), tempfile.NamedTemporaryFile("w", dir=server.parent) as file:
            file.write(texts[path])
            file.flush()
            kernel.attach(kernel.clone_tree(file.name), os.path.realpath(path))
    namespaces.enter_user(*ids)


def _enter(user: int, network: int) -> None:
    with kernel.doing("enter the network namespace"):
        for fd in (user, network):
            kernel.setns(fd)
            os.close(fd)
        kernel.unshare(kernel.NEW_MOUNTS)  # one may mount only in a mount namespace of one's own
