"""Network faults: partitions, isolation, delay, loss, duplicates, reordering, corruption, limited bandwidth, and the
loss of the n-th message. Each is one or more rules (cluster/faults/rules.py) that expire at the latest when the run
ends."""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from capstan.history.effects import Names
from capstan.history.fault_table import loses_everything
from capstan.nemesis.actions import partitions
from capstan.nemesis.actions.action import (
    ActionContext,
    ActionFunction,
    ActionResult,
    abridged,
    join_names,
)
from capstan.nemesis.actions.client_sides import with_clients
from capstan.nemesis.targets import TargetKind, is_rest
from capstan.scenario.targets.semantics import MIN_SHAPE_SIZES
from capstan.scenario.targets.target import names_pods
from cluster.base.units import format_duration, format_share, format_size
from cluster.config.cluster_names import HUB, split
from cluster.faults.rules import (
    Bandwidth,
    Corrupt,
    Delay,
    DropNth,
    Duplicate,
    HalfOpen,
    Loss,
    Partition,
    Reorder,
    Reset,
    Rule,
)

Shape = Callable[[Sequence[str], Random], partitions.PartitionPlan]

SHAPES: dict[str, Shape] = {
    "isolate": partitions.isolate,
    "halves": partitions.halves,
    "majorities-ring": partitions.majorities_ring,
    "bridge": partitions.bridge,
    "minority": partitions.minority,
    "random": partitions.random_subset,
}


async def partition(act: ActionContext) -> ActionResult:
    shape, kinds = act.arg("shape"), tuple(act.arg("kinds"))
    rest = None
    if shape:
        cut = await _shaped(act, shape)
    else:
        rest = next((number for number, side in enumerate(act.arg("between")) if is_rest(side)), None)
        groups = act.mark_resolved(await act.resolver.resolve_groups(act.arg("between"), act.rng, drawn=act.drawn))
        if len(groups) < 2:
            raise act.usage_error("a partition of one group divides nothing", "two or more groups, or a shape")
        cut = partitions.divide(groups, one_way=act.arg("oneWay"))
    sides = _describe_sides("" if act.arg("oneWay") else shape, [act.resolver.shortened(g) for g in cut.groups])
    how = f"{_of(kinds)}{' (one way)' if act.arg('oneWay') else ''}"
    name = f"partition {f'{shape}: ' if shape else ''}{sides}{how}"
    targets = tuple(target for group in cut.groups for target in group)
    return await _install(act, name, targets, partitions.limited(cut, kinds=kinds).rules, cut.groups, rest)


async def _install(
    act: ActionContext, name: str, targets: Names, rules: Sequence[Rule], groups: tuple[Names, ...], rest: int | None
) -> ActionResult:
    """Installs the rules of a fault. If it divides `groups`, it divides the clients too. `rest` is the number of the
    group that stands for all others."""
    cut = await with_clients(act, groups, rules, rest)
    ids = await act.install_rules([*cut.rules, *cut.client_rules])
    result = ActionResult(name, targets, groups, act.plain_args(), ids, undo=act.undo_rules(ids))
    result.places, result.client_rules = tuple(cut.places), ids[len(cut.rules) :]
    return result


def _describe_sides(shape: str, groups: Sequence[Sequence[str]]) -> str:
    """Returns the sides of a partition as text, in which a bar stands only between sides that are cut off."""
    alone = {group[0] for group in groups if len(group) == 1}  # such a pod may be in another group too
    sides = [",".join(abridged([name for name in group if name not in alone] or group)) for group in groups]
    if shape == "majorities-ring":
        return f"in the ring {join_names(sides)}, each receives only from {len(sides) // 2} of its neighbours"
    if shape == "bridge":
        return f"{sides[0]} | {sides[2]}, and {sides[1]} reaches both sides"
    return " | ".join(sides)


async def _shaped(act: ActionContext, shape: str) -> partitions.PartitionPlan:
    given = act.arg("of")
    want: TargetKind = "ends" if names_pods(given) else "machines"
    usual = act.context.members or act.context.world.hosts()  # a cluster of added hosts has no store
    of = await act.targets(want, "of") if given else await act.resolver.machines_of(usual)
    if len(of) < 2:
        raise act.usage_error(f"{join_names(of)} alone cannot be divided", "name at least two machines or pods")
    if want == "ends" and len(of) < MIN_SHAPE_SIZES[shape]:
        text = f"{shape} divides at least {MIN_SHAPE_SIZES[shape]}, and there are only {join_names(of)}"
        raise act.usage_error(text, "name more pods, or write shape: halves")
    if shape == "minority-with-leader":
        leader = next(iter(act.mark_resolved(await act.resolver.leader("store"))), "")
        if not leader:
            raise act.usage_error("the store has no leader now", "`when: store has a leader`")
        machine = act.resolver.machine(leader)
        if machine not in of:
            raise act.usage_error(f"the leader's machine {machine} is not in the set", "`of: members`")
        cut = partitions.minority(of, act.rng, leader=machine)
    else:
        cut = SHAPES[shape](of, act.rng)
    return partitions.divide(cut.groups, one_way=True) if act.arg("oneWay") else cut


async def isolate(act: ActionContext) -> ActionResult:
    targets = await act.targets("ends")
    others = tuple(m for m in await act.machines() if m not in targets)
    kinds, direction = tuple(act.arg("kinds")), act.arg("direction")
    if not others:
        raise act.usage_error("the targets are all machines of the cluster", "fewer targets")
    if direction == "in":
        rule = Partition(src=others, dst=targets, both=False, kinds=kinds, outside=("src",))
    else:
        rule = Partition(src=targets, dst=others, both=direction == "both", kinds=kinds, outside=("dst",))
    words = _of(kinds) + {"both": "", "in": " (receives nothing)", "out": " (sends nothing)"}[direction]
    return await _install(act, f"isolate {act.listed(targets)}{words}", targets, [rule], (targets, others), rest=1)


def _of(kinds: Sequence[str]) -> str:
    return f" of {join_names(kinds)}" if kinds else ""


def _link_action(
    word: str, amount: Callable[[ActionContext], str], make: Callable[[ActionContext, dict[str, Any]], Rule]
) -> ActionFunction:
    """An action that installs one rule on the links from `from` to `to`. `amount` describes its strength, for the
    name."""

    async def run(act: ActionContext) -> ActionResult:
        src = await act.optional_targets("from")
        dst = await act.optional_targets("to", near=src)
        any_machine, within_member = await act.any_machine(), not src and not dst and act.context.cluster != HUB
        if within_member:
            any_machine = tuple(machine for machine in any_machine if not split(machine)[0])
        fields = {
            "src": src or any_machine,
            "dst": dst or any_machine,
            "outside": tuple(side for side, named in (("src", src), ("dst", dst)) if any_machine and not named),
            "both": act.arg("both"),
            "kinds": tuple(act.arg("kinds")),
        }
        rule = make(act, fields)
        is_cut = isinstance(rule, Loss | Corrupt) and loses_everything(act.plain_args())
        sides = _sides(src, dst, any_machine) if is_cut else ()
        arrow = "<->" if act.arg("both") else "->"
        links = f"{act.listed(src) or 'anyone'} {arrow} {act.listed(dst) or 'anyone'}"
        name = f"{word} {amount(act)}{_of(act.arg('kinds'))} {links}"
        return await _install(act, name, (*src, *dst), [rule], sides, rest=None if src and dst else 1)

    return run


def _sides(src: Names, dst: Names, machines: Names) -> tuple[Names, ...]:
    """Returns the sides of the partition that the loss of all messages amounts to, if it divides any."""
    named = src or dst
    others = dst if src and dst else tuple(machine for machine in machines if machine not in named)
    return (named, others) if named and others and set(named).isdisjoint(others) else ()


def _distribution(act: ActionContext) -> str:
    """A delay with a jitter is not constant."""
    given = str(act.arg("distribution"))
    return "uniform" if given == "constant" and act.arg("jitter") else given


def _delay_amount(act: ActionContext) -> str:
    """Such as "20ms" or "20ms normal, 5ms"."""
    distribution, jitter = _distribution(act), act.arg("jitter")
    rest = "" if distribution == "constant" else f" {distribution}"
    return f"{format_duration(act.arg('by'))}{rest}{f', {format_duration(jitter)}' if jitter else ''}"


def _share(act: ActionContext) -> str:
    return format_share(act.arg("probability"))


delay = _link_action(
    "delay",
    _delay_amount,
    lambda act, link: Delay(
        **link,
        seconds=act.arg("by"),
        jitter=act.arg("jitter"),
        distribution=_distribution(act),
        correlation=act.arg("correlation"),
    ),
)
loss = _link_action(
    "loss",
    _share,
    lambda act, link: Loss(**link, probability=act.arg("probability"), correlation=act.arg("correlation")),
)
duplicate = _link_action(
    "duplicate",
    _share,
    lambda act, link: Duplicate(
        **link, probability=act.arg("probability"), spread=act.arg("spread"), correlation=act.arg("correlation")
    ),
)
reorder = _link_action(
    "reorder",
    _share,
    lambda act, link: Reorder(
        **link, probability=act.arg("probability"), window=act.arg("window"), correlation=act.arg("correlation")
    ),
)
corrupt = _link_action(
    "corrupt",
    _share,
    lambda act, link: Corrupt(**link, probability=act.arg("probability"), correlation=act.arg("correlation")),
)
bandwidth = _link_action(
    "bandwidth",
    lambda act: f"{format_size(act.arg('rate'))}/s",
    lambda act, link: Bandwidth(**link, bytes_per_second=float(act.arg("rate")), queue_seconds=act.arg("queue")),
)
drop_nth = _link_action(
    "drop-nth",
    lambda act: str(act.arg("n")) + (f" and each {act.arg('thenEvery')}" if act.arg("thenEvery") else ""),
    lambda act, link: DropNth(**link, n=act.arg("n"), then_every=act.arg("thenEvery")),
)
reset = _link_action("reset", _share, lambda act, link: Reset(**link, probability=act.arg("probability")))
half_open = _link_action("half-open", _share, lambda act, link: HalfOpen(**link, probability=act.arg("probability")))
