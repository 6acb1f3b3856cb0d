"""Faults of the pretend cloud: a rule that it applies itself (nodes/cloud/component.py)."""

from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from cluster.config.addresses import CLOUD_HOST
from cluster.faults.rules import CloudFault


async def cloud(act: ActionContext) -> ActionResult:
    way, kinds = act.arg("way"), tuple(act.arg("kinds"))
    rule = CloudFault((CLOUD_HOST,), kinds=kinds, way=way, probability=act.arg("probability"), seconds=act.arg("by"))
    rules = await act.install_rules([rule])
    name = f"cloud: {way}" + (f" ({join_names(kinds)})" if kinds else "")
    return ActionResult(name, (CLOUD_HOST,), (), act.plain_args(), rules, undo=act.undo_rules(rules))
