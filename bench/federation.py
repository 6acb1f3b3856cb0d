"""Measures a hub with three members: its start, its memory, the way of a change, and a simulated minute."""

import asyncio
import json
import subprocess
import sys
import time
from contextlib import suppress

import capstan
from bench.boot import LAUNCH, memory
from bench.rows import Options, Row, row
from capstan.connection.running_cluster import RunningCluster
from capstan.federation.lifecycle.worlds import Processes
from cluster.api.meta import Object, condition
from cluster.base.errors import UsageError
from cluster.supervisor.os_process import descendants

NAME = "bench-hub"
MEMBERS = ("bench-east", "bench-west", "bench-north")
"""The last one pulls."""
UP: tuple[str, ...] = ()
"""Further options of `federation up`."""
CHANGES = 5
SIMULATED_SECONDS = 60
PARTS = ("processes", "simulated")
POLICY = {
    "apiVersion": "policy.karmada.io/v1alpha1",
    "kind": "PropagationPolicy",
    "metadata": {"name": "web"},
    "spec": {"resourceSelectors": [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}], "placement": {}},
}


def _web(revision: int) -> Object:
    labels = {"app": "web", "revision": str(revision)}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": "web"}}, "template": pod}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


def launch(*words: str) -> str:
    command = [sys.executable, str(LAUNCH), "federation", *words, "--cluster", NAME]
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    if done.returncode:
        raise UsageError(done.stderr.strip().removeprefix("error: "), place="bench federation", status=1)
    return done.stdout


async def _pod_ready(member: RunningCluster, revision: int) -> None:
    client = await member.live.client()
    async with asyncio.timeout(120), client.watch("Pod", "default", labels=f"revision={revision}") as events:
        async for event in events:
            if (condition(event["object"], "Ready") or {}).get("status") == "True":
                return


async def _use() -> tuple[float, list[float]]:
    """Returns the memory in MB once the members' own pods run, and the seconds that each change has taken."""
    world = await Processes.connect(NAME, ".")
    async with capstan.AsyncFederation(world) as federation:
        members = [federation[name] for name in federation.members]
        for member in (member for member in members if member.spec.dns):
            await member.wait("deployment kube-system/kube-dns is rolled out")
        root = (await world.hub.world.call("ping"))["fork_server"]
        used, took = memory([root, *descendants(root)]), []
        await federation.hub.apply(POLICY)
        for revision in range(CHANGES + 1):
            began = time.monotonic()
            ready = (_pod_ready(member, revision) for member in world.members.values())
            await asyncio.gather(federation.hub.apply(_web(revision)), *ready)
            took.append(time.monotonic() - began)
            for member in members:
                await member.wait("pods app=web = 1")
        return used, took[1:]  # the first one creates the Deployment


def _processes(rounds: int) -> list[Row]:
    ready, used, changes = [], [], []
    with suppress(UsageError):  # what an interrupted benchmark has left
        launch("down", "--wipe")
    for _ in range(rounds):
        began = time.monotonic()
        launch("up", "--members", ",".join(MEMBERS), "--pull-members", MEMBERS[-1], *UP)
        try:
            ready.append(time.monotonic() - began)
            megabytes, took = asyncio.run(_use())
        finally:
            launch("down", "--wipe")
        used.append(megabytes)
        changes += took
    return [
        row("federation", "federation up to three members Ready", ready, "s"),
        row("federation", "memory of all processes", used, "MB"),
        row("federation", "a change at the hub runs in all members", changes, "s"),
    ]


def _simulated(profile: str, seed: int) -> float:
    """Returns the CPU seconds of a whole run, in which the hub loses a member for a third of the time."""
    members = {name: {"mode": "pull" if name == MEMBERS[-1] else "push"} for name in MEMBERS}
    third = f"{SIMULATED_SECONDS / 3:g}s"
    scenario = {
        "capstan": 1,
        "name": "bench-federation",
        "cluster": {"members": members, "profile": profile, "objects": [_web(0), POLICY]},
        "timeline": [{"partition": f"cluster:hub | cluster:{MEMBERS[0]}", "at": third, "for": third}],
        "duration": f"{SIMULATED_SECONDS}s",
        "checks": ["clusters-converge"],
    }
    began = time.process_time()
    result = capstan.run(json.dumps(scenario), world="sim", seed=seed)
    if not result.run.meta.complete:
        raise UsageError(result.reason, place="bench federation", status=1)
    return time.process_time() - began


def run(options: Options) -> list[Row]:
    for part in set(options.only) - set(PARTS):
        raise UsageError(f"no part {part!r}", place="--only", remedy=f"one of {', '.join(PARTS)}")
    parts, rounds = options.only or PARTS, options.times(3)
    rows = _processes(rounds) if "processes" in parts else []
    for profile in ("kubernetes", "fast") if "simulated" in parts else ():
        seconds = [_simulated(profile, seed) for seed in range(rounds)]
        rows.append(row("federation", f"CPU of a simulated minute, {profile} profile", seconds, "s"))
    return rows
