"""`tour`: a cluster from start to stop, with a Deployment, a partition, a failover and a DaemonSet on the way.
Then `survive` finds what takes a small shop down.

Each part does something, measures it, and compares the result with what was expected. Exit status 0 only if every
expectation held.
"""

import asyncio
import fcntl
import os
import shlex
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click

from capstan.cli import output as out
from capstan.cli.tour_parts import shop, stages
from capstan.cli.tour_parts.report import TourReport
from capstan.cli.tour_parts.steps import take_steps
from capstan.connection.cluster_folder import suggest
from capstan.connection.opening import opened
from capstan.lifecycle import boot
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.state_folder import guard
from cluster.base.files.state_search import STATE
from cluster.base.program import program
from cluster.proc.launch import down
from cluster.proc.ownership import is_made_by, note_maker
from cluster.sim import SimWorld
from store.engines import engine

NAME = "tour"


@click.command("tour")
@out.as_json
@click.option(
    "--world",
    type=click.Choice(["sim", "proc"]),
    help="Take the tour in the simulator or on real processes.  [default: proc]",
)
@click.option("--keep", is_flag=True, help="Leave the cluster `tour` up at the end, to look around.")
@click.option(
    "--store", type=click.Choice(["raft", "raftos"]), default="raft", show_default=True, help="The store's engine."
)
def tour_command(output: str, world: str | None, keep: bool, store: str = "raft") -> int:
    """Start a cluster, use it, break it, and stop it, with an explanation of each step.

    It takes about a minute: a Deployment behind a Service, a partition of the store, the failover of a worker, a
    DaemonSet, and `survive` on a small shop. Exit status 0 if everything went as expected."""
    if keep and world == "sim":
        remedy = "leave out --keep or --world sim"
        raise UsageError("a simulated cluster ends with its command", place="--keep", remedy=remedy)
    engine(store)
    tour = TourReport(quiet=output == "json", data={"world": world or "proc"})
    where = Path.cwd() / STATE / NAME
    tour.write_line("This tour starts a cluster, deploys to it, cuts its store in two, and powers a worker off.")
    tour.write_line("Then it finds out what takes a small shop down.\n")
    if world == "sim":
        _in_simulator(tour, store)
    else:
        with _only_tour_in(where.parent):
            _remove(where)
            note_maker(where, "tour")
            asyncio.run(_on_processes(tour, where, keep, store))
    with _errors_as_failures(tour):
        shop.try_shop(tour)
    _sum_up(tour)
    if world != "sim" and tour.failed and (where / "log").exists():
        tour.write_line(f"The cluster's logs stay in {where / 'log'} until the next tour.")
    if keep:
        tour.write_line(
            f"The cluster is still up: {suggest(where, 'get pods')}; to stop it: {suggest(where, 'down --wipe')}."
        )
    if not tour.failed:
        tour.write_line(_next_steps())
    return 1 if tour.failed else 0


@contextmanager
def _only_tour_in(state: Path) -> Iterator[None]:
    """Raises UsageError if another tour runs here, whose cluster this one would take for a leftover and remove."""
    guard(state)
    lock = os.open(state, os.O_RDONLY)
    try:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            remedy = "wait until it has ended, or start this one in another folder"
            raise UsageError("another tour is running here", place=str(state.parent), remedy=remedy) from None
        except OSError:
            pass  # NFS locks no folder, which is no reason to refuse a single tour
        yield
    finally:
        os.close(lock)


@contextmanager
def _errors_as_failures(tour: TourReport) -> Iterator[None]:
    try:
        yield
    except (StatusError, UsageError, AssertionError, TimeoutError) as error:
        tour.expect(False, f"the tour comes to its end: {type(error).__name__}: {error}")


async def _on_processes(tour: TourReport, where: Path, keep: bool, store: str) -> None:
    plan = boot.plan(where, {"engine": store})
    endpoints: list[tuple[str, int]] = []
    try:
        with _errors_as_failures(tour):
            endpoints = await stages.start_processes(tour, plan, where)
            async with opened(NAME) as running:
                await take_steps(tour, stages.process_stage(running))
    finally:
        if not keep:
            await stages.stop_processes(tour, where, endpoints)
            if not tour.failed:
                _remove(where)


def _remove(where: Path) -> None:
    if where.exists():
        if not is_made_by(where, "tour"):
            remedy = f"take the tour in another folder, or delete that cluster with {suggest(where, 'down --wipe')}"
            raise UsageError("this tour needs the name of a cluster that exists", place=str(where), remedy=remedy)
        down(where, wipe=True)


def _in_simulator(tour: TourReport, store: str) -> None:
    async def run(world: SimWorld) -> None:
        with _errors_as_failures(tour):
            await take_steps(tour, await stages.simulated_stage(tour, world, store))

    tour.write_line("The times are those of the simulator's clock, and its pods run no programs.\n")
    with SimWorld(0) as world:
        world.run(run(world))


def _sum_up(tour: TourReport) -> None:
    seconds = time.monotonic() - tour.began
    tour.data |= {"seconds": round(seconds, 1), "expectations": tour.expectations, "failed": tour.failed}
    if tour.quiet:
        print(out.to_json(tour.data))
    held = len(tour.expectations) - len(tour.failed)
    tour.write_line(f"\n{held} of {len(tour.expectations)} expectations held, in {seconds:.0f} s.")
    for text in tour.failed:
        tour.write_line(f"FAILED: {text}")


def _next_steps() -> str:
    name, activate = program(), Path(sys.prefix, "bin/activate")
    first = []
    if name == shlex.quote(str(activate.with_name("capstan").resolve())) and activate.exists():
        name, first = "capstan", ["   Put `capstan` on your PATH:\n", f"       . {_shown(activate)}\n"]
    elif name != "capstan":
        first = [f"   Where the manual writes `capstan`, type `{name}`."]
    return "\n".join(
        [
            "\n── Next ──",
            *first,
            "   Put the shop through all faults, and see what mends it:\n",
            f"       {name} survive {_shown(shop.SHOP)}\n",
            "   Then choose one of three ways in:\n",
            "       Break a cluster:         docs/start/getting-started.md",
            "       Test your application:   docs/start/tutorial.md",
            "       Teach or learn:          docs/course/README.md",
        ]
    )


def _shown(path: Path) -> str:
    return shlex.quote(str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path))
