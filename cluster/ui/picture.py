"""What the page shows of a cluster, as plain values by key, made from what was observed.

host/NAME  member/NAME  holder/LEASE  object/KIND/NAMESPACE/NAME  fault/ID  event/NUMBER
cluster  problem  headline  links  traffic  sides  lastCut
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cluster.addresses import BALANCER
from cluster.api.meta import name_of, namespace_of
from cluster.ui import explain, network, objects
from cluster.ui.ledger import Ledger
from cluster.ui.network import Fault, Side
from cluster.world.journal import DELIVER, DROP, Record

KEPT_EVENTS = 100
"""Of the API's Events, and as many of the others: a rollout does not push an election out."""
MAX_TEXT = 1000
FOLLOWS_FROM_FAULTS = ("strike", "heal", "process")


class Picture:
    """`concealed`: faults are a riddle, so that only their symptoms are shown. `clients`: machines of the hosts that
    are no part of the cluster."""

    def __init__(self, engine: str = "raft") -> None:
        self.engine = engine
        self.concealed = False
        self.values: dict[str, Any] = {}
        self.ledger = Ledger()
        self.machine_of: dict[str, str] = {}
        self.clients: Mapping[str, str] = {}
        self._changes: dict[str, Any] = {}
        self._members: dict[str, dict[str, Any]] = {}
        self._faults: Sequence[Fault] = ()
        self._network: object = None
        self._sides: list[Side] = []
        self._messages: Counter[tuple[str, str, str]] = Counter()
        self._events = Counter[bool]()
        self._elected = ("", 0)
        self._outdated = True

    def put(self, key: str, value: Any) -> None:
        """None removes it."""
        if self.values.get(key) != value:
            self._changes[key] = self.values[key] = value
            if value is None:
                del self.values[key]

    def take_changes(self) -> dict[str, Any]:
        if self._outdated:
            self._outdated = False
            self._derive()
        changes, self._changes = self._changes, {}
        return changes

    def event(self, now: float, type: str, text: str, about: str = "", origin: str = "") -> None:
        if self.concealed and type in FOLLOWS_FROM_FAULTS:
            return
        from_api = type in ("normal", "warning")
        self._events[from_api] += 1
        slot = 2 * (self._events[from_api] % KEPT_EVENTS) + from_api
        event = {"time": now, "type": type, "text": text[:MAX_TEXT], "about": about, "origin": origin}
        self.put(f"event/{slot}", {"number": self._events.total(), **event})

    def host(self, now: float, name: str, machine: str, state: str) -> None:
        """`state`: running, paused or down."""
        before = self.values.get(f"host/{name}")
        if before and before["state"] != state:
            self.event(now, "process", f"{name} is {state}", machine)
            if before["state"] == "down" and self._members.get(name, {}).get("role") == "leader":
                self.member(now, name, role="follower")
        self.machine_of[name] = machine
        self.put(f"host/{name}", {"machine": machine, "state": state})
        self._outdated = True

    def remove_host(self, name: str) -> None:
        self.machine_of.pop(name, None)
        self._members.pop(name, None)
        self.put(f"host/{name}", None)
        self.put(f"member/{name}", None)
        self._outdated = True

    def member(self, now: float, name: str, **fields: Any) -> None:
        member = self._members.setdefault(name, {"role": "silent", "term": 0, "leader": "", "last": 0, "commit": 0})
        led, machine = member["role"] == "leader", self.machine_of.get(name, "")
        member.update({key: value for key, value in fields.items() if key in member})
        if member["role"] == "leader" and not led and self._elected != (name, member["term"]):
            self._elected = name, member["term"]
            self.event(now, "election", f"{name} leads the store in term {member['term']}", machine)
        elif led and member["role"] not in ("leader", "silent"):
            self.event(now, "election", f"{name} no longer leads", machine)
        self._outdated = True

    def members(self) -> dict[str, dict[str, Any]]:
        found = {}
        for name, member in sorted(self._members.items()):
            host = self.values.get(f"host/{name}", {"state": "running", "machine": ""})
            role = member["role"] if host["state"] == "running" else host["state"]
            found[name] = {**member, "role": role, "machine": host["machine"]}
        return found

    def records(self, now: float, records: Iterable[Record]) -> None:
        for record in records:
            event = record[4]
            if event == DELIVER or event == DROP:
                self._messages[record[6], record[2], event] += 1
            elif event in ("role", "log") and record[2] in self._members:
                self.member(now, record[2], **record[5])

    def count_traffic(self, seconds: float) -> None:
        """Messages a second since the last call. By "A B" in sorted order: arrived at B, arrived at A, lost."""
        machines = {**self.clients, **self.machine_of}
        links: dict[str, list[int]] = {}
        for (src, dst, event), count in self._messages.items():
            a, b = machines.get(src), machines.get(dst)
            if a and b and a != b and not (event == DROP and self.concealed):
                links.setdefault(" ".join(sorted((a, b))), [0, 0, 0])[2 if event == DROP else a > b] += count
        total = sum(count for (_, _, event), count in self._messages.items() if event == DELIVER)
        rates = {key: [round(count / seconds) for count in counts] for key, counts in links.items()}
        self.put("traffic", {"total": round(total / seconds), "links": rates})
        self._messages.clear()
        self._outdated = True

    def api_object(self, now: float, kind: str, obj: objects.Object, *, gone: bool = False) -> None:
        if kind in objects.DRAWN:
            self.put(f"object/{objects.object_id(kind, obj)}", None if gone else objects.summary(kind, obj))
            self._outdated |= kind == "Node"
        elif kind == "Event" and not gone:
            about = obj.get("involvedObject") or {}
            self.event(
                now,
                "warning" if obj.get("type") == "Warning" else "normal",
                f"{obj.get('reason', '')}: {obj.get('message', '')}",
                f"{str(about.get('kind', '')).lower()}/{about.get('name', '')}",
                (obj.get("source") or {}).get("component") or obj.get("reportingComponent") or "",
            )
        elif kind == "Lease" and namespace_of(obj) == "kube-system":
            key, holder = f"holder/{name_of(obj)}", (obj.get("spec") or {}).get("holderIdentity")
            if holder and self.values.get(key, holder) != holder:
                self.event(now, "election", f"{holder} takes over", self.machine_of.get(holder, ""))
            self.put(key, None if gone else holder or "")

    def faults(self, now: float, faults: Sequence[Fault]) -> None:
        """All that are in force."""
        faults = () if self.concealed else faults
        before, after = {fault.id for fault in self._faults}, {fault.id for fault in faults}
        for fault in self._faults:
            if fault.id not in after:
                self.put(f"fault/{fault.id}", None)
                self.event(now, "heal", f"over: {fault.text}", fault.hit)
        for fault in faults:
            if fault.id not in before:
                self.event(now, "strike", fault.text, origin=fault.origin)
            shown = {"text": fault.text, "hit": fault.hit, "until": fault.until, "origin": fault.origin}
            self.put(f"fault/{fault.id}", shown)
        if before != after:
            if len(self._sides) > 1:
                self.put("lastCut", {"sides": self.values["sides"], "since": self.ledger.since, "until": now})
            self.ledger.restart(now)
        self._faults = faults
        self._outdated = True

    def _derive(self) -> None:
        members = self.members()
        for name, member in members.items():
            self.put(f"member/{name}", member)
        given = ([(fault.effect, fault.rules) for fault in self._faults], dict(self.machine_of), list(members))
        if given != self._network:
            self._network = given
            self.put("links", network.link_states(self.machine_of, self._faults))
            inner = {host: machine for host, machine in self.machine_of.items() if machine != BALANCER}
            self._sides = network.sides(inner, list(members), self._faults)
        if not members:
            return
        outside = ("",) if len(self._sides) == 1 else ()
        sides = [
            explain.describe_side(side, members, self.engine) | {"ledger": self.ledger.rows(side.machines + outside)}
            for side in self._sides
        ]
        nodes = (self.values.get(f"object/Node//{machine}") for machine in sorted(set(self.machine_of.values())))
        not_ready = [node["name"] for node in nodes if node and node["tone"] != "ok"]
        self.put("sides", sides)
        self.put("headline", explain.headline(sides, len(self._faults), not_ready))
