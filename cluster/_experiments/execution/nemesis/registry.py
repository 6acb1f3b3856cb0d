"""The functions of all actions, by the action's name."""

from __future__ import annotations

from collections.abc import Mapping

from cluster._experiments.execution.nemesis import (
    api,
    clock,
    cloud,
    disk,
    machine,
    membership,
    network,
    objects,
    process,
)
from cluster._experiments.execution.nemesis import containers as _containers
from cluster._experiments.execution.nemesis import protocols as _protocols
from cluster._experiments.execution.nemesis import store as _store
from cluster._experiments.execution.nemesis.action import ActionFunction

ACTION_FUNCTIONS: Mapping[str, ActionFunction] = {
    "partition": network.partition,
    "isolate": network.isolate,
    "delay": network.delay,
    "loss": network.loss,
    "duplicate": network.duplicate,
    "reorder": network.reorder,
    "corrupt": network.corrupt,
    "bandwidth": network.bandwidth,
    "dropNth": network.drop_nth,
    "reset": network.reset,
    "halfOpen": network.half_open,
    "dns": _protocols.dns,
    "http": _protocols.http,
    "kill": process.kill,
    "pause": process.pause,
    "resume": process.resume,
    "restart": process.restart,
    "crashLoop": process.crash_loop,
    "killAfter": process.kill_after,
    "stress": _containers.stress,
    "poweroff": machine.poweroff,
    "poweron": machine.poweron,
    "join": machine.join,
    "leave": machine.leave,
    "cordon": machine.cordon,
    "drain": machine.drain,
    "clockJump": clock.jump,
    "clockDrift": clock.drift,
    "clockStrobe": clock.strobe,
    "disk": disk.disk,
    "loseUnsynced": disk.lose_unsynced,
    "grow": membership.grow,
    "shrink": membership.shrink,
    "replaceMember": membership.replace,
    "moveLeader": membership.move_leader,
    "loseDisk": _store.lose_disk,
    "alarm": _store.alarm,
    "ambush": _store.ambush,
    "api": api.api,
    "cloud": cloud.cloud,
    "apply": objects.apply,
    "delete": objects.delete,
    "scale": objects.scale,
    "patch": objects.patch,
    "setImage": objects.set_image,
}
