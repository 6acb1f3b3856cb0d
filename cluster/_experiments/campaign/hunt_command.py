"""Carries out `capstan hunt`: the search, its summary, and a shrunk scenario for each finding."""

from __future__ import annotations

import json
import math
import re
import shlex
import textwrap
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster._base.errors import UsageError
from cluster._experiments.campaign import artifacts, command
from cluster._experiments.campaign.command import INTERRUPTED, CampaignOptions
from cluster._experiments.campaign.hunt import Finding, Hunt
from cluster._experiments.campaign.pool import Executor
from cluster._experiments.campaign.progress import ProgressPrinter, determinism, elapsed_text
from cluster._experiments.campaign.result import Result
from cluster._experiments.campaign.shrink import FailingCase, Shrinker
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.execution.cluster_setup import check_supported
from cluster._experiments.hunt.realizing import for_seed, scope_of, validate
from cluster._experiments.report.printable import printable
from cluster._experiments.scenario.model import Scenario

_MOST_SHRUNK = 10
_GUESSED = re.compile(r"`standIns: \[(.+?)\]`")
_STATUS = {"holds": 0, "violated": 1, "unknown": 2}


@dataclass(frozen=True, slots=True)
class HuntOptions:
    """The options of a hunt. `seconds` limits the search, and `shrink_seconds` the shrinking of each finding.

    `new_folder` makes a folder for the findings if `campaign.out` names none."""

    campaign: CampaignOptions
    seconds: float
    shrink_seconds: float
    new_folder: Callable[[], Path]


def run(scenario: Scenario, options: HuntOptions) -> int:
    """Hunts, prints what it finds, and returns the exit status. Raises UsageError before anything has started."""
    order = options.campaign
    _check_folder(order.out)
    validate(scenario)
    first = for_seed(scenario, order.seeds[0])
    try:
        check_supported(first, "sim")
    except UsageError as error:
        remedy = "a hunt is simulated: change that, or play single seeds with `run --world proc --seed N`"
        raise UsageError(error.args[0], place=order.file, remedy=remedy) from None
    hunt = Hunt(order.seeds, order.jobs, options.seconds)
    hunt.scope = scope_of(scenario)
    printer = _Printer(hunt, options, brief=bool(scenario.shape.objects))
    for line in _notes(hunt):  # before any time is spent, and again beside the verdict
        printer.say(line)
    hunt.on_finding, hunt.on_failure, hunt.on_tick = printer.finding, printer.note_guesses, printer.bar
    shrunk: dict[str, Any] = {}
    try:
        with command.open_executor(command.campaign_job(scenario, order), order, hunt.statistics) as executor:
            hunt.run(executor)
            printer.summary()
            if order.shrink and hunt.findings and not hunt.statistics.interrupted:
                _shrink_all(scenario, hunt, options, printer, executor, shrunk)
    except KeyboardInterrupt:
        hunt.statistics.interrupted = True
        printer.summary()
    if order.as_json:
        print(json.dumps(_data(hunt, order, shrunk), indent=1))
    return INTERRUPTED if hunt.statistics.interrupted else _STATUS[hunt.outcome]


def _check_folder(name: str) -> None:
    """Refuses a folder with files in it, so that none of the user's is replaced."""
    if not name:
        return
    folder, remedy = Path(name), "name a new or an empty folder"
    try:
        existing = next(each for each in (folder, *folder.absolute().parents) if each.exists() or each.is_symlink())
        if not existing.is_dir():
            raise UsageError(f"{existing} is no folder", place="--out", remedy=remedy)
        if existing == folder and any(folder.iterdir()):
            raise UsageError(f"{name} is not empty", place="--out", remedy=remedy)
    except OSError as error:
        raise UsageError(f"{name}: {error.strerror}", place="--out", remedy=remedy) from None


def _shrink_all(
    scenario: Scenario, hunt: Hunt, options: HuntOptions, printer: _Printer, executor: Executor, shrunk: dict[str, Any]
) -> None:
    """Writes a folder for each finding, and adds what it holds to `shrunk`."""
    order = options.campaign
    base = Path(order.out) if order.out else options.new_folder()
    for number, finding in enumerate(list(hunt.findings.values())[:_MOST_SHRUNK], 1):
        printer.say(f"\nshrinking {number} of {len(hunt.findings)}: {finding.kind}, seed {finding.first.seed}")
        drawn = for_seed(scenario, finding.first.seed)
        shrinker = Shrinker(executor, finding.first, order.file, command.scenario_folder(order))
        shrinker.seconds, shrinker.batch = options.shrink_seconds, hunt.statistics.workers
        shrinker.on_progress = lambda runs, best: printer.shrinking(runs, artifacts.size(best.scenario))
        result = shrinker.shrink(FailingCase(drawn, drawn.seed, order.schedule), None)
        place = base / f"{number}-{'-'.join(re.findall('[a-z0-9]+', finding.kind.lower()))[:48]}"
        for line in artifacts.write_minimal(drawn, result, place):
            printer.say(f"    {line}")
        shrunk[finding.kind] = command.campaign_data(result, place)
        if shrinker.interrupted:
            raise KeyboardInterrupt
    if len(hunt.findings) > _MOST_SHRUNK:
        printer.say("\nThe other findings are not shrunk. Add --shrink to the command that replays one.")


class _Printer(ProgressPrinter):
    """With `brief`, the summary only counts the rare states of Capstan's own components that were not reached."""

    def __init__(self, hunt: Hunt, options: HuntOptions, *, brief: bool = False) -> None:
        super().__init__(hunt.statistics, options.campaign.replay, quiet=options.campaign.as_json)
        self._hunt, self._seconds, self._brief = hunt, options.seconds, brief
        self._summarized = False
        self._guessed: set[str] = set()

    def say(self, text: str) -> None:
        self.clear()
        if not self._quiet:
            print("\n".join(map(printable, text.split("\n"))), file=self._out, flush=True)

    def bar(self) -> None:
        tally = self.statistics
        limit = f" of {elapsed_text(self._seconds)}" if self._seconds < math.inf else ""
        found = counted(len(self._hunt.findings), "finding")
        self._draw(f"{elapsed_text(tally.seconds)}{limit}: {counted(tally.done, 'run')}, {tally.rate:.1f}/s, {found}")

    def note_guesses(self, result: Result) -> None:
        """Says at once which images keep checks from judging, so that no time is spent on a search in vain."""
        for image in _GUESSED.findall(" ".join(result.unjudged.values())):
            if image not in self._guessed:
                self._guessed.add(image)
                option = f"--stand-in {shlex.quote(image)}"
                self.say(
                    f"note: the simulator guesses what {image} does, so some checks cannot judge; {option} accepts that"
                )

    def finding(self, finding: Finding) -> None:
        first = finding.first
        self.say(f"found with seed {first.seed}: {first.reason}\n    {self._replay(first.seed)}")

    def summary(self) -> None:
        if not self._summarized:
            self._summarized = True
            self.say("\n".join(_lines(self._hunt, self._replay, brief=self._brief)))


def _notes(hunt: Hunt) -> list[str]:
    return [f"note: {each}" for each in hunt.scope.notes]


def _lines(hunt: Hunt, replay: Callable[[int], str], *, brief: bool = False) -> list[str]:
    tally = hunt.statistics
    if tally.done and len(hunt.untested) == tally.done:
        first = hunt.untested[0]
        return [f"unknown: no run tested anything; seed {first.seed}: {first.reason}", f"    {replay(first.seed)}"]
    lines = [*tally.coverage.lines(brief=brief), *_judged_lines(hunt)]
    if hunt.themes:
        lines.append("themes: " + ", ".join(f"{count} {name}" for name, count in hunt.themes.most_common()))
    lines += [_hits(tally.strikes), determinism(tally), *(each.sentence() for each in tally.divergences)]
    lines += (f"lost: {line}" for line in tally.lost)
    lines += _notes(hunt)
    stopped = ", interrupted" if tally.interrupted else ""
    where = f"{elapsed_text(tally.seconds)} on {counted(tally.workers, 'worker')}{stopped}"
    found = counted(len(hunt.findings), "finding") if hunt.findings else "nothing found"
    lines.append(f"{counted(tally.done, 'run')} in {where}: {found}")
    for each in hunt.findings.values():
        lines.append(f"    {counted(each.runs, 'run')}: {each.kind}\n        {replay(each.first.seed)}")
    if hunt.untested:
        first = hunt.untested[0]
        lines.append(f"unknown: {counted(len(hunt.untested), 'run')} tested nothing; seed {first.seed}: {first.reason}")
        lines.append(f"    {replay(first.seed)}")
    elif hunt.outcome == "unknown":
        lines.append(f"unknown: {hunt.doubt}")
        if hunt.doubtful_seed is not None and not tally.interrupted:
            lines.append(f"    {replay(hunt.doubtful_seed)}")
    return lines


def _hits(strikes: Mapping[str, Counter[str]]) -> str:
    total = sum(proofs.total() for proofs in strikes.values())
    if not total:
        return "no run had a fault; a rollout or another change of an object does not count as one"
    hit = sum(proofs["confirmed"] for proofs in strikes.values())
    idle = ", ".join(f"{proofs.total()} {name}" for name, proofs in sorted(strikes.items()) if not proofs["confirmed"])
    return f"{hit} of {counted(total, 'fault')} hit something" + (f"; without any hit: {idle}" if idle else "")


def _judged_lines(hunt: Hunt) -> list[str]:
    """Returns the checks by the number of runs that they judged. Those with the same numbers share a paragraph."""
    groups: dict[tuple[int, int], list[str]] = {}
    for name, each in hunt.checks.items():
        groups.setdefault((each.judged, each.asked), []).append(name)
    lines = ["runs that each check judged, of those that asked for it:"] if groups else []
    for (judged, asked), names in sorted(groups.items(), reverse=True):
        head = f"    {judged} of {asked}: "
        lines += textwrap.wrap(head + ", ".join(names), 120, subsequent_indent=" " * len(head), break_on_hyphens=False)
        if judged < asked:
            lines.append(f"{' ' * len(head)}{names[0]} once said: {hunt.checks[names[0]].why_not}")
    return lines


def _data(hunt: Hunt, options: CampaignOptions, shrunk: dict[str, Any]) -> dict[str, Any]:
    tally, seed = hunt.statistics, hunt.doubtful_seed
    findings = [
        {
            "kind": each.kind,
            "runs": each.runs,
            "seed": each.first.seed,
            "reason": each.first.reason,
            "replay": options.replay(each.first.seed),
            "shrunk": shrunk.get(each.kind),
        }
        for each in hunt.findings.values()
    ]
    common = {name: value for name, value in tally.data().items() if name not in ("seeds", "checks", "failures")}
    return common | {
        "outcome": hunt.outcome,
        "reason": hunt.doubt if hunt.outcome == "unknown" else "",
        "replay": options.replay(seed) if hunt.outcome == "unknown" and seed is not None else "",
        "notes": list(hunt.scope.notes),
        "runs": tally.done,
        "findings": findings,
        "checks": {name: {"asked": each.asked, "judged": each.judged} for name, each in hunt.checks.items()},
        "themes": dict(hunt.themes),
        "untested": [{"seed": each.seed, "reason": each.reason} for each in hunt.untested[:_MOST_SHRUNK]],
    }
