"""Lets a simulated cluster play a scenario, such as a lesson or a finding of a hunt (server/playing.py)."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from capstan.connection.cluster_folder import SPEC
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.context import SIM, cluster_spec
from capstan.scenario import files, stored
from capstan.scenario.model import Scenario
from capstan.simulation.noting import note_spec
from capstan.simulation.server.steps import SECONDS
from cluster.config.spec import ClusterSpec

Sentence = tuple[float, Mapping[str, Any]]
"""A time at which the cluster stops, and what is said then: the fields of an entry `say`, and further `lines`."""
_LATENESS = 60.0
"""Seconds by which the first stop may come later than in the rehearsal, which no page has watched."""


@dataclass(frozen=True, slots=True)
class Lesson:
    """A scenario as it is played. Its `text` needs no other files than the Python files in and below `folder`.

    `sentences` are said besides its entries `say`. `times` are those of all stops in a rehearsal (rehearsal.py)."""

    title: str
    text: str
    place: str
    folder: str
    sentences: Sequence[Sentence]
    times: Sequence[float]

    def scenario(self) -> Scenario:
        return files.parse(self.text, self.place, self.folder, unstated=stored.EARLIER)


def spec_of(scenario: Scenario) -> ClusterSpec:
    """Returns the cluster as commands and the page have to know it. The runner gives the members their options."""
    spec = cluster_spec(scenario, SIM)
    return replace(spec, store_options={"show": True}) if scenario.shape.options.get("show") else spec


async def begin(running: RunningCluster, lesson: Lesson) -> None:
    """Begins it in a cluster that has no hosts yet, was made to play, and has the scenario's spec and seed.

    The time stays at 0. Raises UsageError if the simulator cannot run the scenario."""
    note_spec(running.world, running.folder / SPEC)
    await running.world.call("play", **asdict(lesson))


async def reach_first_stop(running: RunningCluster, lesson: Lesson) -> None:
    if not (await running.world.call("choices"))["play"]["said"]:
        await running.world.call("step", to=SECONDS, seconds=lesson.times[0] + _LATENESS, kinds=[], hosts=[])
