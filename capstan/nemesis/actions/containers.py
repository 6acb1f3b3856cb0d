"""Faults on the containers of pods: kill, pause, restart, idle, stress, clock and volumes.

Each installs one rule for each pod (cluster/faults/container_rules.py), so that a single pod can be let go again.
"""

import asyncio
import errno
import posixpath
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from capstan.nemesis.actions.action import (
    ActionContext,
    ActionFunction,
    ActionResult,
    change,
    join_names,
)
from capstan.nemesis.ended_containers import node_of
from capstan.scenario.actions import FIRST, VOLUME_CALLS
from cluster.api import quantity
from cluster.api.service_account import SERVICE_ACCOUNT
from cluster.base.errors import UsageError
from cluster.base.units import format_duration
from cluster.faults.container_rules import (
    DAMAGES,
    ContainerClock,
    ContainerRule,
    IdleContainer,
    KillContainer,
    PauseContainer,
    StressContainer,
    VolumeFault,
    container_label,
    describe_stress,
    out_of_reach_effect,
)
from cluster.faults.rules import POD

_WAYS: Mapping[str, tuple[tuple[str, ...], int]] = {
    "full": (("write", "mkdir"), errno.ENOSPC),
    "write-error": (("write",), errno.EIO),
    "sync-error": (("sync",), errno.EIO),
    "error": (VOLUME_CALLS, errno.EIO),
    "slow": (("read", "write", "sync"), 0),
    "permissions": (("stat",), 0),
    "lie": (("sync",), 0),
    "sync-drop": (("sync",), errno.EIO),
    **dict.fromkeys(DAMAGES, ((), 0)),
}
"""By way of the action `disk`: the calls that it acts on, and their error."""

_RESOURCES = {"cpu": "cpu", "memory": "memory", "disk": "ephemeral-storage"}
"""Kubernetes' names for the fields of a stress."""

WIPE = VolumeFault(way="wipe", calls=(), error=0, spared=SERVICE_ACCOUNT)

Chosen = Mapping[str, tuple[str, ...]]
"""By pod, the names of the containers that a fault is for; none stands for all."""


def _containers(act: ActionContext, pod: str) -> list[Mapping[str, Any]]:
    spec = (act.observer.object("Pod", pod.removeprefix(POD)) or {}).get("spec", {})
    return [each for kind in ("containers", "initContainers", "ephemeralContainers") for each in spec.get(kind) or ()]


async def _choose(act: ActionContext, *, first: bool = False) -> Chosen:
    """Resolves the targets. With `first`, a pod's first container is the default instead of all of them.

    Raises UsageError if none of the pods has a container that the entry names."""
    wanted = tuple(act.arg("containers"))
    if wanted == (FIRST,):
        wanted, first = (), True
    present = {pod: [each["name"] for each in _containers(act, pod)] for pod in await act.targets("ends")}
    known = dict.fromkeys(name for names in present.values() for name in names)
    for name in wanted:
        if name not in known:
            text = f"there is no container {name!r} in {join_names(list(present))}"
            raise act.usage_error(text, f"one of {', '.join(known)}")
    return {pod: wanted or (tuple(names[:1]) if first else ()) for pod, names in present.items()}


def _mount_path(act: ActionContext, chosen: Chosen, volume: str) -> str:
    """Returns the mountPath of the volume with this name, or else the text as it is."""
    paths = dict.fromkeys(mount["mountPath"] for mount in _mounts(act, chosen) if mount["name"] == volume)
    if len(paths) > 1:
        raise act.usage_error(f"the volume {volume} is mounted at {join_names(list(paths))}", "name one mountPath")
    return str(next(iter(paths), volume))


def _mounts(act: ActionContext, chosen: Chosen) -> list[Mapping[str, Any]]:
    return [
        mount
        for pod, names in chosen.items()
        for container in _containers(act, pod)
        if not names or container["name"] in names
        for mount in container.get("volumeMounts") or ()
    ]


def _check_volume(act: ActionContext, chosen: Chosen, volume: str) -> list[str]:
    """Returns the mountPaths that a fault is for: `volume`, or all of the chosen containers if that is empty. Raises
    UsageError if they mount no such volume."""
    paths = dict.fromkeys(mount["mountPath"].rstrip("/") for mount in _mounts(act, chosen))
    wanted = volume.rstrip("/")
    if wanted in paths:
        return [wanted]
    paths.pop(SERVICE_ACCOUNT, None)  # admission adds it to every container, so it counts only if it is named
    if wanted or (chosen and not paths):
        remedy = f"one of {', '.join(paths)}" if paths else "name a container that has `volumeMounts`"
        place = f" at {volume}" if wanted else ""
        raise act.usage_error(f"there is no volume{place} in {_describe(act, chosen)}", remedy)
    return list(paths)


def _check_files(act: ActionContext, mounts: Sequence[str]) -> None:
    """Raises UsageError for a pattern that no file of these volumes can match."""
    for given in act.arg("files"):
        pattern = posixpath.normpath(given)
        fixed = re.split(r"[*?[]", f"{pattern.rstrip('/')}/")[0]
        meets = any(fixed.startswith(f"{mount}/") or f"{mount}/".startswith(fixed) for mount in mounts)
        if fixed.startswith("../") or (fixed.startswith("/") and not meets):
            remedy = f"a path below {' or '.join(mounts)}, or one that begins there, such as wal/*"
            raise act.usage_error(f"files: {given} is in no volume that the fault is for", remedy)


def _finished(act: ActionContext, chosen: Chosen) -> list[tuple[str, str, int, int]]:
    """Returns evidence for each container that the entry names and that will not run again."""
    found = []
    for pod, names in chosen.items():
        status = (act.observer.object("Pod", pod.removeprefix(POD)) or {}).get("status", {})
        sidecars = [each["name"] for each in _containers(act, pod) if each.get("restartPolicy") == "Always"]
        done = [
            each["name"]
            for each in status.get("initContainerStatuses") or ()
            if each.get("state", {}).get("terminated", {}).get("exitCode") == 0 and each["name"] not in sidecars
        ]
        over = status.get("phase") in ("Succeeded", "Failed")
        ended = [name for name in names if name in act.arg("containers") and (over or name in done)]
        found += [(container_label(pod.removeprefix(POD), name), "has already ended", 0, 0) for name in ended]
    return found


def _describe(act: ActionContext, chosen: Chosen) -> str:
    names = dict.fromkeys(name for each in chosen.values() for name in each) if act.arg("containers") else ()
    return join_names(list(chosen)) + (f" [{', '.join(names)}]" if names else "")


async def _install(
    act: ActionContext, chosen: Chosen, rule: ContainerRule, before: str, after: str = ""
) -> ActionResult:
    """Installs the rule for each chosen pod. The fault is named by its containers between the texts `before` and
    `after`, as in "clock of pod/default/web off by +5 s"."""
    name = f"{before} {_describe(act, chosen)}{after}"
    unreached = [] if isinstance(rule, IdleContainer) else await _unreached(act, chosen)
    rules = await act.install_rules([replace(rule, src=(pod,), kinds=names) for pod, names in chosen.items()])
    for target, names in chosen.items():
        pod = act.observer.object("Pod", target.removeprefix(POD))
        if pod and isinstance(rule, KillContainer) and target not in unreached:
            act.observer.ended.add(pod, names)
    hits = [*_finished(act, chosen), *_out_of_reach(unreached)]
    return ActionResult(name, tuple(chosen), (), act.plain_args(), rules, hits, undo=act.undo_rules(rules))


async def _unreached(act: ActionContext, chosen: Chosen) -> list[str]:
    """Returns the pods whose simulated containers run on without their kubelet, which alone can apply a fault."""
    if act.has_real_containers:
        return []
    hosts = (await act.context.world.host_statuses()).items()
    stopped = {host.machine for name, host in hosts if name.startswith("kubelet-") and host.state != "running"}
    stopped -= act.context.switched_off
    return [pod for pod in chosen if node_of(act.observer.object("Pod", pod.removeprefix(POD)) or {}) in stopped]


def _out_of_reach(pods: Sequence[str]) -> list[tuple[str, str, int, int]]:
    why = "a simulated container gets a fault only while its kubelet runs; use real processes, or `isolate` the kubelet"
    return [(pod, out_of_reach_effect(why), 0, 1) for pod in pods]


async def _in_force(act: ActionContext, chosen: Chosen, kind: type[ContainerRule]) -> Sequence[ContainerRule]:
    """Returns the rules of a kind on the chosen containers. Raises UsageError if one is on other containers too."""
    rules = [
        rule
        for rule in await act.context.world.rules_in_force()
        if isinstance(rule, kind) and rule.src[0] in chosen
        if not chosen[rule.src[0]] or any(map(rule.matches_kind, chosen[rule.src[0]]))
    ]
    for rule in rules:
        names = chosen[rule.src[0]]
        if names and not (rule.kinds and set(rule.kinds) <= set(names)):
            text = f"the fault {rule.id} is on other containers of {rule.src[0]} too"
            raise act.usage_error(text, "name no container, or all that the fault names")
    return rules


async def kill(act: ActionContext) -> ActionResult:
    chosen = await _choose(act)
    if wipes := act.arg("disk") == "wipe":
        _check_volume(act, chosen, "")
    result = await _install(act, chosen, KillContainer(), "kill", " (its volumes are lost)" * wipes)
    result.rules += await _wipe(act, chosen) if wipes else ()
    return result


async def _wipe(act: ActionContext, chosen: Chosen) -> tuple[str, ...]:
    """Empties the volumes of containers that are down, and returns the rules that have the evidence."""
    rules = (await _install(act, chosen, WIPE, "")).rules
    await act.undo_rules(rules)()
    return rules


async def restart(act: ActionContext) -> ActionResult:
    """Kills what runs, and ends a `kill`. The kubelet then does what the pod's restartPolicy says."""
    chosen = await _choose(act)
    kills = await _in_force(act, chosen, KillContainer)
    if wipes := act.arg("disk") == "wipe":
        _check_volume(act, chosen, "")
    result = await _install(act, chosen, KillContainer(keep_down=wipes), "restart", " with empty volumes" * wipes)
    result.rules += await _wipe(act, chosen) if wipes else ()
    await act.undo_rules([*result.rules, *(rule.id for rule in kills)])()
    return replace(result, hits=[*result.hits, *((rule.src[0], "may start again", 1, 0) for rule in kills)], undo=None)


async def pause(act: ActionContext) -> ActionResult:
    return await _install(act, await _choose(act), PauseContainer(), "pause")


async def resume(act: ActionContext) -> ActionResult:
    chosen = await _choose(act)
    pauses = await _in_force(act, chosen, PauseContainer)
    await act.undo_rules([rule.id for rule in pauses])()
    released = {rule.src[0] for rule in pauses}
    hits = [change(pod, pod in released, "resumed", "was not paused") for pod in chosen]
    name = f"resume {_describe(act, chosen)}"
    return ActionResult(name, tuple(chosen), (), act.plain_args(), hits=hits, evidence="done")


async def idle(act: ActionContext) -> ActionResult:
    return await _install(act, await _choose(act), IdleContainer(), "idle")


def _check_empty_dir(act: ActionContext, pod: str, volume: str) -> None:
    volumes = (act.observer.object("Pod", pod) or {}).get("spec", {}).get("volumes") or ()
    names = [each["name"] for each in volumes if "emptyDir" in each and not each["emptyDir"].get("medium")]
    if volume not in names:
        remedy = f"name one of {', '.join(names)}" if names else "leave `volume` out"
        raise UsageError(f"the pod {pod} has no emptyDir {volume!r} on its node's disk", remedy=remedy)


async def stress(act: ActionContext) -> ActionResult:
    chosen = await _choose(act, first=True)
    return await stress_in(act, chosen, _describe(act, chosen))


async def stress_in(act: ActionContext, chosen: Chosen, where: str) -> ActionResult:
    """Installs a stress. Percentages give each container amounts of its own, and the fault records the largest."""
    volume, growth = act.arg("volume"), int(act.arg("growth"))
    for pod in chosen if volume else ():
        _check_empty_dir(act, pod.removeprefix(POD), volume)
    parts = list(chosen.items())
    if act.arg("upToAllocatable") or any(act.arg(f"{field}Percent") for field in _RESOURCES):
        await act.observer.load("Node")
        parts = [(pod, (name,)) for pod, names in parts for name in names]
    amounts = [{field: _amount(act, pod, names, field) for field in _RESOURCES} for pod, names in parts]
    rules = await act.install_rules(
        [
            StressContainer(src=(pod,), kinds=names, volume=volume, growth=growth, **own)
            for (pod, names), own in zip(parts, amounts, strict=True)
        ]
    )
    most = {field: max(own[field] for own in amounts) for field in _RESOURCES}
    name, args = f"stress {where} with {describe_stress(**most, growth=growth)}", act.plain_args() | most
    hits = [*_finished(act, chosen), *_out_of_reach(await _unreached(act, chosen))]
    return ActionResult(name, tuple(chosen), (), args, rules, hits, undo=act.undo_rules(rules))


def _amount(act: ActionContext, pod: str, names: Sequence[str], field: str) -> Any:
    """Returns the cores, or the whole bytes, that a stress takes in a container."""
    amount, percent = act.arg(field), act.arg(f"{field}Percent")
    if percent:
        container = next((each for each in _containers(act, pod) if each["name"] in names), {})
        whole = container.get("resources", {}).get("limits", {}).get(_RESOURCES[field])
        if not whole and not amount:
            whole = _node_resources(act, pod, "capacity").get(_RESOURCES[field])
        amount = float(quantity.parse(whole)) * percent / 100 if whole else amount
    if field == "memory" and act.arg("upToAllocatable"):
        allocatable = _node_resources(act, pod, "allocatable").get("memory")
        amount = min(amount, quantity.bytes_of(allocatable)) if allocatable else amount
    return amount if field == "cpu" else int(amount)


def _node_resources(act: ActionContext, pod: str, part: str) -> Mapping[str, str]:
    found = act.observer.object("Pod", pod.removeprefix(POD))
    node = act.observer.object("Node", node_of(found), "") if found else None
    return dict((node or {}).get("status", {}).get(part, {}))


async def crash_loop(act: ActionContext) -> ActionResult:
    """Kills whatever runs at each interval. The kubelet starts it again, with its usual back-off."""
    chosen, kill_once = await _choose(act), KillContainer(keep_down=False)
    result = await _install(act, chosen, kill_once, "crash loop of")

    async def loop() -> None:
        latest = result.rules
        while True:
            await asyncio.sleep(act.arg("up"))
            await act.undo_rules(latest)()
            again = await _install(act, chosen, kill_once, "")
            latest = again.rules
            result.rules += latest
            result.hits += [hit for hit in again.hits if hit not in result.hits]

    task = asyncio.get_running_loop().create_task(loop())

    async def undo() -> None:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        await act.undo_rules(result.rules[-len(chosen) :])()

    result.undo, result.is_loop = undo, True
    return result


def clock_rule(act: ActionContext) -> ContainerClock:
    """Returns the rule of a `clockJump`, a `clockStrobe` or a `clockDrift`, without its targets."""
    if act.step.action == "clockDrift":
        return ContainerClock(rate=float(act.arg("rate")), since=act.context.world.time())
    period = float(act.arg("period")) if act.step.action == "clockStrobe" else 0.0
    return ContainerClock(offset=float(act.arg("by")), period=period)


async def jump(act: ActionContext) -> ActionResult:
    return await _install(act, await _choose(act), clock_rule(act), "clock of", f" off by {act.arg('by'):+g} s")


async def strobe(act: ActionContext) -> ActionResult:
    return await _install(act, await _choose(act), clock_rule(act), "clocks of", f" strobe by {act.arg('by'):+g} s")


async def drift(act: ActionContext) -> ActionResult:
    how = f" at {act.arg('rate'):g} times true time"
    return await _install(act, await _choose(act), clock_rule(act), "wall clock of", how)


def _volume(act: ActionContext, chosen: Chosen) -> str:
    """Returns the mountPath that the entry names, or "". Raises UsageError if it can meet no file."""
    volume = _mount_path(act, chosen, act.arg("volume"))
    _check_files(act, _check_volume(act, chosen, volume))
    return volume


async def on_volumes(act: ActionContext, rule: VolumeFault) -> tuple[tuple[str, ...], VolumeFault]:
    """Returns the pods of the entry, and the rule narrowed to the entry's containers, volume and files."""
    chosen = await _choose(act)
    names = tuple(dict.fromkeys(name for each in chosen.values() for name in each))
    volume, files = _volume(act, chosen), tuple(act.arg("files"))
    return tuple(chosen), replace(rule, kinds=names, volume=volume, files=files, spared=SERVICE_ACCOUNT)


def volume_rule(act: ActionContext) -> VolumeFault:
    """Returns the rule of a `disk`, without its targets."""
    way = act.arg("way")
    calls, error = _WAYS[way]
    return VolumeFault(
        files=tuple(act.arg("files")),
        calls=tuple(act.arg("calls")) or calls,
        error=act.arg("errno") or error,
        seconds=act.arg("by") if way == "slow" else 0.0,
        probability=act.arg("probability"),
        spared=SERVICE_ACCOUNT,
        way=way,
        mode=int(act.arg("mode"), 8) if way == "permissions" else None,
        seed=act.rng.getrandbits(32),
    )


async def disk(act: ActionContext) -> ActionResult:
    chosen, way = await _choose(act), act.arg("way")
    volume = _volume(act, chosen)
    rule = replace(volume_rule(act), volume=volume)
    how = f"slow by {format_duration(rule.seconds)}" if way == "slow" else f"{way} {act.arg('mode')}".rstrip()
    return await _install(act, chosen, rule, f"{volume or 'volumes'} of", f": {how}")


ON_PODS: Mapping[str, ActionFunction] = {
    "kill": kill,
    "restart": restart,
    "pause": pause,
    "resume": resume,
    "stress": stress,
    "idle": idle,
    "crashLoop": crash_loop,
    "clockJump": jump,
    "clockDrift": drift,
    "clockStrobe": strobe,
    "disk": disk,
}
"""What these actions do when their targets are pods."""
