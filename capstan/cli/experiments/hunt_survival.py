"""The beginning of `hunt -f`: the faults of `survive`, once each and in the simulator, before any seed is drawn."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from capstan.campaign.driver import CampaignOptions
from capstan.cli.experiments.survive import show_progress
from capstan.scenario import writer
from capstan.scenario.application import files_with_objects
from capstan.scenario.guesses import guess_notes
from capstan.scenario.model import Scenario
from capstan.survival.command.request import survive
from capstan.survival.report.result import Survival
from capstan.survival.trials.daemon_faults import ALL_FAULTS
from cluster.base.errors import UsageError

ALL, NONE = "all", "none"
FOLDER = "survive"
"""The folder for the answer, below that of --out."""
_MOST_JOBS = 64


@dataclass(frozen=True, slots=True)
class Opening:
    """What `survive` is asked before a hunt. `faults` is empty for all."""

    manifests: Sequence[str]
    url: str
    faults: Sequence[str]
    pod_network: str = ""

    def carry_out(self, order: CampaignOptions) -> Survival:
        """Returns the answer. Raises UsageError if `survive` refuses the application, or can judge nothing of it."""
        for path in map(Path, self.manifests):
            if not (path.is_file() or path.is_dir()):
                raise UsageError("it can be read only once", place=str(path), remedy="save it as a file")
        survival = survive(
            *files_with_objects(self.manifests),  # by itself it would also enter the folders below
            world="sim",
            config="none",  # a hunt has options of its own
            urls=[self.url] if self.url else [],
            faults=self.faults,
            pod_network=self.pod_network,
            jobs=min(order.jobs, _MOST_JOBS),
            out=Path(order.out, FOLDER) if order.out else None,
            on_progress=None if order.as_json else show_progress,
        )
        if not survival.services and not survival.workloads_tried:
            raise UsageError("the application has no Service that could be asked, and no DaemonSet")
        return survival


def parse_faults(given: str) -> list[str]:
    """Returns the faults that --survive names, or none for all. Raises UsageError for an unknown one."""
    names = [] if given in ("", ALL) else [name.strip() for name in given.split(",")]
    if unknown := [name for name in names if name not in ALL_FAULTS]:
        remedy = f"{ALL}, {NONE}, or some of {','.join(ALL_FAULTS)}"
        raise UsageError(f"there is no fault {unknown[0]!r}", place="--survive", remedy=remedy)
    return names


def accept_guesses(scenario: Scenario) -> Scenario | None:
    """Returns the scenario as `--stand-in '*'` makes it, or None if the simulator has nothing to guess."""
    if next(guess_notes(scenario), None) is None:
        return None
    accepting = replace(scenario, stand_ins=("*",))
    return replace(accepting, text=writer.dump(accepting))
