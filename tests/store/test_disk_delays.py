"""The backend of a member with a slow disk stalls as that of etcd 3.5.16 does, by the traces in its log."""

import asyncio
from types import SimpleNamespace

import pytest

from cluster.sim.loop import SimLoop
from store.slow_disk import APPLIED, READ_INDEX, UNLOCKED
from store.slow_disk.delays import DiskDelays


class Member:
    def __init__(self, leases):
        self.machine = SimpleNamespace(space=SimpleNamespace(revision=1), leases=[])
        self.machine.leases = [SimpleNamespace(id=number, ttl=15) for number in range(leases)]
        self.delays = DiskDelays(0.1, self.machine, lambda: None)
        self._handlers = {}
        self.delays.register(SimpleNamespace(serve=self._handlers.__setitem__))

    async def sync(self, seconds):
        self.delays.begin_sync(is_leader=True)
        await asyncio.sleep(seconds)
        self.delays.end_sync()

    def commit(self, lease_ends=0):
        del self.machine.leases[:lease_ends]
        self.machine.space.revision += 1
        self.delays.note_change()
        return self.machine.space.revision

    async def ask(self, kind, *body):
        return await self._handlers[kind](SimpleNamespace(body=list(body), deadline=0))

    async def seconds_until(self, kind, *body):
        began = asyncio.get_running_loop().time()
        await self.ask(kind, *body)
        return round(asyncio.get_running_loop().time() - began, 3)


def with_a_commit_under_way(main):
    """Syncs take 1 s, and `main` begins 0.5 s into a commit of 2 s."""

    async def run():
        member = Member(leases=3)
        await member.sync(1)
        await member.sync(1)
        member.commit()
        await asyncio.sleep(0.6)
        return await main(member)

    return SimLoop().run_until_complete(run())


@pytest.mark.parametrize(("lease_ends", "seconds"), [(0, 1.5), (1, 3.5), (3, 7.5)])
def test_each_end_of_a_lease_costs_a_commit_of_its_own(lease_ends, seconds):
    async def main(member):
        return await member.seconds_until(APPLIED, member.commit(lease_ends))

    assert with_a_commit_under_way(main) == seconds


def test_a_round_of_reads_does_not_wait_for_the_lock_but_a_read_does():
    async def main(member):
        return await member.seconds_until(APPLIED, 2), await member.seconds_until(UNLOCKED)

    assert with_a_commit_under_way(main) == (0, 1.5)


def test_a_read_index_leaves_out_what_was_committed_later():
    async def main(member):
        member.commit()
        await asyncio.sleep(1)
        member.commit()
        return [await member.ask(READ_INDEX, seconds) for seconds in (0.0, 0.5, 1.2)]

    assert with_a_commit_under_way(main) == [4, 3, 2]


def test_a_lease_does_not_expire_before_its_grant_is_applied():
    async def main(member):
        began = asyncio.get_running_loop().time()
        member.commit(lease_ends=3)
        member.machine.leases.append(SimpleNamespace(id=9, ttl=2))
        member.commit()
        await asyncio.sleep(3)
        await member.ask(APPLIED, member.commit(lease_ends=1))
        applied_at = asyncio.get_running_loop().time()
        await asyncio.sleep(2.2)
        return round(applied_at - began, 3), await member.seconds_until(UNLOCKED)

    assert with_a_commit_under_way(main) == (7.5, 1.9)


def test_the_commits_that_are_left_take_no_time_once_the_disk_has_recovered():
    async def main(member):
        revision = member.commit(lease_ends=3)
        await member.sync(0.01)
        return await member.seconds_until(APPLIED, revision)

    assert with_a_commit_under_way(main) == 0
