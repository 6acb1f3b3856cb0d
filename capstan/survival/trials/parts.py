"""Finds the part of a simulated application that can affect some workloads, so that a proof needs only that."""

from collections.abc import Collection, Iterator

from capstan.survival.application import placement, stand_ins
from capstan.survival.application.model import BUDGET, CLAIM, Application, Ref
from cluster.api import views
from cluster.api.meta import namespace_of


def components(application: Application) -> list[frozenset[Ref]]:
    """Returns the smallest groups of workloads and Jobs that have nothing to do with each other."""
    groups = {ref: frozenset([ref]) for ref, _ in application.templates()}
    for tied in _ties(application):
        joined = frozenset[Ref]().union(*{groups[ref] for ref in tied})
        groups.update(dict.fromkeys(joined, joined))
    return sorted(set(groups.values()), key=min)


def _ties(application: Application) -> Iterator[Collection[Ref]]:
    templates = dict(application.templates())
    if application.objects("Node"):
        yield templates
    for quota in application.objects("ResourceQuota"):
        yield [ref for ref in templates if ref.namespace == namespace_of(quota)]
    for kind in ("Service", BUDGET):
        yield from (application.behind(Ref.of(obj)) for obj in application.objects(kind))
    users: dict[object, list[Ref]] = {}
    for ref, template in templates.items():
        claims = (need for need, _ in stand_ins.needs_of(application, ref, template["spec"]) if need.kind == CLAIM)
        for shared in (*claims, *("a port of the nodes" for _ in views.host_ports(template))):
            users.setdefault(shared, []).append(ref)
        for rule in placement.topology_rules(template["spec"]):
            if rule.get("namespaces") or "namespaceSelector" in rule:
                yield templates
            else:
                yield [ref, *application.selected_by(rule.get("labelSelector"), ref.namespace)]
    yield from users.values()


def part_for(whole: Application, wanted: Collection[Ref]) -> Application:
    """Returns the application without the workloads, Services and budgets that have nothing to do with these."""
    owners = {ref for group in components(whole) if not group.isdisjoint(wanted) for ref in group}
    unused = {ref for ref, _ in whole.templates()} - owners
    for kind in ("Service", BUDGET):
        unused.update(Ref.of(obj) for obj in whole.objects(kind) if owners.isdisjoint(whole.behind(Ref.of(obj))))
    return whole.without(unused)
