"""`lab run`: a program in any language as the nodes of one of Maelstrom's workloads, under faults, judged."""

from __future__ import annotations

import math
import os
import re
import shlex
import shutil
import sys
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from cluster._admin.run_folders import new_folder
from cluster._admin.session import STATE
from cluster.checkers.checker import Verdict
from cluster.checkers.numbers import counted
from cluster.checkers.transactions.anomalies import MODELS
from cluster.cli import output as out
from cluster.cli.check import WORDS, describe
from cluster.errors import UsageError
from cluster.maelstrom.judge import judge
from cluster.maelstrom.nemesis import NEMESES, timeline_of
from cluster.maelstrom.process import log_of
from cluster.maelstrom.runner import TRANSCRIPT, NodeRun
from cluster.maelstrom.settings import Settings
from cluster.maelstrom.topologies import TOPOLOGIES
from cluster.maelstrom.workloads import WORKLOADS
from cluster.program import _command_line
from cluster.report.verdict import headline, to_data
from cluster.units import parse_share
from cluster.world.proc._remove_tree import remove_tree

MAX_NODES, MAX_CLIENTS, MAX_REQUESTS = 100, 1000, 200_000
MAX_FAULT_LINES = 10


def _number(name: str, default: float, least: float, most: float, text: str) -> Callable[[Any], Any]:
    def check(context: click.Context, option: click.Parameter, value: float) -> float:
        if math.isnan(value) or not least <= value <= most:
            raise UsageError(f"{value} is not possible", place=name, remedy=f"{least} to {most}")
        return value

    return click.option(name, default=default, show_default=bool(default), callback=check, help=text)


@click.command("run")
@click.argument("args", nargs=-1, metavar="[-- ARGUMENT...]")
@click.option("--bin", "binary", required=True, metavar="FILE", help="The program of a node.")
@click.option("-w", "--workload", type=click.Choice(list(WORKLOADS)), default="lin-kv", show_default=True)
@click.option(
    "--nodes", "--node-count", default="n1,n2,n3,n4,n5", show_default=True, help="Number (from n0), or names."
)
@click.option("--concurrency", default="1n", show_default=True, help="Clients; 2n: two for each node.")
@_number("--rate", 5.0, 0.01, 100_000, "Requests a second.")
@_number("--time-limit", 60.0, 0.1, 3600, "Seconds of requests.")
@_number("--latency", 0.0, 0, 60_000, "Milliseconds between nodes.")
@click.option("--latency-dist", type=click.Choice(["constant", "uniform", "exponential"]), default="constant")
@click.option("--nemesis", default="", help=f"Faults at random, comma-separated: {', '.join(NEMESES)}.")
@_number("--nemesis-interval", 10.0, 0.1, 3600, "Mean seconds with and without each.")
@click.option("--fault", "faults", multiple=True, metavar="ENTRY", help="As in scenarios: 'kill: n1, at: 2s, for: 1s'.")
@click.option("--topology", type=click.Choice(list(TOPOLOGIES)), default="grid", help="For broadcast.")
@click.option("--consistency-models", default="strict-serializable", show_default=True, help="For transactions.")
@click.option("--availability", help="Share of requests that must succeed, or `total`.")
@_number("--key-count", 0, 0, 1000, "Keys at a time.")
@_number("--max-txn-length", 4, 1, 100, "Reads and writes in a transaction.")
@_number("--max-writes-per-key", 16, 1, 1024, "Then a new key is used.")
@_number("--recovery", 10.0, 0, 3600, "Seconds from healing to the final reads.")
@_number("--node-timeout", 10.0, 0.01, 3600, "Seconds to answer init or turn.")
@click.option("--turns/--no-turns", default=True, help="Offer virtual time.")
@click.option("--twice/--once", default=True, help="Run nodes that take turns again, and compare.")
@_number("--seed", 0, 0, 1 << 62, "Of requests, faults and latencies.")
@_number("--test-count", 1, 1, 1_000_000, "Seeds to run, until one does not hold.")
@click.option("--wrap", default="", metavar="CMD", help="Start each node through this command.")
@click.option("--log-stderr", is_flag=True, help="Print the nodes' logs after the run.")
@click.option("--log-net-send", "--log-net-recv", "log_net", is_flag=True, help="Print all messages after the run.")
@out.as_json
def run_command(output: str, test_count: int, twice: bool, log_stderr: bool, log_net: bool, **options: Any) -> int:
    """Run a program that speaks Maelstrom's protocol as the nodes of a workload, and check its answers.

    The program runs with your rights. Exit status: 0 it holds, 1 it is violated, 2 unknown."""
    settings = _settings(**options)
    timeline_of(settings)  # before a folder is made
    print(f"{counted(len(settings.nodes), 'node')}, {settings.time_limit:g} s of requests ...", file=sys.stderr)
    for seed in range(settings.seed, settings.seed + test_count):
        folder = new_folder(Path(STATE) / "runs", f"{settings.workload}-seed{seed}")
        try:
            played, verdict = judge(replace(settings, seed=seed), folder, _replay(seed), twice=twice)
        except UsageError:
            remove_tree(folder)
            raise
        if verdict.status:
            break
        if test_count > 1 and not output:
            print(f"seed {seed} holds", flush=True)
    _print_files([log_of(folder, node) for node in settings.nodes if log_stderr] + [folder / TRANSCRIPT] * log_net)
    if output:
        meta = played.run.meta
        facts = {"seed": seed, "folder": str(folder), "digest": meta.digest, "replay": meta.replay}
        print(out.to_json({**to_data(verdict), "run": {**facts, "stderr": played.stderr}}))
    else:
        _print(played, verdict, folder)
    return verdict.status


def _settings(binary: str, args: Sequence[str], wrap: str, **given: Any) -> Settings:
    nodes, share = _nodes(given["nodes"]), given["availability"]
    match = re.fullmatch(r"([1-9][0-9]{0,3})(n?)", given["concurrency"])
    if not match or (clients := int(match[1]) * (len(nodes) if match[2] else 1)) > MAX_CLIENTS:
        remedy = f"such as 10 or 2n, at most {MAX_CLIENTS} clients"
        raise UsageError(f"{given['concurrency']!r} is not possible", place="--concurrency", remedy=remedy)
    if given["rate"] * given["time_limit"] > MAX_REQUESTS:
        raise UsageError(f"a run takes {MAX_REQUESTS:,} requests", remedy="lower --rate or --time-limit")
    given.update(
        nodes=nodes,
        concurrency=clients,
        latency=given["latency"] / 1000,
        nemesis=_words(given["nemesis"], NEMESES, "--nemesis") if given["nemesis"] else (),
        consistency_models=_words(given["consistency_models"], MODELS, "--consistency-models"),
        availability=None if share is None else parse_share(1 if share == "total" else share, place="--availability"),
    )
    try:
        wrapper = shlex.split(wrap)
    except ValueError as error:
        raise UsageError(str(error), place="--wrap", remedy="a command as in a shell") from None
    wrapper[:1] = [_program(word, "--wrap") for word in wrapper[:1]]
    # A node starts in a folder of its own.
    files = [os.path.abspath(word) if os.path.exists(word) else word for word in args]
    return Settings((*wrapper, _program(binary, "--bin"), *files), **given)


def _program(word: str, place: str) -> str:
    found = word if os.path.isfile(word) else shutil.which(word)
    if not found:
        raise UsageError(f"there is no program {word!r}", place=place, remedy="one file; its arguments follow `--`")
    return os.path.abspath(found)


def _nodes(text: str) -> tuple[str, ...]:
    counted = re.fullmatch(r"[0-9]{1,3}", text)
    names = [f"n{i}" for i in range(int(text))] if counted else [name.strip() for name in text.split(",")]
    if not 0 < len(set(names)) == len(names) <= MAX_NODES or not all(
        re.fullmatch(r"n[a-z0-9]{1,30}", n) for n in names
    ):
        remedy = f"1 to {MAX_NODES}, or different names that begin with n: n1,n2,n3"
        raise UsageError(f"{text!r} is not possible", place="--nodes", remedy=remedy)
    return tuple(names)


def _words(text: str, known: Collection[str], place: str) -> tuple[str, ...]:
    words = tuple(dict.fromkeys(word.strip() for word in text.split(",")))
    for word in words:
        if word not in known:
            raise UsageError(f"{word!r} is not known", place=place, remedy=f"some of {', '.join(known)}")
    return words


def _replay(seed: int) -> str:
    """Returns this command for one seed. Its program and arguments may name files, so it keeps the current folder."""
    context, words = click.get_current_context(), ["lab", "run"]
    for option in context.command.params:
        name = str(option.name)
        if name in ("args", "seed", "test_count") or context.get_parameter_source(name) is ParameterSource.DEFAULT:
            continue
        value = context.params[name]
        if isinstance(value, bool):
            words.append((option.opts if value else option.secondary_opts)[0])
        else:
            for each in value if option.multiple else [value]:
                words += [option.opts[0], str(each).removesuffix(".0" if isinstance(each, float) else "")]
    args = context.params["args"]
    return _command_line(*words, "--seed", str(seed), *(("--", *args) if args else ()), folder=Path.cwd())


def _print_files(files: Sequence[Path]) -> None:
    for file in filter(Path.exists, files):
        with file.open(errors="replace") as lines:
            sys.stderr.writelines(f"{file.stem}: {line}" for line in lines)


def _print(played: NodeRun, verdict: Verdict, folder: Path) -> None:
    meta, strikes = played.run.meta, played.run.strikes
    print(f"{meta.scenario}, seed {meta.seed}: {meta.seconds:.1f} s of {'virtual' if played.in_turns else 'real'} time")
    for strike in strikes[:MAX_FAULT_LINES]:
        print(f"{strike.since:6.1f} s  {strike.name}: {strike.error or strike.effect}")
    if len(strikes) > MAX_FAULT_LINES:
        print(f"          and {len(strikes) - MAX_FAULT_LINES} more")
    for result in verdict.results:
        print("\n".join(describe(result)))
    for line in played.stderr:
        print(f"stderr    {line}")
    print(f"{WORDS[verdict.outcome]}: {headline(verdict)}")
    print(f"logs and messages are in {folder}; its page: {_command_line('report', folder, '--open')}")
    if verdict.status:
        print(f"{'the same again' if played.in_turns else 'the same faults again'}: {meta.replay}")
