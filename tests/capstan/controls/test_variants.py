"""The broken variants that a scenario names under `controls`."""

import jsonschema
import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.scenario.generated.json_schema import schema
from capstan.scenario.images import containers_in
from capstan.scenario.variants import applied
from capstan.scenario.writer import dump
from cluster.base.errors import UsageError
from tests.capstan.controls.playing import load

FILE = """\
capstan: 1
cluster:
  profile: fast
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: db}, data: {sync: always}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec: {containers: [{name: db, image: "db:1", env: [{name: SYNC, value: always}]}, {name: log, image: log}]}
workload: {type: set, client: {command: [good.py]}}
checks: [set]
controls: """
EVERYTHING = """
- name: broken
  checks: [set]
  objects: {apiVersion: v1, kind: ConfigMap, metadata: {name: db, namespace: default}, data: {sync: never}}
  image: db:0
  env: {SYNC: no}
  container: db
  client: {command: [bad.py]}
  workload: set
  disabled: [syncs]
"""


def test_a_variant_changes_what_it_names_in_a_copy():
    scenario = load(FILE + EVERYTHING)
    changed = load(dump(applied(scenario.controls[0], scenario)))
    settings, pod = changed.shape.objects
    assert settings["data"] == {"sync": "never"}
    database = {"name": "db", "image": "db:0", "env": [{"name": "SYNC", "value": "no"}]}
    assert list(containers_in(pod)) == [database, {"name": "log", "image": "log"}]
    assert (changed.workloads[0].client.command, changed.disabled) == (("bad.py",), ("syncs",))
    assert scenario == load(FILE + EVERYTHING)


def test_the_writer_and_the_schema_know_every_field():
    scenario = load(FILE + EVERYTHING)
    assert load(dump(scenario)).controls == scenario.controls
    jsonschema.Draft7Validator(schema(CHECKS)).validate(yaml.safe_load(dump(scenario)))


@pytest.mark.parametrize(
    ("controls", "problem", "remedy"),
    [
        ("[syncs]", "where a broken variant is meant", "name:"),
        ("{disabled: syncs}", "'name' is missing", "name:"),
        ("{name: a}", "changes nothing", "image"),
        ("{name: ../a, disabled: syncs}", "cannot name a folder", "letters"),
        ("[{name: a, disabled: syncs}, {name: a, disabled: proxy}]", "stands twice", "own name"),
        ("{name: a, disabled: sinks}", "'sinks' is not possible", "syncs"),
        ("{name: a, disabled: syncs, checks: [await]}", "no check 'await'", "set"),
        ("{name: a, image: x}", "several containers", "db, log"),
        ("{name: a, image: x, container: logs}", "no container 'logs'", "log"),
        ("{name: a, client: {command: [x]}, workload: sets}", "no workload 'sets'", "set"),
    ],
)
def test_a_mistake_has_its_place_and_a_remedy(controls, problem, remedy):
    with pytest.raises(UsageError, match=problem) as raised:
        load(FILE + controls)
    assert raised.value.place == "scenario:12"
    assert remedy in raised.value.remedy
