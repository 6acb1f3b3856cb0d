"""The process runtime with real processes: programs, commands, logs, exec, probes, limits, and that nothing is left."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from signal import SIGKILL
from typing import Any, Literal

import pytest

from cluster.base.errors import UsageError
from cluster.proc.launch import down, launch
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.os_process import is_alive
from cluster.world.interface import eventually
from nodes.images.registry import REGISTRY
from nodes.runtime.forked import ForkedRuntime
from nodes.runtime.image_pull import ImageSource
from nodes.runtime.interface import Container, ContainerKey, ContainerSpec, LogQuery, Mount, RuntimeFailure, Volume
from nodes.runtime.process import ProcessRuntime
from tests.proc.harness import PATIENCE
from tests.proc.test_container_protocol import line as connect
from tests.subnets import OTHER_SUBNET, SUBNET

pytestmark = pytest.mark.proc

IP = f"127.{SUBNET}.16.7"
PRELOAD = [f"nodes.runtime.programs.{name}" for name in ("nginx", "redis", "hello", "placeholder")]


@pytest.fixture(scope="module")
def tree(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("tree")
    launch(directory, {"subnet": SUBNET, "preload": PRELOAD})
    yield directory
    down(directory, wipe=True)


class Bench:
    """One kubelet's runtime. `boot` is a restart of the kubelet."""

    def __init__(self, tree: Path, machine: str, kind: type[ForkedRuntime] = ProcessRuntime) -> None:
        self.tree = tree
        self.kind = kind
        self.machine = machine
        self.socket = str(Layout.of(tree).containers)
        self.root = tree / "pods" / machine
        self.exits: asyncio.Queue[Container] = asyncio.Queue()

    async def boot(self) -> list[Container]:
        images = ImageSource(str(self.root.parents[1] / ".capstan" / REGISTRY))
        self.runtime = self.kind(self.machine, self.socket, str(self.root), images)
        return await self.runtime.open(self.exits.put_nowait)

    async def lose(self, key: ContainerKey) -> None:
        """Makes the fork server forget a container that has ended, and restarts the kubelet."""
        await self.runtime.close()
        with connect(self.tree) as it:
            assert it.call("forget", id=key.id) == {"id": key.id}
        await self.boot()

    async def start(self, name: str, image: str, *command: str, **more: Any) -> ContainerKey:
        key = ContainerKey(f"uid-{self.machine}-{name}", "main", 0)
        await self.runtime.start(ContainerSpec(key, "default", name, image, command, ip=IP, **more))
        return key

    async def run(self, name: str, image: str, *command: str, **more: Any) -> tuple[Container, str]:
        """Run it to its end. Returns how it ended, and its log."""
        key = await self.start(name, image, *command, **more)
        return await self.ended(key), await self.log(key)

    async def ended(self, key: ContainerKey) -> Container:
        async with asyncio.timeout(PATIENCE):
            while (container := await self.exits.get()).key != key:
                pass
        return container

    async def log(self, key: ContainerKey, **query: Any) -> str:
        return b"".join([chunk async for chunk in self.runtime.logs(key, LogQuery(**query))]).decode()

    async def probes(self, key: ContainerKey, action: dict[str, Any]) -> None:
        """Until it succeeds."""

        async def succeeds() -> bool:
            return (await self.runtime.probe(key, action, 1.0)).ok

        await eventually(succeeds, within=PATIENCE)


def play(tree: Path, machine: str, scenario: Callable[[Bench], Awaitable[None]], kind=ProcessRuntime) -> None:
    async def body() -> None:
        bench = Bench(tree, machine, kind)
        await bench.boot()
        try:
            await scenario(bench)
        finally:
            await bench.runtime.close()

    asyncio.run(body())


def processes(word: str) -> list[int]:
    """Those whose command line or environment has `word`, without this process."""
    found = []
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit() and int(entry.name) != os.getpid():
            try:
                if word.encode() in entry.joinpath("cmdline").read_bytes() + entry.joinpath("environ").read_bytes():
                    found.append(int(entry.name))
            except OSError:  # it has just ended, or is not ours
                continue
    return found


def test_a_commands_exit_code_log_and_environment(tree: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SECRET_OF_THE_USER", "x")

    async def scenario(bench: Bench) -> None:
        ended, log = await bench.run("env", "busybox", "sh", "-c", "env; pwd; exit 3", env={"COLOUR": "red"})
        assert (ended.exit_code, ended.signal, ended.reason) == (3, 0, "Error")
        assert ended.finished_at >= ended.started_at > time.time() - 60
        names = {line.partition("=")[0] for line in log.splitlines()}
        assert "COLOUR=red" in log
        assert "HOSTNAME=env" in log
        assert f"POD_IP={IP}" in log
        assert names & {"SECRET_OF_THE_USER", "USER", "SSH_AUTH_SOCK", "PYTHONPATH"} == set()
        assert str(bench.root / ended.key.pod / "main/0/home") in log

    play(tree, "worker-0", scenario)


@pytest.mark.parametrize(("why", "shown"), [("", "a.b\n"), ("another program intercepts", "\n")])
def test_the_machines_name_server_is_not_asked_for_the_clusters_names(
    tree: Path, monkeypatch: pytest.MonkeyPatch, why: str, shown: str
) -> None:
    async def scenario(bench: Bench) -> None:
        monkeypatch.setattr("nodes.runtime.process.seccomp.unavailable", lambda: why)
        env = {"CAPSTAN_NAMESERVER": "127.8.8.8", "CAPSTAN_DNS_SEARCH": "a.b"}
        assert (await bench.run("names", "busybox", "sh", "-c", "echo $LOCALDOMAIN", env=env))[1] == shown

    play(tree, f"worker-9{len(why)}", scenario)


def test_a_missing_command_is_named(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        with pytest.raises(RuntimeFailure, match='exec: "no-such-thing": executable file not found') as caught:
            await bench.start("none", "busybox", "no-such-thing")
        assert caught.value.reason == "RunContainerError"

    play(tree, "worker-1", scenario)


def test_nginx_serves_is_probed_and_ends_on_sigterm(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("web", "nginx:1.25")
        await bench.probes(key, {"httpGet": {"host": IP, "port": 80, "path": "/hello"}})
        await bench.probes(key, {"tcpSocket": {"host": IP, "port": 80}})
        assert (await bench.runtime.probe(key, {"tcpSocket": {"host": IP, "port": 81}}, 1.0)).ok is False
        assert "GET /hello HTTP/1.1" in await bench.log(key)
        await bench.runtime.signal(key, "TERM")
        assert (await bench.ended(key)).exit_code == 0

    play(tree, "worker-2", scenario)


def test_nginx_serves_a_mounted_volume(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        volume = Volume("page", {"index.html": b"<p>mine"})
        mounts = (Mount("page", "/usr/share/nginx/html"),)
        key = await bench.start("pages", "nginx", volumes=(volume,), mounts=mounts)
        await bench.probes(key, {"httpGet": {"host": IP, "port": 80, "path": "/index.html"}})
        missing = await bench.runtime.probe(key, {"httpGet": {"host": IP, "port": 80, "path": "/no"}}, PATIENCE)
        assert missing.message == "HTTP probe failed with statuscode: 404"
        await bench.runtime.remove_pod(key.pod)

    play(tree, "worker-3", scenario)


def test_hello_world_and_a_placeholder(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        ended, log = await bench.run("hello", "hello-world")
        assert (ended.exit_code, ended.reason) == (0, "Completed")
        assert log.startswith("Hello from Capstan!")
        key = ContainerKey("uid-x", "main", 0)
        started = await bench.runtime.start(ContainerSpec(key, "default", "x", "acme/shop", ip=IP))
        assert "no program here" in started.message

        async def says_so() -> bool:
            return "acme/shop" in await bench.log(key)

        await eventually(says_so, within=PATIENCE)
        await bench.runtime.remove_pod("uid-x")

    play(tree, "worker-4", scenario)


def test_exec_runs_inside_and_is_bounded_in_time_and_size(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("exec", "busybox", "sleep", "1000", env={"COLOUR": "red"})
        done = await bench.runtime.execute(key, ("sh", "-c", "echo $COLOUR; echo bad >&2; exit 4"), PATIENCE)
        assert (done.stdout, done.stderr, done.exit_code) == (b"red\n", b"bad\n", 4)
        big = await bench.runtime.execute(key, ("head", "-c", "3000000", "/dev/zero"), PATIENCE)
        assert (len(big.stdout), big.exit_code) == (1024 * 1024, 0)
        with pytest.raises(RuntimeFailure) as caught:
            await bench.runtime.execute(key, ("sh", "-c", "sleep 987 & sleep 987"), 0.3)
        assert caught.value.reason == "DeadlineExceeded"
        await eventually(lambda: not processes("sleep\x00987"), within=PATIENCE)  # SIGKILL takes effect when it runs
        assert (await bench.runtime.execute(key, ("nothing-of-that-name",), 1.0)).exit_code == 127
        await bench.runtime.signal(key, "KILL")
        assert (await bench.ended(key)).exit_code == 137
        with pytest.raises(RuntimeFailure) as caught:
            await bench.runtime.execute(key, ("true",), 1.0)
        assert caught.value.reason == "NotRunning"

    play(tree, "worker-5", scenario)


def test_containers_survive_their_kubelet_and_are_not_started_twice(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("stay", "busybox", "sh", "-c", "echo started; sleep 1000")
        short = await bench.start("short", "busybox", "sh", "-c", "until [ -e go ]; do sleep 0.05; done; exit 5")
        await eventually(partial(_says, bench, key, "started"), within=PATIENCE)
        await bench.runtime.close()
        (bench.root / short.id / "home" / "go").touch()

        def one_has_ended() -> bool:
            with connect(tree) as it:
                return any(entry.get("exit") for entry in it.call("list", machine=bench.machine)["containers"])

        await eventually(one_has_ended, within=PATIENCE)
        found = {container.key: container for container in await bench.boot()}
        assert (found[key].state, found[key].image, found[key].ip) == ("running", "busybox", IP)
        assert (found[short].state, found[short].exit_code) == ("exited", 5)
        await bench.start("stay", "busybox", "sh", "-c", "echo started; sleep 1000")
        assert await bench.log(key) == "started\n"

    play(tree, "worker-6", scenario)


def test_removing_a_pod_leaves_nothing(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("many", "busybox", "sh", "-c", "trap '' TERM; sleep 654 & sleep 654 & wait; sleep 654")
        await eventually(lambda: len(processes("sleep\x00654")) >= 2, within=PATIENCE)
        await bench.runtime.signal(key, "TERM")
        await bench.runtime.remove_pod(key.pod)
        assert not (bench.root / key.pod).exists()
        await eventually(lambda: processes("sleep\x00654") == [], within=PATIENCE)
        with pytest.raises(RuntimeFailure):
            await bench.log(key)

    play(tree, "worker-7", scenario)


def test_logs_tail_and_follow(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("log", "busybox", "sh", "-c", "mkfifo go; echo a; echo b; echo c; cat go; echo d")
        await eventually(partial(_says, bench, key, "c\n"), within=PATIENCE)
        assert await bench.log(key, tail=2) == "b\nc\n"
        chunks = bench.runtime.logs(key, LogQuery(tail=1, follow=True))
        assert await anext(chunks) == b"c\n"
        await bench.runtime.execute(key, ("sh", "-c", ": > go"), PATIENCE)
        assert b"".join([chunk async for chunk in chunks]) == b"d\n"

    play(tree, "worker-8", scenario)


def test_memory_is_limited(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        hog = "x = bytearray(1 << 30)"
        ended, log = await bench.run("hog", "python", "python3", "-c", hog, limits={"memory": 64 << 20})
        assert ended.exit_code == 1
        assert "MemoryError" in log
        ended, _ = await bench.run("free", "python", "python3", "-c", "x = bytearray(1 << 26)")
        assert ended.exit_code == 0

    play(tree, "worker-9", scenario)


def test_an_exit_outlives_the_fork_servers_memory(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        ended, _ = await bench.run("done", "hello-world")
        await bench.lose(ended.key)  # as after `down` and `up`
        assert await bench.runtime.open(lambda container: None) == [replace(ended, before_boot=True)]
        await bench.runtime.remove_pod(ended.key.pod)
        assert await bench.runtime.open(lambda container: None) == []

    play(tree, "worker-24", scenario)


def test_a_container_that_runs_once_is_known_after_the_fork_server_has_lost_it(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        for name in ("once", "again"):
            key = await bench.start(name, "busybox", "sleep", "900", once=name == "once")
            await bench.runtime.signal(key, "KILL")
            await bench.ended(key)
            await bench.lose(key)  # as after a power-off
        (lost,) = await bench.runtime.open(lambda container: None)
        assert (lost.key.pod, lost.exit_code, lost.reason) == ("uid-worker-24-once", 255, "Unknown")
        await bench.runtime.remove_pod(lost.key.pod)

    play(tree, "worker-24", scenario)


def test_redis_answers(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("kv", "redis:7")
        await bench.probes(key, {"tcpSocket": {"host": IP, "port": 6379}})
        reader, writer = await asyncio.open_connection(IP, 6379)
        writer.write(b"SET k v\r\nINCR n\r\nGET k\r\n")
        assert await reader.readexactly(16) == b"+OK\r\n:1\r\n$1\r\nv\r\n"
        writer.close()
        await bench.runtime.signal(key, "TERM")
        assert (await bench.ended(key)).exit_code == 0

    play(tree, "worker-10", scenario)


def test_an_attached_session_has_the_containers_terminal(tree: Path) -> None:
    """With a terminal and without. The exit code is the command's, and the log has the output."""

    async def scenario(bench: Bench) -> None:
        key = await bench.start("plain", "busybox", "sh", "-c", "cat; exit 3", stdin=True, stdin_once=True)
        session = await bench.runtime.attach(key)
        await session.write(b"one\n" * 50_000)  # more than a pipe holds
        await session.end_input()
        assert (await bench.ended(key)).exit_code == 3
        assert await bench.log(key) == "one\n" * 50_000
        await session.close()
        key = await bench.start("terminal", "busybox", "sh", stdin=True, tty=True)
        session = await bench.runtime.attach(key)
        session.resize(101, 43)
        await session.write(b"stty size; exit 4\n")
        shown = b"".join([data async for _, data in session.output()])
        assert b"43 101" in shown
        assert (await bench.ended(key)).exit_code == 4
        assert "43 101" in await bench.log(key)
        await session.close()

    play(tree, "worker-7", scenario)


def test_the_first_session_of_a_container_with_stdin_once_gets_all_output(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("once", "busybox", "sh", "-c", "echo early; cat", stdin=True, stdin_once=True)
        await eventually(lambda: _says(bench, key, "early"), within=PATIENCE)
        first, second = await bench.runtime.attach(key), await bench.runtime.attach(key)
        await first.write(b"late\n")
        await first.end_input()
        assert b"".join([data async for _, data in first.output()]) == b"early\nlate\n"
        assert b"early" not in b"".join([data async for _, data in second.output()])
        await first.close()
        await second.close()

    play(tree, "worker-11", scenario)


def test_signals_reach_a_command_that_has_a_terminal(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        ways: tuple[tuple[Literal["TERM", "KILL"], int], ...] = (("TERM", 15), ("KILL", 9))
        for signal, number in ways:
            key = await bench.start(signal.lower(), "busybox", "sh", "-c", "echo up; exec sleep 600", tty=True)
            await eventually(partial(_says, bench, key, "up"), within=PATIENCE)
            await bench.runtime.signal(key, signal)
            assert (await bench.ended(key)).signal == number

    play(tree, "worker-8", scenario)


async def _says(bench: Bench, key: ContainerKey, word: str) -> bool:
    return word in await bench.log(key)


async def _noted(bench: Bench, key: ContainerKey, word: str) -> bool:
    """Whether the line is there with a recorded time. Until then each reading uses its own time."""
    first, second = [await bench.log(key, timestamps=True) for _ in range(2)]
    return word in first and first == second


def test_log_timestamps_and_resource_usage(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        command = "echo one; while [ ! -e go ]; do :; done; echo two; exec sleep 600"
        key = await bench.start("lines", "busybox", "sh", "-c", command)
        await eventually(lambda: _noted(bench, key, "one"), within=PATIENCE)
        between = time.time()
        used = (await bench.runtime.usage()).containers[key]
        (Path(bench.root) / key.pod / key.name / "0" / "home" / "go").touch()
        await eventually(lambda: _says(bench, key, "two"), within=PATIENCE)
        assert await bench.log(key, since=between) == "two\n"
        stamps = [line.split(" ")[0] for line in (await bench.log(key, timestamps=True)).splitlines()]
        assert stamps == sorted(stamps)
        assert [len(stamp) for stamp in stamps] == [30, 30]
        later = (await bench.runtime.usage()).containers[key]
        assert later.cpu >= used.cpu
        assert later.memory > 0

    play(tree, "worker-9", scenario)


def test_a_log_is_five_files_of_ten_megabytes_at_most(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        key = await bench.start("chatty", "busybox", "seq", "-f", "%0999g", "75000")
        await bench.exits.get()
        files = [path for path in (bench.root / key.id).glob("log*") if path.suffix != ".times"]
        current, *earlier = sorted(files)
        assert [path.name for path in earlier] == ["log.4", "log.5", "log.6", "log.7"]
        assert all(10_000_000 < path.stat().st_size <= 10 * 2**20 for path in earlier)
        numbers = [int(line) for path in (*earlier, current) for line in path.read_bytes().splitlines()]
        assert numbers == list(range(numbers[0], 75001))
        assert (await bench.log(key, tail=1, timestamps=True)).endswith(f"Z {75000:0999}\n")

    play(tree, "worker-30", scenario)


def test_a_follower_that_is_files_behind_misses_no_line(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        script = "mkfifo go; echo 0; cat go; seq -f %0999g 35000"
        key = await bench.start("followed", "busybox", "sh", "-c", script)
        chunks = bench.runtime.logs(key, LogQuery(follow=True))
        assert await anext(chunks) == b"0\n"
        await bench.runtime.execute(key, ("sh", "-c", ": > go"), PATIENCE)
        await bench.exits.get()
        assert [int(line) for line in b"".join([chunk async for chunk in chunks]).split()] == list(range(1, 35001))

    play(tree, "worker-31", scenario)


def test_writing_to_dev_stdout_keeps_earlier_lines(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        _, log = await bench.run("out", "busybox", "sh", "-c", "echo one; echo two > /dev/stderr; echo three")
        assert log == "one\ntwo\nthree\n"

    play(tree, "worker-32", scenario)


async def start_daemon(bench: Bench, name: str) -> tuple[ContainerKey, int]:
    """A container, and the pid of a process that has left its session."""
    key = await bench.start(name, "busybox", "sh", "-c", "(setsid sh -c 'echo $$; sleep 900; :' &); sleep 900")
    await eventually(partial(bench.log, key), within=PATIENCE)
    return key, int(await bench.log(key))


def test_a_daemon_ends_with_its_container_and_no_other(tree: Path) -> None:
    async def scenario(bench: Bench) -> None:
        (key, pid), (_, other) = await start_daemon(bench, "one"), await start_daemon(bench, "two")
        await bench.runtime.signal(key, "TERM")
        await eventually(lambda: not is_alive(pid), within=PATIENCE)
        assert is_alive(other)

    play(tree, "worker-33", scenario)


@pytest.mark.parametrize("then", ["up", "down"])
def test_a_daemon_that_outlives_the_fork_server_is_ended(tree: Path, tmp_path: Path, then: str) -> None:
    layout = Layout.of(tmp_path)

    async def scenario(neighbour: Bench) -> None:
        bench = Bench(tmp_path, "worker-0")
        await bench.boot()
        (_, pid), (_, other) = await start_daemon(bench, then), await start_daemon(neighbour, then)
        await bench.runtime.close()
        os.kill(int(call_blocking(layout.control, "ping")["fork_server"]), SIGKILL)
        await eventually(lambda: not layout.is_up(), within=PATIENCE)
        assert is_alive(pid)
        if then == "up":
            launch(tmp_path, {"subnet": OTHER_SUBNET})
        else:
            with suppress(UsageError):
                down(tmp_path)
        await eventually(lambda: not is_alive(pid), within=PATIENCE)
        assert is_alive(other)

    launch(tmp_path, {"subnet": OTHER_SUBNET})
    try:
        play(tree, "worker-34", scenario)
    finally:
        down(tmp_path, wipe=True)
