"""`logs --journal --follow` on real processes."""

import asyncio
import signal
import socket
import threading

import pytest

from cluster._base.framing import FrameBuffer
from cluster._world.message_filter import MessageFilter
from cluster._world.proc.layout import Layout
from cluster._world.proc.transport.tap import MAX_BACKLOG, Tap
from tests.proc.harness import running, shows, until

pytestmark = pytest.mark.proc

SECRET = "{apiVersion: v1, kind: Secret, metadata: {name: late}, stringData: {a: canary-7f3a91}}"


def test_a_capture_outlives_a_restart_and_ends_with_its_reader(tmp_path):
    words = ("logs", "--journal", "-f", "--component", "apiserver-*", "--kind", "secret.*", "--since", "1h")
    with running(tmp_path) as shell, shell.start(*words) as reader:
        sockets, lines = Layout.of(shell.home).sockets, []
        reading = threading.Thread(target=lines.extend, args=(reader.stdout,), daemon=True)
        reading.start()
        until(lambda: list(sockets.glob("tap-*")))
        shell.control("restart", name="apiserver-0")
        shell.shows("secret/late", "apply", "-f", shell.file("s.yaml", SECRET))
        printed = shows('"data": {"a": "***"}', lambda: "".join(lines))
        assert "apiserver-0.2" in printed
        assert '"stringData": {"a": "***"}' in printed, "the request came from a command that has joined later"
        assert "canary" not in printed
        assert "lease." not in printed
        reader.send_signal(signal.SIGKILL)
        reading.join()
        until(lambda: not list(sockets.glob("tap-*")))
        assert shell.control("join", name="probe", machine="client")["taps"] == {}


def test_a_reader_that_stands_still_loses_whole_messages_and_stops_no_sender(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    large = bytes(1 << 20)

    async def play(listener):
        loop, tap = asyncio.get_running_loop(), Tap("tap.sock", MessageFilter())
        for frame in (*[large] * 20, b"last"):
            tap.copy(frame, loop)
        frames, got = FrameBuffer(), []
        with listener.accept()[0] as reader:
            reader.setblocking(False)
            while b"last" not in got:
                got += frames.feed(await loop.sock_recv(reader, 1 << 20))
        tap.copy(b"to a reader that has ended", loop)
        tap.close()
        return got

    with socket.create_server("tap.sock", family=socket.AF_UNIX) as listener:
        *kept, _ = asyncio.run(play(listener))
    assert set(kept) == {large}
    assert len(kept) * len(large) <= 2 * MAX_BACKLOG
