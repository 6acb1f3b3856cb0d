"""The steps of an ambush: waiting for a moment, cutting links, cutting the power, and undoing all of that."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress

from capstan.execution.inspection.inspector import Inspector
from capstan.execution.inspection.member import InspectedMember
from capstan.nemesis.actions.action import ActionContext
from capstan.nemesis.actions.process import restart_stopped
from cluster.base.errors import StatusError
from cluster.bus import refusals
from cluster.faults.rules import Partition, Rule

VOTES = ("raft.vote", "raft.prevote")
WRITES = ("store.put*", "store.txn*", "store.update*", "store.delete*")
KEY = b"/inspected/ambush"
PATIENCE = 1.0
"""Seconds for which an ambush waits for members that it can use."""


class MissedError(Exception):
    """The moment did not come. The text says why, and continues the words "the store"."""


class Scene:
    """One ambush. `timeout` is the scale of the members' election timeouts, by which all waits are measured."""

    def __init__(self, act: ActionContext, inspector: Inspector) -> None:
        self.context = act.context
        self.inspector = inspector
        self.world = inspector.world
        self.rng = act.rng
        self.timeout = max(member.config.election_scale for member in inspector.members.values())
        self.hits: list[tuple[str, str, int, int]] = []
        self._tears = act.arg("disk") != "synced"
        self._rules: list[str] = []
        self._reserved: list[str] = []
        self._stopped: list[str] = []
        self._paused: list[str] = []
        self._writes: list[asyncio.Task[None]] = []

    def hit(self, member: str, effect: str) -> None:
        """Records that the moment came, and what happened to a member then."""
        self.hits.append((member, effect, 1, 0))

    async def clear(self) -> None:
        """Undoes all that is still in force."""
        self.inspector.reserved.difference_update(self._reserved)
        for task in self._writes:
            task.cancel()
        await self.heal(*self._rules)
        await self.resume(*self._paused)
        await self.boot(*self._stopped)

    # ── members ──────────────────────────────────────────────────────────────────────────────────────────────

    def others(self, *names: str) -> list[str]:
        return [name for name in self.context.members if name not in names]

    def some(self, names: Sequence[str], most: int) -> list[str]:
        return self.rng.sample(names, self.rng.randint(0, max(0, most)))

    def is_free(self, name: str) -> bool:
        """Returns whether the member runs, and no other ambush uses it."""
        return self.inspector.running(name) is not None and name not in self.inspector.reserved

    def reserve(self, *names: str) -> None:
        """Keeps other ambushes away from these members. Raises MissedError if one is not free."""
        if taken := next((name for name in names if not self.is_free(name)), ""):
            raise MissedError(f"had another fault on {taken}")
        self.inspector.reserved.update(names)
        self._reserved += names

    async def leader(self, three: bool = False) -> InspectedMember:
        """Waits for a free leader, or for one of `three` free voters. Raises MissedError if there is none soon."""
        for _ in range(10):
            if (leader := self.inspector.leader()) is not None and self.is_free(leader.host.name):
                voters = leader.configuration.voters
                if not three:
                    return leader
                if len(voters) != 3 or leader.host.name not in voters:
                    raise MissedError(f"had {len(voters)} voters, and this way needs three")
                if not leader.configuration.outgoing and all(map(self.is_free, voters)):
                    return leader
            await asyncio.sleep(PATIENCE / 10)
        raise MissedError(f"had no leader{' with two followers' * three} that other faults left alone")

    async def three(self) -> tuple[str, str, str]:
        """Reserves the leader and both followers of a store of three voters, and returns them."""
        leader = await self.leader(three=True)
        one, other = self.rng.sample([name for name in leader.configuration.voters if name != leader.host.name], 2)
        self.reserve(leader.host.name, one, other)
        return leader.host.name, one, other

    # ── waiting ──────────────────────────────────────────────────────────────────────────────────────────────

    async def comes(self, kind: str, member: str, seconds: float) -> tuple[str, str] | None:
        """Waits for a moment of a member, or of any if `member` is empty. Returns None after `seconds`."""
        end = self.world.time() + seconds
        while (left := end - self.world.time()) > 1e-9:
            future = self.inspector.moment(kind)
            await asyncio.wait((future,), timeout=left)
            if future.done() and member in ("", future.result()[0]):
                return future.result()
        return None

    async def moment(self, kind: str, member: str, seconds: float) -> tuple[str, str]:
        """Waits like `comes`, but raises MissedError."""
        if (found := await self.comes(kind, member, seconds)) is None:
            what = "new leader" if kind == "leader" else kind
            raise MissedError(f"had no {what}{member and f' on {member}'} within {seconds:.2f} s")
        return found

    async def wait(self, low: float, high: float = 0.0) -> None:
        """Waits for `low` election timeouts, or for a random number of them up to `high`."""
        await asyncio.sleep((self.rng.uniform(low, high) if high else low) * self.timeout)

    async def pick_delay(self, *seconds: float) -> None:
        await asyncio.sleep(self.rng.choice(seconds))

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    async def install(self, rule: Rule, timeouts: float = 0.0) -> str:
        """Installs a rule for so many election timeouts, and at most until the ambush ends."""
        self._rules.append(await self.world.fault(rule, duration=timeouts * self.timeout))
        return self._rules[-1]

    async def heal(self, *rules: str) -> None:
        for rule in rules:
            await self.world.heal(rule)

    async def cut(self, side: Sequence[str], away: Sequence[str] = (), timeouts: float = 0.0) -> str:
        """Cuts members off from others, by default from all. Clients still reach both sides."""
        away = away or self.others(*side)
        if not away:
            raise MissedError("had no other member")
        return await self.install(Partition(src=tuple(side), dst=tuple(away)), timeouts)

    async def power_off(self, *names: str, lose_all: bool = False) -> None:
        for name in self._existing(names):
            self._stopped.append(name)
            # Only the member ends, so its machine would refuse for it. Clients have to go on waiting for their answers.
            await self.install(Partition(src=(name,), kinds=(refusals.KIND,), both=False))
            await self.world.crash(name, lose_unsynced=lose_all or not self._tears)

    async def boot(self, *names: str) -> None:
        await restart_stopped(self.context, names)
        self._stopped = [name for name in self._stopped if name not in names]

    async def reboot(self, name: str, *, lose_all: bool = False) -> None:
        await self.power_off(name, lose_all=lose_all)
        await self.boot(name)

    async def pause(self, name: str) -> None:
        self._paused.append(name)
        await self.world.pause(name)

    async def resume(self, *names: str) -> None:
        for name in self._existing(names):
            await self.world.resume(name)
        self._paused = [name for name in self._paused if name not in names]

    def _existing(self, names: Sequence[str]) -> list[str]:
        """Leaves out the members that another action has removed meanwhile."""
        return [name for name in names if name in self.context.members]

    def write(self, size: int = 0) -> asyncio.Task[None]:
        """Sends a write to the present leader. A large one gets a message of its own if `maxAppendBytes` is small."""

        async def put() -> None:
            store = await self.context.store()
            with suppress(StatusError):
                await store.put(KEY, bytes(size), timeout=0.3)

        self._writes.append(asyncio.ensure_future(put()))
        return self._writes[-1]

    async def meet(self, leader: str) -> None:
        """Makes the leader known to the client of `write`, which would otherwise spend its time on finding it."""
        with suppress(StatusError):
            await (await self.context.store()).status(leader, timeout=0.05)


Way = Callable[[Scene], Awaitable[None]]
