"""Fills a ClusterRole that has an aggregationRule with the rules of the ClusterRoles that this selects."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.api.selectors import from_label_selector
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Object, Plan, Update
from cluster.controllers.view import View


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    role = view.get("ClusterRole", "", key)
    if role is None or meta.deleting(role) or not role.get("aggregationRule"):
        return DONE
    selectors = [from_label_selector(each) for each in role["aggregationRule"].get("clusterRoleSelectors") or ()]
    rules: list[Object] = []
    for other in view.list("ClusterRole"):
        if meta.name_of(other) == key or not any(one.matches(meta.labels_of(other)) for one in selectors):
            continue
        rules += [rule for rule in other.get("rules") or () if rule not in rules]
    before = role.get("rules") or []
    same = len(before) == len(rules) and all(rule in before for rule in rules)
    return DONE if same else Plan((Update({**role, "rules": rules}),))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    """Any role may match any aggregationRule; there are only a few."""
    for role in view.list("ClusterRole"):
        if role.get("aggregationRule"):
            yield meta.name_of(role)


CONTROLLER = Controller(
    name="clusterrole-aggregation-controller", kinds=("ClusterRole",), keys=_keys, reconcile=reconcile
)
