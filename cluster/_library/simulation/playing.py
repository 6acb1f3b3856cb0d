"""Lets a simulated cluster play a scenario, such as a lesson or a finding of a hunt (server/playing.py)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cluster._experiments.scenario.model import Scenario
from cluster._library.connection.session import SPEC, Session
from cluster._library.simulation.noting import note_spec

Sentence = tuple[float, Mapping[str, Any]]
"""A time at which the cluster stops, and the fields of an entry `say`."""


async def begin(session: Session, scenario: Scenario, sentences: Sequence[Sentence] = ()) -> None:
    """Begins the scenario in a cluster that has no hosts yet, was made to play, and has the scenario's spec and seed.

    The time stays at 0. Raises UsageError if the simulator cannot run the scenario."""
    note_spec(session.world, session.folder / SPEC)
    folder = str(Path(scenario.folder).resolve()) if scenario.folder else ""  # noqa: ASYNC240
    if scenario.states_folder:  # reading the text enters that folder once more
        folder = str(Path(scenario.place).resolve().parent)  # noqa: ASYNC240
    await session.world.call("play", text=scenario.text, place=scenario.place, folder=folder, sentences=sentences)
