"""Says where a stress was smaller or shorter than its name, which has only what the scenario asks for."""

from collections.abc import Iterator

from capstan.checkers.fault_windows import fault_end, hitting
from capstan.checkers.numbers import duration
from capstan.history.run import Run
from capstan.why.states.shortages import victims

_SHORTEST = 0.001


def shortfalls(run: Run) -> Iterator[str]:
    for fault in (each for each in hitting(run) if each.did("strained")):
        grown = fault.args.get("growth", 0) * (fault_end(fault, run) - fault.since)
        if end := next(victims(run, fault), None):
            yield f"A stressed pod was {end.fate} within {duration(max(end.time - fault.since, _SHORTEST))}."
        elif grown and round(grown) < max(fault.args["memory"], fault.args["disk"]):
            yield f"A stress grew to only {round(grown / 2**20, 1):g} MiB."
