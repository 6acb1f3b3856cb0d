"""time: stops the time of a simulated cluster, sets its speed, steps it, makes choices, and goes back."""

import math
import re
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict
from pathlib import Path

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.cli.typed_line import StartsByDefault
from capstan.connection.cluster_folder import folder
from capstan.connection.running_cluster import RunningCluster
from capstan.output.notices import notice
from capstan.simulation import progress
from capstan.simulation.actions import log_lines
from capstan.simulation.control import STEP_LIMIT, TimeControl, TimeState
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration


class _TimeGroup(StartsByDefault):
    """The command `time`, which means `time show` if it has no verb."""

    default = "show"

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(self.commands)


@click.group("time", cls=_TimeGroup)
def time_command() -> None:
    """Control the time of a simulated cluster, which `up --world sim` starts.

    \b
    time stop                       stop it; looking at it then moves nothing
    time run 60                     let a minute pass in each second
    time step --kind 'raft.*vote*'  go to the next message of an election
    time choose timeout: store-1    let a host's next timeout end now
    time back 30s                   go back, and choose otherwise"""


@asynccontextmanager
async def _control(cluster: str) -> AsyncIterator[TimeControl]:
    async with RunningCluster.named(cluster, observer=True, time="real") as running:
        yield TimeControl(running)


def _print(cluster: str, state: TimeState, output: str, more: str = "") -> int:
    if output == "json":
        print(out.to_json({**asdict(state), "speed": "max" if state.speed == math.inf else state.speed}))
    else:
        print(*state.events, f"cluster {cluster!r} is {state}{more}", sep="\n", flush=True)
    if state.problem:
        notice(f"warning: {state.problem}")
    return 1 if state.is_cut_short else 0


@time_command.command("show")
@out.as_json
@command
async def show_command(cluster: str, output: str) -> int:
    """Show the time, the speed, the seed and the digest of all that has happened."""
    await progress.refuse_long_repetition(folder(cluster))
    async with _control(cluster) as control:
        state = await control.state()
    return _print(cluster, state, output, f"\nseed {state.seed}, digest {state.digest}")


@time_command.command("stop")
@out.as_json
@command
async def stop_command(cluster: str, output: str) -> int:
    """Stop the time. A command that needs time to pass then moves it only as far as it needs.

    It also interrupts a long repetition of `time back` or `time redo`."""
    if repetition := await progress.long_repetition(folder(cluster)):
        notice(f"note: {repetition}; it ends there")
        progress.interrupt(folder(cluster))
    async with _control(cluster) as control:
        return _print(cluster, await control.stop(), output)


@time_command.command("run")
@click.argument("speed", required=False)
@out.as_json
@command
async def run_command(speed: str | None, cluster: str, output: str) -> int:
    """Let the time go on, at SPEED times real time: from 0.001 on, or `max`.

    Without SPEED, it has the speed that it had before."""
    async with _control(cluster) as control:
        return _print(cluster, await control.run(speed), output)


@time_command.command("step")
@click.argument("to", default="message", metavar="[message|decision|DURATION]")
@click.option("--kind", "kinds", default="", help="Only messages of these kinds, such as raft.vote or 'lease.*'.")
@click.option("--component", "hosts", default="", help="Only those of these hosts, such as store-0 or 'kubelet-*'.")
@out.as_json
@command
async def step_command(to: str, kinds: str, hosts: str, cluster: str, output: str) -> int:
    """Go to the next message that arrives, to the next decision, or on by a duration, and stop there.

    A change of a shown state counts as a decision. If none comes, the time stays, and the exit status is 1."""
    async with _control(cluster) as control:
        patterns = (text.replace(",", " ").split() for text in (kinds, hosts))
        return _print(cluster, await control.step(to, *patterns), output)


@time_command.command("until")
@click.argument("condition", nargs=-1, required=True)
@click.option(
    "--within", default=f"{STEP_LIMIT / 60:g}m", show_default=True, help="Give up after so much cluster time."
)
@out.as_json
@command
async def until_command(condition: tuple[str, ...], within: str, cluster: str, output: str) -> int:
    """Run as fast as it goes until a condition of scenarios holds, and stop there.

    \b
    time until node worker-1 is NotReady

    Exit status 1 if it does not hold in time."""
    from capstan.connection.opening import run_until  # a slow import that a step does without

    limit = parse_duration(within, place="--within")
    async with RunningCluster.named(cluster, observer=True, time="real") as running:
        control = TimeControl(running)
        await run_until(running, " ".join(condition), limit)
        return _print(cluster, await control.state(), output)


@time_command.command("choices")
@click.option("--follow", type=click.IntRange(1), metavar="NUMBER", help="List the messages of this read or write.")
@out.as_json
@command
async def choices_command(follow: int | None, cluster: str, output: str) -> int:
    """List the messages under way, each host's next timeout, the choices in force, and your reads and writes."""
    from capstan.cli.cluster import choices_text  # slow imports that a step does without
    from capstan.simulation.choosing import Choosing

    async with RunningCluster.named(cluster, observer=True, time="real") as running:
        found = await Choosing(running).prospect(follow or 0)
    if output == "json":
        print(out.to_json(found))
    else:
        print(choices_text.of_request(found, follow) if follow else choices_text.of_prospect(found))
    return 0


@time_command.command("choose")
@click.argument("choice", nargs=-1, required=True)
@out.as_json
@command
async def choose_command(choice: tuple[str, ...], cluster: str, output: str) -> int:
    """Make a choice now. CHOICE is an entry of a scenario's `choices`, without its `at`.

    \b
    time choose hold: messages
    time choose deliver: raft.vote 1 from store-0 to store-1
    time choose write: x=1, through: store-0

    A stopped cluster then moves by up to 3 ms while its hosts react, but no other message arrives."""
    from capstan.simulation.choosing import Choosing  # a slow import that a step does without

    async with RunningCluster.named(cluster, observer=True, time="real") as running:
        return _print(cluster, await Choosing(running).choose(" ".join(choice)), output)


@time_command.command("back")
@click.argument("duration", required=False, metavar="[message|decision|DURATION]")
@click.option("--at", "to", help="The time to go back to, such as 12.5s.")
@out.as_json
@command
async def back_command(duration: str | None, to: str | None, cluster: str, output: str) -> int:
    """Go back by DURATION, or else to the moment before your latest command that has changed something, and stop there.

    With `message` or `decision`, it takes back one such step. All that was done since then is undone.
    `time compare` and `time redo` still know it."""
    async with _control(cluster) as control:
        return _print(cluster, await control.back(duration, to), output)


@time_command.command("compare")
@out.as_json
@command
async def compare_command(cluster: str, output: str) -> int:
    """Stop the time, and compare the present outcome with the one that `time back` has left."""
    async with _control(cluster) as control:
        found = await control.compare()
    print(out.to_json({**asdict(found), "differences": found.differences}) if output == "json" else found)
    return 0


@time_command.command("redo")
@out.as_json
@command
async def redo_command(cluster: str, output: str) -> int:
    """Return to the outcome that `time back` has left, by repeating its inputs. A second redo switches again."""
    async with _control(cluster) as control:
        return _print(cluster, await control.redo(), output)


@time_command.command("log")
@out.as_json
@command
async def log_command(cluster: str, output: str) -> int:
    """List the faults, writes and choices of the cluster's users, with their times."""
    async with _control(cluster) as control:
        actions = await control.actions()
    if output == "json":
        rows = [
            {"time": each.since, "text": each.text, "until": each.ended, "command": each.command} for each in actions
        ]
        print(out.to_json(rows))
    elif actions:
        print(*log_lines(actions), sep="\n")
    else:
        print("no fault or write so far", file=sys.stderr)
    return 0


@time_command.command("save")
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@command
async def save_command(file: Path, cluster: str) -> int:
    """Write the faults, writes and choices so far into a new scenario FILE."""
    from capstan.output.private_files import write_unmasked  # a slow import that a step does without

    name = re.sub("[^a-z0-9]+", "-", file.stem.lower()).strip("-")[:60] or "my-scenario"
    async with _control(cluster) as control:
        text = await control.scenario(name, file.parent)
    try:
        write_unmasked(file, text, cluster=folder(cluster))
    except OSError as error:
        why = "the file exists already" if isinstance(error, FileExistsError) else str(error.strerror)
        raise UsageError(why, place=str(file), remedy="choose a new file in a folder of yours") from None
    print(f"wrote {file}")
    for line in text.splitlines():
        if line.startswith("# "):
            notice(line.removeprefix("# "))
    return 0
