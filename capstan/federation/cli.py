"""The commands `federation up`, `status`, `join`, `leave` and `down`, which manage several clusters under one hub."""

import shlex
import sys
import time
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from capstan.cli import output as out
from capstan.cli.cluster.up_down import take_down, ui_option
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, own_folder
from capstan.federation.lifecycle import processes, request
from capstan.lifecycle.certificates import KUBECONFIG
from capstan.lifecycle.options import timer_options
from cluster.base.errors import UsageError
from cluster.base.files.state_search import is_above
from cluster.base.program import cluster_command
from cluster.base.wording import counted
from cluster.proc.log_levels import LEVELS

if TYPE_CHECKING:
    from capstan.connection.running_cluster import RunningCluster
    from capstan.federation.lifecycle.status import MemberStatus
    from capstan.federation.python.handle import AsyncFederation


@click.group("federation")
def federation_command() -> None:
    """Run several clusters under one hub, which places objects in them.

    Other commands act on the hub, and with `--cluster east` on that member. Here --cluster names the hub."""


@federation_command.command("up")
@click.option("--members", metavar="NAMES", help="Names of the members, comma-separated, such as east,west.")
@click.option(
    "--pull-members", metavar="NAMES", help="Members whose agent fetches their work. The hub pushes to the others."
)
@click.option("--failover/--no-failover", default=None, help="Move work away from a lost member.  [default: off]")
@click.option("--masters", type=int, help="Masters of each member.  [default: 1]")
@click.option("--workers", type=int, help="Workers of each member.  [default: 2]")
@click.option("--hub-masters", type=int, help="Masters of the hub.  [default: 1]")
@click.option("--label", multiple=True, metavar="MEMBER:KEY=VALUE", help="A label of a member's Cluster.")
@click.option("--provider", multiple=True, metavar="MEMBER:NAME", help="The provider of a member.")
@click.option("--region", multiple=True, metavar="MEMBER:NAME", help="The region of a member.")
@click.option("--zone", multiple=True, metavar="MEMBER:NAME", help="A zone of a member.")
@click.option("--profile", help="Timing profile: fast or kubernetes.  [default: fast]")
@click.option(timer_options.OPTION, "timers", multiple=True, metavar="NAME=DURATION", help=timer_options.HELP)
@click.option("--runtime", help="container, process or simulated.  [default: container, where possible]")
@click.option("--pod-network", help="loopback, or private: the members get ranges of their own.  [default: loopback]")
@click.option("--strict-images/--no-strict-images", default=None, help="Fail to pull what `image ls` does not show.")
@click.option(
    "--pull-images/--no-pull-images",
    default=None,
    help="Let kubelets download images that were neither loaded nor built.",
)
@click.option("--dns/--no-dns", default=None, help="Install kube-dns in the members.  [default: on for real pods]")
@click.option("--dns-upstream", help="For names outside of the clusters: IP[:PORT] or /etc/resolv.conf.")
@click.option("--subnet", type=int, help="The hub's addresses are 127.SUBNET.x.y.  [default: a free subnet]")
@click.option("--bus-curve/--no-bus-curve", default=None, help="Encrypt the message bus.  [default: on]")
@click.option(
    "--log-level", type=click.Choice(LEVELS), help="Least level of the processes' log lines.  [default: info]"
)
@ui_option
@out.as_json
@command
async def _up(cluster: str, members: str | None, output: str, ui: bool, **flags: Any) -> int:
    """Start a hub and its members, and wait until all are Ready.

    A federation that was stopped goes on with its data, and with the members and options that it had."""
    words: dict[str, dict[str, list[str]]] = {name: {} for name in request.read_names(members or "", "--members")}
    for option in _PLACES:
        for word in flags.pop(option):
            name, colon, value = word.partition(":")
            if not colon or name not in words:
                remedy = "MEMBER:VALUE, with a name from --members"
                raise UsageError(f"{word!r} names no member", place=f"--{option}", remedy=remedy)
            words[name].setdefault(option, []).append(value)
    wanted = None if members is None else {name: _places(given) for name, given in words.items()}
    return await start(cluster, wanted, _given(flags), output, ui)


_PLACES = ("label", "provider", "region", "zone")


def _given(flags: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in flags.items() if value not in (None, ())}


def _places(words: Mapping[str, Sequence[str]]) -> dict[str, Any]:
    """Returns a member's options from the values of --label, --provider, --region and --zone."""
    found: dict[str, Any] = {}
    for word in words.get("label", ()):
        key, equals, value = word.partition("=")
        if not equals:
            raise UsageError(f"{word!r} is not a label", place="--label", remedy="KEY=VALUE")
        found.setdefault("labels", {})[key] = value
    for option in ("provider", "region"):
        for value in words.get(option, ()):
            if found.setdefault(option, value) != value:
                raise UsageError(f"a member has one {option}", place=f"--{option}", remedy="give it once")
    return {**found, "zones": list(words["zone"])} if words.get("zone") else found


async def start(cluster: str, members: request.Members | None, given: Mapping[str, Any], output: str, ui: bool) -> int:
    began, where = time.monotonic(), own_folder(cluster)
    plan = processes.plan(where, request.read(members, given))
    await processes.up(where, plan)
    seconds, kubeconfig = time.monotonic() - began, str(where / KUBECONFIG)
    modes = {name: "pull" if member.pull else "push" for name, member in plan.federation.members.items()}
    if output == "json":
        shown = {n: {"mode": modes[n], "workers": s.workers, "subnet": s.subnet} for n, s in plan.members.items()}
        report = {"federation": cluster, "members": shown, "failover": plan.federation.failover}
        report["pod_network"] = plan.hub.spec.pod_network
        print(out.to_json({**report, "kubeconfig": kubeconfig, "ready_seconds": round(seconds, 3)}))
    else:
        parts = [f"{name} ({modes[name]}, {counted(spec.workers, 'worker')})" for name, spec in plan.members.items()]
        print(f"federation {cluster!r} is up in {seconds:.2f} s: {', '.join(['the hub', *parts])}")
        print(f"failover is {'on' if plan.federation.failover else 'off (--failover turns it on)'}")
        print(f"kubectl: export KUBECONFIG={shlex.quote(kubeconfig)}    # contexts: {', '.join(['hub', *modes])}")
        if plan.hub.spec.addresses.private:
            ranges = "".join(f", {name} has {spec.addresses.subnet_range}" for name, spec in plan.members.items())
            print(
                f"the pod network is private{ranges}; `status --cluster MEMBER` says where this shell reaches Services"
            )
        _print_next(where, next(iter(modes), ""))
    if ui:
        from capstan.cli.cluster.ui import serve_page

        return await serve_page(cluster)
    return 0


def _print_next(hub: Path, member: str) -> None:
    steps = [cluster_command(hub, "federation", "status")]
    if member:
        steps.append(cluster_command(hub.parent / member, "get", "nodes"))
        steps.append(cluster_command(hub, "partition", f"cluster:hub | cluster:{member}"))
    print("next:", *steps, cluster_command(hub, "federation", "down", "--wipe"), sep="\n  ")


@asynccontextmanager
async def _connected(cluster: str) -> AsyncIterator[tuple[AsyncFederation, RunningCluster]]:
    """Yields the federation and its hub."""
    # These are slow imports that `up` does without.
    from capstan.federation.lifecycle.worlds import Processes
    from capstan.federation.python.handle import AsyncFederation

    world = await Processes.connect(cluster, ".")
    async with AsyncFederation(world) as federation:
        yield federation, world.hub


@federation_command.command("status")
@out.as_json
@command
async def _status(cluster: str, output: str) -> None:
    """Show what the hub believes of each member, and what is true.

    MODE, READY and TAINTS come from the member's Cluster in the hub. HOSTS counts its processes that run, LINK names
    the faults between it and the hub, and NODES counts the nodes that are Ready in the member itself."""
    async with _connected(cluster) as (federation, _):
        members, settings = await federation.status(), federation.hub.spec.federation
    failover = settings is not None and settings.failover
    if output == "json":
        print(out.to_json({"failover": failover, "members": {name: asdict(each) for name, each in members.items()}}))
        return
    header = ["MEMBER", "MODE", "READY", "TAINTS", "HOSTS", "LINK", "NODES"]
    print(out.render_table(header, [_row(name, each) for name, each in members.items()]))
    print(f"\nfailover is {'on' if failover else 'off'}")
    if any(each.registration == "unknown" for each in members.values()):
        print("the hub does not answer; see `status`")


def _row(name: str, each: MemberStatus) -> list[str]:
    believed = [each.mode, each.ready or "-", ",".join(each.taints) or "-"]
    if each.registration != "joined":
        others = {"unknown": ["?", "?", "?"], "left": ["(left)", "-", "-"], "leaving": ["(leaving)", *believed[1:]]}
        believed = others[each.registration]
    nodes = "no answer" if each.nodes is None else f"{each.nodes_ready}/{each.nodes}"
    true = [f"{each.hosts_running}/{each.hosts}", each.link, nodes] if each.hosts else ["none", "-", "-"]
    return [name, *believed, *true]


@federation_command.command("join")
@click.argument("member")
@click.option(
    "--pull-mode/--push-mode",
    "pull",
    default=None,
    help="Whether an agent in the member fetches its work.  [default: push]",
)
@click.option("--masters", type=int, help="Masters of a new member.  [default: 1]")
@click.option("--workers", type=int, help="Workers of a new member.  [default: 2]")
@click.option("--label", multiple=True, metavar="KEY=VALUE", help="A label of its Cluster.")
@click.option("--provider", multiple=True, metavar="NAME", help="Its provider.")
@click.option("--region", multiple=True, metavar="NAME", help="Its region.")
@click.option("--zone", multiple=True, metavar="NAME", help="One of its zones.")
@command
async def _join(cluster: str, member: str, pull: bool | None, **flags: Any) -> None:
    """Add a member, and wait until it is Ready.

    MEMBER is started as a new cluster, unless one of that name exists. A member that has left is registered again, and
    an ordinary cluster that is down is taken in with its data."""
    places = _places({option: flags.pop(option) for option in _PLACES})
    mode = None if pull is None else "pull" if pull else "push"
    async with _connected(cluster) as (federation, _):
        await federation.join(member, **places, **_given({**flags, "mode": mode}))
    print(f"{member} joined, and is Ready; the kubeconfig has its context")


@federation_command.command("leave")
@click.argument("member")
@click.option("--force", is_flag=True, help="Do not wait for a member that is out of reach. It keeps its objects.")
@click.option("--stop", is_flag=True, help="Then stop it. It is an ordinary cluster that `up --cluster MEMBER` starts.")
@click.option("--wipe", is_flag=True, help="Then stop it, and delete its files.")
@click.option("--timeout", "within", default="60s", show_default=True, help="How long to wait for the hub.")
@command
async def _leave(cluster: str, member: str, **flags: Any) -> None:
    """Delete a member's Cluster. The hub removes what it has placed there, and the cluster goes on running."""
    async with _connected(cluster) as (federation, hub):
        ran = member in federation.members
        if not flags["force"] and not (flags["wipe"] and is_above(hub.folder)):  # that one is refused at once
            await _announce_wait(hub, member, flags["within"])
        await federation.leave(member, **flags)
    after = f"it goes on running, and `federation join {member}` registers it again"
    if flags["wipe"] or flags["stop"]:
        after = "its files are removed" if flags["wipe"] else f"it is down, and `up --cluster {member}` starts it alone"
    print(f"{member} left; {after}" if ran else f"{member} left")


async def _announce_wait(hub: RunningCluster, member: str, within: str) -> None:
    """Says what `leave` is about to wait for, if the member is not Ready."""
    from capstan.connection import waiting
    from capstan.federation.lifecycle import registration
    from cluster.federation.api import names

    limit = waiting.seconds(within, "within")
    found = (await registration.clusters(await hub.live.client())).get(member)
    if found is not None and names.readiness(found) != "True":
        print(
            f"{member} is not Ready. Waiting up to {limit:g} s until the hub can remove its objects there; "
            "with --force it leaves at once, and keeps them.",
            file=sys.stderr,
            flush=True,
        )


@federation_command.command("down")
@click.option("--wipe", is_flag=True, help="Delete the files of the hub and of the members that it has made too.")
@command
async def _down(cluster: str, wipe: bool) -> None:
    """Stop every process of the hub and its members. `federation up` starts them again with their data."""
    processes.require_hub(folder(cluster))
    take_down(cluster, wipe)
