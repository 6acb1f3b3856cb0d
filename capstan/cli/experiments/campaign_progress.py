"""A campaign in words: its bar, failures as they come, the summary.

The bar is drawn only on a terminal; a pipe gets whole lines and nothing else.
"""

from collections.abc import Callable, Mapping

from capstan.campaign.coverage import Coverage
from capstan.campaign.result import Result
from capstan.campaign.statistics import CampaignStatistics
from capstan.cli.printer import Printer
from capstan.scenario.model import Scenario
from cluster.base.wording import counted

WIDTH = 30
SHOWN = 20
"""Failures that are printed one by one; the summary counts the others."""
Replay = Callable[[int], str]
"""The one command that does a seed again."""


class ProgressPrinter(Printer):
    """Prints a campaign as it runs. With `quiet`, it only draws the bar."""

    def __init__(self, statistics: CampaignStatistics, replay: Replay, *, quiet: bool = False) -> None:
        super().__init__(quiet=quiet)
        self.statistics = statistics
        self._replay = replay
        self._failures = 0

    def bar(self) -> None:
        tally = self.statistics
        total = len(tally.seeds)
        filled = WIDTH * tally.done // total
        left = f", {elapsed_text((total - tally.done) / tally.rate)} left" if tally.rate else ""
        bad = tally.outcomes["violated"], tally.outcomes["unknown"]
        words = "".join(f", {n} {name}" for n, name in zip(bad, ("violated", "unknown"), strict=True) if n)
        self.status(f"[{'#' * filled}{'.' * (WIDTH - filled)}] {tally.done}/{total}, {tally.rate:.1f}/s{left}{words}")

    def failure(self, result: Result) -> None:
        self._failures += 1
        if self._failures <= SHOWN:
            self.say(f"seed {result.seed}: {result.outcome}: {result.reason}", f"    {self._replay(result.seed)}")
        elif self._failures == SHOWN + 1:
            self.say("further ones are counted in the summary; -o json has them all")

    def summary(self) -> None:
        self.say(*lines(self.statistics, self._replay))


def profile_lines(scenario: Scenario) -> list[str]:
    """Returns the line with which many runs begin, if their timers are not those of Kubernetes."""
    name = scenario.shape.other_profile
    return [f"The runs have the profile {name}, whose times are not those of Kubernetes."] if name else []


def profile_data(scenario: Scenario) -> dict[str, str]:
    return {"profile": name} if (name := scenario.shape.other_profile) else {}


def outcomes_line(statistics: CampaignStatistics) -> str:
    total = len(statistics.seeds)
    stopped = ", interrupted" if statistics.interrupted else ""
    counts = ", ".join(f"{statistics.outcomes[name]} {name}" for name in ("holds", "violated", "unknown"))
    return f"{statistics.done} of {total} seeds{stopped}: {counts}"


def ended_task_lines(statistics: CampaignStatistics) -> list[str]:
    first = statistics.first_ended_task
    if first is None:
        return []
    runs = counted(statistics.with_ended_task, "run")
    return [f"note: a task died in {runs}, first with seed {first.seed}. {first.ended_task}"]


def lines(statistics: CampaignStatistics, replay: Replay) -> list[str]:
    """The summary, line by line."""
    found = [*coverage_lines(statistics.coverage), outcomes_line(statistics)]
    found += [f"    {count} x {check}" for check, count in statistics.checks.most_common()]
    firsts: dict[str, Result] = {}
    for result in sorted(statistics.failures, key=lambda r: r.seed):
        firsts.setdefault(result.kind, result)
    found += [f"    first of {kind}: {replay(result.seed)}" for kind, result in firsts.items()]
    found += ended_task_lines(statistics)
    found.append(
        f"{elapsed_text(statistics.seconds)}, {statistics.rate:.1f} seeds a second on "
        f"{counted(statistics.workers, 'worker')}; "
        f"{elapsed_text(statistics.virtual)} of virtual time, {ratio(statistics)} x real time; "
        f"{statistics.operations} operations"
    )
    if statistics.slowest:
        slow = ", ".join(f"seed {r.seed} {r.real:.2f} s" for r in statistics.slowest)
        found.append(f"slowest: {slow}")
    found += [f"{action}: {proofs(counts)}" for action, counts in sorted(statistics.strikes.items())]
    found.append(determinism(statistics))
    found += [divergence.sentence() for divergence in statistics.divergences]
    found += [f"lost: {line}" for line in statistics.lost]
    return found


def coverage_lines(coverage: Coverage, *, brief: bool = False) -> list[str]:
    """Returns the part of a campaign's summary that is about marks and states. It is empty if no mark applies.

    With `brief`, the marks that were never reached share one line."""
    sentences = coverage.sentences()
    if not sentences:
        return []
    reached = sorted(coverage.runs_with, key=lambda name: (-coverage.runs_with[name], name))
    width = max(len(str(coverage.runs)), len("never"))
    found = [f"{len(reached)} of {len(sentences)} rare states were reached, in this many runs:"]
    found += [f"    {coverage.runs_with[name]:>{width}}  {sentences[name]}" for name in reached]
    missed = [text for name, text in sentences.items() if name not in coverage.runs_with]
    if brief and len(missed) > 1:
        missed = [f"{len(missed)} states of Capstan's own components, which -o json lists"]
    found += [f"    {'never':>{width}}  {text}" for text in missed]
    growth = ", ".join(f"{states} after {counted(runs, 'run')}" for runs, states in coverage.growth())
    return [*found, f"states, counting their order and the faults in force: {growth}", coverage.advice()]


def determinism(statistics: CampaignStatistics) -> str:
    if not statistics.repeated_seeds:
        return "no seed was run twice: whether runs repeat was not looked at"
    if statistics.divergences:
        return f"{len(statistics.divergences)} of {statistics.repeated_seeds} seeds that were run twice differ"
    repeated = (
        "1 seed was run twice"
        if statistics.repeated_seeds == 1
        else f"{statistics.repeated_seeds} seeds were run twice"
    )
    return f"{repeated}, in other processes with another hash seed: the same to the byte"


def proofs(counts: Mapping[str, int]) -> str:
    """ "12 strikes, 11 confirmed, 1 nothing to hit"."""
    total = sum(counts.values())
    parts = ", ".join(f"{count} {proof}" for proof, count in sorted(counts.items(), key=lambda pair: -pair[1]))
    return f"{total} strikes: {parts}"


def ratio(statistics: CampaignStatistics) -> str:
    return f"{statistics.virtual / statistics.seconds:.0f}" if statistics.seconds else "0"


def elapsed_text(seconds: float) -> str:
    """ "4.2 s", "3 min 20 s", "2 h 5 min"."""
    if seconds < 60:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    if minutes < 60:
        return f"{minutes} min {rest} s"
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min"
