"""The `ProcWorld` of a member of a federation, through which every command acts on that member."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster._base.cluster_names import cluster_of
from cluster._world.member_world import MemberWorld
from cluster._world.proc.layout import Layout
from cluster._world.proc.world import ProcWorld


class MemberProcWorld(MemberWorld, ProcWorld):
    """Adds to `MemberWorld` the renaming of the supervisor's other operations.

    Its status has only the member's hosts and the rules that name the member, and `heal` ends only those rules."""

    whole: ProcWorld

    def __init__(self, layout: Layout) -> None:
        MemberWorld.__init__(self, ProcWorld(layout.world.root), layout.member)
        self.layout = layout

    async def close(self) -> None:
        await self.whole.close()

    def has_lost_supervisor(self) -> bool:
        return self.whole.has_lost_supervisor()

    async def heal(self, rule_id: str | None = None) -> None:
        for each in [rule_id] if rule_id else [rule["id"] for rule in await self.call("rules")]:
            await self.whole.heal(each)

    async def call(self, op: str, **fields: Any) -> Any:
        fields |= {key: self._outward(fields[key]) for key in ("name", "machine") if key in fields}
        answer = await self.whole.call(op, **fields)
        match op:
            case "hosts":
                return {self._inward(name): self._renamed(host) for name, host in answer.items()}
            case "rules":
                return self._own_rules(answer)
            case "status":
                own = {key: self._own(answer[key]) for key in ("hosts", "seats", "machines", "skews")}
                return {**answer, **own, "rules": self._own_rules(answer["rules"]), "directory": str(self.layout.root)}
            case "wait-events":
                events = [{**self._renamed(each), "data": self._renamed(each["data"])} for each in answer["events"]]
                return {**answer, "events": events}
        return answer

    def _own(self, by_name: Mapping[str, Any]) -> dict[str, Any]:
        own = ((name, value) for name, value in by_name.items() if cluster_of(name) == self.cluster)
        return {self._inward(name): self._renamed(value) if isinstance(value, dict) else value for name, value in own}

    def _renamed(self, data: Mapping[str, Any]) -> dict[str, Any]:
        return {**data, **{key: self._inward(data[key]) for key in ("name", "host", "machine") if key in data}}

    def _own_rules(self, rules: list[dict[str, Any]]) -> list[dict[str, Any]]:
        return [
            {**rule, **{side: [self._inward(end) for end in rule[side]] for side in ("src", "dst")}}
            for rule in rules
            if self.cluster in map(cluster_of, _named_ends(rule))
        ]


def _named_ends(rule: Mapping[str, Any]) -> list[str]:
    """Returns a rule's ends without a side that stands for all others, unless both sides do."""
    sides = [side for side in ("src", "dst") if side not in rule.get("outside", ())] or ["src", "dst"]
    return [end for side in sides for end in rule[side]]
