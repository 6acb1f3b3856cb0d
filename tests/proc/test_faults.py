"""Partitions between real processes: acknowledged, without gaps, obeyed by paused processes too; and their evidence."""

import asyncio
import gc
import itertools
import os
import signal
import socket
import sys
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
import zmq

from cluster.bus.wire import encode
from cluster.bus.zeromq import network_state, peer_socket
from cluster.bus.zeromq.bus import BusOptions, ZmqBus
from cluster.bus.zeromq.curve_auth import CurveAuth
from cluster.bus.zeromq.network_state import NetworkState, VersionPage
from cluster.faults.rules import Partition, to_data
from cluster.journal.records import DELIVER, DROP, SEND, read
from cluster.proc.journal import Journal
from cluster.proc.world import ProcWorld
from cluster.supervisor.control_protocol import encode_frame
from cluster.world.interface import Spec, eventually
from tests.proc.harness import PATIENCE
from tests.proc.trees import journal, pids, play, tree

pytestmark = pytest.mark.proc

SIDES = {"left": ("a-0", "a-1"), "right": ("b-0", "b-1")}
ALL = (*SIDES["left"], *SIDES["right"])


async def chat(world: ProcWorld, every: float = 0.001) -> None:
    """Four hosts on two machines, all sending to all, until each has received from its neighbour."""
    spec = Spec("tests.proc.chatter:run", {"peers": ALL, "every": every})
    await asyncio.gather(
        *(world.start(name, machine, spec) for machine, names in SIDES.items() for name in names),
    )
    for pair in SIDES.values():
        for name, neighbour in (pair, pair[::-1]):
            await received(world, name, [neighbour], 0, 0.0)


async def received(
    world: ProcWorld, name: str, senders: Sequence[str], count: int, since: float, boot: int = 1
) -> None:
    """Waits until a host has received more than so many messages of these senders since that time."""

    def enough() -> bool:
        records = journal(world.layout.root, name, boot) if world.layout.journal(name, boot).exists() else []
        return sum(r[4] == DELIVER and r[6] in senders and r[0] >= since for r in records) > count

    await eventually(enough, within=PATIENCE, every=0.1)


async def hits(world: ProcWorld, count: int) -> int:
    """Waits until the one fault in force has hit more than so many messages, and returns how many."""

    async def now() -> int:
        (rule,) = (await world.status())["rules"]
        return rule["hit"]

    async def enough() -> bool:
        return await now() > count

    await eventually(enough, within=PATIENCE)
    return await now()


def crossings(directory: Path, begin: float, end: float) -> list[str]:
    """Deliveries across the partition in that time, by every host's own journal."""
    found = []
    for mine, theirs in (("left", "right"), ("right", "left")):
        for name in SIDES[mine]:
            for record in journal(directory, name):
                if record[4] == DELIVER and record[6] in SIDES[theirs] and begin <= record[0] <= end:
                    found.append(f"{record[6]} -> {name} at {record[0] - begin:.6f}")
    return found


def test_no_message_crosses_a_partition_and_all_do_after_it() -> None:
    with tree() as directory:
        times: list[float] = []

        async def scenario(world: ProcWorld) -> None:
            await chat(world, every=0.004)  # the journals are read whole at each look
            for _ in range(3):
                id = await world.fault(Partition(src=("left",), dst=("right",)))
                times.append(world.time())
                await hits(world, 500)
                times.append(world.time())
                await world.heal(id)
                await received(world, "a-0", SIDES["right"], 100, times[-1])
                times.append(world.time())

        play(directory, scenario)
        for i in range(0, len(times), 3):
            begin, end, later = times[i : i + 3]
            assert crossings(directory, begin, end) == []
            assert len(crossings(directory, end, later)) > 100
        drops = [r for r in journal(directory, "a-0") if r[4] == DROP and r[8] == "f1"]
        assert {r[6] for r in drops} == set(SIDES["right"])
        assert all(r[4] != SEND or r[6] in ALL for r in journal(directory, "a-0"))


def test_a_first_message_waits_for_a_slow_handshake_but_not_for_a_dead_host(monkeypatch) -> None:
    """On a busy machine a command's first request, or the answer to it, was lost as if its receiver were down."""
    monkeypatch.setattr(peer_socket, "_HOLD_FOR_LISTENER", 2 * PATIENCE)
    with tree() as directory:

        async def scenario(world: ProcWorld) -> None:
            for name in ("slow", "dead"):
                await world.start(name, "left", Spec("tests.proc.chatter:run", {"every": 1.0}))
            client = await world.join("client", "right")
            await world.pause("slow")
            await world.crash("dead")
            lost = []
            monkeypatch.setattr(client.bus, "lost", lambda kind, peer, id, why: lost.append(peer))
            for name in ("slow", "dead"):
                client.bus.send(name, "chat.line", {})
            await eventually(lambda: "dead" in lost, within=PATIENCE)
            assert lost == ["dead"]
            await world.resume("slow")
            await received(world, "slow", ["client"], 0, 0.0)

        play(directory, scenario)


@pytest.mark.fast
def test_a_host_that_listens_but_takes_nothing_is_not_said_to_be_down(monkeypatch):
    monkeypatch.setattr(peer_socket, "_HOLD_FOR_LISTENER", 0.0)
    monkeypatch.setattr(peer_socket, "HOLD", 0.0)

    async def why_lost(port):
        auth, why = CurveAuth(), asyncio.Future()
        loop, peer = asyncio.get_running_loop(), SimpleNamespace(ip="127.0.0.1", port=port)
        bus = SimpleNamespace(loop=loop, context=auth.context, keys=None, lost=lambda *said: why.set_result(said[-1]))
        sock = peer_socket.PeerSocket(bus, peer, SimpleNamespace(dst="paused"))
        with auth.context:
            assert auth.context.get(zmq.MAX_SOCKETS) >= min(4100, auth.context.get(zmq.SOCKET_LIMIT))
            sock.send(b"frame", "chat.line", 1)
            await why
            sock.close()
        return why.result()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert asyncio.run(why_lost(listener.getsockname()[1])) == "queue is full"


def test_a_paused_process_obeys_new_faults_from_its_first_message_on() -> None:
    with tree() as directory:
        times: list[float] = []

        async def scenario(world: ProcWorld) -> None:
            await chat(world)
            await world.pause("a-0")
            os.kill(pids(directory)["b-0"], signal.SIGSTOP)  # behind the supervisor's back
            await asyncio.sleep(0.2)  # queues fill
            await world.fault(Partition(src=("left",), dst=("right",)))
            times.append(world.time())
            await world.resume("a-0")
            os.kill(pids(directory)["b-0"], signal.SIGCONT)
            for name in ("a-0", "b-0"):
                await received(world, name, ALL, 100, times[0])
            times.append(world.time())

        play(directory, scenario)
        assert crossings(directory, *times) == []
        for name in ("a-0", "b-0"):
            inside = [r for r in journal(directory, name) if r[4] == DELIVER and times[0] <= r[0] <= times[1]]
            assert len(inside) > 100  # its own side reached it


def test_a_fault_applies_to_a_host_that_boots_later() -> None:
    with tree() as directory:
        times: list[float] = []

        async def scenario(world: ProcWorld) -> None:
            await world.fault(Partition(src=("left",), dst=("right",)))
            times.append(world.time())
            await chat(world)
            await world.restart("b-1")
            await received(world, "b-1", ["b-0"], 100, 0.0, boot=2)
            times.append(world.time())

        play(directory, scenario)
        assert crossings(directory, *times) == []
        across = [r for r in journal(directory, "b-1", boot=2) if r[4] == DELIVER and r[6] in SIDES["left"]]
        assert across == []
        assert any(r[4] == DELIVER and r[6] == "b-0" for r in journal(directory, "b-1", boot=2))


def test_faults_expire_in_every_process_without_the_supervisor() -> None:
    with tree() as directory:
        times: list[float] = []

        async def scenario(world: ProcWorld) -> None:
            await chat(world)
            supervisor = pids(directory)["supervisor"]
            times.append(world.time())
            await world.fault(Partition(src=("left",), dst=("right",)), duration=1.0)
            times.append(world.time())
            os.kill(supervisor, signal.SIGSTOP)
            try:
                await received(world, "a-0", SIDES["right"], 50, times[-1] + 1.0)
                times.append(world.time())
            finally:
                os.kill(supervisor, signal.SIGCONT)
            await eventually(lambda: world.running("a-0"), within=PATIENCE)

            async def expired() -> bool:
                return (await world.status())["rules"] == []

            await eventually(expired, within=PATIENCE)

        play(directory, scenario)
        asked, acknowledged, end = times
        assert crossings(directory, acknowledged, asked + 1.0) == []
        assert len(crossings(directory, acknowledged + 1.0, end)) > 50


def test_evidence_of_a_crashed_process_is_kept() -> None:
    with tree() as directory:

        async def scenario(world: ProcWorld) -> None:
            await chat(world)
            await world.fault(Partition(src=("left",), dst=("right",)))
            before = await hits(world, 0)
            for name in ALL:
                await world.crash(name)
            (rule,) = (await world.status())["rules"]
            assert rule["hit"] >= before > 0

        play(directory, scenario)


CUT = to_data(Partition(src=("left",), dst=("right",), id="f1"))
LETTER = encode("k", "b", "a", 1, 1, 0, 0.0, 1, None)


class LoneHost:
    """The host `a`, whose supervisor the test plays. Its clock advances by one whenever it is read."""

    def __init__(self, folder):
        page, self.path = folder / "page", folder / "a.1"
        page.write_bytes(bytes(4096))
        self.path.write_bytes(b"")
        self.page, self.version, self.got = VersionPage(page), 0, []
        mine, self.supervisors = socket.socketpair()
        self.network = NetworkState(mine, on_end=lambda: None)
        self.network.configure(
            {"name": "a", "machine": "left", "epoch": 0.0, "page": str(page), "version": 0, "lamport": 0}
            | {"peers": {"a": ["left", "127.0.0.1", 0], "b": ["right", "127.0.0.1", 9]}, "rules": []}
            | {"skew": [0.0, 1.0, 0.0], "closed_ports": []}
        )
        self.network.time = itertools.count(1).__next__
        self.journal, self.gate = Journal(self.path), CurveAuth()
        self.bus = ZmqBus(self.gate, BusOptions("a", 1, "seed"), self.network, self.journal)
        self.network.attach(asyncio.get_running_loop())
        self.bus.listen(self.got.append)
        self.receive = self.bus._receive

    def announce(self, *rules):
        """Does what the supervisor does for a process whose socket is full, and returns the frame that has to wait."""
        self.version += 1
        self.page.raise_to(self.version)
        self.page.mark_sent(self.version)
        return encode_frame({"op": "rules", "version": self.version, "lamport": 5, "rules": list(rules)})

    def direct(self, *rules):
        """Puts these rules in force, and returns the time."""
        self.supervisors.sendall(self.announce(*rules))
        return self.network.time()

    def records(self, event):
        return [record for record in read(self.path.read_bytes()) if record[4] == event]

    def close(self):
        for each in (self.bus, self.gate, self.network, self.supervisors, self.journal):
            each.close()


@pytest.mark.fast
def test_new_faults_apply_within_the_same_turn_of_the_loop(tmp_path: Path) -> None:
    async def body():
        with closing(LoneHost(tmp_path)) as host:
            host.receive(LETTER)
            host.direct(CUT)
            host.receive(LETTER)  # no turn of the loop has passed
            host.bus.send("b", "k", None)
        assert len(host.got) == 1
        assert [(r[6], r[8]) for r in host.records(DROP)] == [("b", "f1"), ("b", "f1")]

    asyncio.run(body())


def stop_at_line(number, function, meanwhile):
    """Calls `function`, and `meanwhile` before the line of that number among those that it runs, as a SIGSTOP would
    allow. Returns the result of `meanwhile`, or None if the function had ended before."""
    lines, results, before = itertools.count(), [], sys.gettrace()

    def trace(frame, event, argument):
        if event == "line" and next(lines) == number:
            results.append(meanwhile())
        return trace

    sys.settrace(trace)
    try:
        function()
    finally:
        sys.settrace(before)
    return results[0] if results else None


@pytest.mark.parametrize("is_behind", [False, True])
@pytest.mark.parametrize("heals", [False, True])
def test_no_delivery_falls_into_a_cut_wherever_the_receiver_was_stopped(tmp_path, heals, is_behind):
    old, new = ([CUT], []) if heals else ([], [CUT])

    async def deliveries(line):
        with closing(LoneHost(tmp_path)) as host:
            host.direct(*old)
            if not is_behind:
                host.network.refresh()
            changed = stop_at_line(line, lambda: host.receive(LETTER), lambda: host.direct(*new))
        assert len(host.records(DELIVER)) == len(host.got)
        return changed, [record[0] for record in host.records(DELIVER)]

    counts = set()
    for line in itertools.count():
        changed, times = asyncio.run(deliveries(line))
        if changed is None:
            break
        assert all((time > changed) == heals for time in times), f"stopped before line {line}"
        counts.add(len(times))
    assert counts == {0, 1}
    # Each host's mapped pages hold descriptors until they are collected, and `select` in later tests takes only 1024.
    gc.collect()


@pytest.mark.fast
def test_a_fault_that_did_not_fit_into_the_socket_of_a_paused_process_is_waited_for(tmp_path, monkeypatch):
    async def body():
        with closing(LoneHost(tmp_path)) as host:
            unsent = host.announce(CUT)

            def while_it_waits(sock):
                host.supervisors.sendall(unsent)
                return is_readable(sock)

            monkeypatch.setattr(network_state, "becomes_readable", while_it_waits)
            host.receive(LETTER)
        assert (host.got, len(host.records(DROP))) == ([], 1)

    is_readable = network_state.becomes_readable
    asyncio.run(body())


@pytest.mark.fast
def test_a_supervisor_that_stands_still_is_waited_for_only_once(tmp_path, monkeypatch):
    async def body():
        with closing(LoneHost(tmp_path)) as host:
            host.announce(CUT)
            host.receive(LETTER)
            host.receive(LETTER)
        assert (len(host.got), len(waits)) == (2, 1)

    waits = []
    monkeypatch.setattr(network_state, "becomes_readable", waits.append)
    asyncio.run(body())
