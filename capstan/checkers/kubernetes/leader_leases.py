"""Leader election by Lease: only the holder acts as controller manager or scheduler."""

from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding, Needs, of_other_rules, predates_leader_timers
from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.fault_windows import Window
from capstan.checkers.object_checks import ViolationCollector, journal_events, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.absences import absences_by_host
from capstan.history.run import Run
from cluster.api.coordination.holder import holder_of
from cluster.api.meta import key_of, name_of, revision_of

LEASES: Mapping[str, str] = {"controller-manager": "kube-controller-manager", "scheduler": "kube-scheduler"}
"""Component to the name of its Lease in kube-system."""
LEADERLESS_KINDS = ("Lease", "Event")
"""Kinds that a standby may write too."""


def check_lease_holders(run: Run, options: Options) -> Finding:
    """Kubernetes, client-go's leader election: one instance acts at a time. A request that a leader sent in time may be
    carried out a little later, for which there is `slack`.

    client-go does not keep that promise for a leader that was paused, which works on until its next renewal has failed.
    `excusePauses` is for runs that look for other faults than this known one."""
    if predates_leader_timers(run):
        return of_other_rules("one-holder-per-lease")
    violations = ViolationCollector("one-holder-per-lease")
    holders = _lease_holders(run)
    woken = _times_after_pauses(run, options["slack"]) if options["excusePauses"] else {}
    for now, server, data, _ in journal_events(run, "write"):
        host = str((data.get("message") or ("",))[0])
        lease = LEASES.get(host.rpartition("-")[0])
        if lease is None or data["kind"] in LEADERLESS_KINDS:
            continue
        violations.looked_at += 1
        since, holder = _holder_at(holders.get(lease, []), now)
        has_led = any(name == host for time, name in holders.get(lease, []) if time <= now)
        if holder in ("", host) or (has_led and now - since <= options["slack"]):
            continue
        if any(woke <= now <= until for woke, until in woken.get(host, ())):
            continue
        violations.add_violation(
            f"{host} wrote as the leader at {now:.3f} s ({data['verb']} of {data['kind']} {data['key']} at {server}), "
            f"but {holder} has held the Lease {lease} since {since:.3f} s",
            hosts=[host, server, holder],
        )
    _check_identities(run, violations)
    return violations.finding("writes by leader-elected components")


def _times_after_pauses(run: Run, slack: float) -> dict[str, list[Window]]:
    """Returns for each host the times from the end of a pause until its deadline, which is shorter than a Lease."""
    seconds = timing_of(run).leader_lease + slack
    found: dict[str, list[Window]] = {}
    for host, absences in absences_by_host(run.records).items():
        ends = (each.until for each in absences if each.kind == "stopped")
        found[host] = [(woke, woke + seconds) for woke in ends if woke is not None]
    return found


def _check_identities(run: Run, violations: ViolationCollector) -> None:
    """Each process has an identity of its own. With that of the last one, it would lead without an election."""
    writers = {
        (data["key"], data["revision"]): data["message"]
        for _, _, data, _ in journal_events(run, "write")
        if data.get("kind") == "Lease" and data.get("message") and data["key"].startswith("kube-system/")
    }
    boots: dict[str, int] = {}
    for event in observer_events(run, "Lease"):
        lease = event.object
        host, boot, *_ = writers.get((key_of(lease), revision_of(lease)), ("", 0))
        if LEASES.get(host.rpartition("-")[0]) != name_of(lease) or holder_of(lease) != host:
            continue
        identity = lease["spec"]["holderIdentity"]
        if boots.get(identity, boot) != boot:
            violations.add_violation(
                f"{host} was restarted, and led at {event.time:.3f} s under the identity of its earlier process",
                lease,
                hosts=[host],
            )
        boots[identity] = boot


def _lease_holders(run: Run) -> dict[str, list[tuple[float, str]]]:
    """Lease to its holders in order: (since, host).

    The apiservers' "write" events are on time; the observer may see a change seconds later, through another apiserver,
    so its time counts only for writes without such an event."""
    changes: dict[str, dict[int, tuple[float, str]]] = {}
    for now, _, data, _ in journal_events(run, "write"):
        namespace, _, name = str(data["key"]).partition("/")
        host = str((data.get("message") or ("",))[0])
        if data["kind"] == "Lease" and namespace == "kube-system" and LEASES.get(host.rpartition("-")[0]) == name:
            changes.setdefault(name, {})[int(data["revision"])] = (now, host)
    for event in observer_events(run, "Lease"):
        meta = event.object["metadata"]
        if meta.get("namespace") == "kube-system":
            holder = "" if event.type == "DELETED" else holder_of(event.object)
            revision = int(meta.get("resourceVersion") or 0)
            known = changes.setdefault(meta["name"], {})
            known[revision] = (known.get(revision, (event.time, ""))[0], holder)
    found: dict[str, list[tuple[float, str]]] = {}
    for name, known in changes.items():
        for entry in (known[revision] for revision in sorted(known)):
            holders = found.setdefault(name, [])
            if not holders or holders[-1][1] != entry[1]:
                holders.append(entry)
    return found


def _holder_at(holders: list[tuple[float, str]], time: float) -> tuple[float, str]:
    return max((entry for entry in holders if entry[0] <= time), default=(0.0, ""), key=lambda entry: entry[0])


CHECKS: Mapping[str, Check] = {
    "one-holder-per-lease": Check(
        "Only the holder of the Lease acts as controller manager or scheduler, and a restarted one is a new holder.",
        check_lease_holders,
        ("records", "events"),
        {
            "slack": Option("duration", "time that a request may take from the old leader to the apiserver", 0.3),
            "excusePauses": Option("flag", "let a leader that wakes from a pause write until its deadline", False),
        },
        needs=Needs(kinds=("Lease",), after="takeover"),
    ),
}
