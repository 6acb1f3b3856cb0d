"""kube-proxy: connections go to the addresses of ready pods.

Proxies write a journal event "endpoints" {service, ready: [ip, ...]} whenever the addresses of a Service change in
their table. These are compared with the pods themselves, not with the EndpointSlices in between.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.fault_windows import faults_affecting, without_gaps
from capstan.checkers.kubernetes.containers import RECONNECT, connected_windows
from capstan.checkers.kubernetes.endpoints import SERVICE
from capstan.checkers.kubernetes.manager_timers import manager_outages
from capstan.checkers.object_checks import ViolationCollector, journal_events, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views
from cluster.config import timers
from cluster.federation.api import names

Route = tuple[str, str, str]
"""(proxy, service, address)"""


@dataclass(slots=True)
class _ProxyState:
    """The proxies' tables and the pods' readiness at one moment."""

    within: float
    violations: ViolationCollector
    ready_windows: Mapping[str, list[tuple[float, float]]]
    """Proxy to the time in which its node was connected, and it could learn of changes."""
    ready: dict[str, set[str]] = field(default_factory=dict)
    """Address to the uids of the ready pods that have it."""
    dead: dict[str, float] = field(default_factory=dict)
    """Address to the time since which no ready pod has had it."""
    routed: dict[Route, float] = field(default_factory=dict)
    """Since when a proxy sends connections there."""
    reported: set[Route] = field(default_factory=set)
    _addresses: dict[str, str] = field(default_factory=dict)
    """The last address of each pod, by its uid."""

    def update_pod(self, event: ObjectEvent) -> None:
        address, uid = views.pod_ip(event.object), meta.uid_of(event.object)
        before, self._addresses[uid] = self._addresses.get(uid), address
        if before and before != address:  # its node was rebooted
            self._withdraw(before, uid, event.time)
        if not address:
            return
        if event.type != "DELETED" and views.pod_ready(event.object) and views.is_pod_active(event.object):
            self.ready.setdefault(address, set()).add(uid)
            self.dead.pop(address, None)
        else:
            self._withdraw(address, uid, event.time)

    def _withdraw(self, address: str, uid: str, now: float) -> None:
        users = self.ready.setdefault(address, set())
        users.discard(uid)
        if not users:
            self.dead.setdefault(address, now)

    def update_routes(self, now: float, proxy: str, service: str, addresses: list[str]) -> None:
        for route in [p for p in self.routed if p[:2] == (proxy, service) and p[2] not in addresses]:
            del self.routed[route]
            self.reported.discard(route)
        for address in addresses:
            self.routed.setdefault((proxy, service, address), now)

    def reset_proxy(self, proxy: str) -> None:
        for route in [p for p in self.routed if p[0] == proxy]:
            del self.routed[route]

    def report_overdue(self, now: float) -> None:
        """Add a violation for each route that has had no ready pod for too long."""
        for route, since in self.routed.items():
            proxy, service, address = route
            if self.ready.get(address) or route in self.reported:
                continue
            # A time in which the node was connected counts too if it has ended since the last change.
            unfit = max(since, self.dead.get(address, 0.0))
            spans = ((max(unfit, begins), min(now, ends)) for begins, ends in self.ready_windows.get(proxy, ()))
            if overdue := next(((begins, ends) for begins, ends in spans if ends - begins > self.within), None):
                self.reported.add(route)
                begins, ends = overdue
                self.violations.add_violation(
                    f"{proxy} sent connections of {service} to {address} from {begins:.3f} s to {ends:.3f} s, though "
                    "no pod with that address was ready",
                    hosts=[proxy],
                )


def check_proxy_routes(run: Run, options: Options) -> Finding:
    """Kubernetes, "Virtual IPs and Service Proxies": new connections go to ready endpoints. Only the time in which the
    proxy's node is Ready, its kubelet runs, it reaches the API and a controller manager works counts."""
    violations, connected = ViolationCollector("proxies-follow"), connected_windows(run, options["reconnect"], "proxy")
    outages = manager_outages(run)
    by_proxy = {host: without_gaps(connected.get(machine, []), outages) for host, machine in run.meta.machines.items()}
    state = _ProxyState(options["within"], violations, by_proxy)
    # The API's endpoint is no pod, and the pods of an imported Service are in other clusters.
    without_pods = {"default/kubernetes", *_imported_services(run)}
    changes: list[tuple[float, Any]] = [(event.time, event) for event in observer_events(run, "Pod")]
    changes += [(entry[0], entry) for entry in journal_events(run, "endpoints", "boot", "crash")]
    for now, change in sorted(changes, key=lambda pair: pair[0]):
        state.report_overdue(now)
        if isinstance(change, ObjectEvent):
            state.update_pod(change)
            continue
        _, proxy, data, event = change
        if event != "endpoints":
            state.reset_proxy(proxy)
        elif data["service"] not in without_pods:
            violations.looked_at += 1
            state.update_routes(now, proxy, data["service"], data["ready"])
    state.report_overdue(run.meta.seconds)
    return violations.finding("changes of proxies' tables")


def _imported_services(run: Run) -> Iterator[str]:
    for event in observer_events(run, "EndpointSlice"):
        if names.SOURCE_CLUSTER in (labels := meta.labels_of(event.object)):
            yield f"{meta.namespace_of(event.object)}/{labels.get(SERVICE)}"


def check_policies(run: Run, options: Options) -> Finding:
    """Compares proxies with each other, by their events "policy" {policy, spec}: a change that reaches none is not
    seen. A machine that is off has no traffic, and is left out."""
    violations = ViolationCollector("policies-follow")
    proxies = sorted(host for host in run.meta.machines if host.startswith("proxy-"))
    known: dict[str, dict[str, str]] = {}
    latest: dict[str, str] = {}
    seen: set[tuple[str, str]] = set()
    behind: dict[tuple[str, str], float] = {}

    def caught_up(proxy: str, policy: str, now: float) -> None:
        since = behind.pop((proxy, policy), now)
        faults = faults_affecting(run, proxy, 0.0, now)
        absent = any(e.until >= since for f in faults for e in f.effects_of("powered off", "joined", "removed"))
        if now - since > options["within"] and not absent:
            violations.add_violation(
                f"{proxy} lacked the latest NetworkPolicy {policy} for {now - since:.1f} s, from {since:.1f} s on",
                hosts=[proxy],
            )

    for now, proxy, data, _ in journal_events(run, "policy"):
        violations.looked_at += 1
        policy = data["policy"]
        known.setdefault(policy, {})[proxy] = data["spec"]
        if (proxy, policy) not in behind or (policy, data["spec"]) not in seen:
            latest[policy] = data["spec"]
        seen.add((policy, data["spec"]))
        for each in proxies:
            if known[policy].get(each, "") == latest[policy]:
                caught_up(each, policy, now)
            else:
                behind.setdefault((each, policy), now)
    for proxy, policy in list(behind):
        caught_up(proxy, policy, run.meta.seconds)
    return violations.finding("changes of nodes' policies")


CHECKS: Mapping[str, Check] = {
    "policies-follow": Check(
        "Every node enforces a NetworkPolicy soon after the first one does.",
        check_policies,
        ("records",),
        {"within": Option("duration", "time that a node may be behind", 5.0, grows_with=timers.RECONNECTED)},
        needs=Needs(policies=True),
    ),
    "proxies-follow": Check(
        "No proxy sends connections to an address without a ready pod.",
        check_proxy_routes,
        ("records", "events", "strikes"),
        {"within": Option("duration", "time that the proxy has to notice", 5.0), **RECONNECT},
        needs=Needs(kinds=("Pod", "Node", "EndpointSlice", "Lease")),
    ),
}
