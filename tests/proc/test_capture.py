"""`logs --journal --follow` on real processes."""

import asyncio
import signal
import socket
import threading

import pytest

from cluster.base.framing import FrameBuffer
from cluster.bus.message_filter import MessageFilter
from cluster.bus.zeromq.tap import MAX_BACKLOG, Tap
from cluster.proc.layout import Layout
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


QUOTING = """
apiVersion: v1
kind: Pod
metadata: {name: quoting}
spec:
  containers:
  - name: c
    image: busybox
    command: [sleep, "600"]
    env:
    - {name: A, valueFrom: {secretKeyRef: {name: early, key: a}}}
    - {name: B, valueFrom: {secretKeyRef: {name: late, key: a}}}
    - {name: DB_PASSWORD, value: canary-of-pod}
    readinessProbe: {exec: {command: [sh, -c, 'echo "AUTH $A $B $DB_PASSWORD refused"; exit 1']}}
"""


def test_a_value_that_a_probe_quotes_is_masked_although_its_secret_is_not_among_the_messages(tmp_path):
    early = SECRET.replace("late", "early").replace("7f3a91", "of-before")
    with running(tmp_path) as shell:
        shell.shows("secret/early", "apply", "-f", shell.file("early.yaml", early))
        with shell.start("logs", "--journal", "-f", "--kind", "event.*,pod.*,store.*", "--bodies") as reader:
            lines = []
            reading = threading.Thread(target=lines.extend, args=(reader.stdout,), daemon=True)
            reading.start()
            until(lambda: lines)
            shell.shows("pod/quoting", "apply", "-f", shell.file("pod.yaml", f"{SECRET}\n---{QUOTING}"))
            shows("AUTH *** *** *** refused", lambda: "".join(lines))
            reader.send_signal(signal.SIGKILL)
            reading.join()
        assert "canary" not in "".join(lines) + shell.attempt("logs", "--journal").text
        assert f"observer-{reader.pid}-" not in "".join(lines)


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
