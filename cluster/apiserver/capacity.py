"""An apiserver that handles only so many objects in a second. The model is Capstan's own.

A request costs one object, and a list as many more as it returns. Requests get their turn in the order in which they
come. Priority ends at the seats of `flowcontrol.py`: a Lease has a seat at once, and then waits behind every list that
has one too. The seats bound the queue, and a request leaves it when its time is over.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from cluster.apiserver.auth.bus_users import user_of_host
from cluster.apiserver.call import SHARE, Call
from cluster.apiserver.config import CapacityConfig
from cluster.apiserver.flowcontrol import CATCH_ALL, SYSTEM, WORKLOAD, FlowController
from cluster.config.spec import Timing
from cluster.faults.rules import POD
from cluster.journal.decisions.overload import CAPACITY, OVERLOADED, lists_of
from cluster.journal.decisions.values import Decision, record
from cluster.world.host import Address, Host


class Capacity:
    def __init__(self, host: Host, config: CapacityConfig, timing: Timing) -> None:
        workload = replace(WORKLOAD, seats=config.workload_seats)
        further = [replace(WORKLOAD, name=name, seats=seats) for name, seats in config.level_seats.items()]
        self.flow_control = FlowController((SYSTEM, workload, CATCH_ALL, *further))
        self._host = host
        self._config = config
        self._turn = asyncio.Lock()
        self._queued: Counter[Address] = Counter()
        """The objects for which each client waits."""
        self._too_long = SHARE * min(timing.request_timeout, timing.leader_renew_deadline / 2)
        """The seconds of waiting after which the least patient component's request fails."""
        self._is_overloaded = False

    def applies_to(self, client: Address, verb: str) -> bool:
        return verb != "watch" and client not in self._config.exempt

    async def serve(self, call: Call, handle: Callable[[], Awaitable[Any]]) -> Any:
        """A write waits before it has any effect. A list waits afterwards, when its length is known."""
        if call.verb != "list":
            await self._work(call.client, 1)
            return await handle()
        answer = await handle()
        await self._work(call.client, 1 + len(answer["items"]))
        return answer

    async def _work(self, client: Address, objects: int) -> None:
        work = Counter({client: objects})
        self._queued += work
        self._record_change()
        try:
            async with self._turn:
                await asyncio.sleep(objects / self._config.objects_per_second)
        finally:
            self._queued -= work
        self._record_change()

    def _record_change(self) -> None:
        """An overload ends at half of the backlog at which it begins, or else each request could be recorded."""
        backlog = self._queued.total() / self._config.objects_per_second
        if not self._is_overloaded and backlog > self._too_long:
            self._is_overloaded = True
            record(self._host, self._overload(backlog))
        elif self._is_overloaded and backlog < self._too_long / 2:
            self._is_overloaded = False
            record(self._host, Decision(CAPACITY, "apiserver-caught-up"))

    def _overload(self, backlog: float) -> Decision:
        """Returns the record of an overload.

        Its cause is the client that asks for most, among those of the user with the largest share."""
        by_user: dict[str, Counter[Address]] = {}
        for client, objects in self._queued.items():
            by_user.setdefault(user_of_host(client).name, Counter())[client] = objects
        user = max(by_user, key=lambda name: by_user[name].total())
        heaviest, _ = by_user[user].most_common(1)[0]
        facts = {
            "seconds": backlog,
            "capacity": self._config.objects_per_second,
            "user": user,
            "share": by_user[user].total() / self._queued.total(),
        }
        because = (lists_of(heaviest),) if heaviest.startswith(POD) else ()
        return Decision(CAPACITY, OVERLOADED, facts, because, waits=True)
