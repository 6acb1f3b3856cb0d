"""Compares a Service with the pods that should answer for it, and an Ingress with its Services."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from capstan.why.answer import Step
from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, Part, derived, fault_link
from capstan.why.differences import generic
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, in_namespace, missing, root_at
from capstan.why.differences.pods import parts_of_pods
from capstan.why.differences.ports import of_ports
from capstan.why.differences.workloads import pods_of
from capstan.why.indexes.objects import Object, subject
from capstan.why.obstacles import BRIEF
from capstan.why.states.hosts import awaiting_role
from capstan.why.states.objects import service_state
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.selectors import from_label_selector
from cluster.base.wording import counted
from cluster.config.addresses import CLOUD_HOST

_WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")
_WANTS = "ready endpoints"


def compare_service(inquiry: Inquiry, service: Object) -> Comparison:
    name, spec = title(subject(service)), service.get("spec") or {}
    if spec.get("type") == "ExternalName":
        return Comparison(f"{name} is another name for {spec.get('externalName')}")
    if meta.key_of(service) == "default/kubernetes":
        return Comparison(f"{name} leads to the apiservers")
    return _with_endpoints(inquiry, service, spec.get("selector") or {})


def _with_endpoints(inquiry: Inquiry, service: Object, selector: Mapping[str, str]) -> Comparison:
    name, endpoints = title(subject(service)), _ready_endpoints(inquiry, service)
    text = f"{name} has {counted(len(endpoints), 'ready endpoint')}"
    if not selector:
        root = root_at(inquiry, Place(service), "spec.selector", f"{name} has no selector, and no endpoints were given")
        return Comparison(text, () if endpoints else [Part(_WANTS, "none", (), root)])
    pods, workloads = _selected_pods(inquiry, service), _selected_workloads(inquiry, service)
    if not pods and not workloads:
        return Comparison(text, [_without_pods(inquiry, service, selector), *_of_namesake(inquiry, service)])
    parts = _of_pods(inquiry, service, pods, workloads, endpoints) or _of_endpoints(inquiry, service, pods, endpoints)
    if believed := next((part for part in parts if part.is_belief), None):
        text = f"The API says that {text}, but it counts {believed.has}"
    elif parts and endpoints:
        text += ", but not all its pods serve as they should"
    elif not parts and (parts := of_ports(inquiry, service, pods)):
        text += ", which requests may not reach"
    if policies := _of_policies(inquiry, service, pods):
        text += "" if parts else ", which requests may not reach"
        parts = [*parts, *policies]
    if _lacks_address(service):
        text, parts = f"{text}, and no external address", [*parts, _without_address(inquiry, service)]
    return Comparison(text, parts, service_state(inquiry.causes, subject(service), inquiry.at).waits)


def _lacks_address(service: Object) -> bool:
    balancer = (service.get("status") or {}).get("loadBalancer") or {}
    return service["spec"].get("type") == "LoadBalancer" and not balancer.get("ingress")


def _selects(selector: Mapping[str, str], obj: Object) -> bool:
    return selector.items() <= ((obj.get("metadata") or {}).get("labels") or {}).items()


def _selected_pods(inquiry: Inquiry, service: Object) -> list[Object]:
    pods = filter(views.is_pod_active, inquiry.objects.list("Pod", meta.namespace_of(service)))
    return [pod for pod in pods if _selects(service["spec"]["selector"], pod)]


def _selected_workloads(inquiry: Inquiry, service: Object) -> list[Object]:
    selector = service["spec"]["selector"]
    return [each for each in _workloads(inquiry, service) if _selects(selector, each["spec"]["template"])]


def _workloads(inquiry: Inquiry, beside: Object | None) -> Iterator[Object]:
    """Yields those that no Deployment controls, in the namespace of `beside` or in all."""
    for kind in _WORKLOADS:
        for workload in inquiry.objects.list(kind, meta.namespace_of(beside) if beside else None):
            if kind != "ReplicaSet" or meta.controller_of(workload) is None:
                yield workload


def _ready_endpoints(inquiry: Inquiry, service: Object) -> set[str]:
    """Returns the names of their pods, or else their addresses."""
    found = set()
    for each in inquiry.objects.list("EndpointSlice", meta.namespace_of(service)):
        if meta.labels_of(each).get("kubernetes.io/service-name") == meta.name_of(service):
            for endpoint in each.get("endpoints") or ():
                if (endpoint.get("conditions") or {}).get("ready") is not False:
                    found.add((endpoint.get("targetRef") or {}).get("name") or str(endpoint.get("addresses")))
    return found


def _without_pods(inquiry: Inquiry, service: Object, selector: Mapping[str, str]) -> Part:
    """The selector is the root, unless it matched pods until they were deleted."""
    lost = service_state(inquiry.causes, subject(service), inquiry.at).waits
    before = _before_loss(inquiry, service, lost)
    former = _selected_workloads(before, service) if before else []
    text, other = f"the selector {_shown(selector)} of {title(subject(service))} matches no pod", ""
    if nearest := former[:1] or _nearest(inquiry, service, selector):
        other = subject(nearest[0])
        if meta.namespace_of(nearest[0]) != meta.namespace_of(service):
            text += f" in its namespace, and {title(other)} is in {meta.namespace_of(nearest[0])}"
        elif labels := _template_labels(inquiry.objects.named(other) or {}):
            text += f", while the pods of {title(other)} have {_shown(labels)}"
    root = root_at(inquiry, Place(service), "spec.selector", text, other)
    is_gone = before is not None and (not former or inquiry.objects.lacks(other))
    return Part(_WANTS, "none", lost if is_gone else (), root, yields_to_request=is_gone)


def _of_namesake(inquiry: Inquiry, service: Object) -> list[Part]:
    """A corrected selector would not help if the workload of the Service's own name has no ready pod."""
    namesakes = (each for each in _workloads(inquiry, service) if meta.name_of(each) == meta.name_of(service))
    return inquiry.parts_of(each for each in namesakes if not any(map(views.pod_ready, pods_of(inquiry, each))))


def _shown(labels: Mapping[str, str]) -> str:
    return ",".join(f"{key}={value}" for key, value in labels.items())


def _before_loss(inquiry: Inquiry, service: Object, lost: Sequence[Link]) -> Inquiry | None:
    """Returns the moment before the last endpoint went, unless a change of the Service itself has taken it."""
    changes = inquiry.causes.indexes.changes
    written = changes.last(subject(service), meta.revision_of(service), "created", "spec")
    removal = next((link.step for link in lost if link.step.rule == "endpoints-removed"), None)
    if removal is None or written is None or removal.time <= written.time + BRIEF:
        return None
    return inquiry.earlier(removal.time)


def _template_labels(workload: Object) -> Mapping[str, str]:
    return (((workload.get("spec") or {}).get("template") or {}).get("metadata") or {}).get("labels") or {}


def _nearest(inquiry: Inquiry, service: Object, selector: Mapping[str, str]) -> list[Object]:
    """Returns the workload that the selector most likely means, if any is like it."""

    def likeness(workload: Object) -> float:
        labels = _template_labels(workload)
        if meta.namespace_of(workload) != meta.namespace_of(service):
            return float(selector.items() <= labels.items())
        shared = len(selector.items() & labels.items()) + len({*selector.values()} & {*labels.values()})
        return shared + 2.0 * (meta.name_of(workload) == meta.name_of(service))

    best = max(_workloads(inquiry, None), key=likeness, default=None)
    return [best] if best is not None and likeness(best) else []


def _of_pods(
    inquiry: Inquiry, service: Object, pods: Sequence[Object], workloads: Sequence[Object], endpoints: set[str]
) -> list[Part]:
    """A rollout that waits concerns the Service only if its workload lacks ready pods."""
    parts, covered = [], set[str]()
    for workload in workloads:
        own = [pod for pod in pods_of(inquiry, workload) if views.is_pod_active(pod)]
        covered.update(map(meta.uid_of, own))
        wanted, ready = workload["spec"].get("replicas", len(own) or 1), list(filter(views.pod_ready, own))
        if len(ready) < wanted:
            parts += inquiry.parts_of([workload])
        elif wanted:
            parts += parts_of_pods(inquiry, ready)
        elif not pods:
            text = f"{title(subject(workload))} is scaled to 0"
            parts.append(Part(_WANTS, "none", (), root_at(inquiry, Place(workload), "spec.replicas", text)))
    parts += parts_of_pods(inquiry, (pod for pod in pods if meta.uid_of(pod) not in covered))
    if parts and not endpoints:
        # The pods that it has lost are a part of the cause, beside what keeps the new ones away.
        lost = service_state(inquiry.causes, subject(service), inquiry.at).waits
        return [replace(part, links=[*part.links, *lost]) if part.root is None else part for part in parts]
    return parts


def _of_endpoints(inquiry: Inquiry, service: Object, pods: Sequence[Object], endpoints: set[str]) -> list[Part]:
    """Returns why the slices or the proxies lag behind the pods."""
    causes, name = inquiry.causes, title(subject(service))
    differing = endpoints ^ {meta.name_of(pod) for pod in pods if views.pod_ready(pod)}
    if (service.get("spec") or {}).get("publishNotReadyAddresses"):
        differing -= set(map(meta.name_of, pods)) & endpoints
    if differing and (manager := inquiry.without_manager(f"update the endpoints of {name}", service)):
        return [Part(_WANTS, "an outdated list", manager, count=len(differing))]
    if differing:
        return of_ports(inquiry, service, pods) or [_outdated_list(inquiry, service, pods)]
    state = service_state(causes, subject(service), inquiry.at)
    changed = max((link.step.time for link in state.links), default=-float("inf"))
    stale = []
    for proxy in causes.indexes.processes.of_component("proxy"):
        if (blocked := causes.blocked(proxy, inquiry.at)) and causes.blocked(proxy, changed):
            machine = causes.indexes.processes.machines[proxy]
            if not causes.indexes.processes.faults_on(machine, inquiry.at, inquiry.at, "powered off", "cut"):
                step = Step(inquiry.at, proxy, f"has missed the latest endpoints of {name}", "stale-proxy", waits=True)
                stale.append(derived(step, blocked))
    parts = [Part("every node to route it", "an outdated route", stale[:MAX_ALIKE], count=len(stale))] if stale else []
    return parts + ([Part(_WANTS, "some that cannot answer", state.waits)] if state.waits and endpoints else [])


def _outdated_list(inquiry: Inquiry, service: Object, pods: Sequence[Object]) -> Part:
    changed = max(pods, key=meta.revision_of, default=service)
    return inquiry.pending(Part(_WANTS, "an outdated list"), "controller-manager", changed)


def _of_policies(inquiry: Inquiry, service: Object, pods: Sequence[Object]) -> list[Part]:
    """Only a policy that allows no traffic at all is a difference, since a Service does not name its clients."""
    policies = []
    for policy in inquiry.objects.list("NetworkPolicy", meta.namespace_of(service)) if pods else ():
        is_of_pods = from_label_selector(policy["spec"].get("podSelector") or {}).matches(meta.labels_of(pods[0]))
        if is_of_pods and "Ingress" in (policy["spec"].get("policyTypes") or ()):
            policies.append(policy)
    if not policies or any(policy["spec"].get("ingress") for policy in policies):
        return []
    root = root_at(inquiry, Place(policies[0]), "spec", f"{title(subject(policies[0]))} allows no traffic to its pods")
    return [Part("pods that take requests", "isolated ones", (), root, len(pods))]


def _without_address(inquiry: Inquiry, service: Object) -> Part:
    managers = inquiry.causes.indexes.processes.of_component("cloud-controller-manager")
    if managers:
        causes, at = inquiry.causes, inquiry.at
        links = awaiting_role(causes, "cloud-controller-manager", "ask for an address", subject(service), at)
        links = links or causes.blocked(CLOUD_HOST, at)
        links += map(fault_link, causes.indexes.processes.faults_on(CLOUD_HOST, at, at, "refusing", "cut")[:1])
        links += [link for part in generic.warnings(inquiry, service) for link in part.links]
        part = Part("an external address", "none", links)
        return part if links else inquiry.pending(part, "cloud-controller-manager", service)
    text = f"{title(subject(service))} has the type LoadBalancer, and this cluster has no cloud (`up --cloud`)"
    return Part("an external address", "none", (), root_at(inquiry, Place(service), "spec.type", text))


# ── Ingresses ────────────────────────────────────────────────────────────────────────────────────────────────


def compare_ingress(inquiry: Inquiry, ingress: Object) -> Comparison:
    place, has, parts = Place(ingress), "a path that is not served", []
    for field, backend in _backends(ingress):
        name, port = in_namespace("Service", ingress, backend["name"]), backend.get("port") or {}
        service, wanted = inquiry.objects.named(name), port.get("number") or port.get("name")
        if service is None:
            parts.append(missing(inquiry, place, f"{field}.service.name", name, has))
        elif not any(wanted in (each.port, each.name) for each in views.service_ports(service)):
            text = f"{place} names the port {wanted}, which {title(name)} does not have"
            parts.append(Part("a port", has, (), root_at(inquiry, place, f"{field}.service.port", text, name)))
        else:
            parts += inquiry.parts_of([service])
    wanted_class = ingress["spec"].get("ingressClassName")
    if wanted_class and inquiry.objects.lacks(f"IngressClass/{wanted_class}") and not parts:
        parts.append(missing(inquiry, place, "spec.ingressClassName", f"IngressClass/{wanted_class}", has))
    return Comparison(f"{place} cannot serve all its paths" if parts else f"The Services of {place} are ready", parts)


def _backends(ingress: Object) -> Iterator[tuple[str, Object]]:
    if default := (ingress["spec"].get("defaultBackend") or {}).get("service"):
        yield "spec.defaultBackend", default
    for number, rule in enumerate(ingress["spec"].get("rules") or ()):
        for at, path in enumerate((rule.get("http") or {}).get("paths") or ()):
            if service := path["backend"].get("service"):
                yield f"spec.rules[{number}].http.paths[{at}].backend", service
