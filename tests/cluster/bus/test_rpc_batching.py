"""Requests of one turn are one message, and their answers too; a lost, late or malformed one affects no other."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from cluster.bus.rpc_batching import MAX_BYTES, MAX_REQUESTS, RequestBatch
from cluster.bus.stream import Sender
from cluster.faults.rules import Loss
from cluster.sim import SimWorld


def play(scenario: Callable[[SimWorld, Rpc, Rpc], Awaitable[None]]) -> SimWorld:
    async def main(world: SimWorld) -> None:
        client = Rpc(await world.join("client", "master-0"), keepalive=0.5)
        server = Rpc(await world.join("server", "master-1"), keepalive=0.5)
        await asyncio.sleep(0.01)
        await scenario(world, client, server)

    with SimWorld(1) as world:
        world.run(main(world))
        return world


def kinds(world: SimWorld, event: str = "send") -> list[str]:
    return [str(record[5]) for record in world.network.records if record[4] == event]


def echo(batch: RequestBatch) -> None:
    for place, body in enumerate(batch.bodies):
        batch.ok(place, body)


async def reasons(waiters: list[asyncio.Future[Any]]) -> list[Any]:
    outcomes = await asyncio.gather(*waiters, return_exceptions=True)
    return [o.reason if isinstance(o, StatusError) else o for o in outcomes]


def test_requests_of_one_turn_are_one_message_and_so_are_the_answers() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        assert await reasons([client.call_batched("server", "echo", [n], 1.0) for n in range(20)]) == [
            [n] for n in range(20)
        ]
        assert await reasons([client.call_batched("server", "echo", "one", 1.0)]) == ["one"]

    assert kinds(play(scenario)) == ["echo.many", "echo.many.reply", "echo", "echo.reply"]


def test_each_kind_and_destination_has_its_own_message() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        server.serve_batch("other", echo)
        calls = [client.call_batched("server", kind, 1, 1.0) for kind in ("echo", "other", "echo")]
        lost = client.call_batched("absent", "echo", 1, 0.5)
        assert await reasons([*calls, lost]) == [1, 1, 1, "Timeout"]

    assert kinds(play(scenario))[:3] == ["echo.many", "other", "echo"]


def test_answers_and_errors_may_come_one_by_one() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        def serve(batch: RequestBatch) -> None:
            batch.error(1, StatusError("NotFound", "no"))
            loop = asyncio.get_running_loop()
            loop.call_later(0.1, batch.ok, 2, "late")
            loop.call_later(0.2, batch.ok, 0, "later")

        server.serve_batch("slow", serve)
        calls = [client.call_batched("server", "slow", n, 0.15) for n in range(3)]
        outcomes = await asyncio.gather(*calls, return_exceptions=True)
        assert [o.reason for o in outcomes[:2] if isinstance(o, StatusError)] == ["Timeout", "NotFound"]
        assert outcomes[2] == "late"
        await asyncio.sleep(0.2)
        assert not client._batching._open

    play(scenario)


def test_an_exception_of_the_handler_answers_the_whole_batch() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        def serve(batch: RequestBatch) -> None:
            raise StatusError("NotLeader", "not me", {"leader": "x"})

        server.serve_batch("lead", serve)
        assert await reasons([client.call_batched("server", "lead", n, 1.0) for n in range(3)]) == ["NotLeader"] * 3
        assert await reasons([client.call_batched("server", "lead", 0, 1.0)]) == ["NotLeader"]

    play(scenario)


def test_a_plain_handler_gets_the_requests_one_by_one() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        async def serve(request: Request) -> Any:
            if request.body == 1:
                raise StatusError("NotFound", "no")
            return (request.place, request.body)

        server.serve("single", serve)
        assert await reasons([client.call_batched("server", "single", n, 1.0) for n in range(3)]) == [
            [0, 0],
            "NotFound",
            [2, 2],
        ]
        assert (
            await reasons([client.call_batched("server", "unknown", n, 1.0) for n in range(2)])
            == ["MethodNotAllowed"] * 2
        )

    play(scenario)


def test_large_batches_are_split() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        big = [bytes(MAX_BYTES // 2 - 100)] * 4
        assert await reasons([client.call_batched("server", "echo", body, 1.0) for body in big]) == big
        many = list(range(MAX_REQUESTS + 1))
        assert await reasons([client.call_batched("server", "echo", n, 1.0) for n in many]) == many

    sent = kinds(play(scenario))
    assert sent[:4] == ["echo.many", "echo.many", "echo.many.reply", "echo.many.reply"]
    assert sent[4:6] == ["echo.many", "echo"]


def test_a_body_that_cannot_be_packed_is_its_callers_bug_alone() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        calls = [client.call_batched("server", "echo", body, 1.0) for body in (1, object(), 3)]
        outcomes = await asyncio.gather(*calls, return_exceptions=True)
        assert (outcomes[0], type(outcomes[1]), outcomes[2]) == (1, TypeError, 3)

    play(scenario)


def test_a_cancelled_caller_is_forgotten() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        calls = [client.call_batched("server", "echo", n, 1.0) for n in range(3)]
        calls[1].cancel()
        assert (await calls[0], await calls[2]) == (0, 2)
        await asyncio.sleep(0)
        assert not client._batching._open

    play(scenario)


@pytest.mark.parametrize("body", [None, {}, 7, [[7, "x"]], [["0", 1]], [[0]], [[0, None, "text"]], [[-1, 1]], [5]])
def test_malformed_answers_are_ignored(body: Any) -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        def serve(batch: RequestBatch) -> None:
            server.host.bus.send(batch.src, "echo.many.reply", body, corr=batch.id)

        server.serve_batch("echo", serve)
        assert await reasons([client.call_batched("server", "echo", n, 0.3) for n in range(2)]) == ["Timeout"] * 2

    play(scenario)


def test_a_malformed_batch_is_refused() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        server.serve_batch("echo", echo)
        with pytest.raises(StatusError) as caught:
            await client.call("server", "echo.many", {"no": "array"}, timeout=0.5)
        assert caught.value.reason == "BadRequest"

    play(scenario)


def test_one_item_for_many_streams_is_one_message() -> None:
    async def scenario(world: SimWorld, client: Rpc, server: Rpc) -> None:
        senders: list[Sender] = []

        async def opener(request: Request, sender: Sender) -> None:
            senders.append(sender)
            await asyncio.get_running_loop().create_future()

        server.serve_stream("watch", opener)
        streams = [client.stream("server", "watch", n) for n in range(4)]
        for stream in streams:
            await stream.__aenter__()
        await asyncio.sleep(0.05)
        before = len(kinds(world))
        senders[0].send("only the first")
        Sender.send_all(senders, "all")
        Sender.send_all(senders[:1], "first again")
        assert kinds(world)[before:] == ["watch.item", "watch.items", "watch.item"]
        assert [await anext(stream) for stream in streams] == ["only the first", "all", "all", "all"]
        assert [await anext(streams[0]), await anext(streams[0])] == ["all", "first again"]
        await world.fault(Loss(kinds=("watch.items",), probability=1.0))
        Sender.send_all(senders, "lost")
        await world.heal()
        for sender in senders:
            sender.send("next")
        for stream in streams:
            with pytest.raises(StatusError) as caught:
                await anext(stream)
            assert caught.value.reason == "StreamBroken"

    play(scenario)
