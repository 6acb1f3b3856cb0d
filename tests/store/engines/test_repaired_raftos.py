"""raftos with its repairs. test_conformance.py tests its promises, and each shipped scenario one error without them."""

import asyncio
import re
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario.cluster_options.components import with_components
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from cluster.base.errors import UsageError
from cluster.config.spec import PROFILES, RAFTOS_REPAIRS, REPAIRED_RAFTOS
from cluster.faults.rules import Partition
from cluster.sim import SimWorld
from cluster.world.interface import Spec, eventually
from store.client.client import prefix_end
from store.engines import ENGINES
from store.engines.raftos import member as published
from store.engines.raftos_repaired import member, repairs
from store.engines.raftos_repaired.node import RaftosNode
from store.raft.messages import HardState
from store.server.storage import RecoveredState
from tests.store.engines.raftos_cluster import leader, names, seat, statuses

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios"
SMALL = {"snapshot_entries": 20, "retain_entries": 3, "keep_revisions": 30, "wal_segment_bytes": 2000}


def scenario_of(text):
    return read(f"capstan: 1\nname: a\n{text}\nchecks: [one-leader-per-term]", "a.yaml", Path.cwd(), CHECKS)


async def start(world, count=3, **options):
    engine = ENGINES[REPAIRED_RAFTOS]
    config = {**engine.config(names(count), PROFILES["fast"]), **options}
    for number, name in enumerate(names(count)):
        await world.start(name, f"master-{number}", Spec(engine.target, config))


async def wait_until_equal(client, count=3):
    async def are_equal():
        return len({await client.hash(name) for name in names(count)}) == 1

    await eventually(are_equal, within=10, what="equal members")


def test_each_repair_of_the_options_overrides_something():
    assert {override.name for override in repairs.repair} == set(RAFTOS_REPAIRS) - {"syncs"}


@pytest.mark.slow
@pytest.mark.parametrize("repair", RAFTOS_REPAIRS)
def test_the_scenario_of_an_error_finds_none_with_its_repair(repair, seed):
    file = SCENARIOS / f"raftos-without-{repair.replace('_', '-')}.yaml"
    scenario = read(file.read_text(), file.name, file.parent, CHECKS)
    assert scenario.shape.options[repair] is False
    mended = replace(scenario, shape=replace(scenario.shape, options={**scenario.shape.options, repair: True}))
    run = simulate(mended, seed)
    assert [result.finding.outcome for result in evaluate(run, mended.checks).results] == ["ok", "ok"]


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 2, 3])
def test_the_log_and_the_disk_stay_bounded_and_survive_a_restart(count, seed):
    async def main():
        await start(world, count=count, **SMALL)
        client = await seat(world, "seat", count, timeout=3.0)
        for _ in range(15):
            for number in range(80, 100):
                await client.put(b"/key", b"%d" % number)
            for status in await statuses(client):
                assert status.wal_segments <= 3  # all 300 writes would fill ten
                assert status.revision - status.compacted < 2 * SMALL["keep_revisions"]
                assert status.applied - status.snapshot < 2 * SMALL["snapshot_entries"]
        await asyncio.gather(*map(world.crash, names(count)))
        await asyncio.gather(*map(world.restart, names(count)))
        assert (await client.range(b"/key")).kvs[0].value == b"99"

    with SimWorld(seed) as world:
        world.run(main())


def test_a_follower_behind_the_shortened_log_fetches_a_snapshot_of_several_chunks(seed):
    async def main():
        await start(world, **SMALL)
        client = await seat(world, "seat", timeout=3.0)
        first = await leader(client)
        away = next(name for name in names() if name != first)
        await world.fault(Partition(src=(away,), dst=tuple(name for name in names() if name != away)))
        for number in range(50):
            await client.put(b"/key/%d" % number, bytes([number]) * 60_000)
        await world.heal()
        await wait_until_equal(client)
        assert await leader(client) == first
        assert [record[2] for record in await world.journal() if record[4] == "installed"] == [away]

    with SimWorld(seed) as world:
        world.run(main())


def test_the_files_of_the_published_package_open_with_their_revisions(seed):
    """The last write is in two logs only, and the member without it must not win."""

    async def published_and_then_repaired(host):
        if host.disk.names("raftos/"):
            await member.run(host, member.Config(names()))
        else:
            await published.run(host, published.Config(names(), serializer="json"))

    async def main():
        for number, name in enumerate(names()):
            world.add(name, f"master-{number}", published_and_then_repaired)
        client = await seat(world, "seat", timeout=3.0)
        first = await leader(client)
        await client.put(b"/a", b"1\n\xff")
        await client.put(b"/b", b"gone")
        await client.delete(b"/b")
        await client.put(b"/c", b"old")
        await asyncio.sleep(6)  # until the kernel has written the files
        await world.crash(next(name for name in names() if name != first))
        await client.put(b"/c", b"new")
        before = await client.range(b"/", prefix_end(b"/"))
        await asyncio.sleep(6)
        await asyncio.gather(*map(world.restart, names()))
        client = await seat(world, "later", timeout=5.0)
        assert await client.range(b"/", prefix_end(b"/")) == before
        await client.put(b"/d", b"later")
        await world.crash(await leader(client))
        assert len((await client.range(b"/", prefix_end(b"/"))).kvs) == 3

    with SimWorld(seed) as world:
        world.run(main())


def test_a_late_message_with_a_newer_commit_index_takes_back_neither_entries_nor_commits():
    def request(previous, count, commit):
        entries = [{"term": 1, "command": b""}] * count
        start = {"prev_log_index": previous, "prev_log_term": min(previous, 1), "base": 0}
        fields = {"term": 1, "leader_id": "store-1:1", "request_id": 1, "commit_index": commit, "entries": entries}
        return {"type": "append_entries", **start, **fields}

    async def main():
        host, stored = await world.join("store-0", "master-0"), RecoveredState(HardState(), None, [], 0, 0)
        node = RaftosNode(host, member.Config(names()), stored, lambda command: None, lambda place, work: work())
        node.start()
        node.receive("store-1", request(0, 5, commit=4))
        node.receive("store-1", request(1, 1, commit=5))
        assert (node.log.last_log_index, node.log.commit_index) == (5, 4)
        assert [sent.message["last_log_index"] for sent in node.take_messages()] == [5, 2]

    with SimWorld(0) as world:
        world.run(main())


def test_why_follows_an_election_back_to_its_fault(seed):
    text = "cluster: {profile: fast, only: store, engine: raftos-repaired}\nduration: 3s\n"
    run = simulate(scenario_of(f"{text}timeline: [{{kill: leader:store, for: 3s}}]"), seed)
    answer = Explainer(evidence_of_run(run)).explain("leader:store")
    assert re.fullmatch(r"store-\d leads the store because store-\d was killed\.", answer.headline), answer


@pytest.mark.parametrize(("only", "engine"), [("store", "raftos"), ("cluster", REPAIRED_RAFTOS)])
def test_only_a_store_alone_gets_the_published_package(only, engine):
    assert scenario_of(f"cluster: {{profile: fast, only: {only}, engine: raftos}}").shape.engine == engine
    assert (
        with_components(scenario_of(f"cluster: {{profile: fast, only: {only}}}"), "raftos", {}).shape.engine == engine
    )


def test_asking_for_raftos_keeps_the_repairs_of_a_scenario():
    scenario = scenario_of("cluster: {profile: fast, only: store, engine: raftos-repaired, options: {syncs: false}}")
    assert with_components(scenario, "raftos", {}) is scenario


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (
            "cluster: {profile: fast, only: store, engine: raftos, options: {oneVote: false}}",
            "use the engine raftos-repaired",
        ),
        ("cluster: {profile: fast, engine: raftos, options: {onVote: 1}}", "has no option 'onVote'; one of oneVote"),
        ("cluster: {profile: fast, engine: raftos}\ntimeline: [{grow: 1}]", "grow is not for engine raftos-repaired"),
    ],
)
def test_what_it_cannot_do_is_refused(text, problem):
    with pytest.raises(UsageError, match=problem):
        scenario_of(text)
