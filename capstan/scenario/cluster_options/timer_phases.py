"""Reads `timerPhases`."""

from dataclasses import replace

from capstan.scenario import fields
from capstan.scenario.model import Scenario
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.sections import TOP
from capstan.scenario.yaml_source import YamlPart


def with_stated(scenario: Scenario, part: YamlPart, reading: ParseContext) -> Scenario:
    if scenario.shape.only == "hosts":
        remedy = "leave it out, and give the time of a fault as a range of one period, such as `at: 10s..10.2s`"
        reading.problems.add(part, "Capstan does not know the timers of added hosts", remedy)
    if (stated := fields.parse_field(TOP["timerPhases"], part, reading)) is fields.INVALID:
        return scenario
    return replace(scenario, timer_phases=stated, states_timer_phases=True)
