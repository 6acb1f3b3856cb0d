"""The runtime `container` without a cluster: what a container sees, what it can change, and who it is."""

import itertools
import os
import signal
import socket
from pathlib import Path

import pytest

from cluster.proc.sandbox import namespaces, support
from cluster.world.interface import eventually
from nodes.images.load import load
from nodes.images.registry import REGISTRY, Registry
from nodes.runtime.container_runtime import ContainerRuntime
from nodes.runtime.interface import ContainerKey, ContainerSpec, Isolation, Mount, RuntimeFailure, Volume
from nodes.runtime.volume_folders import VolumeFolders
from tests import debian_images
from tests.proc import test_containers
from tests.proc.harness import PATIENCE
from tests.proc.test_containers import IP
from tests.proc.test_containers import tree as tree

pytestmark = pytest.mark.proc
machines = (f"worker-{number}" for number in itertools.count())
REAL = "redis:debian"
BOTH = pytest.mark.parametrize("image", ["busybox", REAL])


@pytest.fixture(scope="module")
def play(tree):
    if why := support.unavailable():
        debian_images.missing(f"namespaces: {why}")
    debian_images.load_into(tree, "redis")

    def run(scenario):
        async def with_image(bench):
            await bench.runtime.pull(REAL)
            await scenario(bench)

        test_containers.play(tree, next(machines), with_image, ContainerRuntime)

    return run


@pytest.fixture
def prints(play):
    """Returns what a script prints in a container, in which it has to end with `code`."""

    def run(image, script, code=0, **more):
        logs = []

        async def scenario(bench):
            ended, log = await bench.run("one", image, "sh", "-c", script, **more)
            assert ended.exit_code == code, log
            logs.append(log)

        play(scenario)
        return logs[0]

    return run


@BOTH
def test_it_has_its_own_name_processes_and_temporary_files(prints, image, tmp_path):
    (tmp_path / "mine").touch()
    isolation = Isolation("db-0", (("", ("db-0.db", "db-0")), ("127.9.9.9", ("alias",))), ("127.8.8.8",), "a.b")
    script = f"hostname; echo $$ /proc/[0-9]*; test -e {tmp_path} || echo hidden; cat /etc/hosts /etc/resolv.conf"
    lines = prints(image, script, isolation=isolation).splitlines()
    assert lines[:3] == ["db-0", "1 /proc/1", "hidden"]
    assert {f"{IP}\tdb-0.db\tdb-0", "127.9.9.9\talias", "nameserver 127.8.8.8", "search a.b"} <= set(lines)
    assert socket.gethostname() != "db-0"


def test_a_host_name_beyond_the_kernels_limit_is_explained(play):
    async def scenario(bench):
        with pytest.raises(RuntimeFailure, match="more than 64 characters; shorten the pod's name"):
            await bench.run("long", "busybox", "true", isolation=Isolation("a" * 65))

    play(scenario)


@BOTH
def test_volumes_are_at_their_paths(prints, image):
    volumes = (Volume("data"), Volume("conf", {"a": b"A", "b": b"B"}))
    mounts = (
        Mount("data", "/data"),
        Mount("data", "/usr/share/new/copy", read_only=True),
        Mount("conf", "/etc/app"),
        Mount("conf", "/etc/app/deep/b.conf", "b"),
    )
    script = """echo x > /data/f; cat /usr/share/new/copy/f /etc/app/a /etc/app/deep/b.conf; echo
        for f in /usr/share/new/copy/g /etc/app/g /etc/g /g /tmp/g; do touch $f 2>/dev/null && echo $f; done"""
    assert prints(image, script, volumes=volumes, mounts=mounts).split() == ["x", "AB", "/etc/g", "/g", "/tmp/g"]
    assert not os.path.exists("/etc/g")


@BOTH
def test_a_read_only_root_leaves_only_volumes(prints, image):
    script = "for f in /g /etc/g /tmp/g /data/g /dev/shm/g; do touch $f 2>/dev/null && echo $f; done"
    more = {"volumes": (Volume("data"),), "mounts": (Mount("data", "/data"),)}
    assert prints(image, script, isolation=Isolation(read_only_root=True), **more).split() == ["/data/g", "/dev/shm/g"]


def test_what_worked_below_home_still_does(prints):
    more = {"volumes": (Volume("data"),), "mounts": (Mount("data", "/data"),)}
    assert prints("busybox", "echo a > data/f; echo b > own; cat $HOME/data/f /data/f $HOME/own", **more) == "a\na\nb\n"


def test_a_built_in_image_sees_what_it_needs_of_the_machine_and_cannot_change_it(prints):
    script = f"head -c 3 {support.__file__}; test -w {support.__file__} || echo; "
    script += "mount -o remount,rw /sys 2>/dev/null || echo locked"
    assert prints("busybox", script) == '"""\nlocked\n'


def test_devices_can_be_written_but_not_changed(prints):
    script = "echo x > /dev/null && echo written; chmod 666 /dev/null 2>/dev/null || echo refused"
    assert prints(REAL, script) == "written\nrefused\n"


def test_a_link_does_not_lead_a_sub_path_to_the_machine(play, tmp_path):
    async def scenario(bench):
        more = {"volumes": (Volume("data"),), "mounts": (Mount("data", "/data"),)}
        ended, _ = await bench.run("pod", "busybox", "ln", "-s", str(tmp_path), "/data/out", **more)
        more["mounts"] = (Mount("data", "/data", "out"),)
        spec = ContainerSpec(ContainerKey(ended.key.pod, "next", 0), "default", "pod", "busybox", ("true",), **more)
        with pytest.raises(RuntimeFailure, match='a link leads the subPath "out" out of the volume "data"'):
            await bench.runtime.start(spec)

    play(scenario)


@BOTH
def test_it_runs_as_the_user_that_is_asked_for(prints, image):
    script = "id -u; id -g; pwd; touch f; stat -c %u f; grep CapEff /proc/1/status"
    found = prints(image, script, working_dir="/new/place", isolation=Isolation(user=1234, group=56))
    assert found.split() == ["1234", "56", "/new/place", "1234", "CapEff:", "0" * 16]


def test_root_changes_owners_and_drops_to_a_user_for_good(prints):
    inner = "id -u; id -g; stat -c %u /data; /usr/bin/setpriv --reuid 0 true 2>/dev/null || echo refused"
    script = f"chown redis /data && /usr/bin/setpriv --reuid redis --regid redis --clear-groups sh -c '{inner}'; id -u"
    assert prints(REAL, script).split() == ["999", "999", "999", "refused", "0"]


def test_a_program_with_threads_has_its_new_user_after_exec(prints):
    program = """import os, threading, time
threading.Thread(target=time.sleep, args=[100], daemon=True).start()
os.setgroups([]); os.setgid(7); os.setuid(8); os.execvp("sh", ["sh", "-c", "id -u; id -g"])"""
    assert prints("python", 'exec python3 -c "$PROGRAM"', env={"PROGRAM": program}).split() == ["8", "7"]


@pytest.mark.parametrize(("user", "drop"), [(0, ""), (0, "gosu redis"), (1234, "")])
def test_a_command_in_a_container_writes_to_the_log_of_process_one(play, user, drop):
    async def scenario(bench):
        script = f"exec {drop} sh -c 'echo up; exec sleep 1000'"
        key = await bench.start("hooked", REAL, "sh", "-c", script, isolation=Isolation(user=user))
        await eventually(lambda: bench.log(key), within=PATIENCE)
        done = await bench.runtime.execute(key, ("sh", "-c", "id -u > /proc/1/fd/1"), PATIENCE)
        assert (done.exit_code, done.stderr) == (0, b"")

        async def logged():
            return await bench.log(key) == f"up\n{user}\n"

        await eventually(logged, within=PATIENCE)

    play(scenario)


def test_without_the_capability_root_stays_root(prints):
    found = prints(REAL, "/usr/bin/setpriv --reuid redis true", code=127, isolation=Isolation(drop=("ALL",)))
    assert "Operation not permitted" in found


def test_run_as_non_root(play, prints):
    assert prints("busybox", "id -u", isolation=Isolation(non_root=True)) == "65534\n"

    async def scenario(bench):
        with pytest.raises(RuntimeFailure, match="runAsNonRoot and image will run as root"):
            await bench.start("root", REAL, isolation=Isolation(non_root=True))

    play(scenario)


def test_shared_memory_is_full_at_64_mib(prints):
    script = "for n in 60 70; do head -c ${n}m /dev/zero >/dev/shm/f 2>/dev/null; echo $?; done"
    assert prints(REAL, script).split() == ["0", "1"]


@pytest.mark.parametrize(
    ("folder", "reason"), [("/dev/shm", "OOMKilled"), ("/memory", "OOMKilled"), ("/tmp", "Completed")]
)
def test_files_in_memory_count_towards_the_limit(play, folder, reason):
    async def scenario(bench):
        script = f"head -c 40m /dev/zero >{folder}/f; sleep {0.2 if reason == 'Completed' else 1000}"
        volume = {"volumes": (Volume("m", in_memory=True),), "mounts": (Mount("m", "/memory"),)}
        ended, _ = await bench.run("writer", REAL, "sh", "-c", script, limits={"memory": 30 << 20}, **volume)
        assert ended.reason == reason

    play(scenario)


def test_a_container_above_its_memory_limit_is_killed(play):
    async def scenario(bench):
        hog = "import sys, time; x = b'x' * (int(sys.argv[1]) << 20); time.sleep(float(sys.argv[2]))"
        limits = {"memory": 50 << 20}
        ended, _ = await bench.run("hog", "python", "python3", "-c", hog, "200", "1000", limits=limits)
        assert (ended.exit_code, ended.reason) == (137, "OOMKilled")
        ended, _ = await bench.run("modest", "python", "python3", "-c", hog, "20", "0.1", limits=limits)
        assert (ended.exit_code, ended.reason) == (0, "Completed")

    play(scenario)


def test_the_stop_signal_reaches_process_one(play):
    async def scenario(bench):
        key = await bench.start("gentle", "busybox", "sleep", "1000")
        await bench.runtime.signal(key, "TERM")
        assert (await bench.ended(key)).exit_code == 143
        script = "trap 'exit 7' USR1; echo up; while sleep 0.02; do :; done"
        key = await bench.start("own", REAL, "sh", "-c", script, isolation=Isolation(stop_signal="SIGUSR1"))
        await eventually(lambda: bench.log(key), within=PATIENCE)
        await bench.runtime.signal(key, "TERM")
        assert (await bench.ended(key)).exit_code == 7

    play(scenario)


def test_a_restarted_kubelet_takes_over_a_running_container(play):
    async def scenario(bench):
        script = "trap 'echo why; exit 7' USR1; echo up; while sleep 0.02; do :; done"
        isolation = Isolation(stop_signal="SIGUSR1", message_from_log=True)
        key = await bench.start(
            "old", REAL, "sh", "-c", script, env={"A": "1"}, working_dir="/usr", isolation=isolation
        )
        await eventually(lambda: bench.log(key), within=PATIENCE)
        await bench.runtime.close()
        (found,) = await bench.boot()
        assert (found.key, found.state, found.image, found.ip) == (key, "running", REAL, IP)
        assert (await bench.runtime.execute(key, ("sh", "-c", "echo $A; pwd"), PATIENCE)).stdout == b"1\n/usr\n"
        await bench.runtime.signal(key, "TERM")
        ended = await bench.ended(key)
        assert (ended.exit_code, ended.message) == (7, "up\nwhy\n")

    play(scenario)


def test_termination_messages(play):
    async def scenario(bench):
        isolation = Isolation(message_path="/dev/termination-log", message_from_log=True)
        for name, script in (("file", "echo log; echo why > /dev/termination-log"), ("log", "echo why; false")):
            ended, _ = await bench.run(name, REAL, "sh", "-c", script, isolation=isolation)
            assert ended.message == "why\n"

    play(scenario)


@pytest.mark.parametrize(
    ("first", "second", "seen"),
    [({}, {}, False), ({}, {"pids_of": "main"}, True), ({"share_pids": True}, {"share_pids": True}, True)],
)
def test_containers_of_a_pod_share_memory_and_on_request_processes(play, first, second, seen):
    async def scenario(bench):
        script = "readlink /proc/self/ns/ipc > /dev/shm/ipc; echo up; sleep 4321; :"
        key = await bench.start("pod", "busybox", "sh", "-c", script, isolation=Isolation(**first))
        await eventually(lambda: bench.log(key), within=PATIENCE)
        script = "readlink /proc/self/ns/ipc | cmp - /dev/shm/ipc && cat /proc/[0-9]*/cmdline"
        other = ContainerKey(key.pod, "other", 0)
        spec = ContainerSpec(other, "default", "pod", REAL, ("sh", "-c", script), ip=IP, isolation=Isolation(**second))
        await bench.runtime.start(spec)
        assert (await bench.ended(other)).exit_code == 0
        assert ("sleep 4321" in await bench.log(other)) == seen
        await bench.runtime.remove_pod(key.pod)
        await eventually(lambda: not test_containers.processes("sleep 4321"), within=PATIENCE)

    play(scenario)


@BOTH
def test_an_attached_session_has_the_containers_terminal(play, image):
    async def scenario(bench):
        key = await bench.start("terminal", image, "sh", stdin=True, tty=True)
        session = await bench.runtime.attach(key)
        session.resize(101, 43)
        await session.write(b"stty size; tty; exit 4\n")
        shown = b"".join([data async for _, data in session.output()])
        assert b"43 101" in shown
        assert b"/dev/pts/0" in shown
        assert (await bench.ended(key)).exit_code == 4
        await session.close()

    play(scenario)


def test_a_real_image_has_none_of_the_machines_commands(play):
    async def scenario(bench):
        with pytest.raises(RuntimeFailure, match=r'exec: "python3": executable file not found in \$PATH$'):
            await bench.start("none", REAL, "python3")

    play(scenario)


def test_a_container_that_runs_once_ends_if_it_cannot_start(play):
    async def scenario(bench):
        spec = ContainerSpec(ContainerKey("uid", "job", 0), "default", "job", REAL, ("/bin/migrat",), once=True)
        ended = await bench.runtime.start(spec)
        assert (ended.state, ended.exit_code, ended.reason) == ("exited", 128, "StartError")
        assert ended.message.startswith('exec: "/bin/migrat": no such file or directory')
        await bench.runtime.close()
        assert await bench.boot() == [ended]

    play(scenario)


def mounting(volume, *sub_paths):
    """Returns the fields of a spec that has the volume at /v, and each of these parts of it below /parts."""
    parts = (Mount(volume.name, f"/parts/{each}", each) for each in sub_paths)
    return {"volumes": (volume,), "mounts": (Mount(volume.name, "/v"), *parts)}


async def beside(bench, key, name, script, **more):
    """Returns the words that a script prints in another container of the same pod."""
    other = ContainerKey(key.pod, name, 0)
    await bench.runtime.start(ContainerSpec(other, "default", "pod", "busybox", ("sh", "-c", script), ip=IP, **more))
    await bench.ended(other)
    return (await bench.log(other)).split()


MEMORY = Volume("memory", in_memory=True, capacity=1 << 20)


def memory_server(bench, key):
    return Path(*(bench.root / key.pod / ".volumes/memory.tmpfs").readlink().parts[:3])


def test_a_tmpfs_outlives_containers_and_the_kubelet_and_goes_with_its_pod(play, tmp_path):
    async def scenario(bench):
        script = f"stat -f -c %T /v; echo kept > /v/f; ln -s {tmp_path} /v/out; head -c 2000000 /dev/zero > /v/big"
        ended, log = await bench.run("pod", REAL, "sh", "-c", script, **mounting(MEMORY))
        assert (log.split()[0], ended.exit_code) == ("tmpfs", 1)
        await bench.runtime.close()
        await bench.boot()
        key, script = ended.key, "cat /parts/f; stat -f -c %a /v; touch /parts/new/g; ls /v/new"
        assert await beside(bench, key, "next", script, **mounting(MEMORY, "f", "new")) == ["kept", "0", "g"]
        assert VolumeFolders(str(bench.root)).read(key.pod, Volume("memory"), "f", 9) == b"kept\n"
        with pytest.raises(RuntimeFailure, match="a link leads the subPath out of the volume"):
            await beside(bench, key, "astray", "true", **mounting(MEMORY, "out"))
        mounts = memory_server(bench, key) / "mounts"
        assert key.pod in mounts.read_text()
        await bench.runtime.remove_pod(key.pod)
        assert key.pod not in mounts.read_text()

    play(scenario)


def test_no_container_keeps_a_tmpfs_whose_server_was_killed(play):
    async def scenario(bench):
        key = await bench.start("pod", "busybox", "sleep", "1000", **mounting(MEMORY))
        await beside(bench, key, "writer", "touch /v/f", **mounting(MEMORY))
        assert (await bench.runtime.execute(key, ("ls", "/v"), PATIENCE)).stdout == b"f\n"
        os.kill(int(memory_server(bench, key).name), signal.SIGKILL)
        assert (await bench.ended(key)).exit_code == 137
        assert await beside(bench, key, "next", "ls /v; stat -f -c %T /v", **mounting(MEMORY)) == ["tmpfs"]

    play(scenario)


def test_an_empty_dir_has_its_mode(prints):
    volumes = (Volume("disk"), MEMORY, Volume("own", in_memory=True, folder_mode=0o1750))
    mounts = tuple(Mount(each.name, f"/{each.name}") for each in volumes)
    assert prints(REAL, "stat -c %a /disk /memory /own", volumes=volumes, mounts=mounts) == "777\n777\n1750\n"


def test_a_sysctl_of_ipc_holds_in_its_pod_and_not_on_the_machine(prints):
    file = Path("/proc/sys/kernel/msgmax")
    before = file.read_text()
    try:
        assert prints(REAL, f"cat {file}", isolation=Isolation(sysctls=(("kernel.msgmax", "4321"),))) == "4321\n"
    except RuntimeFailure as failure:
        if "only the machine's root" not in failure.message:
            raise
        debian_images.missing("linux-image of a newer release")
    assert file.read_text() == before


@pytest.mark.parametrize("name", ["vm.no_such", "fs/mqueue/../no_such"])
def test_a_sysctl_outside_of_ipc_is_never_written(name):
    with pytest.raises(OSError, match="no such parameter of its own"):
        namespaces.set_ipc_sysctls([(name, "1")])


def test_the_hosts_file_is_the_kubelets_unless_the_nodes_is_mounted(prints):
    assert prints(REAL, "head -n 1 /etc/hosts") == "# Kubernetes-managed hosts file.\n"
    more = {"volumes": (Volume("v", host_path="/etc/hosts", host_type="File"),), "mounts": (Mount("v", "/etc/hosts"),)}
    assert prints(REAL, "head -n 1 /etc/hosts", **more) == "127.0.0.1\tlocalhost\n"


async def pull_new(bench, name, layers, **config):
    (archive := bench.tree / "image.tar").write_bytes(debian_images.docker_archive(name, layers, **config))
    load(Registry(bench.tree / ".capstan" / REGISTRY), archive)
    await bench.runtime.pull(name)


@BOTH
def test_an_image_volume_shows_its_layers_read_only(play, image):
    async def scenario(bench):
        lower = debian_images.Layer().file("etc/a", "A\n").file("etc/gone").symlink("link", "/etc")
        await pull_new(bench, "files:1", [lower, debian_images.Layer().file("etc/.wh.gone").file("etc/b")])
        volume, script = Volume("v", image="files:1"), "cat /v/etc/a; ls /parts/link; touch /v/f 2>&1"
        _, log = await bench.run("pod", image, "sh", "-c", script, **mounting(volume, "link"))
        assert (log.split()[:4], "Read-only" in log) == (["A", "a", "b", "touch:"], True)
        with pytest.raises(RuntimeFailure, match='lacks the subPath "etc/gone"'):
            await bench.run("part", image, "true", **mounting(volume, "etc/gone"))
        with pytest.raises(RuntimeFailure, match="needs its files; load, pull or build"):
            await bench.run("absent", image, "true", **mounting(Volume("v", image="nginx")))

    play(scenario)


def test_an_images_configuration_is_read_as_containerd_reads_it(play):
    async def scenario(bench):
        busybox = debian_images.program("busybox", "busybox-static").read_bytes()
        layer = debian_images.Layer().file("bin/sh", busybox, 0o755).file("seeded/f", "seed\n")
        script = "read s < /seeded/f; echo $HOSTNAME $s; "
        script += "for f in /g /seeded/g /v/g /v/in/g; do (: > $f) 2>/dev/null && echo $f; done"
        config = {"Entrypoint": [""], "Cmd": ["sh", "-c", script], "Env": ["HOSTNAME=own"]}
        await pull_new(bench, "odd:1", [layer], Volumes={"seeded": {}, "/v/": {}, "/v/in": {}}, **config)
        ended, log = await bench.run("pod", "odd:1", isolation=Isolation(read_only_root=True), **mounting(Volume("v")))
        assert log.split() == ["own", "seed", "/seeded/g", "/v/g", "/v/in/g"]
        volume = bench.root / ended.key.pod / ".volumes/v"
        assert list(volume.rglob("g")) == [volume / "g"]

    play(scenario)
