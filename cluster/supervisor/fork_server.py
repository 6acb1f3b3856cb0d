"""The fork server: the parent of every process of a cluster, which it reaps and whose exits it reports.

It has no event loop, no ZeroMQ and no threads, because a process with any of these cannot be forked safely.

The supervisor's requests come over a socketpair (control_protocol.py):

    {op: spawn, req, name, log}  with one end of the child's control socket as SCM_RIGHTS  -> {req, ok: {pid}}
    {op: signal, req, pid, signal, group} -> {req, ok: true}, or ok: false when it has ended
    {op: poweroff, req, machine, forget, cut}  -> {req, ok: [VolumeLoss]}; without a PowerCut nothing is lost
    {op: crash-points, req}               -> {req, ok: {rule: CrashProgress}}
    {op: sync-volumes, req}               -> {req, ok}
    {op: container-faults, req, version, rules}  -> {req, ok: {settled, counts}}     see containers/faults.py
    {op: shutdown, req}                   -> {req, ok: true} after all have been killed and reaped
    event: {event: exited, pid, code, signal, at, cpu, maxrss}    a child has ended; cpu in seconds, maxrss in bytes
    event: {event: container | container-exited, id, machine, pid}
"""

import os
import selectors
import signal
import socket
import sys
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Any, NoReturn

from cluster.faults.power import PowerCut
from cluster.proc.layout import Layout
from cluster.proc.netns import client as netns
from cluster.proc.network.interceptor import Interceptor, Origin
from cluster.proc.platform import IS_LINUX
from cluster.supervisor.containers.log_timestamps import LogTimestamps
from cluster.supervisor.containers.table import Containers, kill_group
from cluster.supervisor.control_protocol import Message, SelectorConnection, error_body
from cluster.supervisor.os_process import adopt_orphans, default_signals, descendants, die_with, redirect
from cluster.supervisor.spawn import start_host

TEARDOWN = 5.0
"""Seconds to wait for processes to end after SIGKILL."""
_MAXRSS_UNIT = 1024 if IS_LINUX else 1


@dataclass(frozen=True, slots=True)
class ForkServerContext:
    """What the fork server is given at its start."""

    layout: Layout
    lock: int
    supervisor: int
    link: socket.socket
    """The fork server's end of the socketpair with the supervisor."""
    child_main: Callable[[socket.socket, str], None] | None
    """The body of a forked host, whose return means exit status 0. Without one, each host is a new Python."""
    tracks_volumes: bool = False
    netns_server: int = 0
    """The pid of the process that holds a private network, without which the cluster cannot go on."""


class ForkServer:
    def __init__(self, context: ForkServerContext, listener: socket.socket) -> None:
        self._context = context
        self._selector = selectors.DefaultSelector()
        self._children: set[int] = set()
        self._peers: list[SelectorConnection] = []
        self._ending = False
        self._wake, self._woken = socket.socketpair()
        self._listener = listener
        self._timestamps = LogTimestamps(self._selector)
        self._interceptor = Interceptor(self._selector, context.layout.network)
        self._containers = Containers(
            self._in_child,
            self._report,
            self._timestamps,
            self._interceptor,
            context.tracks_volumes,
            os.path.realpath(context.layout.root / "run" / "shared-memory"),
        )
        self._supervisor = SelectorConnection(self._selector, context.link, self._handle, self._on_supervisor_end)

    def run(self) -> NoReturn:
        """Serve until the supervisor ends, then kill everything and exit."""
        adopt_orphans()
        for sock in (self._wake, self._woken, self._listener):
            sock.setblocking(False)
        signal.set_wakeup_fd(self._wake.fileno(), warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda number, frame: None)
        signal.signal(signal.SIGTERM, self._terminated)
        self._selector.register(self._woken, selectors.EVENT_READ, self._on_child_signal)
        self._selector.register(self._listener, selectors.EVENT_READ, self._accept)
        while not self._ending:
            pauses = (self._timestamps.pause(), self._containers.watch_memory())
            for key, events in self._selector.select(min((each for each in pauses if each is not None), default=None)):
                key.data(events)
        self._teardown(spare=0)
        self._context.layout.clear_own()
        os._exit(0)

    def _terminated(self, number: int, frame: Any) -> None:
        self._ending = True

    def _on_supervisor_end(self, peer: SelectorConnection) -> None:
        self._ending = True

    def _report(self, event: Message) -> None:
        self._supervisor.send(event)

    def _accept(self, events: int) -> None:
        try:
            sock, _ = self._listener.accept()
        except BlockingIOError:
            return
        self._peers.append(SelectorConnection(self._selector, sock, self._on_client_message, self._on_client_end))

    def _on_client_message(self, peer: SelectorConnection, message: Message) -> None:
        match message:
            case {"op": "intercept", "origin": [str(), str(), str(), str(), str()] as origin}:
                self._interceptor.add(Origin(*origin), peer.fds.popleft() if peer.fds else None)
            case {"op": "announce-pods"}:
                self._interceptor.announce_pods()
            case _:
                self._containers.handle(peer, message)

    def _on_client_end(self, peer: SelectorConnection) -> None:
        self._peers.remove(peer)
        self._containers.ended(peer)

    # ── requests of the supervisor ───────────────────────────────────────────────────────────────────────────

    def _handle(self, peer: SelectorConnection, message: Message) -> None:
        if message["op"] == "poweroff":
            return self._poweroff(message)
        if message["op"] == "sync-volumes":
            return self._containers.volumes.sync_all(lambda: peer.send({"req": message["req"], "ok": True}))
        verbs: dict[str, Callable[[Message], Any]] = {
            "spawn": self._spawn,
            "signal": self._signal,
            "poweron": lambda message: self._interceptor.set_power(message["machine"], is_on=True),
            "crash-points": lambda _: {id: asdict(each) for id, each in self._containers.volumes.progress.items()},
            "container-faults": self._containers.faults.update,
            "shutdown": self._shutdown,
        }
        try:
            answer: Message = {"ok": verbs[message["op"]](message)}
        except OSError as error:  # such as too many processes: the supervisor reports it
            answer = {"error": error_body(error)}
        return peer.send({"req": message["req"], **answer})

    def _spawn(self, message: Message) -> Message:
        fd = self._supervisor.fds.popleft()
        parent = os.getpid()
        try:
            if self._context.child_main is None:
                pid = start_host(message["name"], fd, message["log"])
            elif (pid := os.fork()) == 0:
                self._become(self._context.child_main, message, fd, parent)
        finally:
            os.close(fd)
        self._children.add(pid)
        return {"pid": pid}

    def _become(self, main: Callable[[socket.socket, str], None], message: Message, fd: int, parent: int) -> NoReturn:
        """In the child. Never returns to the fork server's code."""
        status = 1
        try:
            os.setsid()
            die_with(parent)
            default_signals()
            self._in_child()
            redirect(message["log"])
            main(socket.socket(fileno=fd), message["name"])
            status = 0
        except SystemExit as end:
            status = end.code if isinstance(end.code, int) else 1
        except BaseException:
            traceback.print_exc()
        finally:
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(status)

    def _in_child(self) -> None:
        """Close the descriptors of the fork server."""
        self._selector.close()
        for peer in (self._supervisor, *self._peers):
            peer.close()
        for sock in (self._wake, self._woken, self._listener):
            sock.close()
        self._timestamps.close()
        self._containers.close()
        self._interceptor.close()
        os.close(self._context.lock)

    def _signal(self, message: Message) -> bool:
        if message["pid"] not in self._children:
            return False
        os.kill(message["pid"], message["signal"])
        if message.get("group"):
            with suppress(ProcessLookupError, PermissionError):  # before its setsid, or on macOS after its end
                os.killpg(message["pid"], message["signal"])
        return True

    def _poweroff(self, message: Message) -> None:
        """Answers when the volumes have lost what they lose."""
        # The addresses of a machine that is forgotten may be another's next.
        self._interceptor.set_power(message["machine"], is_on=message["forget"])
        self._interceptor.poweroff(message["machine"])
        self._containers.kill(message["machine"], forget=message["forget"])
        self._containers.empty_shared_memory(message["machine"])
        if self._context.netns_server:
            netns.tell(self._context.layout.netns, "poweroff", machine=message["machine"])
        self._containers.volumes.cut_power(
            message["machine"],
            PowerCut(**message["cut"]) if "cut" in message else PowerCut("kept"),
            lambda losses: self._supervisor.send({"req": message["req"], "ok": list(map(asdict, losses))}),
        )

    def _shutdown(self, message: Message) -> bool:
        return self._teardown(spare=self._context.supervisor)

    # ── processes that ended ─────────────────────────────────────────────────────────────────────────────────

    def _on_child_signal(self, events: int) -> None:
        try:
            while self._woken.recv(4096):
                pass
        except BlockingIOError:
            pass
        self._reap()

    def _reap(self) -> None:
        while (ended := self._wait()) is not None:
            pid, status, usage = ended
            container = self._containers.owns(pid)
            self._containers.faults.reaped(pid)
            self._containers.volumes.pids.discard(pid)
            number = os.WTERMSIG(status) if os.WIFSIGNALED(status) else 0
            code = os.WEXITSTATUS(status) if os.WIFEXITED(status) else 0
            if container:
                self._containers.reaped(pid, code, number, self._children)
            elif pid in (self._context.supervisor, self._context.netns_server):
                self._ending = True
            elif pid in self._children:
                self._children.discard(pid)
                cpu = usage.ru_utime + usage.ru_stime
                event = {"event": "exited", "pid": pid, "code": code, "signal": number, "at": time.time()}
                self._report({**event, "cpu": cpu, "maxrss": usage.ru_maxrss * _MAXRSS_UNIT})
            else:
                self._containers.command_reaped(pid, 128 + number if number else code, self._children)

    def _wait(self) -> tuple[int, int, Any] | None:
        """Reap one child: (pid, status, rusage). A container's process group is killed before, while the zombie of its
        leader still holds the group's number."""
        try:
            if sys.platform != "linux":
                # There are no containers here. The waitid of macOS also reports a child that is only paused, and the
                # wait4 below would then block until that child has ended.
                ended = os.wait4(-1, os.WNOHANG)
                return ended if ended[0] else None
            found = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            if found is None:
                return None
            if self._containers.ends_its_group(found.si_pid):
                kill_group(found.si_pid)
            return os.wait4(found.si_pid, 0)
        except ChildProcessError:
            return None

    def _teardown(self, spare: int) -> bool:
        """Kill and reap all descendants but `spare`. Returns whether none is left.

        The file servers end by themselves, when the last pages of the containers have reached them."""
        end, servers = time.monotonic() + TEARDOWN, self._containers.volumes
        servers.retire_all()
        while True:
            self._containers.kill()
            spared = {spare, *(descendants(spare) if spare else ())}
            left = sorted({*descendants(os.getpid()), *self._children} - spared)
            for pid in set(left) - (servers.pids if time.monotonic() < end - 1.0 else set()):
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    continue
            self._reap()
            if not left:
                self._containers.cpu_limits.remove_all()
                return True
            if time.monotonic() > end:
                print(f"still there after SIGKILL: {left}", file=sys.stderr, flush=True)
                return False
            time.sleep(0.002)


def listen(layout: Layout) -> socket.socket:
    """The containers' socket. Only its owner may connect."""
    sock = socket.socket(socket.AF_UNIX)
    mask = os.umask(0o177)
    try:
        sock.bind(str(layout.containers))
    finally:
        os.umask(mask)
    sock.listen(256)
    return sock
