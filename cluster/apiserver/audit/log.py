"""The audit log of one apiserver: a file with one JSON event a line, written in the background.

Events are written twice a second: a crash may lose the last ones. A disk error ends the log until the next start, and
is noted in the journal.
"""

import asyncio
from typing import Any

import orjson

from cluster.api.meta import timestamp
from cluster.apiserver.audit import policy as audit_policy
from cluster.apiserver.audit.policy import AuditPolicy, AuditRecord, AuditRule
from cluster.base.ticks import until_tick
from cluster.world.host import Host

FILE = "audit.log"
FLUSH = 0.5
"""Seconds."""
MAX_BUFFERED_BYTES = 64 << 20
"""For a slow disk; events beyond that are dropped, and counted."""
MAX_CACHED_RULES = 4096


class AuditLog:
    """`size`: bytes of a file before it is rotated; `backups`: how many rotated ones are kept."""

    def __init__(self, host: Host, policy: AuditPolicy, size: int = 32 << 20, backups: int = 4) -> None:
        self._host = host
        self._policy = policy
        self._size, self._backups = size, backups
        self._buffer: list[bytes] = []
        self._buffered_bytes = 0
        self._dropped = 0
        self._count = 0
        self._failed = False
        self._cacheable = not any(rule.namespaces or any(each[2] for each in rule.resources) for rule in policy.rules)
        """No rule names namespaces or objects: equal requests for a kind have the same rule."""
        self._rules: dict[tuple[Any, ...], AuditRule | None] = {}
        self._prefix = "-".join(f"{host.rng.getrandbits(4 * n):0{n}x}" for n in (8, 4, 4, 4))

    def id(self) -> str:
        """Unique, in the form of a UUID: a random prefix and a counter."""
        self._count += 1
        return f"{self._prefix}-{self._count:012x}"

    def now(self) -> float:
        """Seconds since 1970."""
        return self._host.clock.now()

    def begin(self, record: AuditRecord) -> AuditRule | None:
        """The policy's rule for the request; None: it is not logged."""
        rule = self._rule(record)
        if rule is not None and audit_policy.RECEIVED not in self._policy.omit:
            self.stage(record, rule, audit_policy.RECEIVED)
        return rule

    def _rule(self, record: AuditRecord) -> AuditRule | None:
        if not (self._cacheable and record.resource):
            return self._policy.rule_for(record)
        user = record.user
        key = (user.name, user.groups, record.verb, record.group, record.resource, record.subresource)
        try:
            return self._rules[key]
        except KeyError:
            if len(self._rules) >= MAX_CACHED_RULES:
                self._rules.clear()
            return self._rules.setdefault(key, self._policy.rule_for(record))

    def stage(self, record: AuditRecord, rule: AuditRule, stage: str) -> None:
        if not self._policy.logs_stage(rule, stage) or self._failed:
            return
        line = orjson.dumps(audit_policy.event(record, rule, stage, self._host.clock.now()), default=str) + b"\n"
        if self._buffered_bytes + len(line) > MAX_BUFFERED_BYTES:
            self._dropped += 1
            return
        self._buffered_bytes += len(line)
        self._buffer.append(line)

    async def run(self) -> None:
        """For ever."""
        written = self._host.disk.size(FILE) if FILE in self._host.disk.names(FILE) else 0
        try:
            while not self._failed:
                await asyncio.sleep(until_tick(asyncio.get_running_loop().time(), FLUSH))
                written = await self._flush(written)
        finally:
            if self._buffer and not self._failed:
                self._host.disk.append(FILE, b"".join(self._buffer))
                self._host.disk.try_sync(FILE)

    async def _flush(self, written: int) -> int:
        """`written`: bytes in the file; the answer is their number afterwards."""
        if self._buffer:
            data = b"".join(self._buffer)
            self._buffer.clear()
            self._buffered_bytes = 0
            try:
                if written and written + len(data) > self._size:
                    await self._rotate()
                    written = 0
                self._host.disk.append(FILE, data)
                await self._host.disk.sync(FILE)
            except OSError as error:
                self._failed = True
                self._host.note("audit", {"event": "ended", "error": str(error)})
            written += len(data)
            if self._dropped:
                self._host.note("audit", {"event": "lost", "count": self._dropped})
                self._dropped = 0
        return written

    async def _rotate(self) -> None:
        disk, stem = self._host.disk, f"audit-{timestamp(self._host.clock.now())}"
        stem = stem.replace(":", "-")
        taken = disk.names(stem)
        await disk.rename(FILE, f"{stem}.{len(taken):03d}.log")
        older = [name for name in disk.names("audit-") if name.endswith(".log")]
        for name in older[: max(0, len(older) - self._backups)]:
            await disk.remove(name)
