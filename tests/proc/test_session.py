"""Commands in a running container, and sessions that are attached to it, under both runtimes."""

import asyncio
import itertools
import socket

import pytest
import uvloop

from cluster.proc.sandbox import support
from cluster.world.interface import eventually
from nodes.runtime.attachment import Attachment
from nodes.runtime.container_runtime import ContainerRuntime
from nodes.runtime.interface import RuntimeFailure
from nodes.runtime.process import ProcessRuntime
from nodes.runtime.programs.shim import SOCKET
from tests.proc.harness import PATIENCE
from tests.proc.test_containers import Bench, processes
from tests.proc.test_containers import tree as tree

pytestmark = pytest.mark.proc
machines = (f"worker-{number}" for number in itertools.count())


@pytest.fixture(params=[ProcessRuntime, ContainerRuntime])
def inside(request, tree):
    """Runs a test's body on uvloop, as a kubelet is, with the runtime and the key of a container that sleeps."""
    if request.param is ContainerRuntime and (why := support.unavailable()):
        pytest.skip(why)

    async def run(body):
        bench = Bench(tree, next(machines), request.param)
        await bench.boot()
        key = await bench.start("sleeper", "busybox", "sleep", "1000")
        try:
            await body(bench.runtime, key)
        finally:
            await bench.runtime.remove_pod(key.pod)
            await bench.runtime.close()

    return lambda body: uvloop.run(run(body))


async def output_of(session):
    found = {1: b"", 2: b""}
    async for channel, data in session.output():
        found[channel] += data
    return found


def test_streams_are_kept_apart_and_the_exit_code_comes_back(inside):
    async def body(runtime, key):
        session = await runtime.session(key, ("sh", "-c", "cat; echo bad >&2; exit 3"), stdin=True, tty=False)
        output = asyncio.ensure_future(output_of(session))
        await session.write(b"x" * 300_000)
        await session.end_input()
        assert await output == {1: b"x" * 300_000, 2: b"bad\n"}
        assert await session.wait() == 3
        await session.close()

    inside(body)


def test_input_for_a_command_that_has_ended_is_dropped(inside):
    async def body(runtime, key):
        session = await runtime.session(key, ("true",), stdin=True, tty=False)
        await output_of(session)
        assert await session.wait() == 0
        await session.write(b"late")
        await session.end_input()
        await asyncio.sleep(0)
        await session.write(b"later")
        await session.close()

    inside(body)


def test_a_terminal_with_a_size_and_a_name(inside):
    async def body(runtime, key):
        session = await runtime.session(key, ("sh",), stdin=True, tty=True)
        session.resize(100, 40)
        await session.write(b"stty size; tty; exit 4\n")
        said = (await output_of(session))[1]
        assert b"40 100" in said
        assert b"/dev/pts/" in said
        assert await session.wait() == 4
        await session.close()

    inside(body)


def test_a_closed_session_kills_its_process_group(inside):
    async def body(runtime, key):
        session = await runtime.session(key, ("sh", "-c", "sleep 1001 & echo; wait"), stdin=False, tty=False)
        output = session.output()
        await anext(output)
        await output.aclose()
        await session.close()
        assert await session.wait() == 128 + 9
        while processes("sleep\x001001"):  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    inside(body)


def test_a_command_gets_three_descriptors_and_its_background_process_stays(inside):
    async def body(runtime, key):
        script = "sleep 1002 >/dev/null 2>&1 & ls /proc/self/fd"
        session = await runtime.session(key, ("sh", "-c", script), stdin=False, tty=False)
        assert (await output_of(session))[1].split() == [b"0", b"1", b"2", b"3"]  # the last is the folder itself
        assert await session.wait() == 0
        await session.close()
        await eventually(lambda: len(processes("sleep\x001002")) == 1, within=PATIENCE)  # it may not have run exec yet

    inside(body)


def test_an_unknown_command(inside):
    async def body(runtime, key):
        with pytest.raises(RuntimeFailure, match='exec: "nosuch-command": No such file or directory$') as caught:
            await runtime.session(key, ("nosuch-command",), stdin=False, tty=False)
        assert caught.value.reason == "CannotStart"

    inside(body)


def test_an_attached_session_gets_what_is_written_before_its_first_read(tmp_path):
    async def body():
        (log := tmp_path / "log").write_text("before\n")
        attachment = Attachment(tmp_path, log, lambda: False)
        log.write_text("before\nafter\n")
        assert (await output_of(attachment))[1] == b"after\n"

    asyncio.run(body())


def test_input_for_an_attached_container_that_has_ended_is_dropped(tmp_path, monkeypatch):
    async def body() -> None:
        with socket.socket(socket.AF_UNIX) as shim:
            shim.bind(SOCKET)
            shim.listen()
            attachment = Attachment(tmp_path, tmp_path / "log", lambda: True)
            await attachment.open()
        for _ in range(5):  # the first write learns that the other side is gone
            await attachment.write(b"late")
            await asyncio.sleep(0.01)
        attachment.resize(80, 24)
        await attachment.end_input()
        await attachment.close()

    monkeypatch.chdir(tmp_path)
    uvloop.run(body())
