"""`bench NAME`: run one benchmark or all, and print the rows."""

import importlib
from typing import TYPE_CHECKING, Any

import click

from capstan.cli import output as out
from cluster.base.errors import UsageError

if TYPE_CHECKING:
    from bench.rows import Row

NAMES = (
    "boot",
    "commands",
    "failover",
    "links",
    "traffic",
    "containers",
    "volumes",
    "sim",
    "store",
    "api",
    "workloads",
    "dns",
    "ui",
    "memory",
    "check",
    "federation",
    "scale",
    "survive",
    "hunt",
    "search",
    "why",
    "soak",
    "idle",
    "busy",
    "day",
)
LONG = ("scale", "survive", "hunt", "search", "why", "soak", "idle", "busy", "day")
"""Not among `all`: they take many minutes."""
_WITHOUT_PARTS = (
    "why",
    "boot",
    "commands",
    "failover",
    "links",
    "traffic",
    "dns",
    "memory",
    "soak",
    "idle",
    "busy",
    "day",
)
_USED_BY = {
    "rounds": tuple(name for name in NAMES if name not in ("memory", "soak", "idle", "busy", "day")),
    "clients": ("store",),
    "seconds": ("boot", "traffic", "volumes", "store", "api", "dns", "ui", "hunt", "search"),
    "minutes": ("soak", "idle", "busy", "day"),
}


def _words(_: click.Context, __: click.Parameter, value: str) -> tuple[str, ...]:
    return tuple(word for word in value.split(",") if word)


def _numbers(_: click.Context, parameter: click.Parameter, value: str) -> tuple[int, ...]:
    numbers = _words(_, parameter, value)
    if not all(word.isdecimal() and int(word) > 0 for word in numbers):
        raise UsageError(f"{value!r} are not numbers of clients", place="--clients", remedy="1,16,64,256")
    return tuple(int(word) for word in numbers)


@click.command("bench")
@click.argument("name")
@click.option("--rounds", type=click.IntRange(min=1), default=None, help="How often each thing is measured.")
@click.option("--only", callback=_words, default="", help="Only these parts, for example puts,gets,watch.")
@click.option(
    "--clients", callback=_numbers, default="", help="store: numbers of concurrent clients, for example 1,16."
)
@click.option(
    "--seconds",
    type=click.FloatRange(min=0.05),
    default=None,
    help="boot, traffic, volumes, store, api, dns, ui: length of one measurement. hunt: CPU for one bug.",
)
@click.option(
    "--minutes",
    type=click.FloatRange(min=0.0, min_open=True),
    default=None,
    help="soak, idle, busy, day: length of the whole run.",
)
@out.as_json
def bench_command(name: str, output: str, **chosen: Any) -> int:
    """Measure NAME: boot, commands, failover, links, traffic, containers, volumes, sim, store, api, workloads,
    dns, ui, memory, check, federation, or all of these; or scale, survive, hunt, why, soak, idle, busy or day, which
    take longer.

    Exit status 1 if a figure misses its target (docs/reference/benchmarks.md)."""
    if name != "all" and name not in NAMES:
        raise UsageError(f"no benchmark {name!r}", place="bench", remedy=f"one of {', '.join(NAMES)}, all")
    if chosen["only"] and name in _WITHOUT_PARTS:
        raise UsageError(f"the benchmark {name} has no parts", place="--only", remedy="leave this option out")
    try:
        from bench.rows import COLUMNS, Options
    except ModuleNotFoundError:
        raise UsageError(
            "the benchmarks are part of the source tree, and are not installed with the program",
            place="bench",
            remedy="run `.venv/bin/capstan bench` in a checkout of the sources",
        ) from None
    options = Options(**{option: value for option, value in chosen.items() if value is not None})
    names = [each for each in NAMES if each not in LONG] if name == "all" else [name]
    for option, users in _USED_BY.items():
        if chosen[option] and not set(names) & set(users):
            click.echo(f"warning: --{option} has no effect on `bench {name}`", err=True)
    rows: list[Row] = []
    for each in names:
        rows += importlib.import_module(f"bench.{each}").run(options)
    if output == "json":
        print(out.to_json([r.data() for r in rows]))
    else:
        print(out.render_table(COLUMNS, [r.cells() for r in rows]))
    return 1 if any(r.holds is False for r in rows) else 0
