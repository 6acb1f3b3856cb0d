"""Ambushes on votes, on new leaders, and on the lease under which a leader answers reads."""

import asyncio

from capstan.nemesis.actions.ambush.reads import across_election
from capstan.nemesis.actions.ambush.scene import VOTES, WRITES, MissedError, Scene
from cluster.faults.rules import Delay, DiskFault, Loss, Partition


async def provoked(scene: Scene, kind: str, chance: float) -> tuple[str, str]:
    """Waits for a moment and reserves its member. With that chance it first cuts the leader off, for an election."""
    leader = scene.inspector.leader()
    if scene.rng.random() < chance and leader is not None and scene.is_free(leader.host.name):
        await scene.cut((leader.host.name,), timeouts=3)
    member, candidate = await scene.moment(kind, "", 4 * scene.timeout)
    scene.reserve(member)
    return member, candidate


async def vote(scene: Scene) -> None:
    """A member loses power right after its vote, and its candidate is cut off. It must not vote again in that term."""
    if scene.rng.random() < 0.6:  # late requests lead to several candidates in one term
        late = scene.timeout * scene.rng.choice((0.3, 1.0))
        await scene.install(Delay(kinds=("raft.vote",), seconds=late, distribution="exponential"), 6)
    voter, candidate = await provoked(scene, "vote", 1.0)
    await scene.pick_delay(0.0, 0.0, 0.0004, 0.002)
    await scene.power_off(voter)
    scene.hit(voter, f"lost power right after its vote for {candidate}")
    await scene.pick_delay(0.002, 0.02)
    if scene.rng.random() < 0.5:
        await scene.cut((candidate,))
    await scene.boot(voter)
    await scene.wait(2, 5)


async def leader(scene: Scene) -> None:
    """A new leader is cut off or loses power, before or just after its first entry."""
    name, _ = await provoked(scene, "leader", 1.0)
    await scene.pick_delay(0.0, 0.0008, 0.0015, 0.004)
    if scene.rng.random() < 0.5:
        await scene.power_off(name)
        scene.hit(name, "lost power right after its election")
        await scene.pick_delay(0.02, 0.3, 1.0)
    else:
        others = scene.others(name)
        await scene.cut((name, *scene.some(others, len(others) // 2)))
        scene.hit(name, "was cut off right after its election")
        await scene.wait(1, 5)


async def rivals(scene: Scene) -> None:
    """Two candidates of one term request the vote of the old leader, which is paused until then. It loses power between
    the two requests."""
    voter, one, other = await scene.three()
    await scene.install(Partition(src=(one,), dst=(other,), kinds=VOTES))
    await scene.reboot(voter)
    await asyncio.sleep(0.01)
    await scene.pause(voter)
    await scene.wait(2.0, 2.6)
    late = scene.rng.uniform(1.05, 1.5) * scene.timeout
    await scene.install(Delay(src=(other,), dst=(voter,), kinds=("raft.vote",), seconds=late), 0.1 / scene.timeout)
    is_slow = scene.rng.random() < 0.7  # then an answer that does not wait for the sync arrives long before it
    slow = [await scene.install(DiskFault(src=(voter,), way="slow", seconds=0.015))] if is_slow else []
    await scene.resume(voter)
    await scene.moment("vote", voter, scene.timeout)
    await scene.moment("leader", one, 0.08)
    await scene.cut((one,))
    await scene.heal(*slow)
    await scene.reboot(voter, lose_all=is_slow)
    scene.hit(voter, f"lost power between the requests of {one} and {other} for its vote")
    await scene.wait(2.5)


async def read(scene: Scene) -> None:
    """A leader is cut off with a minority right after a commit, before a follower learns of it. Neither it nor the next
    leader may then answer a read with an older state."""
    name = (await scene.leader()).host.name
    await scene.moment("commit", name, scene.timeout)
    others = scene.others(name)
    side = (name, *scene.some(others, (len(others) - 1) // 2))
    await scene.cut(side)
    scene.hit(name, "was cut off right after a commit")
    if scene.rng.random() < 0.5:
        await scene.install(DiskFault(src=tuple(scene.others(*side)), way="slow", seconds=0.2))
    await across_election(scene, name, scene.rng.uniform(2, 4))


async def lease(scene: Scene) -> None:
    """A follower without contact to the leader stands for election. The other follower has just answered the leader,
    or has just restarted. If it votes, the leader is cut off at once, so that it still trusts its lease."""
    name, voter, rival = await scene.three()
    await scene.install(Loss(dst=(name,), kinds=WRITES), 5)  # or else the rival's log would be too old
    await asyncio.sleep(0.02)
    await scene.cut((rival,), (name,), 5)
    if scene.rng.random() < 0.5:
        await _just_before_election(scene, rival)
        await scene.cut((name,), (voter,), 1.5)
        await scene.reboot(voter)
    scene.hit(rival, f"was cut off from {name} alone while that held a lease")
    if await scene.comes("vote", voter, 3 * scene.timeout):
        await scene.cut((name,))
        scene.hit(name, f"was cut off right after the vote of {voter}")
        await across_election(scene, name, 1)


async def _just_before_election(scene: Scene, name: str) -> None:
    end = scene.world.time() + 3 * scene.timeout
    while scene.world.time() < end and (member := scene.inspector.running(name)) is not None:
        left = member.until_election()
        if 0 < left < 0.04:
            return
        # A member that has become the leader meanwhile has no election ahead.
        await asyncio.sleep(max(0.005, min(left / scene.inspector.fastest - 0.04, end - scene.world.time())))


async def transfer(scene: Scene) -> None:
    """The leadership is handed to a member whose election the leader does not notice."""
    name, voter, heir = await scene.three()
    await asyncio.sleep(scene.rng.uniform(0, 0.05))
    await scene.install(Partition(src=(heir, voter), dst=(name,), both=False, kinds=VOTES), 2)
    member = scene.inspector.running(name)
    if member is None or not member.hand_over(heir):
        raise MissedError(f"did not begin to hand the leadership to {heir}")
    await scene.moment("vote", voter, scene.timeout)
    await scene.cut((name,))
    scene.hit(name, f"was cut off while it handed over to {heir}")
    await across_election(scene, name, 1)
