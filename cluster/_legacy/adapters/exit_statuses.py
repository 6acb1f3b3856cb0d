"""The exit statuses and the wording that campaigns and grades had at 6f8253fc, and the command line has now."""

from pathlib import Path
from typing import Any

from cluster._entrances.cli import exit_status
from cluster._entrances.cli.campaign_shrinking import minimal_lines
from cluster._experiments.campaign.artifacts import save_minimal
from cluster._experiments.campaign.shrink import ShrinkResult
from cluster._experiments.scenario.model import Scenario


def write_minimal(before: Scenario, shrunk: ShrinkResult, place: Path) -> list[str]:
    return minimal_lines(save_minimal(before, shrunk, place))


class CampaignStatistics:
    @property
    def status(self: Any) -> int:
        return exit_status.OF_OUTCOME[self.outcome]


class Grade:
    @property
    def status(self: Any) -> int:
        return exit_status.of_grade(self)
