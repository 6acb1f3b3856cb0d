"""gym: a cluster in which something breaks unannounced; the commands with which one names and mends it."""

import asyncio
import shlex
import textwrap
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from functools import wraps
from pathlib import Path
from random import Random
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.typed_line import StartsByDefault
from capstan.connection.cluster_folder import folder, own_folder, suggest
from capstan.connection.opening import opened
from capstan.connection.running_cluster import RunningCluster
from capstan.gym import moves, shop, state
from capstan.gym.catalogue import AREAS, GRADES, PARTS, catalogue, choose
from capstan.gym.health import SYMPTOMS, examine
from capstan.gym.round import ANSWERS, Answer, Round
from capstan.lifecycle import boot, shutdown
from capstan.lifecycle.options.option_names import cluster_option
from capstan.lifecycle.options.runtime_choice import default_runtime
from capstan.lifecycle.options.subnets import free_subnet
from capstan.nemesis.actions.objects import write_all
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from cluster.config.spec import parse
from cluster.proc.launch import is_running
from cluster.proc.layout import Layout
from cluster.topology import workers

HEALTHY_LIMIT = 180.0
"""Seconds for a new cluster to pass its first check."""
MOVES = {
    "check": "symptoms; also after your remedy",
    "causes": "what an answer can name",
    "answer CAUSE PLACE...": f"{ANSWERS} attempts",
    "repair PART MACHINE": f"{', '.join(PARTS)}; `heal` loses the round",
    "hint": "",
    "give-up": "",
}


@click.group("gym", cls=StartsByDefault)
def gym_command() -> None:
    """Find and mend an incident whose cause is hidden (docs/course/gym.md). Without a command: `start`."""


def _command(function: Callable[..., Coroutine[Any, Any, int]]) -> Callable[..., int]:
    @cluster_option("gym")
    @out.as_json
    @wraps(function)
    def body(**options: Any) -> int:
        return asyncio.run(function(**options))

    return body


@gym_command.command("start")
@click.option("--seed", type=int, help="Seed that draws the incident, its place and its time.  [default: random]")
@click.option("--grade", type=click.Choice(GRADES), help="Draw only among incidents of this difficulty.")
@click.option("--area", type=click.Choice(AREAS), help="Draw only among incidents in this part of the cluster.")
@click.option("--incident", "name", help="Play this incident of `gym list`.")
@click.option(
    "--calm",
    default="40s",
    show_default=True,
    help="Longest time until the incident begins; with 0 it has begun when the command returns.",
)
@click.option("--world", type=click.Choice(("proc", "sim")), default="proc", help="As for `up`.  [default: proc]")
@_command
async def start_command(
    cluster: str, output: str, seed: int | None, calm: str, world: str, **wanted: str | None
) -> int:
    """Start the cluster `gym`, in which something will break. It replaces that of the last round."""
    seed = Random().randrange(1_000_000) if seed is None else seed
    name, longest, where = choose(seed, **wanted), parse_duration(calm, place="--calm"), own_folder(cluster)
    _clear(where)
    await _boot(where, seed % 2**63 if world == "sim" else None)
    try:
        async with opened(cluster) as running:
            await _open_shop(running)
            due = running.world.time() + longest * Random(f"{seed}/moment").uniform(0.25, 1.0)
            state.save(where, Round(name, seed, (await running.world.status())["started"], due))
            if longest:
                state.strike_later(where)
            else:
                await state.catch_up(running)
    except BaseException:
        shutdown.stop(where)
        raise
    kubeconfig = where / "kubeconfig"
    if output == "json":
        data = {"cluster": cluster, "kubeconfig": str(kubeconfig), "namespace": shop.NAMESPACE, "calm_seconds": longest}
        print(out.to_json(data))
        return 0
    print("\n".join(moves.TASK))
    print(f"All is well. Within {longest:g} s something breaks." if longest else "Something has broken.")
    print(f"\n  export KUBECONFIG={shlex.quote(str(kubeconfig))}")
    rows = [(f"  {state.gym_words(where, words)}", text) for words, text in MOVES.items()]
    print(out.render_table((), rows, header=False))
    print(f"\nOther commands, such as `status`, `logs`, `restart` and `down`, need --cluster {cluster}.")
    return 0


async def _boot(where: Path, seed: int | None) -> None:
    """A cluster with a seed is simulated."""
    runtime = default_runtime() if seed is None else "simulated"
    spec = replace(shop.SPEC, subnet=free_subnet(str(where)), runtime=runtime)
    try:
        await boot.up(where, boot.Boot(spec, wait=False, seed=seed), stop_on_failure=True)
    finally:
        with suppress(FileNotFoundError):  # the mark lets the next round replace a cluster that did not start
            (where / state.LOCK).touch()


def _clear(where: Path) -> None:
    if not where.exists():
        return
    if not (where / state.LOCK).exists():
        raise UsageError(
            f"{where.name!r} exists, and the gym has not made it", place="--cluster", remedy="another name"
        )
    if (where / state.OPEN).exists() and is_running(Layout.of(where)):
        raise UsageError("a round is open", remedy=f"finish it, or `{state.gym_words(where, 'give-up')}`")
    shutdown.stop(where, wipe=True)


async def _open_shop(cluster: RunningCluster) -> None:
    await boot.wait_ready(cluster, workers(cluster.spec), HEALTHY_LIMIT)
    await write_all((await cluster.client()).with_timeout(HEALTHY_LIMIT), shop.objects(), "gym")
    if found := await examine(cluster.context, HEALTHY_LIMIT):
        text = f"the cluster did not become healthy: {SYMPTOMS[found[0]]}"
        raise UsageError(text, remedy=f"see the logs in {cluster.folder / 'log'}", status=1)


@gym_command.command("check")
@click.option("--within", default=f"{moves.WITHIN:g}s", show_default=True, help="How long symptoms may take to go.")
@_command
async def check_command(cluster: str, output: str, within: str) -> int:
    """Examine the cluster and show its symptoms. Exit status 0 if it is well."""
    seconds = parse_duration(within, place="--within")
    if seconds < 5:
        raise UsageError(f"{within} is too short for new pods to start", place="--within", remedy="5s or more")
    return _print_move(cluster, output, await moves.check(folder(cluster), seconds))


@gym_command.command("answer")
@click.argument("words", nargs=-1, metavar="[CAUSE PLACE...]")
@click.option(
    "-f", "--filename", "file", type=click.Path(path_type=Path), help="YAML or JSON with `cause` and `places`."
)
@_command
async def answer_command(cluster: str, output: str, words: tuple[str, ...], file: Path | None) -> int:
    """Name the cause and all its places. Exit status 0 if that is right."""
    if bool(words) == bool(file):
        raise UsageError("give either words or a file", remedy="such as `gym answer process-dead store-1`")
    if file:
        answer = parse(Answer, reader.load(reader.read_text(file), str(file)) or {}, str(file))
    else:
        answer = Answer(words[0], words[1:])
    return _print_move(cluster, output, await moves.answer(folder(cluster), answer))


@gym_command.command("repair")
@click.argument("part", type=click.Choice(PARTS))
@click.argument("machine")
@_command
async def repair_command(cluster: str, output: str, part: str, machine: str) -> int:
    """Replace a part of a machine. If that part was sound, this counts as a mistake, and the exit status is 1."""
    return _print_move(cluster, output, await moves.repair(folder(cluster), part, machine))


@gym_command.command("hint")
@_command
async def hint_command(cluster: str, output: str) -> int:
    """Show one more hint."""
    return _print_move(cluster, output, await moves.hint(folder(cluster)))


@gym_command.command("give-up")
@_command
async def give_up_command(cluster: str, output: str) -> int:
    """End the round, and show cause and remedy."""
    return _print_move(cluster, output, await moves.give_up(folder(cluster)))


@gym_command.command("result")
@_command
async def result_command(cluster: str, output: str) -> int:
    """Show how the round stands. Exit status 0 if it is solved."""
    played = state.load(folder(cluster))
    _print(cluster, output, played, {}, ["The round is open."] if played.outcome == "open" else [])
    return int(played.outcome != "solved")


@gym_command.command("causes")
@out.as_json
def causes_command(output: str) -> None:
    """List the causes that an answer can name."""
    _print_table(output, [{"cause": name, **asdict(cause)} for name, cause in catalogue().causes.items()])


@gym_command.command("list")
@out.as_json
def list_command(output: str) -> None:
    """List the incidents."""
    _print_table(output, [{"incident": n, "area": i.area, "grade": i.grade} for n, i in catalogue().incidents.items()])


def _print_table(output: str, rows: Sequence[Mapping[str, str]]) -> None:
    table = out.render_table([name.upper() for name in rows[0]], [list(row.values()) for row in rows])
    print(out.to_json(rows) if output == "json" else table)


def _print_move(cluster: str, output: str, move: moves.Move) -> int:
    _print(cluster, output, move.played, move.data, move.lines)
    return int(not move.good)


def _print(cluster: str, output: str, played: Round, data: Mapping[str, Any], lines: Sequence[str]) -> None:
    report = moves.report(folder(cluster), played)
    print(out.to_json({**data, **report}) if output == "json" else "\n".join([*lines, *_text(cluster, report)]).strip())


def _text(cluster: str, report: Mapping[str, Any]) -> list[str]:
    where = folder(cluster)
    if report["outcome"] == "open":
        if report["mended"]:
            return [f"It is mended. What was the cause? `{state.gym_words(where, 'answer CAUSE PLACE...')}`"]
        return [f"Once it is mended: `{state.gym_words(where, 'check')}`"] if report["named"] else []
    lines = ["", f"Lost: {report['reason']}." if report["reason"] else "Solved."]
    if "cause" in report:
        times = {word: report[f"seconds_to_{word}"] for word in ("detect", "name", "recover")}
        counts = ("hints_used", "wrong_answers", "needless_repairs")
        rows = [
            ("incident", f"{report['incident']} ({report['area']}, {report['grade']}), seed {report['seed']}"),
            ("cause", " ".join([report["cause"], *report["places"]])),
            *((f"time to {word}", "-" if seconds is None else f"{seconds:g} s") for word, seconds in times.items()),
            *((name.replace("_", " "), report[name]) for name in counts),
        ]
        lines += [out.render_table((), rows, header=False), ""]
        lines += [textwrap.fill(report["explanation"], 100, break_on_hyphens=False), ""]
        lines += [f"  {line}" for line in report["remedy"]]
    return [*lines, "", f"Next: `{state.gym_words(where, 'start')}`, or {suggest(where, 'down --wipe')}."]
