"""Follows the object that a condition looks into, so that a state between two looks is not missed."""

import asyncio

from capstan.execution.conditions.kinds import kind_named
from capstan.history.secrets.values import Secrets
from capstan.scenario.conditions.object_condition import Reading, impossible_field, read
from capstan.scenario.model import Condition
from cluster.api.kinds import Kind
from cluster.api.meta import Object, revision_of
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client

_REPLAY_TIMEOUT = 5.0


class FollowedObject:
    """Has the latest `reading` of one wait, from the store's `revision`."""

    def __init__(self, condition: Condition, kinds: dict[str, Kind]) -> None:
        """`kinds` keeps the kinds by their names, since finding a custom one reads all definitions."""
        self.reading = Reading(None, "it was not read")
        self.revision = 0
        self._condition, self._kinds = condition, kinds
        self._word, _, rest = condition.name.partition("/")
        self._namespace, _, self._name = rest.rpartition("/")
        self._has_gap = self._has_compared = False

    @property
    def kind(self) -> Kind | None:
        return self._kinds.get(self._word)

    @property
    def doubt(self) -> str:
        """Why it is not certain that the condition has never held, or ""."""
        if self._has_gap:
            return "the run has missed some of its changes"
        return "" if self._has_compared else self.reading.seen

    async def look(self, client: Client) -> bool | None:
        """Returns whether the object has what is asked for. Of its states since the last look, one in which the
        condition holds is preferred."""
        try:
            kind = self._kinds[self._word] = self.kind or await kind_named(client, self._word)
            states = await self._states(client, kind)
        except (StatusError, UsageError) as error:  # an operator may yet define the kind
            self.reading = Reading(None, str(error))
            return None
        negated = self._condition.negated
        self.reading = Reading(None, f"there is no {kind.kind} {self._condition.name.partition('/')[2]}")
        for state in states:
            self.reading = self._read(state, kind)
            if self.reading.is_absent and (why := impossible_field(self._condition, kind)):
                self.reading = Reading(None, why, is_vacuous=True)
            self._has_compared |= not self.reading.is_vacuous
            if negated and not self._has_compared:
                self.reading = self.reading._replace(has=None)
            if self.reading.has is (not negated):
                break
        return self.reading.has

    def _read(self, state: Object, kind: Kind) -> Reading:
        reading = read(self._condition, state)
        if kind.key != "Secret":
            return reading
        secret = {**state, "kind": "Secret"}
        return reading._replace(seen=read(self._condition, Secrets(secret).in_data(secret)).seen)

    async def _states(self, client: Client, kind: Kind) -> list[Object]:
        namespace, fields = (self._namespace or "default") if kind.namespaced else "", f"metadata.name={self._name}"
        listed = await client.list(kind.key, namespace, fields=fields)
        since, self.revision = self.revision, revision_of(listed)
        newest, passed = max(map(revision_of, listed["items"]), default=0), []
        if 0 < since < newest:
            watch = client.watch(kind.key, namespace, resource_version=str(since), fields=fields)
            try:
                async with asyncio.timeout(_REPLAY_TIMEOUT), watch as events:
                    async for event in events:
                        if revision_of(event["object"]) >= newest:
                            break
                        passed += [event["object"]] if event["type"] != "BOOKMARK" else []
            except StatusError, TimeoutError:
                self._has_gap = True
        return [*passed, *listed["items"]]
