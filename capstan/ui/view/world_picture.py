"""The picture of a cluster that may be the hub of a federation. A hub's picture has these keys besides its own:

in/MEMBER/KEY    each key of the member's own picture, under the member's names
federation       the clusters with what the hub believes of each, the links between them, the workloads, and a headline

Every picture of this kind also has:

state/HOST       the view of what the host shows (state_views.py)
before/MEMBER    the role and the term that a member of the store had before their latest change, and its `latest` role
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from itertools import permutations
from operator import itemgetter
from typing import Any

from capstan.history.secrets.values import Secrets
from capstan.report.beliefs import JOURNAL_EVENTS, Beliefs, Spread, readiness_word
from capstan.report.diagrams.map_data import TIMER_EVENTS
from capstan.report.diagrams.state_views import StateViews
from capstan.ui.view import network
from capstan.ui.view.network import CUT, Fault
from capstan.ui.view.objects import Object
from capstan.ui.view.picture import Picture
from cluster.api import meta
from cluster.base.wording import counted
from cluster.config.addresses import BALANCER
from cluster.config.cluster_names import HUB, cluster_of, in_world, seen_from, split
from cluster.faults.rules import Link
from cluster.federation.api import names
from cluster.federation.world.member_world import renamed
from cluster.journal.decisions.values import DECISION
from cluster.journal.records import DELIVER, DROP, Record
from cluster.journal.shown_states import EVENTS

_MOST_HOSTS = 60
"""The state of a link between clusters is taken from this many hosts of each."""
_MOST_SENTENCES = 4
_SERVED_IN_MEMBERS = ("Service ", "Ingress ")
"""A hub has only the templates of these kinds, which have no endpoints and no controller there."""


class WorldPicture(Picture):
    """Takes hosts, records and faults under the world's names, and passes those of a member on to its picture."""

    def __init__(self, engine: str = "raft") -> None:
        super().__init__(engine)
        self.parts: dict[str, Picture] = {}
        self.is_hub = False
        self.beliefs = Beliefs()
        self._links_from: object = None
        self._links: dict[str, str] = {}
        self._rates: dict[str, list[int]] = {}
        self._crossing: dict[tuple[str, str, str], int] = {}
        self.states = StateViews(Secrets(), ())

    def set_members(self, members: Iterable[str] | None) -> None:
        """Says which members there are. A single cluster has None."""
        self.is_hub, wanted = members is not None, list(members or ())
        for name in self.parts.keys() - wanted:
            for key in [key for key in self.values if key.startswith(f"in/{name}/")]:
                self.put(key, None)
        self.parts = {name: self.parts.get(name) or Picture(self.engine) for name in wanted}
        for name, part in self.parts.items():
            part.put("cluster", {"name": name, "engine": part.engine})
        self.outdated = True

    def of(self, cluster: str) -> Picture:
        return self if cluster in ("", HUB) else self.parts[cluster]

    def _part(self, name: str) -> tuple[Picture | None, str]:
        """Returns the picture of the member that a host or machine belongs to, if there is one, and its name there."""
        cluster, plain = split(name) if self.parts else ("", name)
        return self.parts.get(cluster), plain

    def world_machines(self) -> dict[str, str]:
        """Returns the machine of each host of all clusters."""
        found = dict(self.machine_of)
        for name, part in self.parts.items():
            found |= {in_world(name, host): in_world(name, machine) for host, machine in part.machine_of.items()}
        return found

    def world_states(self) -> dict[str, set[str]]:
        """Returns the states of the hosts on each machine of the members."""
        found: dict[str, set[str]] = {}
        for name, part in self.parts.items():
            for host, machine in part.machine_of.items():
                found.setdefault(in_world(name, machine), set()).add(part.values[f"host/{host}"]["state"])
        return found

    def host(self, now: float, name: str, machine: str, state: str, program: str = "") -> None:
        part, plain = self._part(name)
        if part:
            part.host(now, plain, split(machine)[1], state, program)
        elif not split(name)[0]:
            super().host(now, name, machine, state, program)

    def remove_host(self, name: str) -> None:
        part, plain = self._part(name)
        part.remove_host(plain) if part else super().remove_host(name)
        self.put(f"state/{name}", None)
        self.put(f"before/{name}", None)

    def member(self, now: float, name: str, **fields: Any) -> None:
        old = dict(self._members.get(name, {}))
        super().member(now, name, **fields)
        new = self._members[name]
        if new["role"] != "silent" and (old.get("role"), old.get("term")) != (new["role"], new["term"]):
            is_news = old.get("role", "silent") != "silent" and not self.catching_up
            was = {"time": now, "role": old["role"], "term": old["term"]} if is_news else {}
            self.put(f"before/{name}", {**was, "latest": new["role"]})

    def records(self, now: float, records: Iterable[Record]) -> None:
        if not self.is_hub:
            records = list(records)
            for record in sorted((each for each in records if each[4] in EVENTS), key=itemgetter(0)):
                self.states.take(record)
            return super().records(now, records)
        for record in records:
            host, event = record[2], record[4]
            part, plain = self._part(host)
            if event in (DELIVER, DROP):
                (source, sender), target = split(record[6]), cluster_of(host)
                if (source or HUB) != target:
                    if not (sender.startswith("observer") or plain.startswith("observer")):
                        key = source or HUB, target, event
                        self._crossing[key] = self._crossing.get(key, 0) + 1
                    continue
                record = (*record[:6], sender)
            elif event in JOURNAL_EVENTS:
                own = part.machine_of.get(plain, "") if part else ""
                self.beliefs.record(record[5].get("machine") or in_world(cluster_of(host), own), event, record[5])
                self.outdated = True
            Picture.records(part or self, now, ((*record[:2], plain, *record[3:]),))

    def recall(self, reasons: Iterable[Record]) -> None:
        """Takes the timers and the latest decision from the records of before the page's connection."""
        for record in sorted(reasons, key=lambda record: record[0]):
            part, plain = self._part(record[2])
            record = (*record[:2], plain, *record[3:])
            if record[4] in TIMER_EVENTS:
                (part or self).take_timer(record)
            elif record[4] == DECISION:
                (part or self).take_latest(record)

    def count_traffic(self, seconds: float) -> None:
        super().count_traffic(seconds)
        for part in self.parts.values():
            part.count_traffic(seconds)
        counts: dict[str, list[int]] = {}
        for (a, b, event), count in self._crossing.items():
            counts.setdefault(" ".join(sorted((a, b))), [0, 0, 0])[2 if event == DROP else a > b] += count
        self._rates = {key: [round(count / seconds) for count in three] for key, three in counts.items()}
        self._crossing.clear()

    def api_object(self, now: float, kind: str, obj: Object, *, gone: bool = False) -> None:
        super().api_object(now, kind, obj, gone=gone)
        if kind == names.CLUSTER:
            name, before = meta.name_of(obj), self.beliefs.clusters.get(meta.name_of(obj))
            self.beliefs.of_hub(now if before else _last_transition(obj, now), kind, obj, gone=gone)
            if before and not gone and (ready := names.readiness(obj)) != before.ready:
                self.event(now, "belief", f"For the hub, {name} is {readiness_word(ready)}", f"cluster/{name}")
        elif kind in (names.BINDING, names.WORK):
            self.beliefs.of_hub(now, kind, obj, gone=gone)
        self.outdated |= kind in (names.CLUSTER, names.BINDING, names.WORK)

    def member_object(self, cluster: str, now: float, kind: str, obj: Object, *, gone: bool = False) -> None:
        if cluster in self.parts:
            self.parts[cluster].api_object(now, kind, obj, gone=gone)
            self.beliefs.of_member(cluster, kind, obj, gone=gone)

    def faults(self, now: float, faults: Sequence[Fault]) -> None:
        super().faults(now, faults)
        for name, part in self.parts.items():
            inward = partial(seen_from, name)
            part.faults(now, [replace(f, rules=tuple(renamed(rule, inward) for rule in f.rules)) for f in faults])

    def lose_sight(self, now: float, healed: str) -> None:
        self.set_members(None)
        self.beliefs, self.states = Beliefs(), StateViews(Secrets(), ())
        super().lose_sight(now, healed)

    def take_changes(self) -> dict[str, Any]:
        for host, view in self.states.take_changes().items():
            self.put(f"state/{host}", view)
        for name, part in self.parts.items():
            self.outdated |= part.outdated
            for key, value in part.take_changes().items():
                self.put(f"in/{name}/{key}", value)
        return super().take_changes()

    def _troubles(self) -> list[str]:
        return [each for each in super()._troubles() if not (self.is_hub and each.startswith(_SERVED_IN_MEMBERS))]

    def _derive(self) -> None:
        super()._derive()
        if not self.is_hub:
            return
        machines = self.world_machines()
        given = ([(fault.effect, fault.rules) for fault in self._faults], machines)
        if given != self._links_from:
            self._links_from, self._links = given, cluster_links(machines, self._faults)
        spreads, running = self.beliefs.spreads(), self.beliefs.pods()
        clusters = [self._cluster(name, running) for name in (HUB, *self.parts)]
        shown = {
            "clusters": clusters,
            "links": self._links,
            "traffic": {"links": self._rates},
            "workloads": [{"name": name, **asdict(spread)} for name, spread in spreads.items()],
            "headline": self._headline(clusters, spreads),
        }
        self.put("federation", shown)

    def _cluster(self, name: str, running: Mapping[tuple[str, str], str]) -> dict[str, Any]:
        """Returns what a cluster's group shows. Its `pods` are the uids of those that run."""
        values, belief = self.of(name).values, self.beliefs.clusters.get(name)
        hosts = (values[f"host/{host}"] for host, machine in self.of(name).machine_of.items() if machine != BALANCER)
        return {
            "name": name,
            "off": {host["state"] for host in hosts} == {"down"},
            "belief": belief and {**asdict(belief), "word": readiness_word(belief.ready)},
            "pods": sorted(uid for cluster, uid in running if cluster == name),
        }

    def _headline(self, clusters: Sequence[Mapping[str, Any]], spreads: Mapping[str, Spread]) -> dict[str, str]:
        """Sums the federation up. Its tone is ok only if that of every cluster is, and the hub's beliefs are true."""
        own = {each["name"]: self.of(each["name"]).values.get("headline", {}) for each in clusters}
        off = [each["name"] for each in clusters if each["off"]]
        wrong = [f"{'The hub' if name == HUB else name} is powered off." for name in off]
        for a, b in permutations(own, 2):
            forth, back = (self._links.get(key) == CUT for key in (f"{a} {b}", f"{b} {a}"))
            if forth and (not back or list(own).index(a) < list(own).index(b)):
                source = "the hub" if a == HUB else a
                wrong.append(
                    f"{'The hub' if b == HUB else b} {'is cut off' if back else 'gets nothing'} from {source}."
                )
        wrong = wrong if len(wrong) < _MOST_SENTENCES else [*wrong[: len(off)], "Several links are cut."]
        if not wrong and (faults := len(self._faults)):
            wrong.append(f"{faults} {'fault is' if faults == 1 else 'faults are'} in force.")
        wrong += filter(None, (_difference(name, spread) for name, spread in spreads.items()))
        beliefs = {name: self.beliefs.clusters.get(name) for name in self.parts}
        for name, belief in beliefs.items():
            if belief and belief.ready != "True":
                wrong.append(f"For the hub, {name} is {readiness_word(belief.ready)}.")
            elif belief and name in off:
                wrong.append(f"For the hub, {name} is still Ready.")
        failed = [name for name, line in own.items() if name not in off and line and line["tone"] == "fail"]
        wrong += [f"The store of {'the hub' if name == HUB else name} cannot take writes." for name in failed]
        if not wrong:
            for name, line in [pair for pair in own.items() if pair[1] and pair[1]["tone"] != "ok"][:1]:
                text = line["text"].removeprefix(f"{line['leader']} leads the store. ")
                wrong.append(f"In {'the hub' if name == HUB else name}: {text}")
        if wrong:
            return {"tone": "fail" if HUB in (*off, *failed) else "unknown", "text": " ".join(wrong[:_MOST_SENTENCES])}
        joined = [name for name, belief in beliefs.items() if belief]
        text = f"The hub has {counted(len(joined), 'Ready member')}"
        return {"tone": "ok", "text": text + (", which run what it has placed there." if spreads else ".")}


def cluster_links(machine_of: Mapping[str, str], faults: Sequence[Fault]) -> dict[str, str]:
    """Returns the state of each direction between clusters that a fault acts on, by "FROM TO"."""
    rules = [(fault.effect, rule) for fault in faults if fault.effect for rule in fault.rules]
    hosts: dict[str, list[tuple[str, str]]] = {}
    for host, machine in machine_of.items() if rules else ():
        if split(machine)[1] != BALANCER:
            hosts.setdefault(cluster_of(host), []).append((host, machine))
    states = {}
    for a, b in permutations(hosts, 2):
        links = [Link(*src, *dst) for src in hosts[a][:_MOST_HOSTS] for dst in hosts[b][:_MOST_HOSTS]]
        found = {effect for effect, rule in rules if any(map(rule.matches_link, links))}
        cuts = [rule for effect, rule in rules if effect == CUT and not rule.kinds]
        if CUT in found and not all(any(rule.matches_link(link) for rule in cuts) for link in links):
            found = found - {CUT} | {"partly cut"}
        if found:
            states[f"{a} {b}"] = min(found, key=network.WORST_FIRST.index)
    return states


def _difference(name: str, spread: Spread) -> str:
    """Returns a sentence if the pods of a workload are not where the hub has placed them, and otherwise ""."""
    if spread.problem:
        return f"The hub cannot place {name}."
    placed = {cluster: count for cluster, count in spread.placed.items() if count}
    if spread.counted and spread.running != placed:
        runs, total = spread.running, sum(spread.running.values())
        odd = [each for each in sorted({*runs, *placed}) if runs.get(each) != placed.get(each)]
        where = ", ".join(f"{each} runs {runs.get(each, 0)} instead of {placed.get(each, 0)}" for each in odd[:3])
        pods = f"{total or 'no'} pod{'s' * (total > 1)}"
        return f"{name} runs {pods}, and the hub has placed {sum(placed.values()) or 'none'}: {where}."
    if spread.bound and (strays := sorted(spread.running.keys() - spread.placed)):
        return f"{name} also runs in {', '.join(strays)}, where the hub no longer places it."
    return f"{name} is not applied in all of its members." if spread.unapplied else ""


def _last_transition(cluster: Object, now: float) -> float:
    """Returns when a Cluster that is seen for the first time got its readiness. A replay sees each from its start."""
    stated = (meta.condition(cluster, "Ready") or {}).get("lastTransitionTime")
    return min(now, meta.parse_time(stated)) if stated else now
