"""Limits the rate of a client's requests, as client-go does with `--kube-api-qps` and `--kube-api-burst`.

Without a limit, two controllers that undo each other's work would load the apiserver with all that the machine gives.
A client has a bucket of at most `burst` tokens, which gains `qps` tokens a second, and each request takes one. A
request that finds none takes a future token and sleeps until that is there, so requests leave in the order in which
they came. With 20 a second and a burst of 30, 50 requests at once leave as 30 now, and then one every 50 ms.
"""

import asyncio
import math
from collections import OrderedDict, deque
from collections.abc import Callable

from cluster.api.meta import Object, name_of, uid_of
from cluster.client.events import MAX_CORRELATED, MAX_QUEUED

SPAM_BURST, SPAM_QPS = 25, 1 / 300
"""client-go sends so many Events about one object at once, and then one in five minutes."""
_ROUNDING = 1e-9


class TokenBucket:
    """It begins full, and follows the clock of the event loop."""

    __slots__ = ("_burst", "_counted_at", "_qps", "_tokens")

    def __init__(self, qps: float, burst: float) -> None:
        self._qps = qps
        self._burst = burst
        self._tokens = burst
        """It is negative while requests wait for the tokens that they have taken."""
        self._counted_at = -math.inf

    def try_take(self) -> bool:
        """Takes a token and returns True, if one is there."""
        now = asyncio.get_running_loop().time()
        self._tokens = min(self._burst, self._tokens + (now - self._counted_at) * self._qps)
        self._counted_at = now
        if self._tokens < 1 - _ROUNDING:
            return False
        self._tokens -= 1
        return True

    async def take(self) -> None:
        """Returns when the caller's token is there. A caller that is cancelled gives its token back."""
        if self.try_take():
            return
        self._tokens -= 1
        try:
            await asyncio.sleep(-self._tokens / self._qps)
        except asyncio.CancelledError:
            self._tokens += 1
            raise


def bucket_for(qps: float, burst: float) -> TokenBucket | None:
    """Returns None for a negative rate, which lifts the limit as in client-go."""
    return TokenBucket(qps, burst) if qps > 0 else None


class EventThrottle:
    """Makes a controller's Events take tokens from the bucket of its other requests.

    Kubernetes sends a controller's Events one after the other, each in a request of its own. Capstan bundles them, so
    they take their tokens here, before they are recorded. An Event that client-go would drop as spam takes none: a
    ReplicaSet that creates 500 pods pays for 25 Events."""

    def __init__(self, bucket: TokenBucket, record: Callable[[Object, str, str, str], None]) -> None:
        self._bucket = bucket
        self._record = record
        self._allowances: OrderedDict[tuple[str, str], TokenBucket] = OrderedDict()
        self._waiting: deque[tuple[Object, str, str, str]] = deque()
        self._task: asyncio.Task[None] | None = None

    def event(self, about: Object, type: str, reason: str, message: str) -> None:
        if self._is_spam(about, type) or (not self._waiting and self._bucket.try_take()):
            self._record(about, type, reason, message)
            return
        if len(self._waiting) < MAX_QUEUED:
            self._waiting.append((about, type, reason, message))
        if self._task is None or self._task.done():
            self._task = asyncio.get_running_loop().create_task(self._record_waiting())

    def _is_spam(self, about: Object, type: str) -> bool:
        key = uid_of(about) or name_of(about), type
        allowance = self._allowances.pop(key, None) or TokenBucket(SPAM_QPS, SPAM_BURST)
        self._allowances[key] = allowance
        if len(self._allowances) > MAX_CORRELATED:
            self._allowances.popitem(last=False)
        return not allowance.try_take()

    async def _record_waiting(self) -> None:
        while self._waiting:
            await self._bucket.take()
            self._record(*self._waiting.popleft())
