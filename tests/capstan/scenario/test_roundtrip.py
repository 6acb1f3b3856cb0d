"""What is written is read again as the same, and whatever is read never ends in a traceback."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from capstan.checkers.registry import CHECKS
from capstan.scenario import files, writer
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, Step
from capstan.scenario.reader import read
from capstan.scenario.sections import CLUSTER, STEADY, STEP, TOP, WORKLOAD
from capstan.scenario.semantics import walk_steps
from cluster.base import units
from cluster.base.errors import UsageError
from tests.capstan.scenario.stories import SECONDS, SHARES, scenarios
from tests.examples import examples

pytestmark = pytest.mark.slow


def placeless(scenario: Scenario) -> Scenario:
    def bare(step: Step) -> Step:
        return replace(step, place="", steps=tuple(bare(s) for s in step.steps))

    return replace(
        scenario,
        place="",
        text="",
        warm_up=tuple(bare(step) for step in scenario.warm_up),
        timeline=tuple(bare(step) for step in scenario.timeline),
        workloads=tuple(replace(w, place="") for w in scenario.workloads),
        checks=tuple(replace(c, place="") for c in scenario.checks),
    )


def times_of(steps: Sequence[Step]) -> list[tuple[float, float]]:
    times = (time for step in walk_steps(steps) for time in (step.at, step.after, step.lasting, step.args.get("for")))
    return [(getattr(time, "start", time), float(time)) for time in times if time is not None]


@settings(max_examples=examples(40))
@given(scenarios())
def test_a_scenario_is_read_as_it_was_written(scenario: Scenario) -> None:
    text = writer.dump(scenario)
    again = placeless(read(text, "f.yaml"))
    assert again == scenario
    # Equality does not see the start of a range.
    assert times_of(again.timeline) == times_of(scenario.timeline)


@settings(max_examples=examples(40))
@given(scenarios())
def test_writing_twice_writes_the_same(scenario: Scenario) -> None:
    text = writer.dump(scenario)
    assert writer.dump(read(text, "f.yaml")) == text


def test_a_record_keeps_its_fields_and_gets_its_check_once() -> None:
    entry = "{crashPoint: 'pod:db-0', record: 5s, states: 7, search: 9s, order: ext4}"
    first = read(f"capstan: 1\nworlds: [proc]\ntimeline: [{entry}]\nchecks: [faults-hit]", "f.yaml")
    assert [each.check for each in first.checks] == ["crash-states", "faults-hit"]
    assert placeless(read(writer.dump(first), "f.yaml")) == placeless(first)


@pytest.mark.parametrize(
    ("field", "said"),
    [("states: 0", "at least 1"), ("state: 60", "write `states`"), ("n: 2", "`n` has no use beside `record`")],
)
def test_a_record_refuses_what_it_could_not_follow(field: str, said: str) -> None:
    entry = f"{{crashPoint: 'pod:db-0', record: 5s, {field}}}"
    with pytest.raises(UsageError, match=said):
        read(f"capstan: 1\nworlds: [proc]\ntimeline: [{entry}]\nchecks: [faults-hit]", "f.yaml")


def test_a_duration_is_written_as_people_write_it() -> None:
    assert [units.format_duration(seconds) for seconds in (5.6, 0.25, 0.0005)] == ["5.6s", "250ms", "500us"]


@given(SECONDS, SHARES, st.one_of(st.integers(1, 10**12).map(float), st.floats(1e-3, 1e9, allow_nan=False)))
def test_values_are_read_as_they_were_written(seconds: float, share: float, size: float) -> None:
    assert units.parse_duration(units.format_duration(seconds)) == seconds
    assert units.parse_duration(units.format_duration(-seconds), signed=True) == -seconds
    assert units.parse_share(units.format_share(share)) == share
    assert units.parse_size(units.format_size(size)) == size


@pytest.mark.parametrize("file", files.listed().values(), ids=lambda file: file.stem)
def test_shipped_scenarios_are_written_and_read_again(file: Any) -> None:
    scenario = files.load(file)
    again = read(writer.dump(scenario), str(file), file.parent)
    assert placeless(again) == placeless(scenario)


KEYS = sorted({*TOP, *CLUSTER, *WORKLOAD, *STEADY, *STEP, *ACTIONS, *(f for a in ACTIONS.values() for f in a.fields)})
SCALARS = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(),
    st.floats(),
    st.text(max_size=8),
    st.dates(),
    st.sampled_from(
        ["store-1", "leader:store", "10s", "30%", "store has a leader", "a | b", "1", "", "one of x", "\u0130", "0x1F"]
    ),
)
ANYTHING = st.recursive(
    SCALARS,
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(st.one_of(st.sampled_from(KEYS), st.text(max_size=4), st.integers()), inner, max_size=5)
    ),
    max_leaves=12,
)


def only_usage_errors(text: str) -> None:
    said = "f.yaml"
    try:
        files.parse(text, "f.yaml", None, CHECKS)
    except UsageError as error:
        said = str(error)
    assert "f.yaml" in said


@settings(max_examples=examples(50))
@given(st.dictionaries(st.sampled_from(KEYS), ANYTHING, max_size=6))
def test_any_data_under_known_keys_is_reported_and_never_a_traceback(data: dict[str, Any]) -> None:
    only_usage_errors(yaml.safe_dump({"capstan": 1, **data}))


@settings(max_examples=examples(50))
@given(st.lists(st.dictionaries(st.sampled_from(KEYS), ANYTHING, min_size=1, max_size=3), max_size=4))
def test_any_timeline_is_reported_and_never_a_traceback(data: list[dict[str, Any]]) -> None:
    only_usage_errors(yaml.safe_dump({"capstan": 1, "timeline": data}))


@settings(max_examples=examples(50))
@given(st.text(alphabet=st.sampled_from("ab:-[]{}&*!|>'\"#%@`, \n\t<0\u0085\ufeff"), max_size=60))
def test_any_text_is_reported_and_never_a_traceback(text: str) -> None:
    only_usage_errors(text)


@pytest.mark.parametrize(
    "text",
    [
        "capstan: !!python/object:os.system {}",
        "capstan: 1\ncluster: {objects: [{apiVersion: !!binary aGk=, kind: Pod}]}",
        "capstan: 1\ntimeline: [{patch: {object: a/b, patch: {a: !!int x}}}]",
        "a0: &a0 [x, x]\n" + "".join(f"a{i + 1}: &a{i + 1} [*a{i}, *a{i}]\n" for i in range(40)),
        "[" * 2000,
        "capstan: 1\ntimeline: " + "[" * 80 + "]" * 80,
        "%YAML 3.7\n---\na: 1",
        "capstan: 1\nseed: 99999999999999999999999999",
        "capstan: 1\nduration: 999999999999999999h",
        "capstan: 1\nchecks: {a: {b: 2020-01-01}}",
    ],
)
def test_ill_will_is_reported_and_never_a_traceback(text: str) -> None:
    with pytest.raises(UsageError):
        files.parse(text, "f.yaml", None, CHECKS)


@pytest.mark.parametrize("kind", ["http", "tcp"])
@pytest.mark.parametrize("options", [{"computed": True}, {"computed": True, "history": False}])
def test_computed_clients_are_read_as_they_were_written(kind, options):
    document = {"capstan": 1, "workload": {"type": kind, "options": options}, "checks": ["one-leader-per-term"]}
    written = writer.dump(read(yaml.safe_dump(document), "f.yaml"))
    assert read(written, "f.yaml").workloads[0].options == options
