"""CURVE on the bus: messages of peers without a key of the cluster are not delivered, and do no harm."""

import asyncio
import socket
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import zmq

from cluster.base.errors import UsageError
from cluster.bus.rpc import Rpc
from cluster.bus.wire import encode
from cluster.bus.zeromq import curve_auth, handshakes
from cluster.bus.zeromq.bus import BusOptions, ZmqBus
from cluster.bus.zeromq.curve_auth import CurveAuth
from cluster.bus.zeromq.curve_keys import CLIENT_KEY_NAME, KeyPair
from cluster.bus.zeromq.network_state import NetworkState, VersionPage
from cluster.faults.rules import KillAfter
from cluster.proc.journal import Journal
from cluster.proc.layout import Layout
from cluster.proc.world import ProcWorld
from cluster.supervisor.control_protocol import call_blocking, encode_frame
from cluster.world.interface import Spec, eventually
from tests.proc.harness import PATIENCE, until
from tests.proc.trees import journal, pids, play, tree
from tests.subnets import free_ports

pytestmark = [pytest.mark.proc, pytest.mark.fast]

PROBE = Spec("tests.conformance.probe:run")
BOTH = ("p", "q")


@pytest.fixture(scope="module")
def directory() -> Iterator[Path]:
    with tree() as found:

        async def start(world: ProcWorld) -> None:
            for name in BOTH:
                await world.start(name, "master-0", PROBE)
            await world.join("client", "master-1")

        play(found, start)
        yield found


def key(directory: Path, name: str) -> KeyPair:
    return KeyPair.read(Layout.of(directory).bus_keys / f"{name}.key")


def endpoint(directory: Path, name: str = "p") -> tuple[str, int]:
    host = call_blocking(Layout.of(directory).control, "hosts")[name]
    return host["ip"], host["port"]


def events(directory: Path, event: str) -> list[dict[str, str]]:
    return [r[5] for r in journal(directory, "p") if r[4] == event]


def delivered(directory: Path, kind: str) -> bool:
    """Has p's bus delivered a message of that kind?"""
    return any(r[4] == "deliver" and r[5] == kind for r in journal(directory, "p"))


def refusals(directory: Path) -> int:
    """How many connections p has refused."""
    counts: dict[str, int] = call_blocking(Layout.of(directory).control, "status")["hosts"]["p"]["unheard"]
    return sum(counts.values())


def knocked(directory: Path, times: int) -> bool:
    return refusals(directory) == times


@contextmanager
def dealer(directory: Path, server: KeyPair | None, mine: KeyPair | None) -> Iterator[zmq.Socket[bytes]]:
    """A socket to p, with p's key and one of its own."""
    ip, port = endpoint(directory)
    with zmq.Context() as context, context.socket(zmq.DEALER) as sock:
        sock.setsockopt(zmq.LINGER, 0)
        if server is not None and mine is not None:
            sock.setsockopt(zmq.CURVE_SERVERKEY, server.public)
            sock.setsockopt(zmq.CURVE_PUBLICKEY, mine.public)
            sock.setsockopt(zmq.CURVE_SECRETKEY, mine.secret)
        sock.connect(f"tcp://{ip}:{port}")
        yield sock


def message_to_p(kind: str) -> bytes:
    """A message that p would accept from its neighbour q."""
    return encode(kind, "q", "p", 1, 1, 0, 0.0, 1, None)


def still_well(directory: Path, before: dict[str, int]) -> None:
    """The same processes still answer, also each other."""

    async def scenario(world: ProcWorld) -> None:
        rpc = Rpc(await world.join("client", "master-1"))
        for name in BOTH:
            assert await rpc.call(name, "do", ["well?"], timeout=PATIENCE) == ["well?"]

    play(directory, scenario)
    assert pids(directory) == before


def test_a_key_of_the_cluster_is_accepted(directory: Path) -> None:
    """The control for the tests below: the same message with the right key arrives."""
    with dealer(directory, key(directory, "p"), key(directory, "q")) as sock:
        sock.send(message_to_p("known.kind"))
        until(lambda: delivered(directory, "known.kind"))


def test_a_key_of_another_cluster_is_refused_and_reported_once(directory: Path) -> None:
    before, begun, foreign = pids(directory), refusals(directory), KeyPair.new()
    for n in range(1, 4):
        with dealer(directory, key(directory, "p"), foreign) as sock:
            sock.send(message_to_p("foreign.kind"))
            until(partial(knocked, directory, begun + n))
    still_well(directory, before)
    until(lambda: events(directory, "unheard"))
    (refused,) = [data for data in events(directory, "unheard") if " with key " in data["from"]]
    assert refused["why"] == "it is not a key of this cluster"
    assert not delivered(directory, "foreign.kind")


def greet_without_a_key(directory: Path) -> None:
    """ZeroMQ's own socket may see the mismatch first and leave before p has read its greeting; this one stays."""
    with socket.create_connection(endpoint(directory), timeout=PATIENCE) as sock:
        sock.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x01" + b"NULL".ljust(52, b"\0"))
        with suppress(ConnectionError):
            while sock.recv(64):
                pass


@pytest.mark.parametrize("knows", ["nothing", "another key"])
def test_peers_without_a_key_or_with_a_wrong_server_key_are_refused(directory: Path, knows: str) -> None:
    before = pids(directory)
    server, mine = (None, None) if knows == "nothing" else (KeyPair.new(), key(directory, "q"))
    why = handshakes.NO_KEY if knows == "nothing" else handshakes.INVALID_HANDSHAKE
    with dealer(directory, server, mine) as sock:
        sock.send(message_to_p("deaf.kind"))
        if knows == "nothing":
            greet_without_a_key(directory)
        until(lambda: why in {data["why"] for data in events(directory, "unheard")})
    still_well(directory, before)
    assert not delivered(directory, "deaf.kind")


@pytest.mark.parametrize(
    "data",
    [
        b"GET / HTTP/1.1\r\n\r\n",
        b"\x01\x00" * 20,
        b"\xff" * 200,
        message_to_p("raw.kind"),
        b"\xff" + bytes(8) + b"\x7f",
    ],
    ids=["http", "old", "ones", "letter", "half a greeting"],
)
def test_bytes_that_are_not_zeromq(directory: Path, data: bytes) -> None:
    before, begun = pids(directory), refusals(directory)
    with socket.create_connection(endpoint(directory), timeout=PATIENCE) as sock:
        sock.sendall(data)
        if data.endswith(b"\x7f"):  # p waits for the other half; two turns of its loop, and it has seen the connection
            assert sock.recv(10)
            assert [refusals(directory) for _ in range(2)] == [begun, begun]
        else:
            until(partial(knocked, directory, begun + 1))
    until(partial(knocked, directory, begun + 1))
    still_well(directory, before)
    assert not delivered(directory, "raw.kind")


def test_private_keys_are_for_their_owner_only(directory: Path) -> None:
    folder = Layout.of(directory).bus_keys
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700
    assert {path.name for path in folder.iterdir()} == {"p.key", "q.key", f"{CLIENT_KEY_NAME}.key"}
    assert {stat.S_IMODE(path.stat().st_mode) for path in folder.iterdir()} == {0o600}


def test_a_host_that_is_added_later_is_accepted_by_those_that_run(directory: Path) -> None:
    """Its key is made then, and a process that was paused meanwhile accepts it too. After its removal the key is worth
    nothing."""
    before, path = pids(directory), Layout.of(directory).bus_keys / "late.key"

    async def scenario(world: ProcWorld) -> None:
        await world.pause("p")
        await world.start("late", "worker-0", PROBE)
        rpc = Rpc(await world.join("client", "worker-0"))
        await world.resume("p")
        for name in ("late", *BOTH):
            assert await rpc.call(name, "do", ["well?"], timeout=PATIENCE) == ["well?"]
        old = key(directory, "late")
        with dealer(directory, key(directory, "p"), old) as sock:
            sock.send(encode("late.kind", "late", "p", 1, 1, 0, 0.0, 1, None))
            until(lambda: delivered(directory, "late.kind"))
        await world.restart("late")
        assert key(directory, "late") == old
        # The first client may not have noticed the end of its connection yet, and a message in that would be lost.
        second = Rpc(await world.join("second", "worker-0"))
        assert await second.call("late", "do", ["well?"], timeout=PATIENCE) == ["well?"]
        await world.remove("late")
        assert not path.exists()
        with dealer(directory, key(directory, "p"), old) as sock:
            sock.send(message_to_p("removed.kind"))
            until(lambda: sum("with key" in data["from"] for data in events(directory, "unheard")) == had + 1)
        assert not delivered(directory, "removed.kind")
        await world.start("late", "worker-0", PROBE)
        assert key(directory, "late") != old
        assert await rpc.call("late", "do", ["well?"], timeout=PATIENCE) == ["well?"]
        await world.remove("late")

    had = sum("with key" in data["from"] for data in events(directory, "unheard"))
    play(directory, scenario)
    assert pids(directory) == before


def test_a_request_is_deferred_while_a_newer_list_is_on_its_way(tmp_path: Path) -> None:
    """A refusal would be final: ZeroMQ does not connect again after one."""
    mine, theirs = KeyPair.new(), KeyPair.new()
    page = tmp_path / "page"
    page.write_bytes(bytes(4096))
    got: list[str] = []

    async def body() -> None:
        near, far = socket.socketpair()
        network = NetworkState(near, on_end=lambda: None)
        orders: dict[str, Any] = {"name": "a", "machine": "left", "epoch": 0.0, "page": str(page), "version": 0}
        peers = {"a": ["left", "127.0.0.1", free_ports(1)[0], mine.public]}
        network.configure(
            {**orders, "lamport": 0, "rules": [], "closed_ports": [], "skew": [0.0, 1.0, 0.0], "peers": peers}
        )
        auth, book = CurveAuth(), Journal(tmp_path / "a.1")
        bus = ZmqBus(auth, BusOptions("a", 1, "seed", mine), network, book)
        network.attach(asyncio.get_running_loop())
        bus.listen(lambda envelope: got.append(envelope.kind))
        VersionPage(page).raise_to(1)
        with zmq.Context() as context, context.socket(zmq.DEALER) as sock:
            sock.setsockopt(zmq.LINGER, 0)
            sock.setsockopt(zmq.CURVE_SERVERKEY, mine.public)
            sock.setsockopt(zmq.CURVE_PUBLICKEY, theirs.public)
            sock.setsockopt(zmq.CURVE_SECRETKEY, theirs.secret)
            sock.connect(network.peers["a"].endpoint)
            sock.send(encode("late.kind", "b", "a", 1, 1, 0, 0.0, 1, None))
            await eventually(lambda: bool(auth.deferred), within=PATIENCE)
            assert not network.rejected_peers
            late = {"op": "peers", "set": {"b": ["right", "127.0.0.1", 9, theirs.public]}, "gone": []}
            far.sendall(encode_frame({**late, "version": 1, "lamport": 5}))
            await eventually(lambda: bool(got), within=PATIENCE)
        bus.close()
        auth.close()
        network.close()
        far.close()
        book.close()

    asyncio.run(body())
    assert got == ["late.kind"]


def test_a_damaged_key_file_is_named_and_nothing_is_started(directory: Path) -> None:
    path = Layout.of(directory).bus_keys / "broken.key"
    path.write_text("no key")

    async def scenario(world: ProcWorld) -> None:
        with pytest.raises(UsageError, match=r"bus key cannot be read.*broken\.key|broken\.key.*bus key") as caught:
            await world.start("broken", "master-0", PROBE)
        assert "remove it" in caught.value.remedy
        assert "broken" not in world.hosts()
        path.unlink()
        await world.start("broken", "master-0", PROBE)
        await world.remove("broken")

    play(directory, scenario)


def test_messages_of_a_host_that_a_fault_kills_arrive(directory: Path) -> None:
    """Also encrypted frames that ZeroMQ has not sent yet."""

    async def scenario(world: ProcWorld) -> None:
        await world.start("doomed", "worker-0", PROBE)
        rpc = Rpc(await world.join("client", "worker-0"))
        assert await rpc.call("doomed", "do", [0], timeout=PATIENCE) == [0]
        rule = await world.fault(KillAfter(src=("doomed",), n=3))
        assert [await rpc.call("doomed", "do", [n], timeout=PATIENCE) for n in range(3)] == [[0], [1], [2]]
        await world.wait_ended("doomed")
        await world.heal(rule)
        await world.remove("doomed")

    play(directory, scenario)


@pytest.mark.parametrize("part", ["proc.host.ProcDisk", "bus.zeromq.curve_auth.SocketAuth"])
def test_a_world_closes_after_a_host_could_only_be_built_in_half(
    directory: Path, monkeypatch: pytest.MonkeyPatch, part: str
) -> None:
    terminate, left_open = zmq.Context.term, []

    def fail(*args: Any, **options: Any) -> None:
        raise OSError("too many open files")

    def terminate_without_waiting(context: zmq.Context[Any]) -> None:
        left_open.append([each for each in context._sockets if not each.closed])
        for each in left_open[-1]:
            each.close(0)
        terminate(context)

    async def join(world: ProcWorld) -> None:
        await world.join(part.split(".")[1], "master-1")

    monkeypatch.setattr(f"cluster.{part}", fail)
    monkeypatch.setattr(zmq.Context, "term", terminate_without_waiting)
    with pytest.raises(OSError, match="too many open files"):
        play(directory, join)
    assert left_open == [[]]


def test_a_descriptor_that_has_become_another_socket_names_no_peer():
    ours, theirs = socket.socketpair()
    with ours, theirs:
        assert curve_auth._peer(ours.fileno()) == handshakes.UNKNOWN_ADDRESS
