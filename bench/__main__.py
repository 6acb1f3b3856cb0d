"""`python -m bench`: measures the figures of docs/reference/benchmarks.md in one run, and prints them as Markdown."""

import sys
import time

import click

from bench._harness import table as _table
from bench.boot import LAUNCH
from bench.rows import Row
from cluster.base.errors import UsageError


@click.command()
@click.argument("names", nargs=-1, type=click.Choice(list(_table.PARTS)))
@click.option(
    "--write", is_flag=True, help="Put the table into docs/reference/benchmarks.md, and its headlines into README.md."
)
def _main(names: tuple[str, ...], write: bool) -> None:
    """Measure the table of docs/reference/benchmarks.md, or only the parts that are named.

    A figure or a peer that cannot be measured is left out and named, and the exit status is then 1."""
    if names and write:
        raise click.UsageError("the page shows one whole run: give --write or names, not both")
    results: dict[str, dict[str, Row]] = {}
    gaps = []
    for name in names or _table.PARTS:
        part, began = _table.PARTS[name], time.monotonic()
        benchmark = part.benchmark or name
        print(f"capstan bench {benchmark} {part.options} ...", end=" ", file=sys.stderr, flush=True)
        try:
            results[name] = _table.measure(benchmark, part.options)
        except UsageError as error:
            gaps.append(str(error))
        print(f"{time.monotonic() - began:.0f} s", file=sys.stderr)
    machine = _table.describe_machine()
    print(_table.render(results, machine))
    if write and results:
        for page, headlines in (
            (LAUNCH.parent / "docs/reference/benchmarks.md", False),
            (LAUNCH.parent / "README.md", True),
        ):
            page.write_text(_table.with_figures(page.read_text(), _table.render(results, machine, headlines=headlines)))
    gaps += _table.gaps(results)
    if gaps:
        sys.exit("\n".join(gaps))


if __name__ == "__main__":
    _main(prog_name="python -m bench")
