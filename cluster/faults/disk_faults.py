"""What the disk faults in force do to one sync of one file, in both worlds."""

import errno
from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass
from random import Random

from cluster.faults.hindrances import Hindrances
from cluster.faults.rules import DiskFault, SyncTime
from cluster.faults.ruleset import RuleSet

_MESSAGES = {errno.ENOSPC: "No space left on device", errno.EIO: "Input/output error"}


@dataclass(frozen=True, slots=True)
class DiskFaultEffect:
    """`write`, `sync`: an errno to fail with, or 0. `seconds`: how much slower. `lie`: report success without a sync.
    `flip`: damage a bit. `tear`: write only a part."""

    write: int = 0
    sync: int = 0
    seconds: float = 0.0
    lie: bool = False
    flip: bool = False
    tear: bool = False
    has_sync_time: bool = False
    """Whether the `seconds` include the disk's own time."""

    def check(self) -> None:
        """Raise the OSError with which the write or the sync fails, if one does."""
        code = self.write or self.sync
        if code:
            raise OSError(code, _MESSAGES[code])

    def apply_to(self, data: bytes, rng: Random) -> bytes:
        """What reaches the disk of `data`."""
        if self.write or not data:
            return b""
        if self.flip:
            at = rng.randrange(len(data))
            data = data[:at] + bytes((data[at] ^ 1 << rng.randrange(8),)) + data[at + 1 :]
        return data[: rng.randrange(len(data))] if self.tear else data


NO_DISK_FAULT = DiskFaultEffect()


@dataclass(slots=True)
class DiskFaultInjector:
    """The disk faults of one host. `now` returns the world's time."""

    rules: RuleSet
    host: str
    machine: str
    now: Callable[[], float]
    rng: Random
    hindrances: Hindrances | None = None
    disabled: Container[str] = ()
    """The mechanisms that a control run has switched off."""

    def any(self) -> bool:
        return "syncs" in self.disabled or (bool(self.rules.rules) and bool(self._rules() or self._sync_time()))

    def effect_on_sync(self, file: str) -> DiskFaultEffect:
        """On one sync of `file`, which counts as evidence."""
        is_ignored = "syncs" in self.disabled
        if not self.rules.rules and not is_ignored:
            return NO_DISK_FAULT
        acting: dict[str, float] = {"lie": 0.0} if is_ignored else {}
        for rule in self._rules():
            if rule.matches_kind(file):
                hit = self.rng.random() < rule.probability
                self.rules.count(rule.id, self.host, file.rpartition("/")[0], hit)
                if hit:
                    acting[rule.way] = rule.seconds
                    self._note_hit(rule)
        write = errno.ENOSPC if "full" in acting else errno.EIO if "write-error" in acting else 0
        sync = errno.EIO if "sync-error" in acting or "tear" in acting else 0
        own = self._sync_time()
        seconds = acting.get("slow", 0.0) + (0.0 if own is None else own.time.draw(self.rng))
        ways = "lie" in acting, "flip" in acting, "tear" in acting
        return DiskFaultEffect(write, sync, seconds, *ways, has_sync_time=own is not None)

    def _sync_time(self) -> SyncTime | None:
        return next((rule for rule in self.rules.rules if isinstance(rule, SyncTime)), None)

    def _note_hit(self, rule: DiskFault) -> None:
        if self.hindrances is not None:
            seconds = rule.seconds if rule.way == "slow" else 0.0
            self.hindrances.add(rule.id, "disk", self.host, self.host, rule.way, seconds)

    def _rules(self) -> Sequence[DiskFault]:
        """Those that concern this host now."""
        now = self.now()
        rules = self.rules.rules
        return [r for r in rules if isinstance(r, DiskFault) and r.concerns(self.host, self.machine, now)]
