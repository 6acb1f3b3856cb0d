"""Processes are killed under clients of the REST door: clients carry on or fail cleanly, and watches tell the truth."""

import asyncio
import os
import re
import signal
from collections.abc import Iterator
from functools import partial

import aiohttp
import pytest

from cluster.proc.world import ProcWorld
from cluster.world.interface import eventually
from tests.kubectl.kubectl import Kubectl, cluster
from tests.kubectl.restclients import Client, connection, wrong_with
from tests.kubectl.row import row, until
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.proc

NAME = "kills"
CLIENTS, GROUPS = 100, 10
SLOW = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: slow}
spec:
  replicas: 2
  selector: {matchLabels: {app: slow}}
  template:
    metadata: {labels: {app: slow}}
    spec: {nodeSelector: {kills: are-over}, containers: [{name: c, image: nginx}]}
"""


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubectl]:
    with cluster(tmp_path_factory.mktemp(NAME), "--masters", "3", name=NAME) as one:
        yield one


def act(kubectl: Kubectl, what: str, *names: str) -> None:
    """crash, restart, pause or resume these hosts."""

    async def each() -> None:
        world = await ProcWorld.connect(kubectl.shell.home)
        for name in names:
            await getattr(world, what)(name)
        await world.close()

    asyncio.run(each())


def states(kubectl: Kubectl) -> dict[str, str]:
    """Each host's state."""
    return {name: host["state"] for name, host in kubectl.shell.control("status")["hosts"].items()}


def kill_leader(kubectl: Kubectl) -> None:
    while (done := kubectl.shell.attempt("kill", "leader:store")).status:
        assert "no leader now" in done.error  # an election is under way


def revive(kubectl: Kubectl) -> None:
    """Whoever is down comes back, and is ready."""
    act(kubectl, "restart", *(name for name, state in states(kubectl).items() if state != "running"))
    for i in range(3):
        kubectl.check(until(f"--context {NAME}-master-{i} get --raw /readyz", "^ok"))


def test_a_live_apiserver_answers_at_the_balancers_address(kubectl: Kubectl) -> None:
    """Killed or standing still: the next command finds another master, and none has to be repeated."""
    act(kubectl, "crash", "apiserver-0")
    kubectl.check(row("get nodes", "worker-0"))
    act(kubectl, "pause", "apiserver-1")
    kubectl.check(row("get nodes", "worker-0"))
    act(kubectl, "resume", "apiserver-1")
    revive(kubectl)


def test_a_rollout_is_followed_over_the_death_of_its_apiserver(kubectl: Kubectl) -> None:
    kubectl.check(row("apply -f -", "slow created", stdin=SLOW))
    status = kubectl.start("rollout", "status", "deployment/slow", "--timeout=5m")
    watch = kubectl.start("get", "deployment", "slow", "-w", "-o", "jsonpath={.metadata.resourceVersion}{'\\n'}")
    assert status.stdout is not None
    assert watch.stdout is not None
    assert "Waiting" in status.stdout.readline()
    assert watch.stdout.readline().strip().isdecimal()
    kill_leader(kubectl)
    revive(kubectl)  # an apiserver is not ready without its own member
    for i in range(3):  # whichever carries the connections
        act(kubectl, "crash", f"apiserver-{i}")
        act(kubectl, "restart", f"apiserver-{i}")
        kubectl.check(until(f"--context {NAME}-master-{i} get --raw /readyz", "^ok"))
    kubectl.check(row("label node worker-0 kills=are-over", "labeled"))
    out, error = status.communicate(timeout=PATIENCE)
    assert status.returncode == 0, out + error
    assert "successfully rolled out" in out
    shown, complaint = watch.communicate(timeout=PATIENCE)  # kubectl's get -w ends with its connection
    revisions = [int(line) for line in re.findall(r"^\d+$", shown, re.MULTILINE)]
    assert revisions == sorted(set(revisions))
    assert "panic" not in complaint
    revive(kubectl)


@pytest.mark.soak
def test_a_hundred_clients_get_true_answers(kubectl: Kubectl) -> None:
    """Each watches what ten of them write, while an apiserver and the store's leader are killed: no event is skipped,
    none comes twice or out of order, and what was acknowledged is there."""
    asyncio.run(_hundred(kubectl))


async def _hundred(kubectl: Kubectl) -> None:
    server, tls = connection(kubectl.config, kubectl.folder)
    connector = aiohttp.TCPConnector(limit=0, ssl=tls)
    timeout = aiohttp.ClientTimeout(total=None)
    async with aiohttp.ClientSession(server, connector=connector, timeout=timeout) as session:
        clients = [Client(session, number, GROUPS) for number in range(CLIENTS)]
        done = asyncio.Event()
        watching = [asyncio.ensure_future(client.watch()) for client in clients]
        writing = [asyncio.ensure_future(client.write(done, 3.0)) for client in clients]
        try:
            await _all_write(clients, 2)
            crashes = [partial(act, kubectl, "crash", f"apiserver-{i}") for i in range(3)]
            for strike in (partial(kill_leader, kubectl), *crashes):
                await asyncio.to_thread(strike)
                await _all_write(clients, 1)
                await asyncio.to_thread(revive, kubectl)
                await _all_write(clients, 1)
                if strike in crashes and any(client.seen.breaks for client in clients):
                    break  # the balancer had chosen this one
            done.set()
            await asyncio.gather(*writing)
            goal = {group: _newest(clients, group) for group in range(GROUPS)}
            await eventually(
                lambda: all(client.seen.revision >= goal[client.group] for client in clients), within=PATIENCE
            )
        finally:
            for task in (*watching, *writing):
                task.cancel()
            await asyncio.gather(*watching, *writing, return_exceptions=True)
    assert sum(client.seen.breaks for client in clients) > 0, "no client lost a connection: nothing was shown"
    wrong = [f"{client.writes.name}: {text}" for client in clients for text in wrong_with(client, clients)]
    assert not wrong, "\n".join(wrong[:20])


def _newest(clients: list[Client], group: int) -> int:
    """The last revision that was acknowledged in a group."""
    return max(revision for c in clients if c.group == group for revision in c.writes.acknowledged)


async def _all_write(clients: list[Client], times: int) -> None:
    """Until each has been acknowledged so many writes more."""
    goal = [len(client.writes.acknowledged) + times for client in clients]
    pairs = list(zip(clients, goal, strict=True))
    try:
        await eventually(lambda: all(len(c.writes.acknowledged) >= wanted for c, wanted in pairs), within=PATIENCE)
    except AssertionError:
        late = [c.writes for c, wanted in pairs if len(c.writes.acknowledged) < wanted]
        pytest.fail(f"{len(late)} clients cannot write any more, such as {late[0]}")


def test_an_apiserver_that_gets_sigterm_ends_its_watches_as_one_does(kubectl: Kubectl) -> None:
    """SIGTERM: kubectl's watch is over without an error, and the process is gone by itself."""
    watch = kubectl.start("--context", f"{NAME}-master-2", "get", "ns", "-w", "-o", "name")
    assert watch.stdout is not None
    assert watch.stdout.readline().startswith("namespace/")
    # kubectl prints its list before it opens the watch. Only a later change shows that the watch is open.
    kubectl.shell.run("create", "namespace", "later")
    assert "namespace/later\n" in watch.stdout
    asyncio.run(_told_to_end(kubectl, "apiserver-2"))
    out, error = watch.communicate(timeout=PATIENCE)
    assert watch.returncode == 0, out + error
    assert error == ""
    assert states(kubectl)["apiserver-2"] == "exit 0"


async def _told_to_end(kubectl: Kubectl, name: str) -> None:
    world = await ProcWorld.connect(kubectl.shell.home)
    os.kill((await world.status())["hosts"][name]["pid"], signal.SIGTERM)
    await world.wait_ended(name)
    await world.close()
