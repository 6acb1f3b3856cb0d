"""Decides whether each action of a run hit something, and says what.

One definition serves all actions: an action hit if it changed at least one message, connection, request, sync, process,
clock or object. Rules count what they change, the journal shows what happened to processes, other actions compare
before and after. All of that becomes `LinkCount`s, and `proof_of` alone judges them.
"""

from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Any

from capstan.checkers.fault_windows import merge_windows
from capstan.checkers.volume_losses import describe_losses
from capstan.execution.context import OBSERVER
from capstan.execution.recording.run_log import with_broken_disks
from capstan.history.absences import ENDS, with_absences
from capstan.history.effects import ON_DISKS, Direction
from capstan.history.fault_record import LinkCount, Proof
from capstan.history.run import InjectedFault, TimelineEvent
from capstan.nemesis.actions.action import ActionResult
from cluster.base.errors import InvariantViolation
from cluster.base.wording import and_more, counted, first_few
from cluster.config.cluster_names import split
from cluster.faults.container_rules import SYNC_WAYS, why_out_of_reach
from cluster.faults.rules import POD
from cluster.faults.ruleset import Count, is_traffic
from cluster.journal.records import DELIVER, DROP, JOURNAL_SPOOLING, Record

SLACK = 0.01
"""Seconds that may pass between a signal, its effect and its record in the journal."""
UNDELIVERED = ("host is down", "queue is full")
"""Reasons of a dropped message that mean that its receiver was not running."""
_NO_CONTAINER_HIT = {
    "clock": "no container read a wrong time while it lasted",
    "disk": "no container made a call that it applies to while it lasted",
}
"""Why an action on pods had nothing to hit, by the family of its faults."""
MAX_NAMED = 6
"""Things that an effect names; the links have all."""


def proof_of(links: Iterable[LinkCount]) -> Proof:
    links = list(links)
    if _out_of_reach(links):
        return "out of reach"
    if any(link.hit for link in links):
        return "confirmed"
    return "not confirmed" if any(link.passed for link in links) else "nothing to hit"


def _out_of_reach(links: Iterable[LinkCount]) -> list[LinkCount]:
    return [link for link in links if link.out_of_reach]


def link_of(row: Sequence[Any]) -> LinkCount:
    """Decodes a count as the worlds and the actions pass it on."""
    src, dst, hit, passed = row
    return LinkCount(src, dst, hit, passed, why_out_of_reach(dst))


def directions_of(result: ActionResult) -> tuple[Direction, ...]:
    """Returns the links that the rules of an action name. Those of clients beside a server follow from its links."""
    found: list[Direction] = []
    for id, installed in result.installed.items():
        if not installed.dst or id in result.client_rules:
            continue
        rule = installed.with_outside()
        found += [(rule.src, rule.dst), (rule.dst, rule.src)] if rule.both else [(rule.src, rule.dst)]
    return tuple(dict.fromkeys(found))


def describe_changes(links: Sequence[LinkCount]) -> str:
    """Of links that are (thing, what happened to it): "store-0 ended". Without a hit: why there was none."""
    if missed := _out_of_reach(links):
        return f"{missed[0].src}{and_more(len(missed))}: {missed[0].out_of_reach}"
    shown = [link for link in links if link.hit] or links
    words = [f"{link.src} {link.dst}" + (f" ({link.hit} times)" if link.hit > 1 else "") for link in shown]
    return first_few(words, MAX_NAMED)


def confirm_faults(
    faults: Sequence[InjectedFault],
    results: Mapping[int, ActionResult],
    evidence: Mapping[str, Sequence[Count]],
    records: Sequence[Record],
) -> list[InjectedFault]:
    """The faults with their links, proof and effect filled in. Times of `records`: seconds since the run began."""
    rare = JOURNAL_SPOOLING.select(records, {*ENDS, "pause", "boot", "unreached", "acknowledged", DROP})
    host_events = [r for r in rare if r[4] != DROP]
    drops = [r for r in rare if r[4] == DROP and r[8] in UNDELIVERED]
    stops = [fault for number, fault in enumerate(faults) if number in results and results[number].evidence == "stops"]
    deliveries = _deliveries_during(stops, records)
    found = []
    for number, fault in enumerate(faults):
        result = results.get(number)
        if result is None or fault.error:
            found.append(fault)
            continue
        fault = replace(fault, passing_rules=_passing_rules(fault, result))
        if result.absences:
            fault = replace(fault, absences=tuple(result.absences))
        match result.evidence:
            case "rules":
                own = tuple(rule for rule in result.rules if rule not in result.container_rules)
                links = rule_links(replace(result, rules=own), evidence)
                effect = _describe_counts(fault, links)
            case "ends":
                ended = _hosts_with_event(fault, host_events, ENDS)
                links = [LinkCount(host, "ended", _times_ended(fault, host, host_events), 0) for host in ended]
                lost = _undelivered_links(replace(fault, targets=tuple(ended)), drops)
                effect = describe_changes(links) or "no target was running"
                effect += f"; {counted(sum(link.hit for link in lost), 'message')} not delivered" if lost else ""
                links += lost
            case "stops":
                pauses = (r for r in host_events if r[4] == "pause" and r[2] in fault.targets and _during(fault, r[0]))
                paused = {r[2]: r[0] for r in pauses}
                links = _pause_links(fault, paused, deliveries)
                effect = describe_changes(links) or "no target was running"
                links += _undelivered_links(replace(fault, targets=tuple(paused)), drops)
            case "boots":
                booted = _hosts_with_event(fault, host_events, ("boot",))
                links = [
                    LinkCount(host, "booted", 1, 0) if host in booted else LinkCount(host, "did not boot", 0, 1)
                    for host in fault.targets
                ]
                effect = describe_changes(links)
            case "done":
                links = list(map(link_of, result.hits)) or list(fault.links)
                effect = describe_changes(links)
        found.append(_with_containers(replace(fault, links=tuple(links), effect=effect), result, evidence))
    unreached = {rule: r[5]["why"] for r in host_events if r[4] == "unreached" for rule in r[5]["rules"]}
    acknowledged = {r[5]["rule"] for r in host_events if r[4] == "acknowledged"}
    found = [_with_acknowledgements(_with_unreached(fault, unreached), acknowledged) for fault in found]
    return list(with_absences(found, records))


def _passing_rules(fault: InjectedFault, result: ActionResult) -> tuple[str, ...]:
    ids = dict.fromkeys((*result.installed, *result.rules))
    return tuple(id for id in ids if id not in fault.rules)


def _with_acknowledgements(fault: InjectedFault, rules: set[str]) -> InjectedFault:
    """These `rules` have cut one direction of a connection on `loopback`."""
    if rules.isdisjoint(fault.rules):
        return fault
    limit = "TCP's acknowledgements still crossed the cut, which only the pod network private prevents"
    return replace(fault, effect=f"{fault.effect}; {limit}")


def _with_containers(
    fault: InjectedFault, result: ActionResult, evidence: Mapping[str, Sequence[Count]]
) -> InjectedFault:
    """Adds what a fault of machines did to their containers and volumes, and judges all of its evidence."""
    more = rule_links(ActionResult("", rules=result.container_rules, hits=result.container_hits), evidence)
    losses = None if result.losses is None else tuple(result.losses)
    lost = [LinkCount(f"{v.mount} of {v.pod}", "lost unsynced data", 1, 0) for v in losses or () if v.bytes or v.names]
    links = (*fault.links, *more, *lost)
    # That the hosts had nothing to hit is not worth a word if their containers had.
    own = "" if not fault.links and (more or lost) else fault.effect
    if fault.did(*ON_DISKS) and result.losses is None and result.container_rules and not links:
        own = _why_no_container(fault)
    effect = "; ".join(filter(None, (own, describe_changes(more), describe_losses(losses or ()))))
    reached = bool(result.container_rules) or losses is not None
    return replace(fault, links=links, proof=proof_of(links), effect=effect, losses=losses, on_containers=reached)


def _with_unreached(fault: InjectedFault, unreached: Mapping[str, str]) -> InjectedFault:
    """`unreached`: by rule, why pods' own connections passed by it. Then no hit confirms a fault of pods."""
    why = next((unreached[rule] for rule in fault.rules if rule in unreached), "")
    if not why:
        return fault
    proof = "out of reach" if _names_pods(fault) else fault.proof
    return replace(fault, proof=proof, effect=f"{fault.effect}; it misses connections that pods open: {why}")


def _names_pods(fault: InjectedFault) -> bool:
    return any(name.startswith(POD) for name in fault.targets)


def unexpected_ends(
    faults: Sequence[InjectedFault], records: Iterable[Record], raised: Mapping[tuple[str, int], str] | None = None
) -> list[TimelineEvent]:
    """Hosts that ended by themselves although no fault was injected into their disks. Each is a violation. `raised` has
    the type of the exception by host and boot, where the world knows it.

    A bad disk may stop its host, but it excuses no broken invariant, such as a commit that is lost. A master's
    program that exits where Kubernetes' own does is not among them."""
    with_disk_faults = with_broken_disks(faults)
    broken = {boot for boot, error in (raised or {}).items() if error == InvariantViolation.__name__}
    return [
        TimelineEvent(
            r[0],
            f"{r[2]} ended by itself: {r[5].get('error') or 'it returned'}",
            "",
            "violated",
            host=r[2],
            raised=(raised or {}).get((r[2], r[3]), ""),
        )
        for r in records
        if r[4] == "exit" and not r[5].get("restarts")
        if r[2] not in with_disk_faults or (r[2], r[3]) in broken
    ]


def rule_links(result: ActionResult, evidence: Mapping[str, Sequence[Count]]) -> list[LinkCount]:
    """Adds up, for each link, the counts of all rules of one fault and its own `hits`. What the run itself asked for is
    no evidence."""
    counts: dict[tuple[str, str], list[int]] = {}
    for rows in (*(evidence.get(rule, ()) for rule in result.rules), result.hits, result.container_hits):
        for src, dst, hit, passed in rows:
            pair = counts.setdefault((src, dst), [0, 0])
            pair[0], pair[1] = pair[0] + hit, pair[1] + passed
    return [link_of((src, dst, *pair)) for (src, dst), pair in counts.items() if not _is_observer(src)]


def _is_observer(name: str) -> bool:
    return split(name)[1].partition("-")[0] == OBSERVER


def _why_no_container(fault: InjectedFault) -> str:
    if fault.did("damaged", "wiped") and not fault.did("ended"):
        matching = f" that matches {' or '.join(files)}" if (files := fault.args.get("files")) else ""
        return f"the volumes had no file{'' if fault.did('wiped') else ' with data'}{matching}"
    if fault.args.get("way") in (*SYNC_WAYS, "sync-error") and not fault.args.get("calls"):
        return "no container synced a file while it lasted; if the program never does, `poweroff` shows what it loses"
    return _NO_CONTAINER_HIT.get(fault.nature.family, "no container was running")


def _describe_counts(fault: InjectedFault, links: Sequence[LinkCount]) -> str:
    if _out_of_reach(links) or (_names_pods(fault) and fault.nature.family != "network"):
        return describe_changes(links) or _why_no_container(fault)
    what = "watch event" if fault.did("events missed") else fault.nature.counts
    hit, passed = sum(link.hit for link in links), sum(link.passed for link in links)
    if not links and _names_pods(fault) and what == "message":
        what = "connection"
    hits = _hits_by_unit(links, what)
    if not hit and not passed:
        return f"no {next(iter(hits), what)} that it applies to came while it lasted"
    units = [unit for unit in hits if hits[unit]] or list(hits)
    return f"{' and '.join(counted(hits[unit], unit) for unit in units)} hit, {passed} let through"


def _hits_by_unit(links: Sequence[LinkCount], otherwise: str) -> dict[str, int]:
    """Adds up the hits of connections, of datagrams, and of what the fault counts `otherwise`."""
    hits: dict[str, int] = {}
    for link in sorted(links, key=lambda link: (is_traffic(link.dst), link.dst)):
        unit = (
            "datagram"
            if link.dst.startswith(("udp:", "icmp:"))
            else "connection"
            if is_traffic(link.dst)
            else otherwise
        )
        hits[unit] = hits.get(unit, 0) + link.hit
    return hits


def _during(fault: InjectedFault, time: float) -> bool:
    return fault.since <= time and (fault.until is None or time <= fault.until)


def _hosts_with_event(fault: InjectedFault, records: Iterable[Record], events: Sequence[str]) -> list[str]:
    """The targets of the fault that had one of these events while it lasted."""
    return list(
        dict.fromkeys(r[2] for r in records if r[4] in events and r[2] in fault.targets and _during(fault, r[0]))
    )


def _times_ended(fault: InjectedFault, host: str, records: Iterable[Record]) -> int:
    """Each end is followed by one boot, while the journal may have the end itself twice."""
    return max(1, sum(r[4] == "boot" and r[2] == host and _during(fault, r[0]) for r in records))


def _undelivered_links(fault: InjectedFault, drops: Iterable[Record]) -> list[LinkCount]:
    """Messages to targets that were not running. Such a drop is recorded by the receiver's host, or by the sender."""
    counts: dict[tuple[str, str], int] = {}
    for record in drops:
        host, peer = record[2], record[6]
        src, dst = (peer, host) if host in fault.targets else (host, peer)
        if dst in fault.targets and _during(fault, record[0]):
            counts[src, dst] = counts.get((src, dst), 0) + 1
    return [LinkCount(src, dst, hit, 0) for (src, dst), hit in counts.items()]


def _deliveries_during(faults: Iterable[InjectedFault], records: Sequence[Record]) -> list[Record]:
    """Returns the deliveries to the targets of these faults while one of them lasted."""
    windows: dict[str, list[tuple[float, float]]] = {}
    for fault in faults:
        for host in fault.targets:
            windows.setdefault(host, []).append((fault.since - SLACK, inf if fault.until is None else fault.until))
    edges = {host: [edge for window in merge_windows(own) for edge in window] for host, own in windows.items()}
    deliveries = JOURNAL_SPOOLING.select(records, (DELIVER,)) if edges else ()
    return [r for r in deliveries if r[2] in edges and bisect_right(edges[r[2]], r[0]) % 2]


def _pause_links(fault: InjectedFault, paused: Mapping[str, float], deliveries: Iterable[Record]) -> list[LinkCount]:
    """For each paused host, the messages that it took during the pause: there should be none. `paused`: host to the
    time of its pause."""
    counts = dict.fromkeys(paused, 0)
    for record in deliveries:
        if record[2] in counts and paused[record[2]] + SLACK < record[0] and _during(fault, record[0] + SLACK):
            counts[record[2]] += 1
    return [LinkCount(host, "paused", 1, passed) for host, passed in counts.items()]


def data_path_outages(records: Iterable[Record]) -> list[TimelineEvent]:
    """Returns the times at which the data path was away. Each makes the verdict unknown, because what the run then saw
    of pods' traffic was not the work of its faults."""
    words = {"exited": "ended by itself", "standstill": "was stopped by a signal"}
    return [
        TimelineEvent(r[0], f"the data path {words[r[4]]}, and no traffic of pods passed meanwhile", "", "unknown")
        for r in records
        if r[4] in words and r[2] == "network"
    ]
