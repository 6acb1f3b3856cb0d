"""Turns a step that was carried out into the entry of a timeline that does the same to a new cluster.

A step may leave its targets to chance or to a role, as `one of workers` and `leader:store` do. A new cluster would
decide those otherwise, so the entry names what the step has struck.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from capstan.nemesis import pod_targets
from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Step, Target
from capstan.scenario.targets.target import parse
from capstan.scenario.writer import step_to_dict
from cluster.faults.rules import ADDRESS, POD, Partition

_FIXED_ROLES = ("name", "kind", "members", "masters", "workers", "all", "zone", "pods", "address")
"""What these mean follows from the inputs alone."""


class _PodIsGone(Exception):
    """A pod's labels are no longer known."""


def entry_of(act: ActionContext, result: ActionResult) -> dict[str, Any] | None:
    """Returns None if no entry can do the same. Several entries are returned as one `parallel`."""
    if act.step.action == "restore":
        return None  # a new cluster does not have its backup
    try:
        alternatives = _partitions(act, result) if act.step.action == "partition" else [_arguments(act, result)]
    except _PodIsGone:
        return None
    step = act.step
    has_missed = bool(result.hits) and not result.rules and not any(hit for _, _, hit, _ in result.hits)
    same = Step(step.place, step.action, lasting=step.lasting, time_limit=step.time_limit, may_miss=has_missed)
    entries = [step_to_dict(replace(same, args=args)) for args in alternatives]
    return entries[0] if len(entries) == 1 else {"parallel": entries}


def names_of(act: ActionContext, result: ActionResult) -> list[str]:
    """Returns the hosts and machines that a step has named, added or removed. A pod stands for its node."""
    named = [name for names in act.drawn.values() for name in names]
    if ACTIONS[act.step.action].reshapes or act.step.action == "partition":
        named = list(result.targets)
    return list(dict.fromkeys(act.resolver.machine(name) if name.startswith(POD) else name for name in named))


def _arguments(act: ActionContext, result: ActionResult) -> dict[str, Any]:
    args = dict(act.step.args)
    for field, spec in ACTIONS[act.step.action].fields.items():
        if spec.type == "targets" and args.get(field):
            args[field] = _fixed(act, args[field], is_far_end=field == "to")
    if act.step.action == "moveLeader":
        args["to"] = _targets(act, result.targets)
    return args


def _partitions(act: ActionContext, result: ActionResult) -> list[dict[str, Any]]:
    """Returns the arguments of one partition, or of one for each rule that a shape has drawn."""

    def cut(groups: Sequence[Sequence[str]], is_one_way: bool) -> dict[str, Any]:
        between = tuple(_targets(act, group) for group in groups)
        return {"between": between, "oneWay": is_one_way, "kinds": act.arg("kinds")}

    if not act.arg("shape"):
        return [cut(result.groups, act.arg("oneWay"))]
    return [cut((rule.src, rule.dst), not rule.both) for rule in act.installed.values() if isinstance(rule, Partition)]


def _fixed(act: ActionContext, targets: Sequence[Target], *, is_far_end: bool) -> tuple[Target, ...]:
    kept: list[Target] = []
    struck: list[str] = []
    for target in targets:
        names = act.drawn.get((target.text, is_far_end)) or act.drawn.get((target.text, False))
        if names is None or _is_fixed(target):
            kept.append(target)
        else:
            struck += names
    return (*kept, *_targets(act, struck))


def _is_fixed(target: Target) -> bool:
    terms = (*target.included, *target.excluded, *target.on)
    names_nodes_of_pods = any(term.role == "pods" and term.machine for term in terms)
    return target.amount == "all" and not names_nodes_of_pods and all(term.role in _FIXED_ROLES for term in terms)


def _targets(act: ActionContext, names: Sequence[str]) -> tuple[Target, ...]:
    pods = []
    pod_names = dict.fromkeys(name for name in names if name.startswith(POD))
    for name in pod_names:
        if (pod := act.observer.object("Pod", name.removeprefix(POD))) is None:
            raise _PodIsGone
        pods.append(pod)
    texts = [name.replace(ADDRESS, "address:") for name in dict.fromkeys(names) if not name.startswith(POD)]
    if pods:
        texts += pod_targets.targets_of(pods, act.observer.objects("Pod"))
    return tuple(map(parse, texts))
