"""The tables of the language are in step with what is built on them: workloads, options, docs, schema, stories."""

import json
import re
from dataclasses import fields
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.cli.experiments.scenario import schema_text
from capstan.execution.conditions.evaluation import SUBJECT
from capstan.nemesis.targets import LOOKUPS
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from capstan.scenario.conditions.subjects import SUBJECTS
from capstan.scenario.generated import reference
from capstan.scenario.generated.json_schema import schema
from capstan.scenario.reader import read
from capstan.scenario.sections import CHECK_WORKLOADS, STORE_OPTIONS, WORKLOADS
from capstan.scenario.targets.target import ROLES
from capstan.workloads.registry import WORKLOADS as PLAYED
from store.config import Config

DOCS = Path(__file__).resolve().parents[3] / "docs"
GENERATED = (
    *(f"reference/{name}.md" for name in ("scenarios", "workloads", "actions", "targets", "conditions", "controls")),
    *("reference/checkers.md", "reference/data-checks.md", "contributing/component-checks.md"),
    "reference/timing.md",
    "reference/variation.md",
)
"""The pages that have generated tables."""
NOT_AN_OPTION = {"members", "peers", "trace"}
"""What a member is told by whoever starts it."""


def test_workloads_are_those_that_are_played_with_their_options() -> None:
    assert set(WORKLOADS) == set(PLAYED)
    for name, form in WORKLOADS.items():
        assert {k: spec.default for k, spec in form.options.items()} == dict(PLAYED[name].options), name
        assert form.cluster == (PLAYED[name].needs == "cluster"), name
        assert set(form.worlds) == set(PLAYED[name].worlds), name


def test_roles_and_subjects_are_those_that_are_looked_up() -> None:
    assert set(ROLES) - {"rest"} == set(LOOKUPS)
    assert set(SUBJECTS) == set(SUBJECT)


def test_store_options_are_those_of_a_member() -> None:
    assert set(STORE_OPTIONS) == {f.name for f in fields(Config)} - NOT_AN_OPTION


def test_checks_that_need_a_workload_exist() -> None:
    assert set(CHECK_WORKLOADS) <= set(CHECKS)


def test_the_schema_is_printed_as_json() -> None:
    assert json.loads(schema_text()) == schema(CHECKS)


@pytest.mark.parametrize("name", GENERATED)
def test_the_tables_of_the_manual_are_in_step(name: str, rewrite: bool) -> None:
    file = DOCS / name
    page = reference.page(file.read_text(), CHECKS)
    if rewrite:
        file.write_text(page)
    assert file.read_text() == page, "pytest --rewrite tests/capstan/scenario/test_tables.py"


def test_each_table_stands_on_one_page() -> None:
    marks = [mark for name in GENERATED for mark in re.findall(r"<!-- table: (.*) -->", (DOCS / name).read_text())]
    assert sorted(marks) == sorted(reference.tables(CHECKS))


def test_each_check_and_each_action_is_listed_once() -> None:
    made = {name: write() for name, write in reference.tables(CHECKS).items()}
    checks = "".join(text for name, text in made.items() if name.endswith("-checks"))
    assert sorted(re.findall(r"^(?:### |\| `)([\w-]+)", checks, re.MULTILINE)) == sorted(CHECKS)
    assert sorted(re.findall(r"^### (.*)", made["actions"], re.MULTILINE)) == sorted(ACTIONS)


def test_subjects_with_the_same_predicates_share_an_entry() -> None:
    text = reference.subjects()
    headings = re.findall(r"^### (.*)", text, re.MULTILINE)
    assert sorted(", ".join(headings).split(", ")) == sorted(SUBJECTS)
    assert text.count("`is rolled out`") == 1


@pytest.mark.parametrize("name", ["guides/scenarios.md", "contributing/component-checks.md"])
def test_the_whole_scenarios_of_a_page_can_be_read(name: str) -> None:
    blocks = [part.partition("```")[0] for part in (DOCS / name).read_text().split("```yaml\n")[1:]]
    scenarios = [block for block in blocks if block.startswith("capstan: 1")]
    assert scenarios
    for scenario in scenarios:
        assert read(scenario, "first.yaml", None, CHECKS).checks


VALIDATOR = jsonschema.Draft7Validator(schema(CHECKS))


def errors(data: Any) -> list[str]:
    return [f"{list(error.path)}: {error.message}" for error in VALIDATOR.iter_errors(data)]


@pytest.mark.slow
def test_the_schema_is_a_schema() -> None:
    jsonschema.Draft7Validator.check_schema(schema(CHECKS))


@pytest.mark.slow
@pytest.mark.parametrize("file", files.listed().values(), ids=lambda file: file.stem)
def test_shipped_scenarios_fit_the_schema(file: Path) -> None:
    assert errors(yaml.load(file.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader))) == []


@pytest.mark.slow
@pytest.mark.parametrize("file", files.listed().values(), ids=lambda file: file.stem)
def test_shipped_scenarios_are_read_without_a_problem(file: Path) -> None:
    assert files.load(file, CHECKS).name == file.stem


STORY = {"capstan": 1, "checks": ["one-leader-per-term"]}


@pytest.mark.slow
@pytest.mark.parametrize("action", ACTIONS)
def test_the_schema_knows_every_action(action: str) -> None:
    found = errors({**STORY, "timeline": [{action: {"nonsense": 1}}]})
    assert found, "an unknown field is refused"
    assert f"#/definitions/{action}" in str(schema(CHECKS)["definitions"]["entry"])


@pytest.mark.parametrize(
    "change",
    [
        {"timeline": [{"kill": "leader:store", "for": "5s", "disk": "wipe"}, "heal"]},
        {"timeline": [{"parallel": [{"loss": "30%", "for": "1s"}, {"sequence": [{"wait": 1}]}]}]},
        {"workload": "register", "steadyState": ["store has a leader"]},
        {"workloads": [{"type": "lock", "options": {"hold": "1s"}}]},
        {"cluster": {"masters": 5, "objects": ["pod-nginx.yaml"]}},
    ],
)
def test_what_the_schema_allows(change: dict[str, Any]) -> None:
    assert errors({**STORY, **change}) == []


@pytest.mark.parametrize(
    "change",
    [
        {"capstan": 2},
        {"nmae": "x"},
        {"duration": "5 sec"},
        {"cluster": {"engine": "raftt"}},
        {"checks": ["linearisable"]},
        {"workload": {"type": "lock", "options": {"hodl": "1s"}}},
        {"timeline": [{"kil": "store-0"}]},
        {"timeline": [{"kill": "store-0", "dsik": "wipe"}]},
        {"timeline": [{"resume": "store-0", "for": "1s"}]},
        {"timeline": ["kill"]},
    ],
)
def test_what_the_schema_refuses(change: dict[str, Any]) -> None:
    assert errors({**STORY, **change})
