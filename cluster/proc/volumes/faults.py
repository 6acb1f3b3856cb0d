"""Decides what the rules in force do to one call on a disk, and counts their hits."""

import errno
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random

from cluster.faults.container_rules import SYNC_WAYS, CrashPoint, VolumeFault
from cluster.faults.power import CrashProgress
from cluster.proc.volumes.mounted import MountedVolume, as_text

View = tuple[MountedVolume, str]
"""A volume through which a container sees a file, and the file's path in it."""


@dataclass(slots=True)
class Effect:
    """The call waits for `seconds`, and then fails with `error`. A sync that `lies` succeeds without effect, and one
    that `drops` loses the file's unsynced writes. `thwarted_by` has the rules that fail it or let it lie."""

    seconds: float = 0.0
    error: int = 0
    lies: bool = False
    drops: bool = False
    thwarted_by: tuple[VolumeFault, ...] = ()


def fills(rule: VolumeFault) -> bool:
    """Returns whether the rule takes the free space away, instead of failing calls."""
    is_usual = (rule.error, rule.probability, {*rule.calls}) == (errno.ENOSPC, 1.0, {"write", "mkdir"})
    return rule.way == "full" and is_usual and not rule.files


class DiskFaults:
    def __init__(self) -> None:
        self.rules: list[VolumeFault] = []
        self.mounts: dict[bytes, list[MountedVolume]] = {}
        """By the path of their source."""
        self.users: dict[int, tuple[str, str]] = {}
        """The pod and the container that each mount was given to, by the kernel's number of that mount."""
        self.counts: dict[tuple[str, str, str], list[int]] = {}
        """Hit and passed, by rule, container and effect."""
        self.progress: dict[str, CrashProgress] = {}
        self.is_stalled = False
        """A crash point was reached."""
        self._dropped: set[tuple[str, bytes]] = set()
        self._callers: dict[int, tuple[str, str] | None] = {}
        self._rng = Random()

    def set_rules(self, rules: Sequence[VolumeFault]) -> None:
        self.rules = list(rules)
        self.is_stalled = any(self.progress.get(rule.id, CrashProgress()).is_reached for rule in rules)
        self._callers.clear()

    def count(self, rule: VolumeFault, volume: MountedVolume, effect: str, hit: bool = True) -> None:
        self.counts.setdefault((rule.id, volume.label, effect), [0, 0])[not hit] += 1

    def filling(self, volumes: Iterable[MountedVolume]) -> Callable[[str], None] | None:
        """Returns what counts a refused call, if a rule fills these mounts of one volume."""
        met = ((rule, each) for each in volumes for rule in self.rules if fills(rule) and each.is_met_by(rule))
        return next((partial(self._count_refusal, *each) for each in met), None)

    def _count_refusal(self, rule: VolumeFault, volume: MountedVolume, call: str) -> None:
        self.count(rule, volume, f"had a {call} fail")

    def views(self, path: bytes) -> Iterator[View]:
        """Yields those of the deepest mounts first."""
        source = path
        while source:
            yield from ((each, as_text(path[len(source) + 1 :])) for each in self.mounts.get(source, ()))
            source = source.rpartition(b"/")[0]

    def meet(self, call: str, paths: Sequence[bytes], thread: int, *, is_dirty: bool = False) -> Effect:
        """Returns what the rules do to a call. `thread` is 0 if the kernel itself writes the pages of a mapping."""
        views = [view for path in paths for view in self.views(path)]
        if thread and len({each.label for each, _ in views}) > 1 and (caller := self._caller(thread)):
            views = [view for view in views if (view[0].pod, view[0].container) == caller]
        return self.meet_views(call, views, paths[0] if is_dirty else b"")

    def meet_whole_sync(self, caller: tuple[str, str], unsynced: Iterable[bytes]) -> Effect:
        """Returns what the rules do to a sync(2) of a container, which concerns its volumes and all unsynced files."""
        views = [(each, "") for some in self.mounts.values() for each in some]
        views += (view for path in unsynced for view in self.views(path))
        return self.meet_views("sync", [view for view in views if (view[0].pod, view[0].container) == caller])

    def is_covered(self, rules: Sequence[VolumeFault], path: bytes) -> bool:
        return any(volume.is_met_by(rule, inside) for volume, inside in self.views(path) for rule in rules)

    def meet_views(self, call: str, views: Sequence[View], dirty_file: bytes = b"") -> Effect:
        effect = Effect()
        for rule in self.rules:
            if call not in (("sync",) if rule.way in SYNC_WAYS else rule.calls) or fills(rule):
                continue
            view = next((view for view in views if view[0].is_met_by(rule, view[1])), None)
            if view is not None and isinstance(rule, CrashPoint):
                self._advance(rule, call, view)
            elif view is not None and (rule.way != "sync-drop" or dirty_file):
                self._apply(rule, call, view[0], effect, dirty_file)
        return effect

    def _apply(self, rule: VolumeFault, call: str, volume: MountedVolume, effect: Effect, file: bytes) -> None:
        if self._rng.random() >= rule.probability or (rule.id, file) in self._dropped:
            return self.count(rule, volume, f"had {'an' if call == 'open' else 'a'} {call} let through", False)
        if rule.way == "lie":
            effect.lies, outcome = True, "that did nothing"
        elif rule.way == "sync-drop":
            self._dropped.add((rule.id, file))
            effect.drops, effect.error, outcome = True, rule.error or errno.EIO, "fail and drop its pages"
        else:
            effect.seconds, effect.error = effect.seconds + rule.seconds, effect.error or rule.error
            outcome = "fail" if rule.error else "delayed"
        if rule.error or rule.way in SYNC_WAYS:
            effect.thwarted_by += (rule,)
        return self.count(rule, volume, f"had {'an' if call == 'open' else 'a'} {call} {outcome}")

    def _advance(self, rule: CrashPoint, call: str, view: View) -> None:
        volume, count = view[0], self.progress.get(rule.id, CrashProgress()).count + 1
        path = f"{volume.target}/{view[1]}".rstrip("/")
        self.progress[rule.id] = CrashProgress(count, count == rule.n, call, path, volume.pod, volume.machine)
        self.is_stalled |= count == rule.n
        self.count(rule, volume, "reached the crash point" if count == rule.n else "made a call", count == rule.n)

    def _caller(self, thread: int) -> tuple[str, str] | None:
        """Finds the container of a thread by its mounts, which any process may read."""
        if thread not in self._callers:
            if len(self._callers) > 10_000:
                self._callers.clear()
            self._callers[thread] = None
            with suppress(OSError):
                lines = Path(f"/proc/{thread}/mountinfo").read_bytes().splitlines()
                ours = (self.users.get(int(line.split()[0])) for line in lines if b" - fuse " in line)
                self._callers[thread] = next(filter(None, ours), None)
        return self._callers[thread]
