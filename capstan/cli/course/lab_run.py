"""`lab run`: a program in any language as the nodes of one of Maelstrom's workloads, under faults, judged."""

__lazy_modules__ = [
    "capstan.course.maelstrom.judge",
    "capstan.course.maelstrom.process",
    "capstan.course.maelstrom.runner",
    "capstan.cli.experiments.check",
]

import math
import secrets
import shlex
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import click
from click.core import ParameterSource

from capstan.checkers.checker import Verdict
from capstan.cli import output as out
from capstan.cli.experiments.check import WORDS, describe
from capstan.course.maelstrom import options
from capstan.course.maelstrom.challenges import CHALLENGES
from capstan.course.maelstrom.judge import judge
from capstan.course.maelstrom.nemesis import NEMESES, timeline_of
from capstan.course.maelstrom.options import absolute_command, find_program, settings_of
from capstan.course.maelstrom.process import log_of
from capstan.course.maelstrom.runner import TRANSCRIPT, NodeRun
from capstan.course.maelstrom.settings import Settings
from capstan.course.maelstrom.topologies import TOPOLOGIES
from capstan.course.maelstrom.workloads import WORKLOADS
from capstan.output.notices import warn_of_secrets
from capstan.report.verdict import headline, to_data
from capstan.runs.run_folders import new_folder
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.state_folder import RUNS
from cluster.base.files.state_search import STATE
from cluster.base.program import command_line
from cluster.base.wording import counted
from cluster.proc.remove_tree import remove_tree

MAX_NODES, MAX_CLIENTS, MAX_REQUESTS = options.MAX_NODES, options.MAX_CLIENTS, options.MAX_REQUESTS
MAX_FAULT_LINES = 10
_DRAWN_SEEDS = 1_000_000
_ABOUT_HOSTS = (
    *("--username", "--password", "--ssh-private-key", "--strict-host-key-checking", "--no-ssh"),
    *("--leave-db-running", "--logging-json"),
)


def _number(name: str, default: float, least: float, most: float, text: str) -> Callable[[Any], Any]:
    def check(context: click.Context, option: click.Parameter, value: float) -> float:
        if math.isnan(value) or not least <= value <= most:
            raise UsageError(f"{value} is not possible", place=name, remedy=f"{least} to {most}")
        return value

    return click.option(name, default=default, show_default=bool(default), callback=check, help=text)


def _maelstrom_only(command: Any) -> Any:
    """Adds the options that Maelstrom inherits from Jepsen. They are about real hosts, and change no verdict there."""
    for name in _ABOUT_HOSTS:
        is_flag = name not in ("--username", "--password", "--ssh-private-key")
        command = click.option(name, is_flag=is_flag, hidden=True, expose_value=False, callback=_no_effect)(command)
    return command


def _no_effect(context: click.Context, option: click.Parameter, value: Any) -> None:
    if value:
        print(f"{option.opts[0]} is one of Jepsen's options, and has no effect here", file=sys.stderr)


@click.command("run")
@click.argument("args", nargs=-1, metavar="[-- ARGUMENT...]")
@click.option("--bin", "binary", required=True, metavar="FILE", help="The program of a node.")
@click.option("--challenge", type=click.Choice(list(CHALLENGES)), help="Use the options and bars of Gossip Glomers.")
@click.option("--part", type=click.IntRange(1), help="Play only this run of a challenge that has two.")
@click.option(
    "-w",
    "--workload",
    type=click.Choice(list(WORKLOADS)),
    default="lin-kv",
    show_default=True,
    help="What clients ask the nodes for.",
)
@click.option(
    "--nodes",
    default="n1,n2,n3,n4,n5",
    show_default=True,
    help="Names of the nodes, or their number; they are then named from n0.",
)
@click.option("--node-count", help="Number of nodes; it overrides --nodes.")
@click.option("-n", "--node", multiple=True, metavar="NAME", help="One more name of a node.")
@click.option("--nodes-file", type=click.Path(exists=True, dir_okay=False), help="Names of nodes, one a line.")
@click.option("--concurrency", default="1n", show_default=True, help="Number of clients; 2n means two for each node.")
@_number("--rate", 5.0, 0, 100_000, "Requests a second; with 0 the nodes only run.")
@_number("--time-limit", 60.0, 0.1, 3600, "Seconds during which clients send requests.")
@_number("--latency", 0.0, 0, 60_000, "Milliseconds that a message between nodes takes.")
@click.option(
    "--latency-dist",
    type=click.Choice(["constant", "uniform", "exponential"]),
    default="constant",
    help="Distribution of that latency.  [default: constant]",
)
@click.option("--nemesis", default="", help=f"Faults at random, comma-separated: {', '.join(NEMESES)}.")
@_number("--nemesis-interval", 10.0, 0.01, 3600, "Mean seconds that each of these faults lasts, and then pauses.")
@click.option(
    "--fault",
    "faults",
    multiple=True,
    metavar="ENTRY",
    help="A fault, written as in scenarios: 'kill: n1, at: 2s, for: 1s'.",
)
@click.option(
    "--topology",
    type=click.Choice(list(TOPOLOGIES)),
    default="grid",
    help="Neighbours of the nodes in broadcast.  [default: grid]",
)
@click.option(
    "--consistency-models", default="strict-serializable", show_default=True, help="Models that transactions must fit."
)
@click.option("--availability", help="Share of requests that must succeed, or `total`.")
@_number("--max-msgs-per-op", 0.0, 0, 1e6, "Messages between servers for each operation must stay below this.")
@_number("--max-median-latency", 0.0, 0, 1e7, "The median latency must stay below so many milliseconds.")
@_number("--max-latency", 0.0, 0, 1e7, "Every latency must stay below so many milliseconds.")
@click.option(
    "--arrival/--no-arrival",
    default=True,
    help="Check at the end that writes of transactions and committed offsets reached every node.  [default: on]",
)
@_number("--key-count", 0, 0, 1000, "Number of keys that are in use at a time.")
@_number("--max-txn-length", 4, 1, 100, "Most reads and writes in one transaction.")
@_number("--max-writes-per-key", 16, 1, 1024, "Writes after which a key is replaced by a new one.")
@_number("--recovery", 10.0, 0, 3600, "Seconds from healing to the final reads.")
@_number("--node-timeout", 10.0, 0.01, 3600, "Seconds that a node has to answer `init` or `turn`.")
@click.option(
    "--turns/--no-turns",
    default=True,
    help="Offer the nodes to run on virtual time (docs/reference/maelstrom.md#turns).  [default: on]",
)
@click.option(
    "--twice/--once", default=True, help="On virtual time, run each seed twice and compare the runs.  [default: twice]"
)
@click.option(
    "--seed", type=click.IntRange(0, 1 << 62), help="Seed of requests, faults and latencies.  [default: random]"
)
@_number("--test-count", 1, 1, 1_000_000, "Seeds to run, until one does not hold.")
@click.option("--wrap", default="", metavar="CMD", help="Start each node through this command.")
@click.option("--log-stderr", is_flag=True, help="Print the nodes' logs after the run.")
@click.option("--log-net-send", "--log-net-recv", "log_net", is_flag=True, help="Print all messages after the run.")
@_maelstrom_only
@out.as_json
def run_command(output: str, test_count: int, twice: bool, log_stderr: bool, log_net: bool, **options: Any) -> int:
    """Run a program that speaks Maelstrom's protocol as the nodes of a workload, and check its answers.

    The program runs with your rights. Exit status: 0 it holds, 1 it is violated, 2 unknown."""
    given = options.pop("seed")
    first = secrets.randbelow(_DRAWN_SEEDS) if given is None else given
    parts = _parts(**options)
    results: list[dict[str, Any]] = []
    for seed, part in ((seed, part) for seed in range(first, first + test_count) for part in parts):
        settings = replace(part.settings, seed=seed)
        if seed == first:
            size = f"{counted(len(settings.nodes), 'node')}, {settings.time_limit:g} s of requests"
            print(f"{part.title}, seed {seed}: {size} ...", file=sys.stderr)
        folder = new_folder(Path(STATE) / RUNS, f"{settings.workload}-seed{seed}")
        try:
            played, verdict = judge(settings, folder, _replay(seed, part.number), twice=twice)
        except UsageError:
            remove_tree(folder)
            raise
        if played.run.meta.has_secrets:
            warn_of_secrets(folder)
        if part is parts[0]:
            results.clear()
        results.append(_to_data(played, verdict, folder, part.number))
        if verdict.status or seed == first + test_count - 1:
            logs = [log_of(folder, node) for node in settings.nodes if log_stderr]
            _print_files(logs + [folder / TRANSCRIPT] * log_net)
            if not output:
                _print(part.title, played, verdict, folder)
        elif part is parts[-1] and not output:
            print(f"seed {seed} holds", flush=True)
        if verdict.status:
            break
    if output:
        print(out.to_json(results[-1] | ({"parts": results} if options["challenge"] else {})))
    return verdict.status


class _Part(NamedTuple):
    """One of the runs that the command makes for each seed. `number` is 0 unless a challenge has several."""

    number: int
    title: str
    settings: Settings


def _parts(
    binary: str, args: Sequence[str], wrap: str, challenge: str | None, part: int | None, **values: Any
) -> list[_Part]:
    """Returns the runs for one seed. Raises UsageError before any of them has made a folder."""
    source = click.get_current_context().get_parameter_source
    given = {name: value for name, value in values.items() if source(name) is not ParameterSource.DEFAULT}
    if nodes := _given_nodes(given):
        given["nodes"] = nodes
    argv = [*wrapper_words(wrap), *absolute_command([binary, *args], Path(), "--bin")]
    presets = CHALLENGES[challenge].parts if challenge else ({},)
    if part and (not challenge or part > len(presets)):
        remedy = f"challenge {challenge} has {counted(len(presets), 'part')}" if challenge else "give --challenge"
        raise UsageError(f"there is no part {part}", place="--part", remedy=remedy)
    parts = []
    for number, preset in enumerate(presets, 1):
        defaults = {"workload": values["workload"], "nodes": values["nodes"]}
        settings = settings_of(argv, {**defaults, **preset, **given})
        timeline_of(settings)
        title, several = settings.workload, len(presets) > 1
        if challenge:
            published = replace(settings_of(argv, preset), turns=settings.turns, node_timeout=settings.node_timeout)
            title = f"challenge {challenge}{f', part {number} of {len(presets)}' * several}"
            title += " with other options than the published ones" * (settings != published)
        parts.append(_Part(number * several, title, settings))
    return parts[part - 1 : part] if part else parts


def _given_nodes(given: dict[str, Any]) -> str:
    """Takes the options that name nodes out of `given`, and returns them as one value of `--nodes`."""
    count, file = given.pop("node_count", None), given.pop("nodes_file", None)
    names = [*(read_text(Path(file)).split() if file else ()), *given.pop("node", ())]
    if count == "" or (file and not names):
        raise UsageError("it names no node", place="--nodes-file" if file else "--node-count")
    return str(count or ",".join([*names, given["nodes"]] if "nodes" in given else names))


def split_words(command: str, place: str) -> list[str]:
    try:
        return shlex.split(command)
    except ValueError as error:
        raise UsageError(str(error), place=place, remedy="a command as in a shell") from None


def wrapper_words(command: str) -> list[str]:
    words = split_words(command, "--wrap")
    return [find_program(word, Path(), "--wrap") for word in words[:1]] + words[1:]


def _to_data(played: NodeRun, verdict: Verdict, folder: Path, part: int) -> dict[str, Any]:
    meta = played.run.meta
    facts = {"seed": meta.seed, "folder": str(folder), "digest": meta.digest, "replay": meta.replay}
    more = {"stderr": played.stderr, "behind": round(played.behind, 3), **({"part": part} if part else {})}
    return {**to_data(verdict), "run": {**facts, **more}}


def _replay(seed: int, part: int) -> str:
    """Returns this command for one seed. Its program and arguments may name files, so it keeps the current folder."""
    context, words = click.get_current_context(), ["lab", "run"]
    for option in context.command.params:
        name = str(option.name)
        if name in ("args", "seed", "part", "test_count") or not option.expose_value:
            continue
        if context.get_parameter_source(name) is ParameterSource.DEFAULT:
            continue
        value = context.params[name]
        if isinstance(value, bool):
            words.append((option.opts if value else option.secondary_opts)[0])
        else:
            for each in value if option.multiple else [value]:
                words += [option.opts[0], str(each).removesuffix(".0" if isinstance(each, float) else "")]
    words += ["--part", str(part)] if part else []
    args = context.params["args"]
    return command_line(*words, "--seed", str(seed), *(("--", *args) if args else ()), folder=Path.cwd())


def _print_files(files: Sequence[Path]) -> None:
    for file in filter(Path.exists, files):
        with file.open(errors="replace") as lines:
            sys.stderr.writelines(f"{file.stem}: {line}" for line in lines)


def _print(title: str, played: NodeRun, verdict: Verdict, folder: Path) -> None:
    meta, strikes = played.run.meta, played.run.strikes
    seconds, clock = meta.seconds + played.behind, "virtual" if played.in_turns else "real"
    print(f"{title}, seed {meta.seed}: {seconds:.1f} s of {clock} time")
    for strike in strikes[:MAX_FAULT_LINES]:
        print(f"{strike.since:6.1f} s  {strike.name}: {strike.error or strike.effect}")
    if len(strikes) > MAX_FAULT_LINES:
        print(f"          and {len(strikes) - MAX_FAULT_LINES} more")
    for sentence in verdict.caveats:
        print(f"late      {sentence}")
    for result in verdict.results:
        print("\n".join(describe(result)))
    for line in played.stderr:
        print(f"stderr    {line}")
    print(f"{WORDS[verdict.outcome]}: {headline(verdict)}")
    print(f"logs and messages are in {folder}; its page: {command_line('report', folder, '--open')}")
    if verdict.status:
        print(f"{'the same again' if played.in_turns else 'the same faults again'}: {meta.replay}")
