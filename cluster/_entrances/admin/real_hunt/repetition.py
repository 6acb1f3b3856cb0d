"""Runs one scenario under several seeds on real processes, to learn how often it holds."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace

from cluster._entrances.admin.real_hunt.folder import HuntFolder
from cluster._entrances.admin.real_hunt.hunt import name_of
from cluster._entrances.admin.real_hunt.player import Order, open_player
from cluster._experiments.campaign.artifacts import MOST
from cluster._experiments.campaign.result import Result
from cluster._experiments.campaign.statistics import CampaignStatistics
from cluster._experiments.hunt.realizing import for_seed
from cluster._experiments.scenario import writer
from cluster._experiments.scenario.crash_states import with_absolute_bundles
from cluster._experiments.scenario.model import Scenario


def repeat(
    scenario: Scenario, seeds: range, folder: HuntFolder, jobs: int, on: str, on_result: Callable[[Result], None]
) -> CampaignStatistics:
    """Returns the figures, also after Ctrl-C. The folder keeps the records of the first runs that have not held."""
    scenario = with_absolute_bundles(replace(scenario, states_folder=True))
    statistics, began = CampaignStatistics(seeds), time.monotonic()
    orders = (Order(name_of(seed), seed, writer.dump(for_seed(scenario, seed, "proc"))) for seed in seeds)
    try:
        with folder.in_use(), open_player(folder, for_seed(scenario, seeds[0], "proc"), jobs, on) as player:
            for order, result in player.play(orders):
                statistics.add(result)
                statistics.workers = player.peak
                if len(statistics.failures) > MOST:
                    folder.discard_record(order.name)
                on_result(result)
    except KeyboardInterrupt:
        statistics.interrupted = True
    statistics.seconds = time.monotonic() - began
    return statistics
