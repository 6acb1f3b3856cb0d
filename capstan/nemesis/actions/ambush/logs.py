"""Ambushes on entries: while they are written, when they are committed, and when a later leader overwrites them."""

import asyncio

from capstan.nemesis.actions.ambush.elections import provoked
from capstan.nemesis.actions.ambush.scene import WRITES, MissedError, Scene
from cluster.faults.rules import Delay, DiskFault, Duplicate, Loss, Partition


async def append(scene: Scene) -> None:
    """A follower loses power between an append and its sync, often together with the leader."""
    scene.write()
    follower, _ = await provoked(scene, "append", 0.5)
    leader = scene.inspector.leader()
    await scene.pick_delay(0.0, 0.0003, 0.001, 0.002)
    await scene.reboot(follower)
    scene.hit(follower, "lost power right after an append")
    if leader is not None and scene.is_free(leader.host.name) and scene.rng.random() < 0.7:
        await scene.power_off(leader.host.name)
        scene.hit(leader.host.name, "lost power with it")
        await scene.pick_delay(0.02, 0.3, 1.0)


async def commit(scene: Scene) -> None:
    """A bare majority commits an entry, part of it with slow disks, and loses power. Those with slow disks return
    first, and form a majority with the members that never had the entry."""
    leader = await scene.leader()
    name, voters = leader.host.name, leader.configuration.voters
    others = [other for other in voters if other != name and scene.is_free(other)]
    without = scene.rng.sample(others, min((len(voters) - 1) // 2, len(others)))
    having = [other for other in others if other not in without]
    slow, rest = ([name], having) if not having or scene.rng.random() < 0.5 else (having, [name])
    scene.reserve(*slow, *rest)
    rules = [await scene.cut((name, *having), without)] if without else []
    rules.append(await scene.install(DiskFault(src=tuple(slow), way="slow", seconds=3 * scene.timeout)))
    scene.write()
    early = await scene.comes("commit", name, scene.timeout / 2)
    await scene.power_off(*slow, *rest)
    scene.hit(name, f"lost power with its majority {'right after a commit' if early else 'while that was syncing'}")
    await scene.heal(*rules)
    await scene.boot(*slow)
    if early:
        await scene.wait(2, 5)


async def overwrite(scene: Scene) -> None:
    """A follower with a slow disk is still writing entries of an old leader, which has lost them. The next leader
    overwrites these entries before that sync ends, and must not commit because of the answer to the old ones. Then
    both lose power."""
    old, follower, next = await scene.three()
    await scene.meet(old)
    timeout, long = scene.timeout, 3.2 * scene.timeout
    cut = await scene.cut((next,), (old, follower), 1)
    lame, sync = [await scene.install(DiskFault(src=(name,), way="slow", seconds=long)) for name in (old, follower)]
    writes = [scene.write(), scene.write()]
    await scene.moment("append", follower, timeout / 2)
    synced = scene.world.time() + long
    await scene.moment("append", follower, timeout / 2)
    await scene.heal(lame, cut)
    await scene.reboot(old, lose_all=True)
    scene.hit(old, f"lost entries that {follower} was still writing")
    await asyncio.gather(*writes)
    await scene.moment("leader", next, synced - scene.world.time() - 0.01)
    cut = await scene.cut((next,), (follower,), 4)
    brief = await scene.install(DiskFault(src=(follower,), way="slow", seconds=timeout / 2))
    await scene.heal(sync)
    await asyncio.sleep(synced + 0.02 - scene.world.time())
    away = await scene.cut((old,))
    await scene.heal(cut)
    await asyncio.sleep(0.01)
    scene.write()
    await scene.moment("commit", next, timeout)
    await scene.power_off(next, follower, lose_all=True)
    scene.hit(next, f"lost power with {follower} right after it had committed other entries in their place")
    await scene.heal(brief, away)
    await scene.boot(follower)
    await scene.wait(3)


async def late_append(scene: Scene) -> None:
    """Entries that an old leader sent before a partition arrive after the next leader has committed others."""
    old, follower, next = await scene.three()
    await scene.meet(old)
    slow = await scene.install(Delay(src=(old,), dst=(follower,), kinds=("raft.append",), seconds=4 * scene.timeout))
    await scene.cut((next,), (old,))
    await asyncio.gather(scene.write(), asyncio.sleep(0.02))
    await scene.heal(slow)
    await scene.cut((old,), (follower,), 3)
    end = scene.world.time() + 5 * scene.timeout
    elected, _ = await scene.moment("leader", "", 4 * scene.timeout)
    scene.hit(follower, f"got entries of {old} after the election of {elected}")
    await asyncio.sleep(end - scene.world.time())


async def older_term(scene: Scene) -> None:
    """Figure 3.7 of the thesis. An entry of an earlier term reaches a majority under a later leader, which is cut off
    before an entry of its own term does. Then a member without the entry becomes leader."""
    first, *others = await scene.three()
    await scene.meet(first)
    cut = await scene.cut((first,))
    writing = scene.write(2500)
    second, _ = await scene.moment("leader", "", 5 * scene.timeout)
    if second not in others:
        raise MissedError(f"elected {second}, and not one of its followers")
    (between,) = [name for name in others if name != second]
    alone = await scene.cut((second,))
    await scene.heal(cut)
    await writing
    await scene.moment("leader", first, 6 * scene.timeout)
    await scene.moment("append", between, scene.timeout)
    cut = await scene.install(Partition(src=(first,), dst=(between,), both=False))
    await scene.comes("commit", first, 0.1)
    await scene.power_off(first)
    scene.hit(first, f"lost power when {between} had got its entry of an earlier term")
    await scene.heal(alone, cut)
    await scene.wait(4)


async def copies(scene: Scene) -> None:
    """Writes are applied, but their answers are lost. The leader loses power, before or after a snapshot, and then
    copies of the writes arrive."""
    leader = await scene.leader()
    name = leader.host.name
    scene.reserve(name)
    await scene.meet(name)
    spread = scene.rng.choice((0.1, 0.3, 1.0))
    rules = [
        await scene.install(Duplicate(dst=(name,), kinds=WRITES, probability=0.9, spread=spread)),
        await scene.install(Loss(src=(name,), kinds=tuple(f"{kind}.reply" for kind in WRITES))),
    ]
    await scene.moment("commit", name, 2 * scene.timeout)
    for_snapshot = leader.config.snapshot_entries + 2
    for _ in range(for_snapshot if for_snapshot < 30 and scene.rng.random() < 0.7 else 0):
        scene.write()
        await asyncio.sleep(0.004)
    await scene.pick_delay(0.0, 0.02, 0.02)
    # If the others lose power too, the next leader has nothing but its disk to recognize a copy by.
    others = list(filter(scene.is_free, scene.others(name))) if scene.rng.random() < 0.6 else []
    await scene.power_off(name, *others)
    scene.hit(name, "lost power after a commit whose answer was lost")
    for other in others:
        scene.hit(other, "lost power with it")
    await scene.heal(*rules)
    await scene.pick_delay(0.0, 0.02, 0.1)
