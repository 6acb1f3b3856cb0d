"""Flow control: which requests run now, which wait, and which get 429, with seats shared fairly between users.

Source: Kubernetes, "API Priority and Fairness", simplified.

    Each priority level has its own seats, so that users do not delay system components, nor anonymous requests users.
    system:masters are in no level: their requests always run.
    Within a level the user with the fewest seats is next; among equals, the one that was served longest ago.
    A request's width follows its work: a long list takes several seats.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from cluster.apiserver.auth.attributes import MASTERS, UNAUTHENTICATED, UserInfo
from cluster.base.errors import StatusError

RETRY_AFTER = 1
"""Seconds."""
OBJECTS_PER_SEAT, MAX_WIDTH = 1000, 10
"""A list takes one more seat for every 1000 objects, up to 10."""


@dataclass(frozen=True, slots=True)
class PriorityLevel:
    """`seats`: for running requests. `queue`: how many of one user may wait, `waiting`: of all users."""

    name: str
    seats: int
    queue: int
    waiting: int

    def __post_init__(self) -> None:
        if not (self.seats >= 1 and self.queue >= 0 and self.waiting >= 0):
            raise ValueError(f"level {self.name}: {self.seats} seats, queue {self.queue}, waiting {self.waiting}")


SYSTEM = PriorityLevel("system", 200, 100, 1000)
WORKLOAD = PriorityLevel("workload", 200, 50, 500)
CATCH_ALL = PriorityLevel("catch-all", 10, 10, 50)
LEVELS = (SYSTEM, WORKLOAD, CATCH_ALL)


def level_of(user: UserInfo) -> str:
    """ "" for users without limits."""
    if MASTERS in user.groups:
        return ""
    if "system:nodes" in user.groups or "system:serviceaccounts:kube-system" in user.groups:
        return SYSTEM.name
    if user.name.startswith(("system:kube-", "system:node:", "system:apiserver")):
        return SYSTEM.name
    return CATCH_ALL.name if UNAUTHENTICATED in user.groups or not user.groups else WORKLOAD.name


def width_of_list(objects: int) -> int:
    return min(MAX_WIDTH, 1 + objects // OBJECTS_PER_SEAT)


@dataclass(eq=False, slots=True)
class Ticket:
    """One request. `start` is called when a waiting request may run."""

    level: str
    flow: str
    width: int
    start: Callable[[], None]
    running: bool = False


@dataclass(slots=True)
class _Flow:
    held: int = 0
    waiting: deque[Ticket] = field(default_factory=deque)
    served: int = 0
    """The turn of its level in which it was served last."""


class _LevelQueues:
    """One level: its seats, and the queue of each user."""

    def __init__(self, level: PriorityLevel) -> None:
        self.level = level
        self.taken = 0
        self.waiting = 0
        self.turns = 0
        self.flows: dict[str, _Flow] = {}

    def acquire(self, ticket: Ticket) -> None:
        flow = self.flows.setdefault(ticket.flow, _Flow())
        if not self.waiting and self._fits(ticket):
            self._start(ticket, flow)
            return
        if len(flow.waiting) >= self.level.queue or self.waiting >= self.level.waiting:
            self._remove_if_idle(ticket.flow)
            raise too_many_requests()
        flow.waiting.append(ticket)
        self.waiting += 1

    def release(self, ticket: Ticket) -> None:
        flow = self.flows[ticket.flow]
        if ticket.running:
            flow.held -= ticket.width
            self.taken -= ticket.width
        else:
            flow.waiting.remove(ticket)
            self.waiting -= 1
        ticket.running = False
        self._remove_if_idle(ticket.flow)
        self._next()

    def _next(self) -> None:
        while self.waiting:
            candidates = [flow for flow in self.flows.values() if flow.waiting]
            flow = min(candidates, key=lambda each: (each.held, each.served))
            ticket = flow.waiting[0]
            if not self._fits(ticket):
                return  # it keeps its turn, else a wide request would wait for ever
            flow.waiting.popleft()
            self.waiting -= 1
            self._start(ticket, flow)
            ticket.start()

    def _fits(self, ticket: Ticket) -> bool:
        """A request that is wider than its level runs when the level is idle."""
        return self.taken + ticket.width <= self.level.seats or not self.taken

    def _start(self, ticket: Ticket, flow: _Flow) -> None:
        self.turns += 1
        flow.served = self.turns
        flow.held += ticket.width
        self.taken += ticket.width
        ticket.running = True

    def _remove_if_idle(self, name: str) -> None:
        flow = self.flows[name]
        if not flow.held and not flow.waiting:
            del self.flows[name]


class FlowController:
    """All levels, and how many watches each user has."""

    def __init__(self, levels: Iterable[PriorityLevel] = LEVELS, watches: int = 1000) -> None:
        """`watches`: how many one user may have at a time."""
        self._levels = {level.name: _LevelQueues(level) for level in levels}
        self._max_watches = watches
        self._watches: dict[str, int] = {}

    def acquire(self, user: UserInfo, width: int, start: Callable[[], None], level: str = "") -> Ticket | None:
        """None: the user has no limits. Else a ticket for `release`: if it is `running` the request may run now, else
        when `start` is called. TooManyRequests when the queue is full. A `level` that exists replaces the user's."""
        name = level if level in self._levels else level_of(user)
        if not name:
            return None
        ticket = Ticket(name, user.name, width, start)
        self._levels[name].acquire(ticket)
        return ticket

    def release(self, ticket: Ticket) -> None:
        """The request is done, or waits no longer. Starts the next ones."""
        self._levels[ticket.level].release(ticket)

    def acquire_watch(self, user: UserInfo) -> bool:
        """Count one more watch; False for a user without limits. Call `release_watch` after True. TooManyRequests."""
        if not level_of(user):
            return False
        count = self._watches.get(user.name, 0)
        if count >= self._max_watches:
            raise too_many_requests(f"user {user.name} has {count} open watches, the maximum")
        self._watches[user.name] = count + 1
        return True

    def release_watch(self, user: UserInfo) -> None:
        left = self._watches[user.name] - 1
        if left:
            self._watches[user.name] = left
        else:
            del self._watches[user.name]


def too_many_requests(why: str = "Too many requests, please try again later.") -> StatusError:
    return StatusError("TooManyRequests", why, {"retryAfterSeconds": RETRY_AFTER})
