"""Reads `timerPhases`, whose default depends on whether the file names one run or any."""

from dataclasses import replace
from pathlib import PurePath

from capstan.scenario import fields
from capstan.scenario.model import Scenario
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.sections import TOP
from capstan.scenario.yaml_source import YamlPart

MINIMAL = "minimal.yaml"
"""The smallest scenario in the folder of a finding."""


def with_stated(scenario: Scenario, part: YamlPart, reading: ParseContext) -> Scenario:
    """A finding of a release that drew no phases has to keep its run. It states its seed, unless that is 0.

    Choices count their times from a start at which all hosts boot, so they need that start under every seed."""
    given = part.fields()
    if "timerPhases" in given:
        return _with_field(scenario, given["timerPhases"], reading)
    if scenario.choices and scenario.shape.only != "hosts":
        return replace(scenario, timer_phases="shared")
    if "seed" in given or PurePath(part.file).name == MINIMAL:
        return replace(scenario, shared_seed=scenario.seed)
    return scenario


def _with_field(scenario: Scenario, part: YamlPart, reading: ParseContext) -> Scenario:
    if scenario.shape.only == "hosts":
        remedy = "leave it out, and give the time of a fault as a range of one period, such as `at: 10s..10.2s`"
        reading.problems.add(part, "Capstan does not know the timers of added hosts", remedy)
    if (stated := fields.parse_field(TOP["timerPhases"], part, reading)) is fields.INVALID:
        return scenario
    return replace(scenario, timer_phases=stated, states_timer_phases=True)
