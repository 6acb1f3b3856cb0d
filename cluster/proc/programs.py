"""Finds the programs of Kubernetes that a cluster can run as hosts."""

import os
import shutil
from collections.abc import Iterable

from cluster.base.errors import UsageError
from cluster.proc.network import seccomp
from cluster.proc.platform import require_linux

_FROM_KUBERNETES = "conda-forge's package kubernetes-server has it, and so has https://kubernetes.io/releases/download"
_SOURCES = {"etcd": "Debian and Ubuntu have it in the package etcd-server, and conda-forge in the package etcd"}


def find_program(name: str) -> str:
    """Returns the absolute path of a program on PATH. Raises UsageError, which says where to get it."""
    found = shutil.which(name)
    if found is None:
        remedy = f"put it into a folder on PATH: {_SOURCES.get(name, _FROM_KUBERNETES)}"
        raise UsageError(f"the program {name} is not on PATH", remedy=remedy, status=1)
    return os.path.abspath(found)


def check_programs(names: Iterable[str]) -> None:
    """Raises UsageError if one of these programs is missing, or if network faults could not reach it here."""
    for name in dict.fromkeys(names):
        require_linux(f"hosts that run {name}", "use Capstan's own component in its place")
        find_program(name)
        if why := seccomp.unavailable():
            remedy = "see what intercepting traffic needs in docs/reference/faults.md#what-is-reached"
            raise UsageError(f"{name} cannot be a host, as faults would miss it: {why}", remedy=remedy, status=1)
