"""The cluster's folder: its description, permissions, space, and what a crash has left in it."""

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

from capstan.connection.cluster_folder import SPEC, SPEC_COPY, load_spec, save_spec, suggest
from capstan.doctor.finding import Finding
from capstan.lifecycle.certificates import KUBECONFIG, PKI
from capstan.lifecycle.options import audit_policy
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.wording import first_few
from cluster.config.address_plan import LOOPBACK, PRIVATE, is_private
from cluster.proc.launch import is_running
from cluster.proc.layout import FOLDERS, Layout
from cluster.proc.process_table import name_of, with_variable
from cluster.proc.retention import Retention, clear_old
from cluster.supervisor.containers.strays import MARK, end_strays_of_cluster
from cluster.supervisor.control_protocol import call_blocking

FULL, NEARLY_FULL = 2_000_000, 200_000_000
"""Free bytes."""
FEW_INODES = 100


def check_spec(where: Path) -> Iterator[Finding]:
    """Raises UsageError for the folder of a newer Capstan, whose files must not be mended as if they were damaged."""
    Layout.of(where).refuse_newer()
    try:
        load_spec(where)
    except UsageError as error:
        try:
            copy = load_spec(where, SPEC_COPY)
        except UsageError:
            first = "remove it; " if (where / SPEC).exists() else ""
            up = suggest(where, f"up {_former_options(where)}")
            yield Finding.of("folder", error, f"{first}with the cluster down, {up} and any other options that it had")
        else:
            remedy = f"{suggest(where, 'doctor --fix')} makes it again from its copy"
            yield Finding.of("folder", error, remedy, partial(save_spec, where, copy))


def _former_options(where: Path) -> str:
    """As far as other files show them."""
    masters, workers = (len(list(where.glob(f"boots/{name}-[0-9]*"))) for name in ("apiserver", "kubelet"))
    subnet, network = "N", " --pod-network private" * (former_pod_network(where) == PRIVATE)
    with suppress(IndexError):
        subnet = _certified_hosts(where)[0].split(".")[1]
    nodes = " --master-nodes" if any(where.glob("boots/kubelet-m*")) else ""
    return f"--masters {masters or 'N'} --workers {workers} --subnet {subnet}{network}{nodes}"


def former_pod_network(where: Path) -> str:
    """Returns the pod network that a cluster's certificates were made for, or "" if they are lost."""
    hosts = _certified_hosts(where)
    return PRIVATE if any(map(is_private, hosts)) else LOOPBACK if hosts else ""


def _certified_hosts(where: Path) -> Sequence[str]:
    from cluster.pki.certificate_store import CertificateStore

    with suppress(OSError, UsageError):
        return CertificateStore(where / PKI).read_info("apiserver-0").hosts
    return ()


def check_audit_policy(where: Path) -> Iterator[Finding]:
    try:
        audit_policy.load_policy(where)
    except ValueError as error:
        text = f"{where / audit_policy.KEPT} is damaged: {error}"
        yield Finding("error", "folder", text, f"remove it, or {suggest(where, 'up --audit-policy FILE')}")


def check_writable(layout: Layout) -> Iterator[Finding]:
    """Of a new cluster: the folder that it will be made in."""
    root = layout.root
    top = next(path for path in (root, *root.parents) if os.path.exists(path))
    space = os.statvfs(top)
    if space.f_flag & os.ST_RDONLY:
        yield Finding("error", "folder", f"{top} is on a read-only file system", "mount it for writing")
        return
    for path in (top, *(root / name for name in (*FOLDERS, PKI)), *matching(root, "data/*-[0-9]")):
        if os.path.lexists(path) and not path.is_dir():
            yield Finding("error", "folder", f"{path} is not a folder", "move it away")
        elif os.path.exists(path) and not os.access(path, os.R_OK | os.W_OK | os.X_OK):
            mine = path.stat().st_uid == os.getuid()
            remedy = f"`chmod u+rwx {path}`" if mine else f"work as its owner (uid {path.stat().st_uid}), or elsewhere"
            yield Finding("error", "folder", f"{path} cannot be written", remedy)
    free, remedy = shutil.disk_usage(top).free, "free some space"
    fix = partial(_make_room, layout) if all(os.path.isdir(root / name) for name in FOLDERS) else None
    if fix:
        remedy += f" ({suggest(root, 'doctor --fix')} removes old journals and logs)"
    if space.f_blocks and free < NEARLY_FULL:
        text = f"the disk of {top} is {'full' if free < FULL else 'nearly full'}: {free / 1e6:.0f} MB are free"
        yield Finding("error" if free < FULL else "warning", "disk", text, remedy, fix=fix)
    if space.f_files and space.f_favail < FEW_INODES:
        yield Finding("error", "disk", f"the disk of {top} takes only {space.f_favail} more files", remedy, fix=fix)


def _make_room(layout: Layout) -> None:
    for path in matching(layout.root, "log/*.log.[0-9]"):
        path.unlink()
    nothing = Retention(boots=0, commands=0, journal_bytes=0)
    if is_running(layout):
        call_blocking(layout.control, "clear", limits=asdict(nothing))
    else:
        clear_old(layout, {}, nothing)


def check_private(where: Path) -> Iterator[Finding]:
    keys = (KUBECONFIG, f"{PKI}/**/*.key", f"{PKI}/encryption.yaml", f"{PKI}/tokens.csv")
    files = [file for pattern in keys for file in matching(where, pattern)]
    shown = [path for path in (where, *files) if path.stat().st_mode & 0o077]

    def hide() -> None:
        for path in shown:
            path.chmod(path.stat().st_mode & 0o700)

    if shown:
        text = f"other users have permissions on {first_few([str(path) for path in shown])}"
        yield Finding("warning", "folder", text, suggest(where, "doctor --fix"), fix=hide)


def check_leftovers(layout: Layout) -> Iterator[Finding]:
    """Of a cluster that is down."""
    root = layout.root
    sockets = [path for path in (layout.control, layout.containers, layout.page) if path.exists()]
    left = [*sockets, *matching(root, "*.aside"), *matching(root, f"{PKI}/**/*.aside")]

    def remove() -> None:
        lock = layout.take_lock()
        try:
            end_strays_of_cluster(root)
            for path in left:
                path.unlink(missing_ok=True)
        finally:
            os.close(lock)

    strays = [f"the process {name_of(pid)} (pid {pid})" for pid in with_variable(MARK, f"{root}/")]
    if strays or left:
        text = f"a crash has left {first_few([*strays, *(path.name for path in left)])}"
        yield Finding("warning", "leftovers", text, suggest(root, "doctor --fix"), fix=remove)
