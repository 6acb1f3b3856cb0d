"""Ambushes on changes of the members. They go to the leader's raft node directly, because the admin service would
refuse most of them while members are silent."""

import asyncio
from functools import partial

from capstan.execution.inspection.member import Change
from capstan.nemesis.actions.ambush.scene import MissedError, Scene
from cluster.topology import store_spec
from store.raft import confchange
from store.raft.messages import Configuration
from store.raft.node import ChangeRefusedError

MAX_MEMBERS = 9


async def joint(scene: Scene) -> None:
    """A voter is replaced through a joint configuration, and the leader is cut off with the new member at once. The
    others may then decide without the change."""
    new = await _learner(scene)
    await scene.pick_delay(0.02, 0.3)
    leader = await scene.leader()
    name = leader.host.name
    if not (followers := [voter for voter in leader.configuration.voters if voter != name]):
        raise MissedError("had no follower to replace")
    old = scene.rng.choice(followers)
    await _change(scene, partial(confchange.with_voter_replaced, old=old, new=new), 1.2)
    others = [voter for voter in followers if voter != old]
    await scene.cut((name, new, *scene.rng.sample(others, max(0, len(others) // 2 - 1))))
    scene.hit(name, f"was cut off with {new} right after it had proposed that in the place of {old}")
    await scene.wait(3, 7)


async def old_majority(scene: Scene) -> None:
    """A follower is down while two members join. Then it is cut off with one other member, and the two are a majority
    of the old configuration only."""
    name, away, other = await scene.three()
    await scene.power_off(away)
    for _ in range(2):
        await _promote(scene, await _learner(scene), 2.0)
    await asyncio.sleep(scene.rng.uniform(0.5, 1.5))
    await scene.boot(away)
    await asyncio.sleep(scene.rng.uniform(0.1, 1.0))
    leader = scene.inspector.leader()
    if leader is None or len(leader.configuration.voters) < 5 or leader.host.name == away:
        raise MissedError("had no leader of five voters after they had joined")
    mate = scene.rng.choice([voter for voter in (name, other) if voter != leader.host.name])
    await scene.cut((away, mate))
    scene.hit(away, f"was cut off with {mate} after it had missed two new members")
    await scene.wait(4, 8)


async def two_changes(scene: Scene) -> None:
    """A leader is cut off with two learners, and is asked to promote both. After the first promotion it has no
    majority. With both it would have one without the other two members."""
    await scene.leader(three=True)
    new = [await _learner(scene), await _learner(scene)]
    await asyncio.sleep(scene.rng.uniform(0.2, 0.6))
    leader = await scene.leader(three=True)
    if set(leader.configuration.learners) != set(new):
        raise MissedError("had other learners")
    end = scene.world.time() + 6 * scene.timeout
    await scene.cut((leader.host.name, *new))
    scene.hit(leader.host.name, f"was cut off with {new[0]} and {new[1]}, and asked to promote both")
    try:
        for name in new:
            await _promote(scene, name, 3 * scene.timeout)
    except MissedError:
        pass  # a correct leader refuses the second one
    await asyncio.sleep(max(0.0, end - scene.world.time()))


async def _learner(scene: Scene) -> str:
    """Starts a new member, adds it as a learner, and returns its name."""
    context = scene.context
    if len(context.members) >= MAX_MEMBERS:
        raise MissedError(f"had {MAX_MEMBERS} members already")
    number = context.next_member()
    name, machine = f"store-{number}", f"master-{number}"
    context.add_member(name, machine)
    await scene.world.start(name, machine, context.store_options(store_spec(context.spec)))
    await _change(scene, partial(confchange.with_learner, name=name), 1.2)
    return name


async def _promote(scene: Scene, name: str, seconds: float) -> None:
    await _change(scene, partial(confchange.with_learner_promoted, name=name), seconds)


async def _change(scene: Scene, change: Change, seconds: float) -> None:
    """Proposes a change until a leader takes it. Raises MissedError after `seconds`."""

    def of_present_members(current: Configuration) -> Configuration:
        target = change(current)
        if any(name not in scene.context.members for name in target.members):
            raise ChangeRefusedError("another action has removed one of them")
        return target

    for _ in range(round(seconds / 0.02)):
        leader = scene.inspector.leader()
        if leader is not None and leader.change_members(of_present_members):
            return
        await asyncio.sleep(0.02)
    raise MissedError(f"took no change of its members within {seconds:.2f} s")
