"""The kubelet's back-off and statistics as 7bdfb46 had them."""

from typing import Any

from nodes._kubelet import stats
from nodes._kubelet.context import KubeletContext
from nodes._kubelet.pods import PodManager
from nodes._runtime.simulated_load import no_simulated_load, simulated_load


class Backoff:
    def retry(self: Any, failures: int) -> float:
        return float(self.delay(max(failures, 1)))

    def streak(self: Any, restarts: int, ran: float) -> int:
        return 0 if ran >= 2 * self.longest else restarts


class Usage:
    def __init__(self: Any, kit: KubeletContext, pods: PodManager) -> None:
        load = simulated_load if kit.config.runtime == "simulated" else no_simulated_load
        stats.StatsProvider.__init__(self, kit, pods, load)
