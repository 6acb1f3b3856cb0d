"""The field `client` of a workload: what the reader refuses, and that the writer and the schema agree with it."""

import jsonschema
import pytest
import yaml

from cluster.checkers.registry import CHECKS
from cluster.errors import UsageError
from cluster.experiments.runner import simulate
from cluster.experiments.workloads.registry import find_workload
from cluster.scenario import _own_client
from cluster.scenario.generated.json_schema import schema
from cluster.scenario.reader import read
from cluster.scenario.semantics import possible_worlds
from cluster.scenario.writer import dump


def scenario(workload, more="", folder=None):
    return read(f"capstan: 1\nworkload: {workload}\nchecks: [lost-writes]\n{more}", "s.yaml", folder, CHECKS)


@pytest.mark.parametrize(
    "client",
    [
        "{use: redis, env: {PORT: 6379, EMPTY: '', FLAG: yes}, within: 5s}",
        "{command: [python3, 'my client.py', 007], pod: 'pods:app=c', container: main}",
    ],
)
def test_it_is_written_as_it_was_read(client, tmp_path):
    first = scenario(f"{{type: append, client: {client}}}", folder=tmp_path)
    own = first.workloads[0].client
    assert own.folder == str(tmp_path)
    assert own.command[2:] == ("007",) or own.env == {"PORT": "6379", "EMPTY": "", "FLAG": "yes"}
    assert read(dump(first), "s.yaml", None, CHECKS).workloads[0].client == own
    jsonschema.validate(yaml.safe_load(dump(first)), schema(CHECKS))


@pytest.mark.parametrize(
    ("fields", "more", "said"),
    [
        ("client: redis", "", "such as {use: redis}"),
        ("client: {}", "", "either `command` or `use`"),
        ("client: {use: redis, command: [x]}", "", "either `command` or `use`"),
        ("client: {use: postgresql}", "", "postgres"),
        ("client: {command: python3 client.py}", "", "such as [python3, client.py]"),
        ("client: {command: []}", "", "begins with a program"),
        ('client: {command: ["a\\0b"]}', "", "zero byte"),
        ("client: {command: [x], env: [A=b]}", "", "such as {HOST: db}"),
        ("client: {command: [x], env: {A: [b]}}", "", "put it in quotes"),
        ("client: {command: [x], env: {CAPSTAN_CLIENT: 1}}", "", "set by Capstan"),
        ("client: {command: [x], environment: {}}", "", "environment"),
        ("client: {command: [x], container: main}", "", "`container` needs `pod`"),
        ("client: {command: [x], pod: worker-0}", "", "names no pods"),
        ("client: {use: redis, pod: 'pod:c'}", "", "a ready client cannot run in a pod"),
        ("at: worker-0, client: {command: [x], pod: 'pod:c'}", "", "either in a `pod` or `at` a machine"),
        ("clients: 65, client: {command: [x]}", "", "at most 64"),
        ("client: {command: [x]}", "worlds: [sim]", "the simulator runs none"),
        ("client: {command: [x]}", "cluster: {only: store}", "workers run real pods"),
        ("client: {command: [x]}", "workloads: register", "give it a `name`"),
    ],
)
def test_a_mistake_is_named_with_its_place(fields, more, said):
    with pytest.raises(UsageError) as raised:
        scenario(f"{{type: register, {fields}}}", more)
    assert "s.yaml:2" in str(raised.value)
    assert said in str(raised.value)


def test_other_types_have_no_client():
    with pytest.raises(UsageError, match="workload keyspace cannot have a client"):
        scenario("{type: keyspace, client: {command: [x]}}")


def test_the_simulator_refuses_it():
    own = scenario("{type: register, client: {command: [x]}}")
    assert possible_worlds(own) == ("proc",)
    with pytest.raises(UsageError, match=r"the simulator runs none.*--world proc"):
        simulate(own, 0)


def test_a_missing_library_names_its_extra(monkeypatch):
    monkeypatch.setattr(_own_client, "find_spec", lambda library: None)
    own = scenario("{type: register, client: {use: etcd}}")
    with pytest.raises(UsageError, match=r"pip install 'capstan\[etcd-client\]'"):
        find_workload(own.workloads[0], own, "proc")
