"""Measures on a real cluster that exists only for that, in a process with namespaces of its own.

That process is the first of its pid namespace, so the kernel ends the whole cluster with it. Its network namespace has
no link to the machine's network.
"""

import asyncio
import os
import pickle
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

from cluster.api import views
from tests.fidelity import kubernetes, machines
from tests.fidelity.api import WATCHED, Api, until
from tests.fidelity.images import build_images
from tests.fidelity.proofs import Proofs
from tests.fidelity.trials import Trials

SECTIONS = {
    "pods": ("kill", "hang", "delete", "rollout"),
    "drains": ("drain", "upgrade", "control-plane"),
    "power": ("power",),
    "zone": ("zone",),
}
"""The faults that share one cluster."""
PATCHES = "patches"
"""The section that takes flaws in place of applications, and returns their proofs."""
_STEPS = {"drains": ("drain", "upgrade", "control_plane")}
_CONFINED = ("setpriv", "--pdeathsig=KILL", "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc")


def obstacle():
    """Returns why no real cluster can run here, or ""."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "a real cluster needs root on Linux"
    if absent := [name for name in (*kubernetes.PROGRAMS, str(kubernetes.CNI / "ptp")) if not shutil.which(name)]:
        return f"not on PATH: {', '.join(absent)}; docs/contributing/testing.md names their packages"
    if kubernetes.etcd_release() < kubernetes.OLDEST_ETCD:
        return "this etcd is too old for kubeadm's probes; docs/contributing/testing.md says where to get a newer one"
    return "" if machines.own_cgroup() else "a real cluster needs cgroups of version 2"


def _settings():
    return {name: Path("/proc/sys", name).read_text() for name in machines.SETTINGS_OF_THE_KERNEL}


def measure(applications, section, logs=None):
    """Returns the measured cells of a section. With `logs`, the programs' logs and all changes are kept there."""
    return confined(partial(_measure, applications, section), logs)


def confined(work, logs=None):
    """Returns the result of the coroutine `work(folder, cgroup)`, which may start a cluster with those two."""
    settings = _settings()
    with tempfile.TemporaryDirectory(prefix="capstan-fidelity-") as place:
        folder = Path(place)
        cgroup = machines.own_cgroup() / folder.name
        (folder / "order").write_bytes(pickle.dumps((work, cgroup)))
        cgroup.mkdir()
        try:
            subprocess.run([*_CONFINED, sys.executable, "-m", __name__, folder], check=True)
        finally:
            machines.remove_cgroup(cgroup)
            machines.remove_cgroups_v1(cgroup)
            if logs:
                shutil.copytree(
                    folder,
                    logs,
                    ignore=shutil.ignore_patterns("lib", "pods", "containers", "*.tar"),
                    dirs_exist_ok=True,
                )
        assert _settings() == settings, "the cluster has changed a setting of this machine"
        return pickle.loads((folder / "result").read_bytes())


async def _measure(applications, section, folder, cgroup):
    cluster = kubernetes.Kubernetes(folder, cgroup, build_images(folder))
    cluster.start_control_plane()
    api = Api(cluster.token, cluster.authority)
    await api.wait_until_served()
    await api.create(kubernetes.node_of_the_clients())
    cluster.start_workers()
    cluster.start_proxy_of_the_clients()
    trials = (Proofs if section == PATCHES else Trials)(cluster, api, applications)
    async with asyncio.TaskGroup() as group:
        watches = [group.create_task(api.watch(kind)) for kind in WATCHED]
        try:
            nodes = api.objects["Node"]
            await until(lambda: sum(map(views.node_ready, nodes.values())) == len(kubernetes.WORKERS), "ready nodes")
            await trials.install()
            for step in _STEPS.get(section, (section,)):
                await getattr(trials, step)()
        finally:
            (folder / "events").write_bytes(pickle.dumps(api.events))
        for watch in watches:
            watch.cancel()
    return trials.results()


def main():
    folder = Path(sys.argv[1])
    machines.run("mount", "-t", "tmpfs", "tmpfs", "/run")  # the clients' kube-proxy locks a file there
    work, cgroup = pickle.loads((folder / "order").read_bytes())
    (folder / "result").write_bytes(pickle.dumps(asyncio.run(work(folder, cgroup))))


if __name__ == "__main__":
    main()
