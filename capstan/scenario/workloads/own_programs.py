"""Lists the checks and generators of the user that a scenario names, and says what they need of it."""

import re
from collections.abc import Iterator

from capstan.scenario.model import CheckSpec, Program, Scenario, Workload, showing_kinds
from capstan.scenario.yaml_source import suggest
from cluster.config.added_hosts import rule_name

CHECK, CUSTOM = "own", "custom"
"""The name of the user's check, and the type of workload whose operations have names of the user's."""
RULE_CHECKS = ("invariant", "eventually")
"""The checks that ask a function of the user's about the states that added hosts show."""
_FUNCTION = re.compile(r".+\.py:[^\W\d]\w*", re.DOTALL)
ON_STORE = ("register", "append")
"""The types whose generated operations Capstan can perform on its own store."""


def checks_of(scenario: Scenario) -> list[CheckSpec]:
    return [each for each in scenario.checks if each.check == CHECK and each.options.get("run")]


def rules_of(scenario: Scenario) -> list[CheckSpec]:
    return [each for each in scenario.checks if each.check in RULE_CHECKS]


def programs(scenario: Scenario) -> list[tuple[str, Program]]:
    """Returns each check and generator after its place."""
    generators = [(w.place, each) for w in scenario.workloads for each in (w.generator, w.final) if each]
    return [*generators, *((each.place, each.options["run"]) for each in checks_of(scenario))]


def generator_problems(workload: Workload, scenario: Scenario) -> Iterator[tuple[str, str]]:
    owners = [each.options.get("keysOf") or each.name or each.type for each in scenario.workloads]
    if workload.generator and owners.count(workload.options.get("keysOf") or workload.name or workload.type) > 1:
        remedy = "give it a `name` of its own, and leave out `keysOf`"
        yield "a generator could write the same values as another workload on the same keys", remedy
    if workload.type == CUSTOM and not workload.generator:
        yield "workload custom needs a generator of its operations", "add `generator: FILE.py:FUNCTION`"
    if workload.type != CUSTOM and workload.final:
        yield f"Capstan chooses the final operations of workload {workload.type}", "leave out `final`, or type: custom"
    if workload.generator and workload.client is None and workload.type not in ON_STORE:
        remedy = f"give it a `client`, or choose the type {' or '.join(ON_STORE)}"
        yield f"Capstan cannot perform a generator's operations for workload {workload.type}", remedy


def _rule_problems(check: CheckSpec, scenario: Scenario) -> Iterator[tuple[str, str]]:
    shape, name = scenario.shape, rule_name(check.options)
    if not _FUNCTION.fullmatch(str(check.options.get("run"))):
        yield f"{check.check} needs a Python function as its `run`", f"such as {check.check}: {{run: rules.py:agree}}"
    elif sum(each.check == check.check and rule_name(each.options) == name for each in scenario.checks) > 1:
        yield f"two checks {check.check} are called {name!r}", "give each a `name` that tells them apart"
    showing = showing_kinds(shape)
    if not showing:
        remedy = "add them with `cluster.add`, or give the store the option `show: true`"
        yield f"{check.check} judges the states of added hosts, and there are none", remedy
        return
    given = check.options.get("hosts") or ()
    kinds = [kind.strip() for kind in given.split(",")] if isinstance(given, str) else given
    for kind in kinds if isinstance(kinds, list | tuple) else ():
        if kind == "store" and kind not in showing:
            yield "the members of the store show no states", "give the store the option `show: true`"
        elif kind and str(kind) not in showing:
            yield f"there are no added hosts of the kind {kind!r}", suggest(str(kind), showing)


def check_problems(check: CheckSpec, scenario: Scenario) -> Iterator[tuple[str, str]]:
    if check.check in RULE_CHECKS:
        yield from _rule_problems(check, scenario)
    if check.check != CHECK:
        return
    if not check.options.get("run"):
        yield "an own check needs `run`", "such as own: {run: check.py:judge}"
    if (name := check.options.get("name")) and sum(
        name == each.options.get("name") for each in checks_of(scenario)
    ) > 1:
        yield f"two own checks are called {name!r}", "names that tell them apart"
    if check.options.get("objects") and scenario.shape.only != "cluster":
        yield f"a cluster of the {scenario.shape.only} alone has no API objects", "cluster.only: cluster"
    asks = any(map(check.options.get, ("objects", "messages", "tables")))
    may_ask = bool(scenario.timeline) and isinstance(check.options.get("run"), str)  # a function asks while it runs
    if not (asks or may_ask or scenario.workloads or scenario.nemesis or scenario.shape.add):
        remedy = "a workload, `cluster.add`, or an option such as `objects: [Pod]` or `tables: [events]`"
        yield "this own check has nothing to look at", remedy
