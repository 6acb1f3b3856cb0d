"""In this shell one follower on the stand-in for Raft applies, takes snapshots and is restored when a case says so."""

from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell
from capstan.course.labs.shells.kv_snapshots import SnapshotServerShell
from capstan.course.labs.shells.long_run import muted


class LoneFollowerShell(FaultyCrowdShell):
    """The follower that these methods name must lag, so that it applies nothing by itself."""

    def apply_rest(self, name: str) -> None:
        log = self._rafts[""].log
        if commands := log[self._applied[name] :]:
            self._applied[name] = len(log)
            with muted():
                self._take(name, self._servers[name].apply(commands, self._now))

    def take_snapshot(self, name: str) -> None:
        """Does nothing unless a command was applied since the last snapshot, as the text promises no other call."""
        last, _ = self._snapshots.get(name, (0, b""))
        if self._applied[name] > last:
            with muted():
                self._snapshots[name] = self._applied[name], self._servers[name].snapshot()

    def restore_ahead(self, name: str) -> None:
        """Restores the follower from another server. If it lacks several commands, the last is left to be applied."""
        raft = self._rafts[""]
        commands = raft.log[: max(self._applied[name] + 1, len(raft.log) - 1)]
        other = SnapshotServerShell(self._copy().load)
        with muted():
            other.boot(self._module, raft.leader, self._groups, next(self._numbers), self._now)
            other.apply(commands, self._now)
            self._restore(name, (len(commands), other.snapshot()))

    def share_snapshot(self, name: str) -> None:
        """Makes the follower's last snapshot the one from which every server restarts."""
        if name in self._snapshots:
            self._snapshots = dict.fromkeys(self._servers, self._snapshots[name])
