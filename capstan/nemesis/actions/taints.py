"""The action `taint`. A `patch` cannot do its work, because a patch replaces all taints of a node and is never undone.

A fault is known by its *holder*, such as `dedicated:NoExecute@1.5-3fa2`: its taint's key and effect, and a word of its
own. The Node lists its holders in an annotation, which changes in the same write as the taints. So any program can end
the fault, the last of several faults removes the taint, and a taint that the user had set before stays.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from capstan.execution.context import RunContext
from capstan.nemesis.actions.action import ActionContext, ActionResult, change, join_names
from capstan.nemesis.actions.machine import new_holder
from capstan.nemesis.cordons import update_node
from cluster.api.meta import Object, annotations_of
from cluster.base.errors import StatusError

HOLDERS = "capstan.io/tainted-by"
Taint = Mapping[str, Any]
Patch = dict[str, Any]


async def taint(act: ActionContext) -> ActionResult:
    machines, context, client = await act.targets("machines"), act.context, await act.context.client()
    key, _, value = act.arg("key").partition("=")
    wanted = {"key": key, "effect": act.arg("effect")} | ({"value": value} if value else {})
    holder, hits = f"{_mark(wanted)}@{new_holder(act)}", []
    await act.before_storing(machines, holder)
    for count, machine in enumerate(machines, 1):
        is_new = not has_taint_of(await client.get("Node", machine), holder)
        hits.append(change(machine, is_new, "tainted", "had a taint with that key and effect already"))
        # A write without an answer may have gone through.
        act.if_it_fails(partial(untaint, context, machines[:count], holder))
        if node := await update_node(client, machine, partial(_adding, wanted, holder)):
            context.wrote("Node", node)
    return ActionResult(
        f"taint {join_names(machines)} with {_mark(wanted)}",
        machines,
        (),
        act.plain_args(),
        hits=hits,
        evidence="done",
        undo=partial(untaint, context, machines, holder),
        holder=holder,
        is_stored=True,
    )


async def untaint(context: RunContext, machines: Sequence[str], holder: str) -> None:
    """Ends one fault's taint. It stays on a node where the user had set it before, or another fault holds it."""
    client = await context.client()
    for machine in machines:
        try:
            if node := await update_node(client, machine, partial(_removing, holder)):
                context.wrote("Node", node)
        except StatusError as error:
            if error.reason != "NotFound":
                raise


def has_taint_of(node: Object, holder: str) -> bool:
    return _mark_of(holder) in map(_mark, _taints(node))


def holders_of(node: Mapping[str, Any]) -> list[str]:
    return str(annotations_of(node).get(HOLDERS, "")).split()


def _adding(wanted: Taint, holder: str, node: Object) -> Patch | None:
    holders = holders_of(node)
    if not has_taint_of(node, holder):
        # Any earlier holders of this taint are left over from one that was removed by hand.
        of_other_taints = [other for other in holders if _mark_of(other) != _mark(wanted)]
        return _patch([*of_other_taints, holder], [*_taints(node), wanted])
    if _mark(wanted) not in map(_mark_of, holders):
        return None  # the user or a controller has set it
    return _patch([*holders, holder], _taints(node))


def _removing(holder: str, node: Object) -> Patch | None:
    if holder not in holders_of(node):
        return None
    others = [other for other in holders_of(node) if other != holder]
    if _mark_of(holder) in map(_mark_of, others):
        return _patch(others, _taints(node))
    return _patch(others, [taint for taint in _taints(node) if _mark(taint) != _mark_of(holder)])


def _patch(holders: Sequence[str], taints: Sequence[Taint]) -> Patch:
    return {"metadata": {"annotations": {HOLDERS: " ".join(holders) or None}}, "spec": {"taints": list(taints) or None}}


def _taints(node: Object) -> Sequence[Taint]:
    return (node.get("spec") or {}).get("taints") or ()


def _mark(taint: Taint) -> str:
    """Returns KEY:EFFECT, which no two taints of a node may share."""
    return f"{taint['key']}:{taint['effect']}"


def _mark_of(holder: str) -> str:
    return holder.rpartition("@")[0]
