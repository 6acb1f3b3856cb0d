"""Machines that consist of namespaces and a cgroup, on a bridge in the network namespace of this process.

Their programs expect a machine of their own. So each gets its own /run, /var/lib and /var/log, and can write nothing
else outside of the cluster's folder. The kernel's settings that are not per namespace are covered by plain files.
"""

import asyncio
import ctypes
import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time
from contextlib import suppress
from pathlib import Path

BRIDGE = "switch"
GATEWAY = "10.200.0.1"
SETTINGS_OF_THE_KERNEL = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}
"""A kubelet demands these values, and they would hold for the whole computer."""
FRUGAL_GO = {"GOMAXPROCS": "1", "GOGC": "300"}
"""Dozens of Go programs share the processors. So they keep no spinning threads, and trade memory for collections."""
_CRI = "io.kubernetes.cri"
_NAMESPACES = ("--cgroup", "--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc")


def run(*words):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True)
    assert done.returncode == 0, f"{shlex.join(done.args)}: {done.stderr}"
    return done.stdout


def make_bridge():
    """Refuses to work in a namespace that is in use, since the machines' addresses are private ones."""
    assert not run("ip", "address", "show", "up"), "this needs a new network namespace"
    run("ip", "link", "set", "lo", "up")
    # A bridge without an address of its own changes it when a machine leaves.
    run("ip", "link", "add", BRIDGE, "address", _mac(GATEWAY), "up", "type", "bridge")
    run("ip", "address", "add", f"{GATEWAY}/24", "dev", BRIDGE)
    filtering = Path("/proc/sys/net/bridge/bridge-nf-call-iptables")
    if filtering.exists():  # a switch applies no rules
        filtering.write_text("0")


def _mac(address):
    return "02:00:" + ":".join(f"{int(part):02x}" for part in address.split("."))


def forever(*words):
    """Returns the line of a machine's script that keeps a program running, except while `Machine.kill` holds it."""
    name = words[0]
    wait = f"while [ -e /var/lib/{name}.held ]; do sleep 0.5; done"
    start = f"{shlex.join(map(str, words))} >>/var/log/{name}.log 2>&1 & echo $! >/run/{name}.pid"
    return f"(while :; do {wait}; {start}; wait; sleep 1; done) &"


class Machine:
    """`script` has the lines that it runs when it has its address. `cgroup` is the folder of its cgroup.

    With `is_metered` it sees cgroups of version 1 in place of that one, which count the memory of its pods only."""

    def __init__(self, name, address, folder, cgroup, script, is_metered=False):
        self.name = name
        self.address = address
        self.folder = folder
        self.cgroup = cgroup
        self._script = script
        parents = own_cgroups_v1() if is_metered else {}
        self._cgroups_v1 = {kind: parent / f"{cgroup.parent.name}-{name}" for kind, parent in parents.items()}
        self._process = None
        self._dropped = []

    @property
    def has_power(self):
        return self._process is not None

    def power_on(self):
        for folder in (self.folder / "lib", self.folder / "log", self.cgroup):
            folder.mkdir(parents=True, exist_ok=True)
        script = "\n".join([*self._preparation(), *self._script, "wait"])
        for cgroup in self._cgroups_v1.values():
            _make_cgroup_v1(cgroup)
        cgroups = (self.cgroup, *self._cgroups_v1.values())
        joining = "".join(f"echo $$ >{shlex.quote(str(cgroup))}/cgroup.procs && " for cgroup in cgroups)
        self._process = subprocess.Popen(
            ["sh", "-c", joining + 'exec unshare "$@"', "sh", *_NAMESPACES, "sh", "-ec", script],
            env={"PATH": os.environ["PATH"], "HOME": "/run", "TMPDIR": "/run", **FRUGAL_GO},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )
        assert self._process.stdout.readline(), f"{self.name} could not make its namespaces"
        if self._cgroups_v1:
            _move_aside(self._cgroups_v1["memory"])
        peer = ("peer", "name", "eth0", "address", _mac(self.address), "netns", self._process.pid)
        run("ip", "link", "add", "name", self.name, "up", "type", "veth", *peer)
        for source in self._dropped:
            self._filter("--append", source)
        self.plug_in()
        self._process.stdin.write(b"\n")
        self._process.stdin.close()
        self._process.stdout.close()

    def _preparation(self):
        own, shared = shlex.quote(str(self.folder)), shlex.quote(str(self.folder.parent))
        yield f"hostname {self.name}"
        yield f"mount --bind {shared} {shared}"
        yield "mount -o remount,bind,ro /"
        yield from self._mounts_of_sys()
        yield "mount -t tmpfs tmpfs /run"
        yield f"mount --bind {own}/lib /var/lib"
        yield f"mount --bind {own}/log /var/log"
        yield "if [ -e /dev/kmsg ]; then mount --bind /dev/null /dev/kmsg; fi"
        for number, (name, value) in enumerate(SETTINGS_OF_THE_KERNEL.items()):
            yield f"echo {value} >/run/setting-{number}"
            yield f"mount --bind /run/setting-{number} /proc/sys/{name}"
        yield "cat /proc/sys/kernel/random/uuid >/run/boot-id"  # a kubelet recognises a reboot by it
        yield "mount --bind /run/boot-id /proc/sys/kernel/random/boot_id"
        yield "mount --make-rshared /"
        yield "echo made; read plugged_in; exec >>/var/log/init.log 2>&1"
        yield "ip link set lo up"
        yield f"ip address add {self.address}/24 dev eth0"
        yield "ip link set eth0 up"
        yield f"ip route add default via {GATEWAY}"

    def _mounts_of_sys(self):
        """In the machine's cgroup namespace, a new mount shows only what lies below the machine's own cgroups."""
        if not self._cgroups_v1:
            yield "mount -t sysfs -o ro sysfs /sys"
            yield "mount -t cgroup2 cgroup2 /sys/fs/cgroup"
            return
        yield "umount --no-mtab --recursive /sys/fs/cgroup"  # runc would find even covered mounts in /proc
        yield "mount -t sysfs -o ro sysfs /sys"
        yield "mount -t tmpfs tmpfs /sys/fs/cgroup"
        for controllers in self._cgroups_v1:
            yield f"mkdir /sys/fs/cgroup/{controllers}"
            yield f"mount -t cgroup -o {controllers} cgroup /sys/fs/cgroup/{controllers}"

    def plug_in(self):
        run("ip", "link", "set", "dev", self.name, "master", BRIDGE)

    def unplug(self):
        run("ip", "link", "set", "dev", self.name, "nomaster")

    def power_off(self):
        """The link goes first, so that no peer gets the resets of the programs that end."""
        run("ip", "link", "delete", "dev", self.name)
        remove_cgroup(self.cgroup)
        self._process.wait()
        self._process = None

    def shut_down(self):
        """Powers off a second after its kubelet has allowed that. The second stands for the end of its services."""
        (self.folder / "lib/shutdown.wanted").touch()
        while not (self.folder / "lib/shutdown.allowed").exists():
            time.sleep(0.05)
        time.sleep(1)
        self.power_off()

    def drop_from(self, source):
        """Drops what arrives from these addresses, also after a reboot. The sender gets no error."""
        self._dropped.append(source)
        self._filter("--append", source)

    def accept_from(self, source):
        self._dropped.remove(source)
        self._filter("--delete", source)

    def _filter(self, change, source):
        if self._process:
            rule = ("--table", "raw", change, "PREROUTING", "--source", source, "--jump", "DROP")
            run("nsenter", "--net", f"--target={self._process.pid}", "iptables", "--wait", *rule)

    def kill(self, program):
        (self.folder / f"lib/{program}.held").touch()
        self.signal_program(program, signal.SIGKILL)

    def start(self, program):
        (self.folder / f"lib/{program}.held").unlink()

    def signal_program(self, program, number):
        for pid in self._pids(program):
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def _pids(self, program):
        """Returns the processes of a program, also if it runs in a container."""
        pids, found = [], []
        for folder, _, _ in os.walk(self.cgroup):
            with suppress(OSError):
                pids += Path(folder, "cgroup.procs").read_text().split()
        for pid in pids:
            with suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{pid}/exe").readlink().name == program:
                    found.append(int(pid))
        return found

    async def delay_syncs(self, program, seconds):
        """Makes each sync of a program so much longer, also after it has started again, until this is cancelled."""
        calls = "fsync,fdatasync"
        delay = ("-e", f"trace={calls}", "-e", f"inject={calls}:delay_enter={round(seconds * 1e6)}")
        while True:
            for pid in self._pids(program)[:1]:
                tracer = await asyncio.create_subprocess_exec(
                    "strace", "-fqqq", "-o", os.devnull, *delay, "-p", str(pid)
                )
                try:
                    await tracer.wait()
                finally:
                    with suppress(ProcessLookupError):
                        tracer.terminate()
            await asyncio.sleep(0.2)

    def socket(self):
        """Returns a TCP socket of this machine."""
        with open("/proc/thread-self/ns/net") as own, open(f"/proc/{self._process.pid}/ns/net") as other:
            _enter(other)
            try:
                return socket.socket()
            finally:
                _enter(own)

    def fill_disk(self, share):
        """Takes this share of a small worker's disk, as images and logs do that no eviction frees."""
        disk = Path(f"/proc/{self._process.pid}/root/var/lib")
        usage = shutil.disk_usage(disk)
        assert usage.total <= 1 << 30, f"{self.name} has no disk of its own"
        with (disk / "filler").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, int(share * usage.total) - usage.used)

    def runs_container(self, id):
        """Asks the kernel, and so also knows this of a machine that is cut off."""
        try:
            return bool((self.cgroup / id / "cgroup.procs").read_text())
        except OSError:
            return False

    def containers(self):
        """Yields the id, the pod's namespace and uid, and the pod's address of each container that runs.

        The kernel and the files of runc tell that, so it needs neither the kubelet nor containerd."""
        if not self.has_power:
            return
        bundles = Path(f"/proc/{self._process.pid}/root/run/containerd/io.containerd.runtime.v2.task/k8s.io")
        for bundle in sorted(bundles.glob("*")):
            with suppress(OSError, IndexError, json.JSONDecodeError):  # it is only starting, or has just ended
                pid = (self.cgroup / bundle.name / "cgroup.procs").read_text().split()[0]
                notes = json.loads((bundle / "config.json").read_text())["annotations"]
                if notes[f"{_CRI}.container-type"] == "container":
                    yield (
                        bundle.name,
                        notes[f"{_CRI}.sandbox-namespace"],
                        notes[f"{_CRI}.sandbox-uid"],
                        _address_of(pid),
                    )

    def signal_container(self, id, number):
        for pid in (self.cgroup / id / "cgroup.procs").read_text().split():
            os.kill(int(pid), number)


def _address_of(pid):
    """Returns the address of a process's network namespace, or "" if it has only those of the loopback."""
    own = re.findall(r"([\d.]+)\n +/32 host LOCAL", Path(f"/proc/{pid}/net/fib_trie").read_text())
    return next((address for address in own if not address.startswith("127.")), "")


def _enter(namespace):
    if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
        raise OSError(ctypes.get_errno(), f"cannot enter {namespace.name}")


def own_cgroup():
    """Returns the folder of this process's cgroup of version 2, or None if there is none."""
    mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
    root = next((fields[1] for fields in mounts if fields[2] == "cgroup2"), None)
    if root is None:
        return None
    line = next(line for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0::"))
    return Path(root + line.removeprefix("0::"))


def own_cgroups_v1():
    """Returns the folders of this process's cgroups of version 1, by their controllers."""
    folders = {}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers and not controllers.startswith("name="):
            folders[controllers] = Path(f"/sys/fs/cgroup/{controllers}{path}")
    return folders


def _make_cgroup_v1(cgroup):
    cgroup.mkdir(exist_ok=True)
    for name in ("cpuset.cpus", "cpuset.mems"):  # they begin empty, and then no process can join
        if (cgroup / name).exists():
            (cgroup / name).write_text((cgroup.parent / name).read_text())


def _move_aside(cgroup):
    """Moves a machine's processes to a cgroup beside its root. Only its containers come back, since runc moves them."""
    beside = cgroup.with_name(f"{cgroup.name}-system")
    _make_cgroup_v1(beside)
    for pid in (cgroup / "cgroup.procs").read_text().split():
        (beside / "cgroup.procs").write_text(pid)


def remove_cgroups_v1(cgroup):
    """Removes those of the metered machines that have run below `cgroup`."""
    for parent in own_cgroups_v1().values():
        for own in parent.glob(f"{cgroup.name}-*"):
            _remove_folders(own)


def remove_cgroup(cgroup):
    """Kills all processes in a cgroup that we have made, and removes it with those below it."""
    (cgroup / "cgroup.kill").write_text("1")
    while "populated 1" in (cgroup / "cgroup.events").read_text():
        time.sleep(0.05)
    _remove_folders(cgroup)


def _remove_folders(cgroup):
    for folder, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(folder)


def cpu_times():
    """Returns the ticks for which this computer's processors have been idle, and all of their ticks."""
    ticks = list(map(int, Path("/proc/stat").read_text().split()[1:9]))
    return ticks[3] + ticks[4], sum(ticks)


def busy_since(times):
    idle, total = (later - earlier for earlier, later in zip(times, cpu_times(), strict=True))
    return 1 - idle / max(total, 1)
