"""Records what a real systemd shows a process of its cgroup, for each way of starting that process.

    python -m tests.fidelity.delegation

Run it from a login of an ordinary account, on cgroup v2 with systemd 252 or later. One way needs `sudo` without a
password. It renews `delegation.json`, which `tests/cluster/supervisor/test_node_resources.py` replays.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from cluster.supervisor.containers.cpu_limits import systemctl_query

RECORDED = Path(__file__).with_suffix(".json")
_USER_SCOPE = ["systemd-run", "--quiet", "--user", "--scope"]
_SYSTEM_SERVICE = ["sudo", "systemd-run", "--quiet", "--pipe", "--same-dir", f"--uid={os.geteuid()}"]
WAYS = {
    "login": [],
    "scope": [*_USER_SCOPE, "-p", "CPUWeight=100"],
    "delegated scope": [*_USER_SCOPE, "-p", "Delegate=yes"],
    "delegated scope named cpu": [*_USER_SCOPE, "--unit=cpu", "-p", "Delegate=yes"],
    "scope with only pids delegated": [*_USER_SCOPE, "-p", "Delegate=pids"],
    "delegated service of the system": [*_SYSTEM_SERVICE, "-p", "Delegate=yes"],
}


def own_cgroup() -> dict[str, object]:
    membership = Path("/proc/self/cgroup").read_text()
    cgroup = membership.strip().removeprefix("0::")
    folder = Path("/sys/fs/cgroup" + cgroup)
    query = systemctl_query(cgroup)
    return {
        "membership": membership,
        "owned": folder.stat().st_uid == os.geteuid(),
        "controllers": (folder / "cgroup.controllers").read_text(),
        "attributes": {name: os.getxattr(folder, name).decode() for name in os.listxattr(folder)},
        "query": " ".join(query[1:]),
        "answer": subprocess.run(query, capture_output=True, text=True, check=False).stdout,
    }


def record() -> None:
    inside = [sys.executable, "-m", "tests.fidelity.delegation", "--inside"]
    ways = {name: json.loads(subprocess.check_output([*prefix, *inside])) for name, prefix in WAYS.items()}
    version = subprocess.check_output(["systemctl", "--version"], text=True).splitlines()[0]
    recorded = {"systemd": version, "kernel": os.uname().release, "ways": ways}
    RECORDED.write_text(json.dumps(recorded, indent=2) + "\n")


if __name__ == "__main__":
    if "--inside" in sys.argv:
        print(json.dumps(own_cgroup()))
    else:
        record()
