"""kill, pause, resume, restart, poweroff, poweron, partition, isolate, delay, loss: each carries out one entry of a
timeline on the running cluster, and leaves it in force; `faults` lists the rules in force, `heal` removes them."""

from __future__ import annotations

import asyncio
import errno
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from typing import Any

import click

from cluster._base.errors import UsageError
from cluster._base.name_ranges import FEW, expanded, listed, summary
from cluster._base.units import format_duration, parse_duration, parse_share
from cluster._entrances.admin.running_cluster import RunningCluster, opened
from cluster._entrances.admin.session import Session, hides_faults
from cluster._entrances.admin.startup import wait_started
from cluster._entrances.cli import output as out
from cluster._entrances.cli.session import command
from cluster._entrances.cli.traffic import warn_of_unreached
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.execution.evidence import describe_changes, rule_links
from cluster._experiments.execution.injector import read, undo
from cluster._experiments.execution.targets import TargetResolver, select_amount
from cluster._experiments.scenario.actions import DISTRIBUTIONS, VOLUME_CALLS
from cluster._experiments.scenario.model import ClusterShape, Target
from cluster._experiments.scenario.pod_query import split
from cluster._experiments.scenario.target import names_pods, parse, parse_groups
from cluster._world.container_rules import (
    CONTAINER_RULES,
    ContainerClock,
    StressContainer,
    VolumeFault,
    describe_stress,
)
from cluster._world.faults import POD, Partition, to_data
from cluster._world.ruleset import Count, is_traffic

TARGETS = """
A TARGET is one of these, as in scenario files (docs/scenarios.md has all roles):

\b
store-1, worker-2              a host, which is one process; a machine with all its hosts
worker-10..worker-99           a range of hosts or machines (not in scenario files or `strike`)
leader:store                   a role: also leader:scheduler, follower:store, node-of:POD, kind:proxy
pod:web-0, pods:app=web        pods: their containers, or in network faults their connections
cluster:east, east.worker-0    in a federation: all machines of a member, or of the hub; one of a member's
"one of workers"               a random choice: also "2 of members", "50% of workers"
"members except leader:store"  a set without some of it
'pods:app=redis where "redis-cli role" prints master'
                               the pods in which a command prints this line
"""


def _tidy(text: str) -> str:
    """Writes out ranges, and removes the extra commas and repetitions that a script may leave: "a,,a," is "a"."""
    text = text if " where " in text else expanded(text)  # a query is the user's own text
    groups = ([word.strip() for word in split(group, ",")] for group in split(text, r"\|"))
    return " | ".join(", ".join(dict.fromkeys(filter(None, group))) for group in groups)


def _opened(name: str) -> AbstractAsyncContextManager[RunningCluster]:
    return opened(name, Random().getrandbits(32))


async def _names(running: RunningCluster, words: Sequence[str]) -> list[str]:
    """Returns what the targets of a network fault mean now. Entries get these names, so nothing is drawn twice."""
    return _as_targets(
        await running.injector.resolver.resolve([parse(_tidy(word)) for word in words], Random(), "ends")
    )


def _as_targets(names: Sequence[str]) -> list[str]:
    """Rules call a pod pod/NAMESPACE/NAME, which an entry writes as pod:NAMESPACE/NAME."""
    return [f"pod:{name.removeprefix(POD)}" if name.startswith(POD) else name for name in names]


# ── processes and machines ───────────────────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class HostCommand:
    """A command that acts on each host, or on each machine, of its targets. `states`: of hosts on which it has an
    effect; empty: all. `done`: what is printed after a name."""

    action: str
    done: str
    states: tuple[str, ...] = ()
    power: bool = False

    async def run(self, cluster: str, words: Sequence[str], containers: Sequence[str] = ()) -> None:
        """All targets are resolved and checked before the first is hit."""
        targets = [parse(_tidy(word)) for word in words]
        of_pods = [target for target in targets if names_pods((target,))]
        if containers and not of_pods:
            raise UsageError("it is for pods", place="--container", remedy="a target such as pod:web-0")
        async with _opened(cluster) as running:
            hosts = await running.session.world.call("hosts")
            found = [await self._resolve(running.injector.resolver, t, hosts) for t in targets if t not in of_pods]
            failures, shape = list[str](), await running.context.shape()
            if of_pods:
                await self._act_on_pods(running, of_pods, containers)
            many = [name for names, _ in found for name in names]
            if len(many) > FEW:
                failures, found = await self._act_on_many(running, many, hosts, shape), []
            for names, text in found:
                for name in names:
                    if failure := await self._act_and_wait(running, name, hosts, shape):
                        failures.append(failure)
                        continue
                    on = [] if name in hosts else _hosts_of(name, hosts)
                    note = ": ".join(filter(None, (text, ", ".join(on))))
                    print(f"{name} {self.done}{f' ({note})' if note else ''}", flush=True)
            if failures:
                more = [f"{len(failures) - 3} more did not start either"] if len(failures) > FEW else []
                raise UsageError("; ".join([*failures[:3], *more] if more else failures), status=1)

    async def _act_on_many(
        self, running: RunningCluster, names: Sequence[str], hosts: Mapping[str, Any], shape: ClusterShape
    ) -> list[str]:
        """Prints one line for all on which it has acted, even if it is interrupted. Returns the failures."""
        done, failures = [], []
        try:
            for name in names:
                if failure := await self._act_and_wait(running, name, hosts, shape):
                    failures.append(failure)
                else:
                    done.append(name)
        finally:
            kinds = Counter("host" if name in hosts else "machine" for name in set(done))
            if done:
                count = " and ".join(counted(number, noun) for noun, number in sorted(kinds.items()))
                verb = self.done if kinds.total() == 1 else self.done.replace("is ", "are ")
                print(f"{count} {verb}: {summary(done)}", flush=True)
        return failures

    async def _act_and_wait(
        self, running: RunningCluster, name: str, hosts: Mapping[str, Any], shape: ClusterShape
    ) -> str:
        """Returns why a host that was to start has not, or ""."""
        await self._act(running, name, hosts, shape)
        try:
            if self.action in ("restart", "poweron"):
                await wait_started(running.session, _hosts_of(name, hosts))
        except UsageError as error:
            return str(error)
        return ""

    async def _act_on_pods(self, running: RunningCluster, targets: Sequence[Target], containers: Sequence[str]) -> None:
        fields = {"targets": [target.text for target in targets], **({"containers": containers} if containers else {})}
        result = await running.inject({self.action: fields}, self.action)
        links = rule_links(result, await running.session.world.fault_counts())
        hit = [link for link in links if link.hit]
        if not hit:
            await undo(result)
            raise UsageError(describe_changes(links) or "no container was running", place=self.action, status=1)
        until = {"kill": "; it stays down until `restart` or `heal`", "pause": " until `resume` or `heal`"}
        for link in hit:
            print(f"{link.src} {link.dst}{until.get(self.action, '') if link.dst == self.done else ''}", flush=True)

    async def _resolve(
        self, resolver: TargetResolver, target: Target, hosts: Mapping[str, Any]
    ) -> tuple[list[str], str]:
        """The names that the target means, and its text where that says more than they do. "one of" and "2 of" choose
        among those on which the command has an effect."""
        self._reject_host_names(target, hosts)
        choose = target.amount in ("one", "count")
        wanted = replace(target, amount="all") if choose else target
        names = await resolver.resolve((wanted,), Random(), "machines" if self.power else "any")
        states = {name: {hosts[host]["state"] for host in _hosts_of(name, hosts)} for name in names}
        usable = [name for name in names if not self.states or states[name] & set(self.states)]
        if not usable:
            found = ", ".join(sorted(set().union(*states.values())))
            text = f"{listed(names)} {'is' if len(names) == 1 else 'are'} {found}"
            right = " or ".join(filter(None, (", ".join(self.states[:-1]), self.states[-1])))
            remedy = f"{self.action} is for hosts that are {right}"
            raise UsageError(text, place=self.action, remedy=remedy, status=1)
        chosen = select_amount(usable, target, Random()) if choose else usable
        by_role = len(names) > 1 and any(term.role != "name" or term.machine for term in target.included)
        says_more = (by_role or target.amount != "all") and len(target.included) + len(target.excluded) <= FEW
        return chosen, target.text if says_more else ""

    def _reject_host_names(self, target: Target, hosts: Mapping[str, Any]) -> None:
        name = next((t.arg for t in target.included if t.role == "name" and t.arg in hosts and not t.machine), "")
        if self.power and name:
            machine = hosts[name]["machine"]
            remedy = f"power is a machine's: {self.action} {machine}; for the host alone: kill, restart"
            raise UsageError(f"{name!r} is a host", place=self.action, remedy=remedy)

    async def _act(self, running: RunningCluster, name: str, hosts: Mapping[str, Any], shape: ClusterShape) -> None:
        several = [name] if self.power else _hosts_of(name, hosts)
        steps = [read({self.action: one}, shape, self.action).timeline[0] for one in several]
        await asyncio.gather(*(running.injector.act(step, Random()) for step in steps))


def _hosts_of(name: str, hosts: Mapping[str, Any]) -> list[str]:
    """The host itself, or all of the machine."""
    return [name] if name in hosts else [host for host, found in hosts.items() if found["machine"] == name]


def _host_command(does: HostCommand, doc: str) -> click.Command:
    @click.command(does.action, help=f"{doc}\n{TARGETS}")
    @click.argument("words", nargs=-1, required=True, metavar="TARGET...")
    @command
    async def body(words: tuple[str, ...], cluster: str, containers: tuple[str, ...] = ()) -> None:
        await does.run(cluster, words, containers)

    made: click.Command = body
    if not does.power:
        text = "In pods, act only on the container with this name."
        made.params.insert(
            1, click.Option(["-c", "--container", "containers"], multiple=True, metavar="NAME", help=text)
        )
    return made


LIVE, DOWN = ("running", "starting", "stopped"), ("dead", "exited")
UNDONE = '`strike "{}: TARGET" --for 5s` undoes it after a while.'
kill_command = _host_command(
    HostCommand("kill", "killed", LIVE),
    f"Kill processes or containers with SIGKILL. They stay dead until `restart`. {UNDONE.format('kill')}",
)
pause_command = _host_command(
    HostCommand("pause", "paused", ("running",)),
    f"Stop processes or containers with SIGSTOP: they stand still until `resume`. {UNDONE.format('pause')}",
)
resume_command = _host_command(
    HostCommand("resume", "resumed", ("stopped",)), "Let paused processes or containers go on, with SIGCONT."
)
restart_command = _host_command(
    HostCommand("restart", "restarted"),
    "Kill processes if they run, and start them again with the same disk. Of a pod, kill the containers that run; its "
    "kubelet then follows the restartPolicy.",
)
poweroff_command = _host_command(
    HostCommand("poweroff", "is off", LIVE, power=True),
    "Cut the power of machines: all their hosts and containers end at once, until `poweron`.",
)
poweron_command = _host_command(
    HostCommand("poweron", "is on", DOWN, power=True), "Start the hosts of machines that are off."
)


# ── network ──────────────────────────────────────────────────────────────────────────────────────────────────


def _duration(context: click.Context, parameter: click.Parameter, text: str) -> float:
    return parse_duration(text, place="--for") if text else 0.0


def fault_options(function: Callable[..., Any]) -> Callable[..., Any]:
    for option in (
        click.option(
            "--for",
            "lasting",
            default="",
            metavar="DURATION",
            callback=_duration,
            help="End the fault after this time, such as 10s.",
        ),
        click.option(
            "--kind",
            "kinds",
            multiple=True,
            metavar="PATTERN",
            help="Only messages of this kind, such as raft.* or lease.renew; several may have commas between them.",
        ),
    ):
        function = option(function)
    return function


async def _inject(
    running: RunningCluster, what: str, action: str, fields: Mapping[str, Any], flags: Mapping[str, Any]
) -> None:
    """Installs a network fault and prints its rules. `flags` are those of `fault_options`."""
    seconds, kinds = flags["lasting"], {"kinds": ",".join(flags["kinds"])} if flags["kinds"] else {}
    began = time.monotonic()
    result = await running.inject({action: {**fields, **kinds}, **({"for": seconds} if seconds else {})}, action)
    took, ends = time.monotonic() - began, f" for {seconds:g} s" if seconds else ""
    for rule_id, rule in result.installed.items():
        arrow = "|" if isinstance(rule, Partition) and rule.both else ""
        only = f" [{', '.join(rule.kinds)}]" if rule.kinds else ""
        sides = {side: running.injector.resolver.shortened(getattr(rule, side)) for side in ("src", "dst")}
        links = _links({**to_data(rule), **sides}, arrow)
        print(f"{rule_id}: {what} {links}{only}{ends}, in force after {took * 1000:.0f} ms")


def _links(rule: Mapping[str, Any], arrow: str = "") -> str:
    """Describes the ends of a rule. A side that the entry left open has all machines, and is called `anyone`."""
    if rule["type"] in CONTAINER_RULES:
        return listed(rule["src"], ",")
    is_open = () if rule["type"] == Partition.TYPE else rule.get("outside", ())
    src, dst = ("anyone" if side in is_open or not rule[side] else listed(rule[side], ",") for side in ("src", "dst"))
    return f"{src} {arrow or ('<->' if rule['both'] else '->')} {dst}"


@click.command("partition")
@click.argument("groups")
@click.option("--one-way", is_flag=True, help="Lose only messages from a group to those on its right.")
@fault_options
@command
async def partition_command(groups: str, one_way: bool, cluster: str, **flags: Any) -> None:
    """Cut the links between GROUPS of machines or hosts, until `heal`.

    \b
    partition "master-0 | master-1, master-2"
    partition "machine of leader:store | rest" --for 30s

    Each group is a target, as for `isolate`; `rest` is every machine that no other group names."""
    sides = [(side,) for side in parse_groups(_tidy(groups))]
    async with _opened(cluster) as running:
        named = [_as_targets(side) for side in await running.injector.resolver.resolve_groups(sides, Random())]
        for i in range(len(named) - 1 if one_way else 1):
            await _inject(running, "partition", "partition", {"between": named[i:], "oneWay": one_way}, flags)
        await warn_of_unreached(running.session)


@click.command("isolate", help=f"Cut machines or hosts off from all others, until `heal`.\n{TARGETS}")
@click.argument("words", nargs=-1, required=True, metavar="TARGET...")
@fault_options
@command
async def isolate_command(words: tuple[str, ...], cluster: str, **flags: Any) -> None:
    async with _opened(cluster) as running:
        await _inject(running, "isolation", "isolate", {"targets": await _names(running, words)}, flags)
        await warn_of_unreached(running.session)


def _link_options(function: Callable[..., Any]) -> Callable[..., Any]:
    for option in (
        click.option("--both", is_flag=True, help="Messages in the other direction too."),
        click.option("--to", "dst", default="", metavar="TARGET", help="Only messages to this target."),
        click.option("--from", "src", default="", metavar="TARGET", help="Only messages from this target."),
    ):
        function = option(function)
    return function


async def _fault_links(action: str, what: str, args: Mapping[str, Any], flags: Mapping[str, Any]) -> None:
    """Injects a fault of links. `flags` are those of `_link_options` and `fault_options`."""
    async with _opened(flags["cluster"]) as running:
        ends = {name: await _names(running, [flags[f]]) for name, f in (("from", "src"), ("to", "dst")) if flags[f]}
        await _inject(running, what, action, {**args, **ends, "both": flags["both"]}, flags)
        await warn_of_unreached(running.session)


@click.command("delay")
@click.argument("by", metavar="DURATION")
@click.option(
    "--jitter", default="0", metavar="DURATION", help="Variation of the delay: deviation (normal) or half width."
)
@click.option(
    "--distribution",
    default="constant",
    show_default=True,
    help=f"Distribution of the delay: {', '.join(DISTRIBUTIONS)}.",
)
@_link_options
@fault_options
@command
async def delay_command(by: str, jitter: str, distribution: str, **flags: Any) -> None:
    """Deliver messages later by DURATION, until `heal`.

    \b
    delay 100ms --from master-0 --jitter 20ms --distribution normal
    delay 1s --from leader:store --both --for 30s"""
    args = {
        "by": parse_duration(by, place="DURATION"),
        "jitter": parse_duration(jitter, place="--jitter"),
        "distribution": distribution,
    }
    await _fault_links("delay", f"delay of {by}", args, flags)


@click.command("loss")
@click.argument("share")
@_link_options
@fault_options
@command
async def loss_command(share: str, **flags: Any) -> None:
    """Lose a SHARE of all messages, such as 30% or 0.3, until `heal`.

    \b
    loss 30% --from worker-1 --kind lease.renew"""
    await _fault_links("loss", f"loss of {share}", {"probability": parse_share(share, place="SHARE")}, flags)


@click.command("faults")
@out.as_json
@command
async def faults_command(output: str, cluster: str) -> None:
    """List the faults in force, with the number of messages, connections or calls that each hit and let through.

    Faults on containers have a table of their own. Hosts that are powered off, killed or paused are named below.

    KINDS are the kinds of messages, files or objects to which a fault is limited. CONNECTIONS says how many TCP and UDP
    connections it hit, out of all that it met."""
    async with Session(cluster) as session:
        if hides_faults(session.folder):
            raise UsageError("faults are hidden during a round of the gym", remedy="`gym give-up` ends it", status=1)
        status = await session.world.status()
        evidence = await session.world.call("evidence")
        rules = status["rules"]
        if rules:
            await warn_of_unreached(session)
    for r in rules:
        _add_counts(r, evidence.get(r["id"], ()))
    if output == "json":
        print(out.to_json(rules))
    else:
        stopped = _stopped_lines(session.folder, status)
        nothing = "No fault that `heal` ends is in force." if stopped else "No faults in force."
        print(_tables(rules, status["now"]) or nothing, *stopped, sep="\n")


def _stopped_lines(where: Path, status: Mapping[str, Any]) -> list[str]:
    """Returns lines that name the hosts that are down or paused, which `heal` does not bring back."""
    from cluster._entrances.admin.doctor.running import stopped_hosts

    found = () if hides_faults(where) else stopped_hosts(where, status)
    return [f"{each.problem}; to undo that, run {each.remedy}" for each in found]


_COUNTED = {VolumeFault.TYPE: "call", ContainerClock.TYPE: "reading"}
"""What a fault on containers counts, unless it is the containers themselves."""


def _add_counts(rule: dict[str, Any], counts: Sequence[Count]) -> None:
    rule.update(_totals(counts), connections=_totals([count for count in counts if is_traffic(count[1])]))
    if rule["type"] in CONTAINER_RULES and rule["type"] not in _COUNTED:
        rule["hit"] = len({count[0] for count in counts if count[2]})  # the evidence also has each refused start


def _tables(rules: Sequence[Mapping[str, Any]], now: float) -> str:
    links, containers = [], []
    for r in rules:
        left = f"{r['expires'] - now:.1f} s" if r["expires"] else "until healed"
        if r["type"] in CONTAINER_RULES:
            hit = f"{r['hit']} {_COUNTED.get(r['type'], 'container')}{'s' * (r['hit'] != 1)}"
            pod, names = _links(r).removeprefix(POD), ",".join(r["kinds"]) or "all"
            containers.append([r["id"], _container_fault(r), pod, names, left, hit, str(r["passed"])])
        else:
            totals = [str(r["hit"]), str(r["passed"]), f"{r['connections']['hit']}/{sum(r['connections'].values())}"]
            fault = f"{r['type']}:{r['way']}" if "way" in r else r["type"]
            links.append([r["id"], fault, _links(r), ",".join(r["kinds"]) or "any", left, *totals])
    tables = (
        (["ID", "FAULT", "LINKS", "KINDS", "LASTS", "HIT", "PASSED", "CONNECTIONS"], links),
        (["ID", "FAULT", "POD", "CONTAINERS", "LASTS", "HIT", "PASSED"], containers),
    )
    text = "\n\n".join(out.render_table(header, rows) for header, rows in tables if rows)
    return text + "".join(f"\n{r['id']}: {line}" for r in rules for line in r.get("outOfReach", ()))


def _container_fault(r: Mapping[str, Any]) -> str:
    """Says what a rule for containers does."""
    match r["type"]:
        case VolumeFault.TYPE:
            error = errno.errorcode.get(r["error"], f"error {r['error']}")
            effect = error if r["error"] else f"+{format_duration(r['seconds'])}"
            effect = effect if r.get("mode") is None else f"mode {r['mode']:04o}"
            share = f"{r['probability'] * 100:g}% of " if r["probability"] < 1 else ""
            calls = "all calls" if set(r["calls"]) == set(VOLUME_CALLS) else ",".join(r["calls"])
            files = f" ({','.join(r['files'])})" if r["files"] else ""
            return f"disk {r['way']}: {effect} on {share}{calls} in {r['volume'] or 'all volumes'}{files}"
        case ContainerClock.TYPE:
            offset = f"{'-' if r['offset'] < 0 else '+'}{format_duration(abs(r['offset']))}"
            return f"clock {offset}" + (f", on and off every {format_duration(r['period'])}" if r["period"] else "")
        case StressContainer.TYPE:
            return f"stress with {describe_stress(r['cpu'], r['memory'])}"
    return str(r["type"]).removeprefix("container-")


def _totals(counts: Sequence[Count]) -> dict[str, int]:
    return {"hit": sum(count[2] for count in counts), "passed": sum(count[3] for count in counts)}


@click.command("heal")
@click.argument("rule_id", required=False, metavar="[ID]")
@command
async def heal_command(rule_id: str | None, cluster: str) -> None:
    """Remove the fault with this ID, or all that have an ID in `faults`.

    It does not bring back hosts that were powered off, killed or paused. Use `poweron`, `restart` and `resume`."""
    async with Session(cluster) as session:
        status = await session.world.status()
        before = [r["id"] for r in status["rules"]]
        if rule_id and rule_id not in before:
            raise UsageError(
                f"no fault {rule_id!r} is in force", remedy=f"one of {', '.join(before) or 'none'}", status=1
            )
        await session.world.heal(rule_id)
        print(f"healed: {rule_id or ', '.join(before) or 'nothing to heal'}")
        for line in _stopped_lines(session.folder, status):
            print(f"still {line}")
