"""Every incident, in the simulator: it causes its symptom, waiting does not mend it, and its remedy does.

Each ten of `--seeds` beyond the first ten add a run of each with other places, which waits until pods are evicted.
"""

import asyncio
import json
import shlex

import pytest

from capstan.execution.cluster_hosts import start_cluster_hosts, wait_nodes_ready
from capstan.execution.standing import StandingContext
from capstan.gym import shop
from capstan.gym.catalogue import GRADES, catalogue
from capstan.gym.health import examine
from capstan.gym.round import Answer, Round
from capstan.gym.strike import draw_places, strike
from capstan.nemesis.actions.objects import write_all
from capstan.nemesis.injector import Injector
from cluster.sim import SimWorld
from cluster.topology import workers
from tests.capstan.cli.seat import Seat

pytestmark = pytest.mark.slow

BRIEFLY = 1.0
"""Seconds in which a healthy cluster passes its check."""


def pytest_generate_tests(metafunc):
    metafunc.parametrize("draw", range(max(1, metafunc.config.getoption("--seeds") // 10)))


async def type_in(line, context, seat, played, machines):
    """A command of a remedy. The simulator has no HTTPS, so kubectl's words go to the built-in commands."""
    client, store = await context.client(), await context.store()
    match shlex.split(line.replace(" -n shop", "")):
        case ["capstan", "gym", "repair", part, place]:
            (rule,) = played.repair(part, place, machines, context.world.time())
            await context.world.heal(rule)
        case ["capstan", "store", "quota", size]:
            await store.quota(int(size))
        case ["capstan", "store", "alarm", action]:
            await store.alarm(action)
        case ["capstan", action, *targets]:
            await Injector(context).inject({action: targets})
        case ["kubectl", "patch", kind, name, "-p", patch]:
            change = {"object": f"{kind}/{name}", "namespace": "shop", "patch": json.loads(patch)}
            await Injector(context).inject({"patch": change})
        case ["kubectl", "uncordon", *nodes]:
            for node in nodes:
                await client.patch("Node", node, {"spec": {"unschedulable": None}})
        case ["kubectl", "taint", "node", node, removal]:
            taints = (await client.get("Node", node))["spec"]["taints"]
            await client.patch("Node", node, {"spec": {"taints": [t for t in taints if f"{t['key']}-" != removal]}})
        case ["kubectl", *words]:
            await seat.good(*words, "-n", "shop")


async def play(context, name, seat, thorough):
    world, incident = context.world, catalogue().incidents[name]
    machines = {host: status.machine for host, status in (await world.host_statuses()).items()}
    played = Round(name, 0, 0, 0, await draw_places(context, incident), struck=world.time())
    played.rules = await strike(context, incident, played.drawn)

    async def check(within):
        found = await examine(context, within)
        played.examined(found, world.time(), world.time())
        return found

    if thorough:
        await check(15)
        assert played.recovered is None, f"{name}: a check at once took it for mended"
    await asyncio.sleep(120 if thorough else 20 if incident.symptom == "nodes" else 5)
    assert incident.symptom in await check(15 if thorough else BRIEFLY), name
    assert played.answer(Answer(incident.cause, played.incident.places), machines, world.time()), name
    assert played.outcome == "open", name
    for line in played.incident.remedy:
        await type_in(line, context, seat, played, machines)
    await asyncio.sleep(3)
    assert await check(40) == [], name
    assert played.outcome == "solved", name


@pytest.mark.soak(grade=["medium", "hard"])
@pytest.mark.parametrize("grade", GRADES)
def test_each_incident_shows_its_symptom_until_its_remedy(grade, draw, monkeypatch, capsys):
    async def play_all(context):
        await start_cluster_hosts(context.world, shop.SPEC)
        client = await context.client()
        await wait_nodes_ready(client, workers(shop.SPEC))
        await write_all(client, shop.objects(), grade)
        await asyncio.sleep(5)
        assert await examine(context, BRIEFLY) == []
        for name, incident in catalogue().incidents.items():
            if incident.grade == grade:
                context.seed += 100
                await play(context, name, Seat(client, monkeypatch, capsys), draw > 0)
                for app in shop.APPS:
                    await client.scale("Deployment", app, shop.NAMESPACE, shop.REPLICAS)
                await asyncio.sleep(1)

    with SimWorld(draw, keep_records=False, tolerate_exits=True) as world:
        world.run(play_all(StandingContext(world, shop.SPEC, draw)))
