"""Runs a member of the store that reports each of its steps to the run's inspector."""

from collections.abc import Sequence
from typing import Any

import store.member
from capstan.checkers.inspection import SAFETY
from capstan.execution.inspection.inspector import CURRENT
from capstan.execution.inspection.member import InspectedMember
from cluster.world.host import Host
from store.member import Config
from store.raft.messages import Entry, SnapshotMeta
from store.raft.node import Ready

__all__ = ["Config", "run"]


async def run(host: Host, config: Config) -> None:
    try:
        await store.member.run(host, config, _ReportingMember)
    except Exception as error:
        CURRENT.get().on_end(host.name, host.boot, error)
        raise


class _ReportingMember(InspectedMember):
    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self._inspector = CURRENT.get()
        self._inspector.members[self.host.name] = self

    def _process_ready(self, ready: Ready) -> None:
        self._inspector.on_ready(self, ready)
        super()._process_ready(ready)

    def _on_broken_duty(self, duty: str, sentence: str) -> None:
        self._inspector.broken(SAFETY, duty, f"{self.host.name} {sentence}", self.host.name)
        super()._on_broken_duty(duty, sentence)

    def _apply(self, committed: Sequence[Entry]) -> None:
        index, revision = self.applied, self.machine.space.revision
        super()._apply(committed)
        self._inspector.on_applied(self, index, revision, committed)

    def _installed(self, meta: SnapshotMeta) -> None:
        super()._installed(meta)
        self._inspector.counts["snapshots installed"] += 1
