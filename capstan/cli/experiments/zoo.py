"""`zoo`: plant bugs, and test that the checks find them, and that they find nothing without a bug.

The bugs are in the tests (tests/zoo) and are loaded by name, so that the installed program cannot contain one.
"""

import difflib
import importlib
import importlib.util
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, as_completed
from dataclasses import dataclass
from typing import Any

import click

from capstan.campaign.seeds import parse as parse_seeds
from capstan.cli import output as out
from capstan.cli.printer import Printer
from capstan.cli.process_pool import process_pool
from cluster.base.errors import UsageError
from cluster.base.libraries import install_command
from cluster.base.program import program

COMPONENTS = ("store", "apiserver", "controllers", "scheduler", "kubelet", "proxy", "federation")
COLUMNS = ("BUG", "COMPONENT", "CHECK", "FOUND", "SEEDS", "REPLAY")
MAX_LINES = 12
"""Lines of a check's explanation that are printed."""
SCENARIO_KEY = "story"
"""The key of a scenario in the printed JSON."""
RUNS_KEY = "told"
"""The key of the number of runs in the printed JSON."""


@dataclass(frozen=True, slots=True)
class SeededBugs:
    """What the command uses of tests/zoo. `proof`: the scenario of the store's bugs."""

    bugs: Mapping[str, Any]
    scenarios: Mapping[str, Any]
    search: Any
    proof: str


def load_seeded_bugs() -> SeededBugs:
    """UsageError outside of a source tree."""
    if importlib.util.find_spec("tests") is None or importlib.util.find_spec("tests.zoo") is None:
        raise UsageError(
            "the planted bugs are part of the source tree's tests, and are not installed with the program",
            place="zoo",
            remedy="run `.venv/bin/capstan zoo` in a checkout of the sources",
        )
    try:
        load = importlib.import_module
        bugs, scenarios = load("tests.zoo.bugs"), load("tests.zoo.scenarios").SCENARIOS
        return SeededBugs(bugs.ALL, scenarios, load("tests.zoo.search"), bugs.store.PROOF)
    except ModuleNotFoundError as error:
        if error.name != "pytest":
            raise
        raise UsageError(
            "pytest plants the bugs, and is not installed", place="zoo", remedy=install_command(["test"])
        ) from None


def _seeds(_: click.Context, parameter: click.Parameter, value: str) -> range:
    return parse_seeds(f"0{value}" if value.startswith(":") else value)


@click.command("zoo")
@click.argument("names", nargs=-1, metavar="[BUG]...")
@click.option(
    "--seeds", callback=_seeds, default="2000", help="Seeds to try for each bug: a number, or FROM:TO.  [default: 2000]"
)
@click.option("--jobs", type=click.IntRange(min=1), default=1, help="Processes that work in parallel.")
@click.option("--component", type=click.Choice(COMPONENTS), multiple=True, help="Only bugs of these components.")
@click.option("--scenario", "scenarios", multiple=True, help="Plant no bug: run this scenario with all --seeds.")
@click.option("--list", "listed", is_flag=True, help="List the bugs.")
@out.as_json
def zoo_command(names: Sequence[str], seeds: range, jobs: int, output: str, **chosen: Any) -> int:
    """Test the checks: plant each BUG (default: all), and simulate its scenario until its check finds it.

    The same runs without a bug must pass all checks. Exit status: 0 if they do and every bug is found, else 1."""
    found = load_seeded_bugs()
    if scenarios := chosen["scenarios"]:
        names = [_check_name(name, found.scenarios, "scenario") for name in scenarios]
        return _check_healthy(names, seeds, (jobs, output))
    bugs = [found.bugs[_check_name(name, found.bugs, "planted bug")] for name in names] or list(found.bugs.values())
    bugs = [bug for bug in bugs if not chosen["component"] or bug.component in chosen["component"]]
    if not bugs:
        raise UsageError(f"no bug of {', '.join(chosen['component'])} among these", place="--component")
    if chosen["listed"]:
        return _list(bugs, output)
    return _search(found, bugs, seeds, (jobs, output))


def _check_name(name: str, known: Mapping[str, Any], what: str) -> str:
    if name not in known:
        near = difflib.get_close_matches(name, known, n=1)
        raise UsageError(f"no {what} {name!r}", remedy=f"did you mean {near[0]!r}?" if near else "see `zoo --list`")
    return name


def _list(bugs: Sequence[Any], output: str) -> int:
    if output == "json":
        print(out.to_json([_about(bug) for bug in bugs]))
    else:
        rows = [(bug.name, bug.component, bug.check, bug.rule) for bug in bugs]
        print(out.render_table(("BUG", "COMPONENT", "CHECK", "RULE THAT IT BREAKS"), rows))
    return 0


def _about(bug: Any) -> dict[str, Any]:
    data = {field: getattr(bug, field) for field in ("name", "component", "rule", "source")}
    return {**data, SCENARIO_KEY: bug.scenario, "check": bug.check}


# ── searching ────────────────────────────────────────────────────────────────────────────────────────────────


def _search(found: SeededBugs, bugs: Sequence[Any], seeds: range, how: tuple[int, str]) -> int:
    jobs, output = how
    results: dict[str, Any] = {}
    printer = Printer()
    for bug, result in _in_parallel(jobs, _search_one, [(bug.name, seeds) for bug in bugs], bugs):
        results[bug.name] = result
        printer.status(f"{len(results)} of {len(bugs)} bugs")
        if output != "json":
            printer.say(_result_line(bug, result))
            if len(bugs) == 1:
                _print_explanation(bug, result)
    printer.clear()
    places = sorted({(bug.scenario, results[bug.name].seed) for bug in bugs if _caught(results[bug.name])})
    violations = _healthy(places, jobs)
    missed = [bug.name for bug in bugs if not _caught(results[bug.name])]
    if output == "json":
        rows = [{**_about(bug), **_data(bug, results[bug.name])} for bug in bugs]
        healthy = {RUNS_KEY: len(places), "violations": [_as_data(each) for each in violations]}
        print(out.to_json({"bugs": rows, "healthy": healthy}))
    else:
        _summary(bugs, results, (len(places), violations))
    return int(bool(missed or violations))


def _search_one(name: str, seeds: range) -> Any:
    found = load_seeded_bugs()
    return found.search.find(found.bugs[name], seeds)


def _caught(result: Any) -> bool:
    return hasattr(result, "check")


def _replay(bug: Any, seed: int) -> str:
    return f"{program()} zoo {bug.name} --seeds {seed}:{seed + 1}"


def _result_line(bug: Any, result: Any) -> str:
    if _caught(result):
        return f"{bug.name}: {result.check}: {result.message}"
    others = f" (but: {result.others[0]})" if result.others else ""
    return f"{bug.name}: NOT FOUND by {bug.check} in {result.seeds} seeds{others}"


def _print_explanation(bug: Any, result: Any) -> None:
    for sentence in list(getattr(result, "because", ()))[1:MAX_LINES]:
        print(f"  {sentence}")
    if _caught(result):
        print(f"replay: {_replay(bug, result.seed)}")


def _data(bug: Any, result: Any) -> dict[str, Any]:
    caught = _caught(result)
    data = {"found": caught, "seeds": result.seeds, "crashes": result.crashes}
    if caught:
        because = list(result.because)
        return {
            **data,
            "seed": result.seed,
            "message": result.message,
            "because": because,
            "replay": _replay(bug, result.seed),
        }
    return {**data, "others": list(result.others)}


def _summary(bugs: Sequence[Any], results: Mapping[str, Any], healthy: tuple[int, Sequence[Any]]) -> None:
    runs, violations = healthy
    if len(bugs) > 1:
        rows = []
        for bug in bugs:
            result = results[bug.name]
            caught = _caught(result)
            replay = _replay(bug, result.seed) if caught else ""
            rows.append((bug.name, bug.component, bug.check, "yes" if caught else "NO", result.seeds, replay))
        print(out.render_table(COLUMNS, rows))
    found = sum(_caught(results[bug.name]) for bug in bugs)
    print(f"{found} of {len(bugs)} bugs found")
    for each in violations:
        print(_violation_line(each))
    clean = "clean" if not violations else f"{len(violations)} with a violation"
    print(f"{runs} of the same runs without a bug: {clean}")


# ── runs without a bug ─────────────────────────────────────────────────────────────────────────────────────────


def _check_healthy(names: Sequence[str], seeds: range, how: tuple[int, str]) -> int:
    jobs, output = how
    places = [(name, seed) for name in names for seed in seeds]
    violations = _healthy(places, jobs)
    if output == "json":
        print(out.to_json({RUNS_KEY: len(places), "violations": [_as_data(each) for each in violations]}))
    else:
        for each in violations:
            print(_violation_line(each))
        print(f"{len(places)} runs without a bug, {len(violations)} with a violation")
    return int(bool(violations))


def _healthy(places: Sequence[tuple[str, int]], jobs: int) -> list[Any]:
    violations, printer = [], Printer()
    for count, (_, result) in enumerate(_in_parallel(jobs, _healthy_one, places, places), 1):
        printer.status(f"{count} of {len(places)} runs without a bug")
        if result is not None:
            violations.append(result)
    printer.clear()
    return sorted(violations, key=lambda each: (each.scenario, each.seed))


def _healthy_one(scenario: str, seed: int) -> Any:
    return load_seeded_bugs().search.run_healthy(scenario, seed)


def _violation_line(each: Any) -> str:
    replay = f"{program()} zoo --scenario {each.scenario} --seeds {each.seed}:{each.seed + 1}"
    return f"WITHOUT A BUG, {each.scenario}, seed {each.seed}: {each.check}: {each.message} ({replay})"


def _as_data(each: Any) -> dict[str, Any]:
    return {SCENARIO_KEY: each.scenario, "seed": each.seed, "check": each.check, "message": each.message}


# ── work ─────────────────────────────────────────────────────────────────────────────────────────────────────


def _in_parallel(
    jobs: int, work: Callable[..., Any], arguments: Iterable[tuple[Any, ...]], about: Iterable[Any]
) -> Iterator[tuple[Any, Any]]:
    """Pairs of (one of `about`, its result), in the order in which they are done."""
    pairs = list(zip(about, arguments, strict=True))
    if jobs == 1 or len(pairs) == 1:
        for thing, given in pairs:
            yield thing, work(*given)
        return
    with process_pool(jobs) as pool:
        futures: dict[Future[Any], Any] = {pool.submit(work, *given): thing for thing, given in pairs}
        for future in as_completed(futures):
            yield futures[future], future.result()
